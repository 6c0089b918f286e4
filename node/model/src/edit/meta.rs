//! Finds and sets options of a resource (meta attributes).

use lockstep_engine::parse::{Document, ElementId};

use super::nvpairs::Pairs;

#[cfg(test)]
mod tests;

/// The value of a resource's own option; the first one counts.
pub fn get<'c>(cib: &'c Document, resource: ElementId, name: &str) -> Option<&'c str> {
    Pairs::options(resource).get(cib, name)
}

/// Whether the nearest setting of `is-managed` is false: that of the resource, of a resource around it, or the default.
pub(crate) fn is_unmanaged(cib: &Document, id: &str) -> bool {
    let mut around = super::resource(cib, id).into_iter().flat_map(|e| super::with_parents(cib, e));
    let own = around.find_map(|e| get(cib, e, "is-managed"));
    own.or_else(|| super::defaults::get(cib, "is-managed"))
        .is_some_and(|value| !super::is_true(value))
}

/// Sets a resource's own option where it is already set, otherwise in its first set without a rule.
pub fn set(cib: &mut Document, resource: ElementId, name: &str, value: &str) {
    Pairs::options(resource).set(cib, name, value);
}

/// Removes a resource's own option. Returns whether it was set. Also removes sets that become
/// empty.
pub fn remove(cib: &mut Document, resource: ElementId, name: &str) -> bool {
    Pairs::options(resource).remove(cib, name)
}

/// Keeps a resource stopped. Returns whether that changed anything.
pub fn disable(cib: &mut Document, resource: ElementId) -> bool {
    let roles = Pairs::options(resource).named(cib, "target-role");
    let is_stopped = |pair: &ElementId| cib.attr(*pair, "value") == Some("Stopped");
    let changes = roles.is_empty() || !roles.iter().all(is_stopped);
    if changes {
        set(cib, resource, "target-role", "Stopped");
    }
    changes
}

/// Lets the cluster manage a resource and all that it contains. Returns whether that changed anything.
pub fn manage(cib: &mut Document, resource: ElementId) -> bool {
    let inside: Vec<_> = cib.subtree(resource).filter(|e| super::is_resource(cib, *e)).collect();
    inside.into_iter().filter(|e| remove(cib, *e, "is-managed")).count() > 0
}
