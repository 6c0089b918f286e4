//! Keeps a resource disabled, unmanaged or in maintenance when a manifest takes it out of the group or clone that is.

use lockstep_engine::config::Role;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::edit::{self, meta, nvpairs};

use super::treatment::is_plain_set;

/// The elements of `before` have the same ids in `after`.
pub(super) fn carry_over(before: &Document, after: &mut Document) {
    let all = edit::section(after, "resources").into_iter().flat_map(|e| after.descendants(e));
    let is_former = |e: &ElementId| e.index() < before.element_count();
    for primitive in Vec::from_iter(all.filter(|e| after.name(*e) == "primitive").filter(is_former))
    {
        for option in ["maintenance", "is-managed", "target-role"] {
            if let Some(value) = inherited(before, primitive, option)
                && is_intervention(option, value)
                && inherited(after, primitive, option).is_none()
            {
                meta::set(after, primitive, option, value);
            }
        }
    }
}

/// Whether an option keeps the cluster from running a resource as usual.
fn is_intervention(option: &str, value: &str) -> bool {
    match option {
        "maintenance" => edit::is_true(value),
        "is-managed" => !edit::is_true(value),
        "target-role" => Role::parse(value) == Some(Role::Stopped),
        _ => false,
    }
}

/// The option of a resource, or of the nearest one around it. Rules and holds do not count.
fn inherited<'c>(cib: &'c Document, resource: ElementId, option: &str) -> Option<&'c str> {
    let sets =
        edit::with_parents(cib, resource).flat_map(|e| cib.children_named(e, "meta_attributes"));
    let mut pairs = sets.filter(|set| is_plain_set(cib, *set)).flat_map(|set| cib.children(set));
    pairs
        .find_map(|e| nvpairs::name_and_value(cib, e).filter(|(name, _)| *name == option))
        .map(|it| it.1)
}
