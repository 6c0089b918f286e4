//! Actions that wait for themselves.
//!
//! The engine lets most actions on a node wait until that node is unfenced or connected again, and both of these wait for
//! the stops there. A stop in turn waits for some of those actions, for example for the probes of what depends on its
//! service. Such a plan would do nothing, and so would the next one. The node can already answer, so the actions come
//! first that only change the status.
//!
//! A stop inside a guest can also wait for the stop of the guest's own machine, for example if both are in one group. It
//! comes first, too, because it needs the connection.

#[cfg(test)]
mod tests;

use lockstep_engine::graph::{Graph, GraphAction};

use crate::cluster::cib::Cib;
use crate::cluster::nodes::Nodes;
use crate::cluster::plan::action::{instance, is_on};
use crate::cluster::plan::kind::Kind;

/// The actions of cycles that need not wait, and whose nodes can answer now.
pub(super) fn ways_out_of_cycles<'g>(
    cib: &Cib,
    nodes: &Nodes,
    graph: &'g Graph,
) -> Vec<&'g GraphAction> {
    let action = |at: usize| &graph.synapses[at].action;
    awaited_by_cycles(graph)
        .filter(|at| {
            Kind::of(action(*at)).may_come_first() && waits_for(graph, *at, |it| it == *at)
                || waits_for_own_connection(nodes, graph, *at)
        })
        .map(action)
        .filter(|it| it.node.as_ref().is_some_and(|node| nodes.can_answer(cib, &node.name)))
        .collect()
}

/// Whether a synapse is the next stop inside a guest, and waits for the stop of that guest's connection.
fn waits_for_own_connection(nodes: &Nodes, graph: &Graph, synapse: usize) -> bool {
    let action = |at: usize| &graph.synapses[at].action;
    let is_stop = |at: usize| Kind::of(action(at)) == Kind::Stop;
    let Some(guest) = action(synapse).node.as_ref().map(|node| node.name.as_str()) else {
        return false;
    };
    nodes.is_guest(guest)
        && is_stop(synapse)
        && !inputs(graph, synapse).any(|at| is_stop(at) && is_on(action(at), guest))
        && waits_for(graph, synapse, |at| is_stop(at) && instance(action(at)) == Some(guest))
}

/// The synapses that are part of a cycle or come before one. Nearly all graphs have none, which takes linear time to see.
pub(in crate::cluster) fn awaited_by_cycles(graph: &Graph) -> impl Iterator<Item = usize> {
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

/// Whether a synapse waits for one of some kind, directly or not.
fn waits_for(graph: &Graph, synapse: usize, is_meant: impl Fn(usize) -> bool) -> bool {
    let mut is_awaited = vec![false; graph.synapses.len()];
    let mut open = Vec::from_iter(inputs(graph, synapse));
    while let Some(at) = open.pop() {
        if !std::mem::replace(&mut is_awaited[at], true) {
            open.extend(inputs(graph, at));
        }
    }
    (0..is_awaited.len()).any(|at| is_awaited[at] && is_meant(at))
}

fn inputs(graph: &Graph, synapse: usize) -> impl Iterator<Item = usize> {
    graph.synapses[synapse].inputs.iter().map(|input| *input as usize)
}
