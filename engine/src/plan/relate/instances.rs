//! Finds the instance of a clone or bundle that belongs to another resource.

use std::sync::Arc;

use crate::base::id::{NodeId, ResourceId};
use crate::plan::assign::Placement;
use crate::plan::config::Variant;
use crate::plan::draft::Draft;
use crate::plan::state::State;
use crate::plan::world::World;

/// The instances of a clone, or the containers of a bundle, in their current order.
#[must_use]
pub(crate) fn instances(
    world: World<'_>,
    draft: &Draft,
    collective: ResourceId,
) -> Arc<[ResourceId]> {
    match &world.state.resources[collective].variant {
        Variant::Bundle(bundle) => bundle.replicas.iter().map(|one| one.container).collect(),
        _ => Arc::clone(&draft.resource[collective].children),
    }
}

/// The unblocked instances of a clone or bundle by node. Valid until an instance loses its node.
pub(crate) struct InstancesByNode {
    /// The first instance on each node, sorted by node.
    instances: Vec<(NodeId, ResourceId)>,
    when: When,
}

impl InstancesByNode {
    pub(crate) fn new(world: World<'_>, draft: &Draft, collective: ResourceId, when: When) -> Self {
        let mut instances: Vec<(NodeId, ResourceId)> = instances(world, draft, collective)
            .iter()
            .filter(|&&instance| !any_blocked(draft, instance))
            .filter_map(|&instance| Some((location(world.state, draft, instance, when)?, instance)))
            .collect();
        instances.sort_by_key(|&(node, _)| node);
        instances.dedup_by_key(|&mut (node, _)| node);
        InstancesByNode { instances, when }
    }

    /// The unblocked instance of `collective` on the same node as `resource`. If `resource` has no
    /// node, the instance on the best node that is allowed for it.
    pub(crate) fn compatible(
        &self,
        world: World<'_>,
        placement: &Placement,
        draft: &Draft,
        resource: ResourceId,
    ) -> Option<ResourceId> {
        if self.instances.is_empty() {
            return None;
        }
        let node = location(world.state, draft, resource, self.when).or_else(|| {
            let allowed = &draft.resource[resource].allowed;
            let loads = draft.loads.as_ref();
            placement.best_node(world, allowed, loads, |node| self.on(node).is_some())
        })?;
        self.on(node)
    }

    fn on(&self, node: NodeId) -> Option<ResourceId> {
        let position = self.instances.binary_search_by_key(&node, |&(node, _)| node).ok()?;
        Some(self.instances[position].1)
    }
}

fn any_blocked(draft: &Draft, resource: ResourceId) -> bool {
    let drafted = &draft.resource[resource];
    drafted.blocked || drafted.children.iter().any(|&child| any_blocked(draft, child))
}

/// The point in time that a question refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum When {
    /// The current state.
    Now,
    /// The state after the transition.
    Planned,
}

/// The node where `resource` with all its descendants is or will be active. `None` if there is none
/// or several.
#[must_use]
pub(crate) fn location(
    state: &State,
    draft: &Draft,
    resource: ResourceId,
    when: When,
) -> Option<NodeId> {
    match place(state, draft, resource, when) {
        Place::One(node) => Some(node),
        Place::Nowhere | Place::Several => None,
    }
}

/// The nodes of a resource.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Nowhere,
    One(NodeId),
    Several,
}

impl Place {
    fn join(self, other: Place) -> Place {
        match (self, other) {
            (Place::Nowhere, place) | (place, Place::Nowhere) => place,
            (Place::One(node), Place::One(other)) if node == other => self,
            _ => Place::Several,
        }
    }
}

fn place(state: &State, draft: &Draft, resource: ResourceId, when: When) -> Place {
    let drafted = &draft.resource[resource];
    let children = &drafted.children;
    if !children.is_empty() {
        return children
            .iter()
            .map(|&child| place(state, draft, child, when))
            .fold(Place::Nowhere, Place::join);
    }
    match when {
        When::Now => {
            let active_on = state.resource_states[resource].active_on.iter();
            active_on.map(|&node| Place::One(node)).fold(Place::Nowhere, Place::join)
        }
        When::Planned => drafted.node.map_or(Place::Nowhere, Place::One),
    }
}

/// The number in the id of an instance (`rsc:3`, `bundle-podman-3`), which decides the order of
/// instances. (Assignment parses unusual ids differently, like Pacemaker: see its own
/// `instance_number`.)
#[must_use]
pub(crate) fn instance_number(id: &str) -> i64 {
    let after = id.rfind(':').or_else(|| id.rfind('-')).map_or("", |at| &id[at + 1..]);
    let digits = after.bytes().take_while(u8::is_ascii_digit).count();
    after[..digits].parse().unwrap_or(0)
}

#[cfg(test)]
mod tests;
