//! Finds elements of a CIB by their meaning, and creates missing ones: nodes, node states,
//! operation histories, tickets.
//!
//! Code that reads or edits these elements uses this module, so that their nesting is defined once.

use super::parse::{Document, ElementId, Name, names};

/// The element of the status section with what a running cluster has learnt about agents.
#[doc(hidden)]
pub const ADVICE: &str = "lockstep_advice";

/// The child with this name; created if it is missing.
pub fn child_or_new(cib: &mut Document, parent: ElementId, name: &str) -> ElementId {
    match cib.child(parent, name) {
        Some(found) => found,
        None => cib.append(parent, name),
    }
}

/// The child with this name and this attribute value; created if it is missing.
pub fn child_with_or_new(
    cib: &mut Document,
    parent: ElementId,
    name: &str,
    (attribute, value): (&str, &str),
) -> ElementId {
    let found =
        cib.children_named(parent, name).find(|child| cib.attr(*child, attribute) == Some(value));
    found.unwrap_or_else(|| {
        let new = cib.append(parent, name);
        cib.set_attr(new, attribute, value);
        new
    })
}

/// Removes all children with this name.
pub fn remove_children(cib: &mut Document, parent: ElementId, name: &str) {
    while let Some(found) = cib.child(parent, name) {
        cib.remove(found);
    }
}

/// The section at this path below the root.
#[must_use]
pub fn section(cib: &Document, path: &[&str]) -> Option<ElementId> {
    path.iter().try_fold(cib.root(), |at, name| cib.child(at, name))
}

/// The section at this path below the root; created if it is missing.
pub fn section_or_new(cib: &mut Document, path: &[&str]) -> ElementId {
    let root = cib.root();
    path.iter().fold(root, |at, name| child_or_new(cib, at, name))
}

fn in_section<'c>(
    cib: &'c Document,
    path: &[Name],
    name: Name,
) -> impl Iterator<Item = ElementId> + use<'c> {
    let section = path.iter().try_fold(cib.root(), |at, name| cib.child_by(at, *name));
    section.into_iter().flat_map(move |section| cib.children_by(section, name))
}

/// The configured nodes.
pub fn nodes(cib: &Document) -> impl Iterator<Item = ElementId> {
    in_section(cib, &[names::CONFIGURATION, names::NODES], names::NODE)
}

/// The configured node with this name.
#[must_use]
pub fn node(cib: &Document, name: &str) -> Option<ElementId> {
    nodes(cib).find(|node| cib.attr_by(*node, names::UNAME) == Some(name))
}

/// The sets of cluster options.
pub fn option_sets(cib: &Document) -> impl Iterator<Item = ElementId> {
    in_section(cib, &[names::CONFIGURATION, names::CRM_CONFIG], names::CLUSTER_PROPERTY_SET)
}

/// The `node_state` elements, one for each node that was observed.
pub fn node_states(cib: &Document) -> impl Iterator<Item = ElementId> {
    in_section(cib, &[names::STATUS], names::NODE_STATE)
}

/// The `node_state` of the node with this name.
#[must_use]
pub fn node_state(cib: &Document, name: &str) -> Option<ElementId> {
    node_states(cib).find(|state| cib.attr_by(*state, names::UNAME) == Some(name))
}

/// The resource that a failure attribute (`fail-count-…`, `last-failure-…`) is about, and the
/// operation (`monitor_10000`) if it names one. None for other attributes.
#[must_use]
pub fn failures_of(attribute: &str) -> Option<(&str, Option<&str>)> {
    let prefixes = ["fail-count-", "last-failure-"];
    let mut found = prefixes.iter();
    let of = found.find_map(|prefix| attribute.strip_prefix(prefix))?;
    Some(match of.rsplit_once('#') {
        Some((resource, operation)) => (resource, Some(operation)),
        None => (of, None),
    })
}

/// Removes the operation histories and transient attributes of a node, which are void after a
/// reboot.
pub fn forget_life(cib: &mut Document, node_state: ElementId) {
    remove_children(cib, node_state, "lrm");
    remove_children(cib, node_state, "transient_attributes");
}

/// The operation histories of all resources on a node.
pub fn histories(cib: &Document, node_state: ElementId) -> impl Iterator<Item = ElementId> {
    let lrm = cib.child_by(node_state, names::LRM);
    let list = lrm.and_then(|lrm| cib.child_by(lrm, names::LRM_RESOURCES));
    list.into_iter().flat_map(|list| cib.children_by(list, names::LRM_RESOURCE))
}

/// The element that contains a node's operation histories; created if it is missing.
pub fn histories_or_new(cib: &mut Document, node_state: ElementId) -> ElementId {
    let lrm = match cib.child(node_state, "lrm") {
        Some(lrm) => lrm,
        None => {
            let id = cib.id(node_state).unwrap_or_default().to_owned();
            let lrm = cib.append(node_state, "lrm");
            cib.set_attr(lrm, "id", &id);
            lrm
        }
    };
    child_or_new(cib, lrm, "lrm_resources")
}

/// The state of all tickets that were ever granted or changed.
pub fn tickets(cib: &Document) -> impl Iterator<Item = ElementId> {
    in_section(cib, &[names::STATUS, names::TICKETS], names::TICKET_STATE)
}

/// The state of the ticket with this name.
#[must_use]
pub fn ticket(cib: &Document, name: &str) -> Option<ElementId> {
    tickets(cib).find(|ticket| cib.id(*ticket) == Some(name))
}

/// The state of the ticket with this name; created if it is missing.
pub fn ticket_or_new(cib: &mut Document, name: &str) -> ElementId {
    let tickets = section_or_new(cib, &["status", "tickets"]);
    child_with_or_new(cib, tickets, "ticket_state", ("id", name))
}
