//! Nodes and options of the configuration.

use std::collections::BTreeSet;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;
use lockstep_engine::value::interval;

use super::find_state;
use crate::edit;

pub use crate::edit::option::get as option;

/// Default of `cluster-recheck-interval`: 15 minutes, as in Pacemaker.
pub(in crate::cluster) const RECHECK_INTERVAL_MS: u64 = 15 * 60 * 1_000;

/// Maximum time between two plans in milliseconds, from `cluster-recheck-interval`; 0 for no
/// limit.
pub fn recheck_interval_ms(cib: &Document) -> u64 {
    interval_ms(cib, "cluster-recheck-interval").unwrap_or(RECHECK_INTERVAL_MS)
}

/// A cluster option with a duration, in milliseconds; `None` if it is missing or invalid.
pub fn interval_ms(cib: &Document, name: &str) -> Option<u64> {
    let set = option(cib, name).map(interval);
    set.filter(|set| set.valid).map(|set| u64::from(set.ms))
}

/// The id of a node, by name. The configuration only lists remote nodes and guests that have
/// permanent attributes; others are known by their connection.
pub fn node_id(cib: &Document, name: &str) -> Option<String> {
    let is_remote = |state: &ElementId| cib.attr(*state, "remote_node") == Some("true");
    let known = listed(cib, name).or_else(|| find_state(cib, name).filter(is_remote));
    cib.id(known?).map(str::to_owned)
}

/// A node's entry in the configuration, by name.
pub(in crate::cluster) fn listed(cib: &Document, name: &str) -> Option<ElementId> {
    places::node(cib, name)
}

/// Names of all cluster nodes in the configuration.
pub fn node_names(cib: &Document) -> Vec<String> {
    // Nodes of type `remote` and `ping` have no executor that connects as a member.
    let members =
        places::nodes(cib).filter(|e| matches!(cib.attr(*e, "type"), None | Some("member")));
    members.filter_map(|e| cib.attr(e, "uname").map(str::to_owned)).collect()
}

/// The name of a node as the CIB spells it. Users and agents may give it in another case. An unknown name is returned
/// as it is.
pub fn spelled(cib: &Document, given: &str) -> String {
    let nodes = places::nodes(cib).chain(places::node_states(cib));
    spelled_among(nodes.filter_map(|node| cib.attr(node, "uname")), given)
}

/// The same among these names. An exact match counts first.
pub fn spelled_among<'n>(names: impl Iterator<Item = &'n str>, given: &str) -> String {
    let similar = names.filter(|name| name.eq_ignore_ascii_case(given));
    similar.min_by_key(|name| *name != given).unwrap_or(given).to_owned()
}

/// Adds a node to the configuration if it is missing. Returns its id, and whether it is new.
pub fn ensure_node(cib: &mut Document, name: &str) -> (String, bool) {
    if let Some(id) = node_id(cib, name) {
        return (id, false);
    }
    let nodes = places::section_or_new(cib, &["configuration", "nodes"]);
    let taken: Vec<u64> =
        cib.children(nodes).filter_map(|e| cib.id(e).and_then(|id| id.parse().ok())).collect();
    let id = (taken.into_iter().max().unwrap_or(0) + 1).to_string();
    let node = cib.append(nodes, "node");
    cib.set_attr(node, "id", &id);
    cib.set_attr(node, "uname", name);
    (id, true)
}

/// Adds a remote node to the configuration if it is missing. The id of such a node is its name.
pub(in crate::cluster) fn ensure_remote_node(cib: &mut Document, name: &str) {
    let nodes = places::section_or_new(cib, &["configuration", "nodes"]);
    let node = places::child_with_or_new(cib, nodes, "node", ("uname", name));
    if cib.attr(node, "type") == Some("remote") && cib.id(node) == Some(name) {
        return;
    }
    cib.set_attr(node, "id", name);
    cib.set_attr(node, "type", "remote");
    super::renumber_states(cib);
}

/// The name that all instances of a clone share.
pub fn base_name(id: &str) -> &str {
    match id.rsplit_once(':') {
        Some((base, number)) if number.bytes().all(|b| b.is_ascii_digit()) => base,
        _ => id,
    }
}

/// Names of all primitives that are configured.
pub(in crate::cluster) fn configured_primitives(cib: &Document) -> BTreeSet<String> {
    let resources = edit::section(cib, "resources");
    owned_names(resources.map_or_else(BTreeSet::new, |all| edit::primitives(cib, all)))
}

pub(in crate::cluster) fn owned_names(ids: BTreeSet<&str>) -> BTreeSet<String> {
    ids.into_iter().map(str::to_owned).collect()
}
