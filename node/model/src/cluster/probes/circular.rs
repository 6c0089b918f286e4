//! Actions that wait for themselves.
//!
//! The engine lets most actions on a node wait until that node is unfenced or connected again, and both of these wait for
//! the stops there. A stop in turn waits for some of those actions, for example for the probes of what depends on its
//! service. Such a plan would do nothing, and so would the next one. The node can already answer, so the actions come
//! first that only change the status.

use lockstep_engine::graph::{Graph, GraphAction};

use crate::cluster::Cluster;
use crate::cluster::plans::kind::Kind;

#[cfg(test)]
mod tests;

impl Cluster {
    /// The actions of cycles that need not wait, and whose nodes can answer now.
    pub(in crate::cluster) fn ways_out_of_cycles<'g>(
        &self,
        graph: &'g Graph,
    ) -> Vec<&'g GraphAction> {
        let action = |at: usize| &graph.synapses[at].action;
        awaited_by_cycles(graph)
            .filter(|at| Kind::of(action(*at)).may_come_first() && waits_for_itself(graph, *at))
            .map(action)
            .filter(|it| it.node.as_ref().is_some_and(|node| self.can_answer(&node.name)))
            .collect()
    }

    pub(in crate::cluster) fn can_answer(&self, node: &str) -> bool {
        self.nodes.get(node).is_some_and(|record| record.online)
            && (!self.is_remote(node) || self.connection(node).is_some())
    }
}

/// The synapses that are part of a cycle or come before one. Nearly all graphs have none, which takes linear time to see.
fn awaited_by_cycles(graph: &Graph) -> impl Iterator<Item = usize> {
    let all = 0..graph.synapses.len();
    let mut followers = vec![0u32; all.len()];
    for input in all.clone().flat_map(|at| inputs(graph, at)) {
        followers[input] += 1;
    }
    let mut last = Vec::from_iter(all.clone().filter(|at| followers[*at] == 0));
    while let Some(at) = last.pop() {
        for input in inputs(graph, at) {
            followers[input] -= 1;
            last.extend((followers[input] == 0).then_some(input));
        }
    }
    all.filter(move |at| followers[*at] > 0)
}

fn waits_for_itself(graph: &Graph, synapse: usize) -> bool {
    let mut is_awaited = vec![false; graph.synapses.len()];
    let mut open = Vec::from_iter(inputs(graph, synapse));
    while let Some(at) = open.pop() {
        if !std::mem::replace(&mut is_awaited[at], true) {
            open.extend(inputs(graph, at));
        }
    }
    is_awaited[synapse]
}

fn inputs(graph: &Graph, synapse: usize) -> impl Iterator<Item = usize> {
    graph.synapses[synapse].inputs.iter().map(|input| *input as usize)
}
