//! Looks for a service again after an agent that could not be killed has ended.
//!
//! Such an agent may have completed a migration after the service was stopped on the target.

use lockstep_engine::parse::{Document, ElementId};

use crate::cluster::cib::Cib;
use crate::cluster::event::What;
use crate::cluster::nodes::Nodes;
use crate::cluster::status;
use crate::orders::UNKILLABLE;

/// Whether the latest action in a history has left a process behind.
pub(super) fn has_survivor(cib: &Document, history: ElementId) -> bool {
    let latest = status::entries(cib, history).max_by_key(|entry| entry.call());
    latest.is_some_and(|entry| entry.code() == Some(UNKILLABLE.0))
}

/// Whether the latest action of a resource on some node has left a process behind.
pub(super) fn has_any_survivor(cib: &Cib, nodes: &Nodes, resource: &str) -> bool {
    let mut histories =
        nodes.records.keys().filter_map(|node| status::resource_history(cib, node, resource));
    histories.any(|history| has_survivor(cib, history))
}

/// If an agent of a resource has survived its kill on `node`: has the resource probed where it counts as stopped.
pub(in crate::cluster) fn doubt_stops_elsewhere(
    cib: &mut Cib,
    nodes: &Nodes,
    node: &str,
    resource: &str,
) -> Vec<What> {
    let entries = |node: &str| {
        let history = status::resource_history(cib, node, resource);
        history.into_iter().flat_map(|history| status::entries(cib, history))
    };
    if !entries(node).any(|entry| entry.code() == Some(UNKILLABLE.0)) {
        return Vec::new();
    }
    let others = Vec::from_iter(nodes.records.keys().filter(|other| *other != node).cloned());
    others.iter().filter_map(|other| cib.probe_if_stopped(other, resource)).collect()
}
