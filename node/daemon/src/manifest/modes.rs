//! Keeps a resource disabled, unmanaged or in maintenance when a manifest takes it out of the group or clone that is.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::edit::{self, meta, nvpairs};

use super::Unnamed;
use super::interventions::intervenes;
use super::marks::is_marked;
use super::treatment::is_plain_set;

/// The elements of `before` have the same ids in `after`.
pub(super) fn carry_over(before: &Document, after: &mut Document, unnamed: Unnamed) {
    let all = edit::section(after, "resources").into_iter().flat_map(|e| after.descendants(e));
    let is_former = |e: &ElementId| e.index() < before.element_count();
    for primitive in Vec::from_iter(all.filter(|e| after.name(*e) == "primitive").filter(is_former))
    {
        for option in ["maintenance", "is-managed", "target-role"] {
            if let Some(pair) = inherited(before, primitive, option)
                && let Some(value) = before.attr(pair, "value")
                && intervenes(option, value)
                && !(unnamed == Unnamed::Prune && is_marked(before, pair))
                && inherited(after, primitive, option).is_none()
            {
                meta::set(after, primitive, option, value);
            }
        }
    }
}

/// The option of a resource, or of the nearest one around it. Rules and holds do not count.
fn inherited(cib: &Document, resource: ElementId, option: &str) -> Option<ElementId> {
    let sets =
        edit::with_parents(cib, resource).flat_map(|e| cib.children_named(e, "meta_attributes"));
    sets.filter(|set| is_plain_set(cib, *set)).find_map(|set| nvpairs::find(cib, set, option))
}
