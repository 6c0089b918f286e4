//! Prepares the scores of each resource before any assignment.
//!
//! These scores do not depend on other resources. The order of the steps matches Pacemaker's; it
//! matters because sums saturate.

use super::assigner::Assigner;
use super::types::PlacedNode;
use crate::base::id::ResourceId;
use crate::plan::config::Variant;
use crate::plan::constraint::LostNode;
use crate::plan::score::Cause;

impl Assigner<'_> {
    /// Applies everything that does not depend on other assignments.
    pub(super) fn prepare(&mut self) {
        self.apply_missing_tickets();
        self.apply_shutdown_locks();
        self.apply_locations();
        self.apply_stickiness();
        self.apply_failure_thresholds();
        self.apply_exclusive_discovery();
        self.apply_stays();
        for &resource in &self.world.state.top {
            self.restrict_node_kinds(resource);
        }
    }

    /// Applies missing tickets: bans, frozen resources and nodes to fence.
    fn apply_missing_tickets(&mut self) {
        let constraints = self.world.constraints;
        for &(resource, ticket) in &constraints.banned {
            self.ban_everywhere(resource, Cause::Ticket(ticket));
        }
        for &LostNode { node, .. } in &constraints.fence {
            match self.nodes.get(node).launcher {
                // A guest is fenced by recovering its launcher.
                Some(launcher) => {
                    let launcher = &mut self.resources[launcher];
                    launcher.failed |= launcher.managed;
                }
                None => {
                    let condition = self.nodes.condition(node);
                    let unclean = PlacedNode { unclean: true, ..condition };
                    self.set_condition(node, unclean);
                }
            }
        }
        for &resource in &constraints.frozen {
            self.resources[resource].managed = false;
            self.resources[resource].blocked = true;
        }
    }

    /// Restricts connections, fence devices and launched resources to nodes of the right kind.
    /// Unmanaged resources stay where they are.
    fn restrict_node_kinds(&mut self, resource: ResourceId) {
        let configured = self.configured(resource);
        match &configured.variant {
            Variant::Primitive(_) => {
                if self.resources[resource].managed {
                    self.restrict_primitive(resource);
                }
            }
            Variant::Group(_) => {
                for &member in &configured.children {
                    self.restrict_node_kinds(member);
                }
            }
            Variant::Clone(clone) => {
                if clone.ordered {
                    self.sort_by_instance_number(resource);
                }
                for &child in self.children(resource).iter() {
                    self.restrict_node_kinds(child);
                }
            }
            Variant::Bundle(bundle) => {
                for replica in &bundle.replicas {
                    self.restrict_node_kinds(replica.container);
                    for part in [replica.ip, replica.connection].into_iter().flatten() {
                        self.restrict_node_kinds(part);
                    }
                }
                if let Some(child) = bundle.child {
                    self.restrict_node_kinds(child);
                }
            }
        }
    }

    fn restrict_primitive(&mut self, resource: ResourceId) {
        let configured = self.configured(resource);
        if let Some(launcher) = configured.launcher {
            let launching = self.configured(launcher);
            if configured.remote_connection {
                // Guests cannot run on guests, but bundles can run on remote nodes.
                if !configured.meta.remote_nesting_allowed {
                    self.avoid_remote_nodes(launcher);
                }
            } else if let Some(connection) = if launching.remote_connection {
                Some(launcher)
            } else {
                self.world.state.guest_connection(launcher)
            } {
                self.ban_where(resource, Cause::NodeKind, |nodes, node| {
                    nodes.get(node).connection != Some(connection)
                });
            }
        }
        if configured.remote_connection || configured.fence_device {
            self.avoid_remote_nodes(resource);
        }
    }

    fn avoid_remote_nodes(&mut self, resource: ResourceId) {
        self.ban_where(resource, Cause::NodeKind, |nodes, node| {
            nodes.get(node).connection.is_some()
        });
    }
}
