//! Finds the element that sets a value, for the place of a diagnostic. Merged sets do not keep
//! places, so the document is searched again.

use crate::cib::parse::{Document, ElementId, Name, names};

/// The element that most likely sets a meta attribute of a resource. It is searched for from the
/// resource upwards, then in the template, then in the defaults. Falls back to the resource itself.
pub fn meta_attribute(
    document: &Document,
    resource: Option<ElementId>,
    name: &str,
) -> Option<ElementId> {
    let mut around = std::iter::successors(resource, |&e| document.parent(e));
    let set_by = |holder| pair(document, holder, names::META_ATTRIBUTES, name);
    // These two search the whole document.
    let template = || {
        let id = document.attr(resource?, "template")?;
        let templates = document.descendants_by(document.root(), names::TEMPLATE);
        templates.into_iter().find(|&template| document.id(template) == Some(id))
    };
    let defaults = || document.only(names::RSC_DEFAULTS);
    around
        .find_map(set_by)
        .or_else(|| template().and_then(set_by))
        .or_else(|| defaults().and_then(set_by))
        .or(resource)
}

/// The `nvpair` with this name in an element's own sets.
pub(super) fn pair(
    document: &Document,
    holder: ElementId,
    block: Name,
    name: &str,
) -> Option<ElementId> {
    document
        .children_by(holder, block)
        .flat_map(|block| document.children_by(block, names::NVPAIR))
        .find(|&pair| document.attr_by(pair, names::NAME) == Some(name))
}
