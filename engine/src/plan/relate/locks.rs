//! Erases shutdown locks of resources that are active.

use crate::base::id::ResourceId;
use crate::plan::config::Variant;
use crate::plan::draft::Draft;
use crate::plan::task::{Need, Task};
use crate::plan::world::World;

/// Erases the histories that hold locks of active resources. Such a lock should not exist, and the
/// resource keeps running.
pub(crate) fn erase_void(world: World<'_>, draft: &mut Draft) {
    if world.config.options.shutdown_lock {
        for &resource in &world.state.top {
            erase_if_void(world, draft, resource);
        }
    }
}

fn erase_if_void(world: World<'_>, draft: &mut Draft, resource: ResourceId) {
    let configured = &world.state.resources[resource];
    match configured.variant {
        Variant::Group(_) => {
            for &member in &configured.children {
                erase_if_void(world, draft, member);
            }
        }
        Variant::Primitive(_) if !configured.fence_device && !configured.remote_connection => {
            let observed = &world.state.resource_states[resource];
            if let Some((node, _)) = observed.lock
                && !observed.active_on.is_empty()
            {
                let erase = draft.require(world, resource, Task::LrmDelete, Some(node));
                draft.justify(erase, Need::LockVoid);
            }
        }
        // Instances and replicas have no locks.
        Variant::Primitive(_) | Variant::Clone(_) | Variant::Bundle(_) => {}
    }
}
