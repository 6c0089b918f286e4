//! The placement strategy `fit`.
//!
//! Pacemaker's strategies give one resource after the other its best node, and never look back.
//! This one decides for all primitives and groups together, in three steps:
//!
//! 1. Connections, clones and bundles are assigned as usual, with the resources that they follow.
//!    Every running resource keeps its capacity meanwhile.
//! 2. The others become the [`units`] of a packing [`problem`], which [`pack`] solves.
//! 3. They are assigned as usual, each to the node of that solution. Their colocations are applied
//!    once more, so no solution can break a mandatory one.

mod board;
mod migrations;
mod pack;
mod problem;
mod search;
mod spread;
mod units;

use std::collections::BTreeMap;

use super::assigner::{Assigned, Assigner, Attempt};
use super::colocation::Side;
use super::types::Placement;
use super::utilization::Shortage;
use crate::base::id::{IdSet, NodeId, ResourceId, Table};
use crate::base::value::Score;
use crate::plan::config::Variant;
use crate::plan::score::Cause;
use board::Board;
use problem::{Bond, Mobility, Problem};

/// The state of the strategy during assignment, and its decisions afterwards.
#[derive(Clone, Debug)]
pub(super) struct Fit {
    /// The node on which capacity is kept for a primitive, until it is assigned.
    reserved: Table<ResourceId, Option<NodeId>>,
    /// The resources that were left for the second step.
    covered: IdSet<ResourceId>,
    /// The primitives for which that step has found a node.
    packed: IdSet<ResourceId>,
    /// The primitives that migrate to a node with enough room before anything has left it.
    unhindered: IdSet<ResourceId>,
    /// The primitives that can migrate, and must not share a node with some other one.
    rivals: IdSet<ResourceId>,
    /// The primitives that have to share a node, each with the first of them.
    companions: BTreeMap<ResourceId, ResourceId>,
    reasons: BTreeMap<ResourceId, Reason>,
}

/// Why a resource is not on the node that it would have chosen by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// Only with this choice was there room for all.
    Searched,
    /// It migrates, because this resource needs its place.
    MakesRoom(ResourceId),
    /// It has lost its place to this resource, which has a higher priority.
    Displaced(ResourceId),
    /// It migrates, because its node has less capacity than its resources need.
    Relieves,
}

impl Fit {
    pub(super) fn new(resources: usize) -> Self {
        Fit {
            reserved: Table::filled(None, resources),
            covered: IdSet::new(),
            packed: IdSet::new(),
            unhindered: IdSet::new(),
            rivals: IdSet::new(),
            companions: BTreeMap::new(),
            reasons: BTreeMap::new(),
        }
    }
}

impl Assigner<'_> {
    /// Keeps the capacity of each running primitive, so that no other resource takes it.
    pub(super) fn reserve_current_nodes(&mut self) {
        for resource in self.world.state.resources.ids() {
            if let ([node], Variant::Primitive(_)) =
                (self.active_on(resource), &self.configured(resource).variant)
            {
                self.reserve(resource, *node);
            }
        }
    }

    /// Carries out the first step, and describes the second.
    fn packing_problem(&mut self) -> Problem {
        for resource in self.top.clone() {
            let is_packed = match &self.configured(resource).variant {
                Variant::Primitive(_) => true,
                Variant::Group(group) => group.colocated,
                Variant::Clone(_) | Variant::Bundle(_) => false,
            };
            if !is_packed {
                self.assign(resource, None, Attempt::Final);
            }
        }
        let is_left = |&&top: &&ResourceId| {
            self.resources[top].unassigned && !self.configured(top).remote_connection
        };
        let tops = self.top.iter().filter(is_left);
        let covered: IdSet<ResourceId> = tops
            .flat_map(|top| std::iter::once(top).chain(&self.configured(*top).children))
            .copied()
            .collect();
        let is_primitive = |id: &ResourceId| self.configured(*id).agent().is_some();
        let primitives: Vec<ResourceId> = covered.iter().filter(is_primitive).collect();
        for resource in self.world.state.resources.ids() {
            self.release(resource);
        }
        for &resource in &primitives {
            let mut decided = self.colocations_of(resource, Side::ThisWith);
            decided.retain(|&index| !covered.contains(self.lists.link(index).primary));
            decided.sort_by_key(|&index| !self.is_mandatory(index));
            for index in decided {
                self.apply_this_with(resource, index);
            }
        }
        let problem = self.problem_of(&primitives, &covered);
        if let Some(fit) = &mut self.fit {
            fit.covered = covered;
        }
        problem
    }

    /// Carries out the first two steps, and keeps capacity for the third.
    pub(super) fn pack(&mut self) {
        let problem = self.packing_problem();
        let board = pack::pack(&problem);
        for (id, unit) in problem.units.enumerate() {
            for &member in &unit.members {
                board.node_of(id).into_iter().for_each(|node| self.reserve(member, node));
            }
        }
        self.keep_primaries_apart(&board);
        let Some(fit) = &mut self.fit else { return };
        let unhindered = board.schedule().unwrap_or_default();
        for (id, unit) in problem.units.enumerate() {
            let members = unit.members.iter().copied();
            fit.packed.extend(members.clone().filter(|_| board.node_of(id).is_some()));
            fit.unhindered.extend(members.clone().filter(|_| unhindered.contains(id)));
            let has_rival = unit.relations.iter().any(|relation| relation.bond == Bond::Apart);
            if has_rival && unit.mobility >= Mobility::Migrates {
                fit.rivals.extend(members.clone());
            }
            if let [first, _, ..] = unit.members[..] {
                fit.companions.extend(members.clone().map(|member| (member, first)));
            }
            if let Some(reason) = board.reason_of(id) {
                fit.reasons.extend(members.map(|member| (member, reason)));
            }
        }
    }

    /// Bans resources from the nodes of those that must not run with them. A colocation itself only
    /// restricts its dependent, which would have to give way.
    fn keep_primaries_apart(&mut self, board: &Board<'_>) {
        let problem = board.problem;
        for unit in problem.units.iter() {
            for relation in &unit.relations {
                let is_avoided = relation.bond == Bond::Apart && !relation.is_dependent;
                let Some(taken) = board.node_of(relation.other).filter(|_| is_avoided) else {
                    continue;
                };
                for node in problem.nodes_like(relation, taken) {
                    self.ban(relation.own, node, Cause::Colocation(relation.colocation));
                }
            }
        }
    }

    /// The live migrations that even out the load, each of which is possible after those before it.
    pub(super) fn spreading_migrations(&mut self) -> Vec<(Vec<ResourceId>, NodeId)> {
        let problem = self.packing_problem();
        let moves = spread::spread(&problem).into_iter();
        moves.map(|(unit, node)| (problem.units[unit].members.clone(), node)).collect()
    }

    /// Whether a colocation still has to be applied to a primitive.
    pub(super) fn is_left_to_apply(&self, resource: ResourceId, side: Side, index: u32) -> bool {
        let Some(fit) = self.fit.as_ref().filter(|fit| fit.covered.contains(resource)) else {
            return true;
        };
        match side {
            Side::ThisWith => fit.covered.contains(self.lists.link(index).primary),
            Side::WithThis => !fit.packed.contains(resource),
        }
    }

    /// The node that the packing has found for a primitive, unless a colocation forbids it.
    pub(super) fn packed_node(
        &self,
        resource: ResourceId,
        reserved: Option<NodeId>,
    ) -> Option<Assigned> {
        let node = reserved.filter(|_| self.fit.iter().any(|fit| fit.packed.contains(resource)))?;
        let score = self.resources[resource].table.score(node)?;
        // The packing has weighed the optional colocations that can make a score negative here.
        (!score.is_minus_infinite()).then(|| Assigned { node, score: score.max(Score::ZERO) })
    }

    fn reserve(&mut self, resource: ResourceId, node: NodeId) {
        if let Some(fit) = &mut self.fit {
            fit.reserved[resource] = Some(node);
            self.capacity.consume(node, resource);
            self.refresh_node(node);
        }
    }

    /// Frees the capacity that was kept for a primitive, and returns its node.
    pub(super) fn release(&mut self, resource: ResourceId) -> Option<NodeId> {
        let node = self.fit.as_mut()?.reserved[resource].take()?;
        self.capacity.release(node, resource);
        self.refresh_node(node);
        Some(node)
    }
}

impl Placement {
    /// Whether the packing has chosen the node of a primitive.
    pub(crate) fn is_packed(&self, resource: ResourceId) -> bool {
        self.fit.as_ref().is_some_and(|fit| fit.packed.contains(resource))
    }

    /// Whether a primitive can migrate before anything has left its target.
    pub(crate) fn migrates_unhindered(&self, resource: ResourceId) -> bool {
        self.fit.as_ref().is_some_and(|fit| fit.unhindered.contains(resource))
    }

    /// Whether the migration of a primitive has an order with those of others, even if it has no needs.
    pub(crate) fn has_rival(&self, resource: ResourceId) -> bool {
        self.fit.as_ref().is_some_and(|fit| fit.rivals.contains(resource))
    }

    pub(crate) fn packing_reason(&self, resource: ResourceId) -> Option<Reason> {
        self.fit.as_ref()?.reasons.get(&resource).copied()
    }

    /// The primitives that migrate together to make room, each time with their target.
    pub(crate) fn moves_for_room(&self) -> Vec<(Vec<ResourceId>, NodeId)> {
        let mut moves: BTreeMap<_, Vec<ResourceId>> = BTreeMap::new();
        if let Some(fit) = &self.fit {
            for (&resource, reason) in &fit.reasons {
                let first = fit.companions.get(&resource).copied().unwrap_or(resource);
                if let (Reason::MakesRoom(_), Some(node)) = (reason, self.resource[resource].node) {
                    moves.entry((first, node)).or_default().push(resource);
                }
            }
        }
        moves.into_iter().map(|((_, node), members)| (members, node)).collect()
    }

    /// Whether the packing has placed a primitive without another that must run with it.
    pub(crate) fn is_alone(&self, resource: ResourceId) -> bool {
        self.is_packed(resource)
            && self.fit.iter().all(|fit| !fit.companions.contains_key(&resource))
    }

    /// The capacity that another node lacks for a packed primitive, with all that must run with it.
    pub(crate) fn lack(&self, resource: ResourceId, node: NodeId) -> Option<Shortage> {
        let companions = &self.fit.as_ref()?.companions;
        let Some(first) = companions.get(&resource) else {
            return self.capacity.lack(node, [resource]);
        };
        let together = companions.iter().filter(|(_, other)| *other == first);
        self.capacity.lack(node, together.map(|(member, _)| *member))
    }
}
