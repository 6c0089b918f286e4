//! Adds the orderings that resources imply by their variant.
//!
//! For example, a primitive stops before it starts again, members of a group follow each other, and
//! a clone has started when its instances have. The orderings are added before assignment, resource
//! by resource in the configured order.

mod bundle;
mod clone;
mod group;
mod launcher;
mod primitive;
mod promotable;
mod utilization;

use super::order_by_rule;
use crate::base::id::{NodeId, ResourceId};
use crate::plan::assign::Placement;
use crate::plan::config::Variant;
use crate::plan::draft::Draft;
use crate::plan::score::ScoreTable;
use crate::plan::state::State;
use crate::plan::task::{Effects, End, Task};
use crate::plan::world::World;

/// Adds the implied orderings of all resources.
pub(crate) fn internal(world: World<'_>, placement: &Placement, draft: &mut Draft) {
    let mut implied = Implied { world, placement, draft, last_room: None };
    for &resource in &world.state.top {
        implied.resource(resource);
    }
}

/// A task of a resource, as an end of an ordering.
type TaskOf = (ResourceId, Task);

struct Implied<'a, 'd> {
    world: World<'a>,
    placement: &'a Placement,
    draft: &'d mut Draft,
    /// The latest scores, and the set in [`crate::plan::draft::Rooms`] with their nodes.
    last_room: Option<(ScoreTable, u32)>,
}

impl<'a> Implied<'a, '_> {
    fn resource(&mut self, resource: ResourceId) {
        match &self.state().resources[resource].variant {
            Variant::Primitive(_) => self.primitive(resource),
            Variant::Group(group) => self.group(resource, group),
            Variant::Clone(settings) => self.clone(resource, settings),
            Variant::Bundle(bundle) => self.bundle(resource, bundle),
        }
    }

    fn state(&self) -> &'a State {
        self.world.state
    }

    fn order(&mut self, first: TaskOf, then: TaskOf, effects: Effects, rule: &'static str) {
        let (first, then) = (End::task(first.0, first.1), End::task(then.0, then.1));
        order_by_rule(self.world, self.draft, first, then, effects, rule);
    }

    /// The nodes in the resource's score table before assignment, ordered by name.
    fn allowed_nodes(&self, resource: ResourceId) -> Vec<NodeId> {
        let observed = &self.state().resource_states[resource].allowed;
        let inserted = &self.placement.resource[resource].inserted;
        let by_name = self.state().nodes_by_name.iter().copied();
        by_name.filter(|node| observed.get(*node).is_some() || inserted.contains(node)).collect()
    }
}
