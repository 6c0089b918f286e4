//! Tables for the look-ups that are made for every resource or action, so that explaining a whole
//! cluster takes linear time.

use std::collections::BTreeMap;

use crate::base::id::{ActionId, NodeId, ResourceId, Table};
use crate::cib::parse::names;
use crate::plan::settle::VerdictChange;
use crate::plan::world::World;
use crate::plan::{Decided, constraint};

pub(super) struct Index<'a> {
    /// Resources by their ids.
    pub(super) resources: BTreeMap<&'a str, ResourceId>,
    /// The word for the kind of each constraint, by its id.
    pub(super) kinds: BTreeMap<&'a str, &'static str>,
    /// By the id of a rule: the location constraint that contains it, or refers to it.
    pub(super) rules: BTreeMap<&'a str, &'a str>,
    /// The changes of the verdict on each action, oldest first.
    pub(super) verdicts: BTreeMap<ActionId, Vec<&'a VerdictChange>>,
    /// The numbers of the colocations of each dependent.
    pub(super) colocations: Table<ResourceId, Vec<u32>>,
    /// The turn in which each primitive was assigned.
    turns: BTreeMap<ResourceId, usize>,
    /// The turns in which each node got a primitive, in ascending order.
    turns_of: Table<NodeId, Vec<usize>>,
}

impl<'a> Index<'a> {
    pub(super) fn new(world: World<'a>, decided: &'a Decided) -> Self {
        let state = world.state;
        let mut index = Index {
            resources: state.resources.enumerate().rev().map(|(id, r)| (&*r.id, id)).collect(),
            kinds: BTreeMap::new(),
            rules: BTreeMap::new(),
            verdicts: BTreeMap::new(),
            colocations: Table::filled(Vec::new(), state.resources.len()),
            turns: BTreeMap::new(),
            turns_of: Table::filled(Vec::new(), state.nodes.len()),
        };
        index.add_constraints(world);
        for verdict in &decided.transition.verdicts {
            index.verdicts.entry(verdict.action).or_default().push(verdict);
        }
        for (number, colocation) in (0..).zip(&decided.placement.colocations) {
            index.colocations[colocation.dependent].push(number);
        }
        for (turn, &(resource, node)) in decided.placement.assigned.iter().enumerate() {
            index.turns.entry(resource).or_insert(turn);
            if let Some(node) = node {
                index.turns_of[node].push(turn);
            }
        }
        index
    }

    fn add_constraints(&mut self, world: World<'a>) {
        let document = world.document;
        let section = document
            .child_by(document.root(), names::CONFIGURATION)
            .and_then(|configuration| document.child_by(configuration, names::CONSTRAINTS));
        for element in section.into_iter().flat_map(|section| document.children(section)) {
            let Some(id) = document.id(element) else {
                continue;
            };
            if let Some(word) = constraint::word_for(document.name_of(element)) {
                self.kinds.entry(id).or_insert(word);
            }
            for rule in document.children_by(element, names::RULE) {
                if let Some(rule) = document.id(rule).or(document.attr_by(rule, names::ID_REF)) {
                    self.rules.entry(rule).or_insert(id);
                }
            }
        }
    }

    /// The number of primitives that a node had when a resource was assigned.
    pub(super) fn load(&self, node: NodeId, resource: ResourceId) -> u32 {
        let turn = self.turns.get(&resource).copied().unwrap_or(usize::MAX);
        let count = self.turns_of[node].partition_point(|&earlier| earlier < turn);
        u32::try_from(count).unwrap_or(u32::MAX)
    }
}
