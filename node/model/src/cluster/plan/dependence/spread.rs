//! Passes dependence from a part of a service to the related parts that have actions.
//!
//! A part is a whole service, or the instance of an independent clone on one node.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::{Graph, GraphAction};
use lockstep_engine::task::Task;

use super::relations::{Bond, Relations, Service, Visited};
use super::{Input, ends_node, nodes};
use crate::cluster::plan::action::{changes_role, meta};
use crate::cluster::plan::urgency::{self, Urgency};

/// The actions that are withheld together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Part<'a> {
    service: Service<'a>,
    /// The node of an instance; `None` for the whole service.
    node: Option<&'a str>,
}

impl<'a> Part<'a> {
    fn whole(service: Service<'a>) -> Self {
        Self { service, node: None }
    }
}

/// What the actions of a part do.
#[derive(Default)]
struct Work<'a> {
    /// The nodes that its actions change, or may find changed.
    nodes: BTreeSet<&'a str>,
    is_carried: bool,
    is_planned: bool,
    /// Whether the plan changes a role in another way than by a start.
    does_more_than_start: bool,
    /// Whether the plan stops, demotes or migrates a resource that has not failed.
    interrupts: bool,
}

pub(super) struct Spread<'a> {
    relations: &'a Relations<'a>,
    /// The clones whose instances do not depend on each other.
    independent: BTreeSet<String>,
    work: BTreeMap<Part<'a>, Work<'a>>,
    /// The services with an action for which one that is down waits, and those that could pass dependence on to them.
    urgent: BTreeSet<Service<'a>>,
    /// The services that the plan changes on each node.
    changed_on: BTreeMap<&'a str, BTreeSet<Service<'a>>>,
    /// The neighbours of a service, kept for its next instance.
    neighbours: BTreeMap<(Service<'a>, Bond), BTreeSet<Service<'a>>>,
    visited: Visited,
}

impl<'a> Spread<'a> {
    /// Reads a graph whose first `planned` synapses are the engine's.
    pub(super) fn new(
        graph: &'a Graph,
        planned: usize,
        relations: &'a Relations<'a>,
        input: Input<'_>,
    ) -> Self {
        let mut spread = Self {
            relations,
            independent: BTreeSet::new(),
            work: BTreeMap::new(),
            urgent: BTreeSet::new(),
            changed_on: BTreeMap::new(),
            neighbours: BTreeMap::new(),
            visited: Visited::default(),
        };
        let actions = || graph.synapses.iter().map(|synapse| &synapse.action);
        let mut services = actions().filter_map(|action| relations.service_of(action));
        if services.any(|service| relations.is_clone(service)) {
            spread.independent = input.policy.independent_clones(input.cib, input.now);
        }
        let ranked = actions().zip(urgency::of_all(graph, Some(input.cib))).take(planned);
        for (action, urgency) in ranked.filter(|(action, _)| !ends_node(action)) {
            spread.add_planned(action, urgency);
        }
        actions().skip(planned).for_each(|action| spread.add_carried(action));
        spread.extend_urgency();
        spread
    }

    /// The smallest parts to which an action belongs. The migration of an instance has two.
    pub(super) fn parts_of(&self, action: &'a GraphAction) -> Vec<Part<'a>> {
        let Some(service) = self.relations.service_of(action) else { return Vec::new() };
        let parts = Vec::from_iter(self.places(action).map(|node| self.part_on(service, node)));
        if parts.is_empty() { vec![Part::whole(service)] } else { parts }
    }

    /// The same with the whole service.
    pub(super) fn all_parts_of(&self, action: &'a GraphAction) -> BTreeSet<Part<'a>> {
        let whole = self.relations.service_of(action).map(Part::whole);
        self.parts_of(action).into_iter().chain(whole).collect()
    }

    /// The parts that have to wait if this one has a carried or a withheld action.
    pub(super) fn dependents(&mut self, part: Part<'a>) -> Vec<Part<'a>> {
        let mut found = Vec::new();
        for bond in Bond::ALL {
            let reached = match bond {
                // The instances at rest pass no dependence on, if the state is right about their clone.
                Bond::Order | Bond::Supply if self.is_idle_clone(part.service) => {
                    let beside = self.beside(part, bond).into_iter();
                    beside.map(|other| Part::whole(other.service)).collect()
                }
                Bond::Order | Bond::Supply | Bond::Attribute => self.anywhere(part, bond),
                Bond::Preference if !self.is_carried(part) => Vec::new(),
                Bond::Node | Bond::Preference => self.beside(part, bond),
            };
            found.extend(reached.into_iter().filter(|other| self.has_to_wait(*other, bond)));
        }
        found
    }

    /// Whether a bond holds back what the plan does for a part. A part at rest passes no dependence on.
    fn has_to_wait(&self, part: Part<'a>, bond: Bond) -> bool {
        self.work.get(&part).is_some_and(|work| match bond {
            Bond::Order | Bond::Node | Bond::Attribute => work.is_planned,
            Bond::Supply => work.does_more_than_start,
            Bond::Preference => work.interrupts && !self.urgent.contains(part.service),
        })
    }

    /// The related services, without those that an earlier call has found.
    fn anywhere(&mut self, part: Part<'a>, bond: Bond) -> Vec<Part<'a>> {
        let related = self.relations.neighbours(part.service, &[bond], &mut self.visited);
        related.into_iter().map(Part::whole).collect()
    }

    /// The related parts that the plan changes on the nodes of this one.
    fn beside(&mut self, part: Part<'a>, bond: Bond) -> Vec<Part<'a>> {
        let (key, relations) = ((part.service, bond), self.relations);
        self.neighbours.entry(key).or_insert_with(|| {
            relations
                .neighbours(part.service, &[bond], &mut Visited::default())
                .into_iter()
                .collect()
        });
        let mut found = Vec::new();
        for node in self.work.get(&part).into_iter().flat_map(|work| &work.nodes) {
            let Some(changed) = self.changed_on.get(node) else { continue };
            let related = changed.intersection(&self.neighbours[&key]);
            found.extend(related.map(|service| self.part_on(service, node)));
        }
        found
    }

    fn is_carried(&self, part: Part<'a>) -> bool {
        self.work.get(&part).is_some_and(|work| work.is_carried)
    }

    fn is_idle_clone(&self, service: Service<'a>) -> bool {
        self.relations.is_clone(service) && !self.is_carried(Part::whole(service))
    }

    fn part_on(&self, service: Service<'a>, node: &'a str) -> Part<'a> {
        Part { service, node: self.independent.contains(service).then_some(node) }
    }

    /// The nodes of an action. In a guest, its host is one of them: a colocation with a bundle is about that host.
    fn places(&self, action: &'a GraphAction) -> impl Iterator<Item = &'a str> + use<'a> {
        nodes(action).chain(meta(action, "physical_host"))
    }

    fn add_planned(&mut self, action: &'a GraphAction, urgency: Urgency) {
        let task = action.to_task();
        let moves = changes_role(action) || task == Task::MigrateFrom;
        let places = Vec::from_iter(self.places(action).filter(|_| moves));
        for part in self.all_parts_of(action) {
            let work = self.work.entry(part).or_default();
            work.nodes.extend(&places);
            work.is_planned = true;
            work.does_more_than_start |= moves && task != Task::Start;
            work.interrupts |= urgency == Urgency::Rebalancing;
            self.urgent.extend(matches!(urgency, Urgency::Recovery { .. }).then_some(part.service));
            for node in &places {
                self.changed_on.entry(node).or_default().insert(part.service);
            }
        }
    }

    fn extend_urgency(&mut self) {
        let (mut open, mut visited) = (Vec::from_iter(self.urgent.clone()), Visited::default());
        while let Some(service) = open.pop() {
            let related = self.relations.neighbours(service, &Bond::MANDATORY, &mut visited);
            let is_planned =
                |it: &Service<'a>| self.work.get(&Part::whole(it)).is_some_and(|it| it.is_planned);
            open.extend(related.into_iter().filter(is_planned).filter(|it| self.urgent.insert(it)));
        }
    }

    fn add_carried(&mut self, action: &'a GraphAction) {
        let places =
            Vec::from_iter(self.places(action).filter(|_| action.to_task() != Task::Notify));
        for part in self.all_parts_of(action) {
            let work = self.work.entry(part).or_default();
            work.nodes.extend(&places);
            work.is_carried = true;
        }
    }
}
