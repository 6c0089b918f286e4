//! Orders restarts relative to the unfencing of a node.

use super::order_by_rule;
use crate::base::id::{NodeId, ResourceId};
use crate::plan::draft::{Draft, fencing};
use crate::plan::task::{Effects, End, Task};
use crate::plan::world::World;

/// If `node` is unfenced in this transition, the resource stops there before and starts afterwards.
pub(super) fn order_restart(
    world: World<'_>,
    draft: &mut Draft,
    resource: ResourceId,
    node: NodeId,
) {
    let unfence = End::Action(fencing::offer_unfencing(world, draft, node));
    let stop = End::task(resource, Task::Stop);
    let start = End::task(resource, Task::Start);
    let rule = "resources on a node stop before it is unfenced and start afterwards";
    let before = Effects::ORDERED | Effects::SAME_NODE;
    let restart = Effects::FIRST_IMPLIES_SAME_NODE_THEN | Effects::SAME_NODE;
    let after = if world.config.options.unfences_in_place { before } else { restart };
    order_by_rule(world, draft, stop, unfence.clone(), before, rule);
    order_by_rule(world, draft, unfence, start, after, rule);
}
