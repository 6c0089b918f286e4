//! Finds the clones whose instances do not depend on each other.

use std::collections::BTreeSet;

use lockstep_engine::config::{Resource, Roster, Variant, resolve};
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

/// Their ids; `None` if the engine refuses the configuration.
pub(super) fn independent(cib: &Document, now: Timestamp) -> Option<BTreeSet<String>> {
    let (_, roster) = resolve(cib, now).ok()?;
    let clones = roster.resources.iter().filter(|resource| {
        let Variant::Clone(clone) = &resource.variant else { return false };
        // With fewer instances than nodes, a running start may take the place that the plan gives to another node.
        let fits_everywhere = usize::try_from(clone.max).is_ok_and(|max| max >= roster.nodes.len());
        fits_everywhere
            && resource.parent.is_none()
            && !(clone.promotable || clone.globally_unique || clone.ordered)
            && keeps_to_its_node(&roster, resource)
    });
    Some(clones.map(|clone| clone.id.clone()).collect())
}

/// Whether no part of a resource is notified, or may run apart from the rest of its group.
fn keeps_to_its_node(roster: &Roster, resource: &Resource) -> bool {
    !resource.meta.notify
        && !matches!(&resource.variant, Variant::Group(group) if !group.colocated)
        && resource.children.iter().all(|id| keeps_to_its_node(roster, &roster.resources[*id]))
}
