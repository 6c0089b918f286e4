//! Probes that wait for themselves.
//!
//! A node is probed after its unfencing, and unfenced after its services have stopped. A stop in turn waits for the
//! probes of what depends on that service. So a node that runs services, and needs another unfencing and a probe, would
//! get neither. It has had its storage before, so these probes come first.

use lockstep_engine::graph::{Graph, GraphAction};

use crate::cluster::fencing::self_fencing::is_unfencing;
use crate::cluster::plans::action::is_probe;

/// The probes that wait for an unfencing which waits for them.
pub(in crate::cluster) fn probes(graph: &Graph) -> Vec<&GraphAction> {
    let unfencings = (0..).zip(&graph.synapses).filter(|(_, it)| is_unfencing(&it.action));
    let mut found = Vec::new();
    for (unfencing, synapse) in unfencings.filter(|(_, it)| !it.inputs.is_empty()) {
        let mut is_seen = vec![false; graph.synapses.len()];
        let mut waiting = synapse.inputs.clone();
        while let Some(at) = waiting.pop() {
            if std::mem::replace(&mut is_seen[at as usize], true) {
                continue;
            }
            let earlier = &graph.synapses[at as usize];
            if is_probe(&earlier.action) && earlier.inputs.contains(&unfencing) {
                found.push(&earlier.action);
            }
            waiting.extend(&earlier.inputs);
        }
    }
    found
}
