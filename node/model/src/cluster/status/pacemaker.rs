//! The nodes that Pacemaker still runs, during a migration from it.
//!
//! They never answer, and their services are unknown. So the cluster stays in maintenance while there are any, whatever
//! its option says. `lockstep migrate` sets and removes their mark, and a new configuration does not.

use std::borrow::Cow;

use lockstep_engine::parse::Document;

use super::{attributes, ensure_node};
use crate::edit::nvpairs::Pairs;
use crate::edit::{self, option};

/// The permanent attribute of such a node.
pub const MARK: &str = "lockstep-under-pacemaker";

pub fn nodes(cib: &Document) -> Vec<String> {
    let listed = edit::section(cib, "nodes").into_iter().flat_map(|all| cib.children(all));
    let marked = listed.filter(|node| !Pairs::parameters(*node).named(cib, MARK).is_empty());
    marked.filter_map(|node| Some(cib.attr(node, "uname")?.to_owned())).collect()
}

/// Marks these nodes, and lists those that the configuration lacks.
pub fn mark(cib: &mut Document, nodes: &[String]) {
    for node in nodes {
        ensure_node(cib, node);
        attributes::set_permanent(cib, node, MARK, Some("true"));
    }
}

/// The CIB by which the cluster acts: in maintenance, if Pacemaker still runs a node.
pub fn in_force(mut cib: Cow<'_, Document>) -> Cow<'_, Document> {
    if !nodes(&cib).is_empty() {
        // A rule may limit the set that has the option.
        option::unset(cib.to_mut(), "maintenance-mode");
        option::set(cib.to_mut(), "maintenance-mode", "true");
    }
    cib
}
