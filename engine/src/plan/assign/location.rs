//! Applies location constraints to scores.

use super::assigner::Assigner;
use super::colocation::ScoreFunction;
use super::shared_change::SharedChange;
use crate::base::id::{NodeId, ResourceId, Table};
use crate::base::value::Score;
use crate::plan::config::{Role, Variant};
use crate::plan::constraint::Location;
use crate::plan::score::{Cause, Change, NodeRange, ProbeMode};

/// The changes by the latest locations with many nodes, each with its scores by node.
type RecentChanges<'a> = Vec<(&'a [(NodeId, Score)], SharedChange)>;

/// Number of nodes up to which a location is applied to one node after the other.
const FEW_NODES: usize = 16;
/// Upper bound on [`RecentChanges`]. Clusters have few different rules.
const MAX_RECENT: usize = 8;

impl<'a> Assigner<'a> {
    /// Applies all locations in reverse order. The order matters because sums saturate.
    pub(super) fn apply_locations(&mut self) {
        let locations = &self.world.constraints.locations;
        let last_to_first = || (0u32..).zip(locations).collect::<Vec<_>>().into_iter().rev();
        for (index, location) in last_to_first() {
            let scratch = &mut self.resources[location.resource];
            scratch.locations.push(index);
            if location.discovery == ProbeMode::Exclusive {
                scratch.exclusive_probes = true;
            }
        }
        let mut recent = RecentChanges::new();
        for (index, location) in last_to_first() {
            self.apply_location(location.resource, index, true, &mut recent);
        }
    }

    /// Applies a location to a resource and its descendants. Without scores, it only adds the nodes
    /// to their tables.
    fn apply_location(
        &mut self,
        resource: ResourceId,
        index: u32,
        with_scores: bool,
        recent: &mut RecentChanges<'a>,
    ) {
        self.apply_location_to_itself(resource, index, with_scores, recent);
        let configured = self.configured(resource);
        match &configured.variant {
            Variant::Primitive(_) => {}
            Variant::Group(group) => {
                // Members follow the first one, so the score counts only once.
                for (position, &member) in configured.children.iter().enumerate() {
                    let counts = with_scores && (position == 0 || !group.colocated);
                    self.apply_location(member, index, counts, recent);
                }
            }
            Variant::Clone(_) => {
                for &instance in &configured.children {
                    self.apply_location(instance, index, with_scores, recent);
                }
            }
            Variant::Bundle(bundle) => {
                for replica in &bundle.replicas {
                    self.apply_location(replica.container, index, with_scores, recent);
                    if let Some(ip) = replica.ip {
                        self.apply_location(ip, index, with_scores, recent);
                    }
                }
                let role = self.world.constraints.locations[index as usize].role;
                if let Some(child) = bundle.child
                    && matches!(role, Some(Role::Promoted | Role::Unpromoted))
                {
                    self.apply_location(child, index, with_scores, recent);
                    self.resources[child].locations.insert(0, index);
                }
            }
        }
    }

    fn apply_location_to_itself(
        &mut self,
        resource: ResourceId,
        index: u32,
        with_scores: bool,
        recent: &mut RecentChanges<'a>,
    ) {
        let location = &self.world.constraints.locations[index as usize];
        if location.role.is_some_and(|role| role != self.resources[resource].next_role) {
            return;
        }
        if self.only_adds_many_scores(resource, location) {
            if with_scores {
                self.add_scores_at_once(resource, location, recent);
            }
            return;
        }
        for &(node, score) in &location.nodes {
            let score = if with_scores { score } else { Score::ZERO };
            let mut base = self.nodes.base_entry(node);
            base.score = Score::ZERO;
            let scratch = &mut self.resources[resource];
            let known = scratch.table.get(node).is_some();
            let entry = scratch.entry(node, base);
            let change = if known { Change::Add(score) } else { Change::Set(score) };
            if !known || score != Score::ZERO {
                self.ledger.change((resource, node), entry, change, Cause::Location(index));
            }
            if entry.probe < location.discovery {
                entry.probe = location.discovery;
                scratch.exclusive_probes |= location.discovery == ProbeMode::Exclusive;
            }
        }
    }

    /// Whether a location has many nodes, and changes nothing but scores that a resource has.
    fn only_adds_many_scores(&self, resource: ResourceId, location: &Location) -> bool {
        let table = &self.resources[resource].table;
        location.nodes.len() > FEW_NODES
            && self.short_cuts
            && !self.ledger.records()
            && location.discovery == ProbeMode::Always
            && table.highest_shared(self.world.state.nodes.len()).is_some()
            && table.own().all(|node| table.get(node).is_some())
    }

    /// Adds the scores of a location. Resources that follow equal rules keep sharing their table.
    fn add_scores_at_once(
        &mut self,
        resource: ResourceId,
        location: &'a Location,
        recent: &mut RecentChanges<'a>,
    ) {
        let known = recent.iter().position(|(nodes, _)| **nodes == location.nodes);
        let position = known.unwrap_or_else(|| {
            let mut sums = Table::filled(ScoreFunction::default(), self.world.state.nodes.len());
            for &(node, score) in &location.nodes {
                sums[node] = sums[node].then(ScoreFunction::adding(score));
            }
            let runs = sums.enumerate().map(|(node, &sum)| (NodeRange::single(node), sum));
            recent.truncate(MAX_RECENT - 1);
            recent.insert(0, (&location.nodes, SharedChange::new(runs.collect())));
            0
        });
        let table = &mut self.resources[resource].table;
        *table = recent[position].1.apply(table);
        self.ledger.note_changed(resource);
    }

    /// Bans resources with exclusive discovery from all nodes that no location names.
    pub(super) fn apply_exclusive_discovery(&mut self) {
        for &resource in &self.world.state.top {
            self.keep_to_discovered(resource);
        }
    }

    fn keep_to_discovered(&mut self, resource: ResourceId) {
        let top = self.top_of(resource);
        if !self.resources[resource].exclusive_probes && !self.resources[top].exclusive_probes {
            return;
        }
        for &child in self.children(resource).iter() {
            self.keep_to_discovered(child);
        }
        let change = Change::Set(Score::MINUS_INFINITY);
        self.resources[resource].table.update(|node, entry| {
            if entry.probe != ProbeMode::Exclusive {
                let cause = Cause::ExclusiveDiscovery;
                self.ledger.change((resource, node), entry, change, cause);
            }
        });
    }
}
