//! Assigns a primitive.

use super::assigner::{Assigned, Assigner, Attempt};
use super::colocation::Side;
use super::report::Source;
use crate::base::id::{NodeId, ResourceId};
use crate::base::value::Score;
use crate::cib::diagnostic::Severity;
use crate::plan::config::{NoQuorumPolicy, Role};
use crate::plan::score::Cause;

impl Assigner<'_> {
    pub(super) fn assign_primitive(
        &mut self,
        resource: ResourceId,
        prefer: Option<NodeId>,
        attempt: Attempt,
    ) -> Option<NodeId> {
        if let Some(parent) = self.configured(resource).parent
            && !self.resources[parent].assigning
        {
            self.assign(parent, prefer, attempt);
        }
        let scratch = &mut self.resources[resource];
        if !scratch.unassigned {
            return scratch.assigned.map(|assigned| assigned.node);
        }
        if scratch.assigning {
            return None; // a cycle of colocations
        }
        scratch.assigning = true;

        self.apply_colocations(resource);
        self.restrict_role(resource);
        self.show_scores(Source::Primitive, resource);
        let options = &self.world.config.options;
        if options.fencing_enabled && !self.world.state.have_fencing {
            self.resources[resource].managed = false;
        }
        self.choose_node(resource, prefer, attempt);

        let scratch = &mut self.resources[resource];
        scratch.assigning = false;
        let node = scratch.assigned.map(|assigned| assigned.node);
        self.update_remote_node(resource);
        node
    }

    /// Applies all colocations. Mandatory ones come first, so that as many as possible are
    /// satisfied.
    fn apply_colocations(&mut self, resource: ResourceId) {
        let shared = [true, false]
            .map(|mandatory| (mandatory, self.shared_preferences(resource, None, Some(mandatory))));
        let left_to_apply = |side| {
            let mut indexes = self.colocations_of(resource, side);
            indexes.retain(|&index| self.is_left_to_apply(resource, side, index));
            indexes
        };
        let this_with = left_to_apply(Side::ThisWith);
        // Shared preferences replace the single colocations.
        let with_this =
            if shared[0].1.is_some() { Vec::new() } else { left_to_apply(Side::WithThis) };
        for (mandatory, preferences) in shared {
            for &index in &this_with {
                if self.is_mandatory(index) == mandatory {
                    self.apply_this_with(resource, index);
                }
            }
            if let Some(preferences) = preferences {
                self.add_preferences(resource, &preferences);
            }
            for &index in &with_this {
                if self.is_mandatory(index) == mandatory {
                    self.add_dependent_scores(resource, index);
                }
            }
        }
    }

    pub(super) fn is_mandatory(&self, index: u32) -> bool {
        let score = self.lists.link(index).score;
        score.is_infinite() || score.is_minus_infinite()
    }

    /// Bans a resource whose target role is stopped. With `no-quorum-policy=freeze` and without
    /// quorum, a resource keeps its role instead of being started or promoted.
    fn restrict_role(&mut self, resource: ResourceId) {
        let options = &self.world.config.options;
        let scratch = &mut self.resources[resource];
        if scratch.next_role == Role::Stopped {
            self.ban_everywhere(resource, Cause::TargetRole);
        } else if scratch.next_role > scratch.role
            && !options.quorate
            && options.no_quorum_policy == NoQuorumPolicy::Freeze
        {
            scratch.next_role = scratch.role;
            let message = format!(
                "Resource {} cannot be elevated due to no-quorum-policy=freeze",
                self.configured(resource).id
            );
            self.add_diagnostic(Severity::Notice, resource, message);
        }
    }

    fn choose_node(&mut self, resource: ResourceId, prefer: Option<NodeId>, attempt: Attempt) {
        let current = self.current_node(resource);
        let reserved = self.release(resource);
        let scratch = &mut self.resources[resource];
        if !scratch.managed {
            scratch.next_role = scratch.role;
            let current = current.map(|node| self.nodes.at_base_score(node));
            self.assign_to(resource, current, true, attempt);
        } else if self.world.config.options.stop_all_resources {
            self.assign_to(resource, None, true, attempt);
        } else if let Some(packed) = self.packed_node(resource, reserved) {
            self.assign_to(resource, Some(packed), false, attempt);
        } else {
            let most_room = self.ban_insufficient_capacity(resource, reserved);
            self.assign_best_node(resource, prefer.or(most_room), current, attempt);
        }
    }

    fn assign_best_node(
        &mut self,
        resource: ResourceId,
        prefer: Option<NodeId>,
        current: Option<NodeId>,
        attempt: Attempt,
    ) {
        let scratch = &self.resources[resource];
        if !scratch.unassigned {
            return;
        }
        let chosen = self.node_order(current).best(scratch.candidates()).map(|best| {
            let score = |node| scratch.table.score(node);
            // The preferred node is chosen if its score is as good as the best one.
            if let Some(node) = prefer
                && let Some(score) = score(node)
                && score >= best.score
                && self.nodes.usable(node, score)
            {
                return Assigned { node, score };
            }
            // The same applies to the current node. (Globally unique instances were already tried
            // there.)
            if (best.score > Score::ZERO || self.fit.is_some())
                && self.nodes.available(best.node)
                && !self.is_unique_instance(resource)
                && let Some(node) = current
                && self.nodes.usable_at_base_score(node)
                && score(node) == Some(best.score)
            {
                return Assigned { node, score: best.score };
            }
            best
        });
        let sounder = chosen.and_then(|chosen| self.sounder_node(resource, chosen, current));
        self.assign_to(resource, sounder.or(chosen), false, attempt);
    }

    fn is_unique_instance(&self, resource: ResourceId) -> bool {
        let parent = self.configured(resource).parent;
        parent.is_some_and(|parent| self.is_clone(parent) && self.configured(parent).unique)
    }

    /// Updates the node behind a connection: it comes online with the connection, or shuts down.
    fn update_remote_node(&mut self, resource: ResourceId) {
        let configured = self.configured(resource);
        let Some(node) = configured.connection_to.filter(|_| configured.remote_connection) else {
            return;
        };
        let scratch = &self.resources[resource];
        let will_run = scratch.assigned.is_some() && scratch.next_role != Role::Stopped;
        let seen = self.world.state.node_states[node].seen;
        let mut condition = self.nodes.condition(node);
        if will_run {
            condition.online = true;
            // A node that was never seen is connected before it is fenced.
            condition.unclean &= seen;
        } else {
            condition.shutdown = true;
        }
        self.set_condition(node, condition);
    }
}
