//! Marks what a manifest has written, so that it ends when its line goes.
//!
//! Pruning spares a stop, an attribute of a node and the like, because an operator or an agent may have set them. The id
//! of an element says that a file has set it instead. Only a change is marked, so an export still changes nothing.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::edit::id::as_id;
use lockstep_model::edit::nvpairs;

const MARK: &str = "-from-manifest";

/// The options with which both files and operators stop resources, or take them out of the cluster's hands.
const SWITCHES: [&str; 5] =
    ["target-role", "is-managed", "maintenance", "maintenance-mode", "stop-all-resources"];

/// The end of the id that a manifest gives to an element. `None` if the element needs no mark.
///
/// The mark of a switch has its value. So an operator who changes the value takes the switch over.
pub(super) fn mark(cib: &Document, e: ElementId) -> Option<String> {
    if cib.name(e) == "operations" {
        return Some(MARK.to_owned());
    }
    let set = cib.parent(e)?;
    match (cib.name(cib.parent(set)?), cib.name(set)) {
        ("node", "instance_attributes") => Some(MARK.to_owned()),
        _ if is_switch(cib, e) => Some(format!("-{}{MARK}", as_id(cib.attr(e, "value")?))),
        _ => None,
    }
}

pub(super) fn is_switch(cib: &Document, e: ElementId) -> bool {
    let set = cib.parent(e).map(|set| cib.name(set));
    matches!(set, Some("meta_attributes" | "cluster_property_set"))
        && nvpairs::name_and_value(cib, e).is_some_and(|(name, _)| SWITCHES.contains(&name))
}

/// Whether a manifest has written an element. Its id may end with a number.
pub(super) fn is_marked(cib: &Document, e: ElementId) -> bool {
    let id = cib.id(e).filter(|id| id.contains(MARK));
    id.is_some_and(|id| mark(cib, e).is_some_and(|mark| id.contains(&mark)))
}
