//! Orders stops before starts on the same node, so that there is enough capacity.

use super::Implied;
use crate::base::id::{ActionId, NodeId, ResourceId};
use crate::plan::relate::order_by_rule;
use crate::plan::task::{Effects, End, Task};

impl Implied<'_, '_> {
    /// Orders the stops of a resource before the pseudo-action `load_stopped` of its current node.
    /// Its start and migration wait for that pseudo-action on all nodes where it may run.
    pub(super) fn utilization(&mut self, resource: ResourceId) {
        for &node in &self.state().resource_states[resource].active_on {
            let stopped = self.load_stopped(node);
            self.if_on_node(End::task(resource, Task::Stop), End::Action(stopped));
        }
        let set = self.where_it_may_go(resource);
        self.if_on_node(End::Room(set), End::task(resource, Task::Start));
        if !self.placement.migrates_unhindered(resource) {
            self.if_on_node(End::Room(set), End::task(resource, Task::MigrateTo));
        }
    }

    /// The set of nodes where a resource may run. Each has a `load_stopped` action.
    fn where_it_may_go(&mut self, resource: ResourceId) -> u32 {
        let table = &self.state().resource_states[resource].allowed;
        let plain = self.placement.resource[resource].inserted.is_empty();
        // Consecutive resources are often allowed on the same nodes.
        if plain
            && let Some((same, set)) = &self.last_room
            && same == table
        {
            return *set;
        }
        let allowed = self.allowed_nodes(resource);
        for &node in &allowed {
            self.load_stopped(node);
        }
        let set = self.draft.rooms.set(allowed.into_iter().collect());
        if plain {
            self.last_room = Some((table.clone(), set));
        }
        set
    }

    fn if_on_node(&mut self, first: End, then: End) {
        let rule = "load leaves a node before load comes to it";
        let effects = Effects::SAME_NODE_OR_TARGET;
        order_by_rule(self.world, self.draft, first, then, effects, rule);
    }

    fn load_stopped(&mut self, node: NodeId) -> ActionId {
        if let Some(stopped) = self.draft.rooms.of(node) {
            return stopped;
        }
        let name = format!("load_stopped_{}", self.state().nodes[node].name);
        let id = self.draft.helper(self.world, name);
        let action = &mut self.draft.actions[id];
        action.node = Some(node);
        action.optional = false;
        self.draft.rooms.add(node, id);
        id
    }
}
