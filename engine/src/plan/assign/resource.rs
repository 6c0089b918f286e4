//! Assigns resources of any variant, and reverts assignments.

use super::assigner::{Assigned, Assigner, Attempt};
use crate::base::id::{NodeId, ResourceId};
use crate::base::stack;
use crate::plan::config::{Role, Variant};

impl Assigner<'_> {
    /// Assigns a resource, unless it is already assigned. Returns the node of a primitive, or of a
    /// group with colocated members.
    pub(super) fn assign(
        &mut self,
        resource: ResourceId,
        prefer: Option<NodeId>,
        attempt: Attempt,
    ) -> Option<NodeId> {
        self.forget_dependents_of_others(resource);
        match &self.configured(resource).variant {
            Variant::Primitive(_) => {
                self.guarded += 1;
                let node = stack::deeper(|| self.assign_primitive(resource, prefer, attempt));
                self.guarded -= 1;
                node
            }
            Variant::Group(group) => self.assign_group(resource, group, prefer, attempt),
            Variant::Clone(clone) => {
                self.assign_clone(resource, clone, prefer, attempt);
                None
            }
            Variant::Bundle(bundle) => {
                self.assign_bundle(resource, bundle, prefer, attempt);
                None
            }
        }
    }

    /// Assigns a resource with its descendants to a node, or to none. Without `force`, the node
    /// must be usable; guests are assumed to start.
    pub(super) fn assign_to(
        &mut self,
        resource: ResourceId,
        node: Option<Assigned>,
        force: bool,
        attempt: Attempt,
    ) {
        if !self.resources[resource].children.is_empty() {
            for &child in self.children(resource).iter() {
                self.assign_to(child, node, force, attempt);
            }
            return;
        }
        let node = node.filter(|candidate| {
            force
                || !candidate.score.is_negative()
                    && (self.nodes.available(candidate.node) || self.nodes.is_guest(candidate.node))
        });
        self.unassign(resource);
        let scratch = &mut self.resources[resource];
        scratch.unassigned = false;
        match node {
            None => {
                if attempt == Attempt::Final {
                    scratch.next_role = Role::Stopped;
                    self.assigned.push((resource, None));
                }
            }
            Some(assigned) => {
                scratch.assigned = Some(assigned);
                // This count matters only for the instances of collective resources.
                if !force
                    && self.world.state.resources[resource].parent.is_some()
                    && let Some(entry) = scratch.table.get_mut(assigned.node)
                {
                    entry.count += 1;
                }
                self.load(assigned.node, resource);
                self.instance_index.insert(self.world.state, resource, assigned.node);
                self.assigned.push((resource, Some(assigned.node)));
                self.report.utilization(resource, assigned.node);
            }
        }
    }

    /// Reverts the assignment of a resource and its descendants.
    pub(super) fn unassign(&mut self, resource: ResourceId) {
        let scratch = &mut self.resources[resource];
        scratch.unassigned = true;
        for &child in self.children(resource).iter() {
            self.unassign(child);
        }
        if let Some(assigned) = self.resources[resource].assigned.take() {
            self.unload(assigned.node, resource);
            // The assignment is recent, so the search starts from the end.
            let event = (resource, Some(assigned.node));
            if let Some(position) = self.assigned.iter().rposition(|&known| known == event) {
                self.assigned.remove(position);
            }
        }
    }
}
