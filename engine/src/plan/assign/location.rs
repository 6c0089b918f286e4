//! Applies location constraints to scores.

use super::assigner::Assigner;
use crate::base::id::ResourceId;
use crate::base::value::Score;
use crate::plan::config::{Role, Variant};
use crate::plan::score::{Cause, Change, ProbeMode};

impl Assigner<'_> {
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
        for (index, location) in last_to_first() {
            self.apply_location(location.resource, index, true);
        }
    }

    /// Applies a location to a resource and its descendants. Without scores, it only adds the nodes
    /// to their tables.
    fn apply_location(&mut self, resource: ResourceId, index: u32, with_scores: bool) {
        self.apply_location_to_itself(resource, index, with_scores);
        let configured = self.configured(resource);
        match &configured.variant {
            Variant::Primitive(_) => {}
            Variant::Group(group) => {
                // Members follow the first one, so the score counts only once.
                for (position, &member) in configured.children.iter().enumerate() {
                    let counts = with_scores && (position == 0 || !group.colocated);
                    self.apply_location(member, index, counts);
                }
            }
            Variant::Clone(_) => {
                for &instance in &configured.children {
                    self.apply_location(instance, index, with_scores);
                }
            }
            Variant::Bundle(bundle) => {
                for replica in &bundle.replicas {
                    self.apply_location(replica.container, index, with_scores);
                    if let Some(ip) = replica.ip {
                        self.apply_location(ip, index, with_scores);
                    }
                }
                let role = self.world.constraints.locations[index as usize].role;
                if let Some(child) = bundle.child
                    && matches!(role, Some(Role::Promoted | Role::Unpromoted))
                {
                    self.apply_location(child, index, with_scores);
                    self.resources[child].locations.insert(0, index);
                }
            }
        }
    }

    fn apply_location_to_itself(&mut self, resource: ResourceId, index: u32, with_scores: bool) {
        let location = &self.world.constraints.locations[index as usize];
        if location.role.is_some_and(|role| role != self.resources[resource].next_role) {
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
