//! Marks services that a probe found running on a second node.
//!
//! The next plan repairs that, and nothing would show afterwards that the service's data was in danger. The mark is an
//! attribute of the resource's history on the second node, and lasts until a cleanup.

use std::collections::BTreeMap;

use lockstep_engine::graph::Graph;
use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;

use super::inquiries::Inquiries;
use crate::cluster::plan::action::meta;
use crate::cluster::status;

/// The attribute that names the other nodes.
const ALSO_ON: &str = "lockstep-also-on";

/// A service that was running on several nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Duplicate<'c> {
    pub resource: &'c str,
    /// The node on which a probe found it.
    pub node: &'c str,
    pub others: &'c str,
}

/// Marks the services that a plan stops on several nodes because of a probe. A failed migration does not count, nor
/// does a service that is still being looked for.
pub(in crate::cluster) fn mark(cib: &mut Document, graph: &Graph, inquiries: &Inquiries) {
    let mut stops: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for action in graph.synapses.iter().map(|synapse| &synapse.action) {
        if let (Some(primitive), Some(node)) = (&action.primitive, &action.node)
            && action.to_task() == Task::Stop
            && primitive.class != "stonith"
            && !inquiries.contains_key(&primitive.id)
            && meta(action, "clone_max").is_none()
        {
            stops.entry(&primitive.id).or_default().push(&node.name);
        }
    }
    for (resource, nodes) in stops.into_iter().filter(|(_, nodes)| nodes.len() > 1) {
        let history = |node: &str| status::resource_history(cib, node, resource);
        let entries = |node: &str| history(node).into_iter().flat_map(|e| status::entries(cib, e));
        if nodes.iter().any(|node| entries(node).any(|entry| entry.sent_to().is_some())) {
            continue;
        }
        let is_found = |node: &&&str| {
            let latest = entries(node).max_by_key(|entry| entry.call());
            latest.is_some_and(|entry| entry.is_of("monitor", 0) && entry.code() == Some(0))
        };
        let Some((found, history)) =
            nodes.iter().find(is_found).and_then(|n| Some((n, history(n)?)))
        else {
            continue;
        };
        let others: Vec<&str> = nodes.iter().filter(|node| *node != found).copied().collect();
        cib.set_attr(history, ALSO_ON, &others.join(", "));
    }
}

/// Removes the mark. Returns whether there was one.
pub(in crate::cluster) fn clear(cib: &mut Document, node: &str, resource: &str) -> bool {
    let marked = status::resource_history(cib, node, resource).zip(cib.find_name(ALSO_ON));
    marked.is_some_and(|(history, name)| {
        let was_marked = cib.attr(history, ALSO_ON).is_some();
        cib.remove_attr(history, name);
        was_marked
    })
}

/// All marked services.
pub fn all(cib: &Document) -> Vec<Duplicate<'_>> {
    let marked = status::states(cib).flat_map(|(node, state)| {
        status::histories(cib, state).filter_map(move |(resource, history)| {
            Some(Duplicate { resource, node, others: cib.attr(history, ALSO_ON)? })
        })
    });
    marked.collect()
}
