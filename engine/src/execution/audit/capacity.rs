//! Checks that a node has room for each resource at the moment when that may arrive.
//!
//! Only the strategy `fit` promises this. The others give up the order between migrations that wait
//! for each other.

use std::collections::BTreeMap;

use super::{Auditor, Finding, describe};
use crate::base::id::{NodeId, ResourceId};

/// An action that brings a resource to a node.
struct Arrival {
    synapse: usize,
    resource: ResourceId,
    /// For each resource that is active on the node: whether it has stopped by then.
    has_left: Vec<bool>,
}

pub(super) fn check(auditor: &mut Auditor<'_>, findings: &mut Vec<Finding>) {
    let cluster = auditor.cluster;
    if !cluster.config.options.fits {
        return;
    }
    let state = &cluster.state;
    let mut arrivals: BTreeMap<String, Vec<(usize, ResourceId)>> = BTreeMap::new();
    for (&resource, actions) in &auditor.actions {
        for (start, node) in &actions.starts {
            // A migration needs its room from its first half on.
            let begin = actions.migrations.first().map_or(*start, |(sent, _)| *sent);
            arrivals.entry(node.clone()).or_default().push((begin, resource));
        }
    }
    for (id, node) in state.nodes.enumerate() {
        let arriving = arrivals.remove(&node.name).unwrap_or_default();
        check_node(auditor, id, &arriving, findings);
    }
}

fn check_node(
    auditor: &mut Auditor<'_>,
    node: NodeId,
    arriving: &[(usize, ResourceId)],
    findings: &mut Vec<Finding>,
) {
    let state = &auditor.cluster.state;
    let (name, present) = (&state.nodes[node].name, &state.node_states[node].running);
    let is_here = |resource| state.resource_states[resource].active_on.contains(&node);
    let mut arrivals = Vec::new();
    // A resource that restarts in place keeps its room.
    for &(synapse, resource) in arriving.iter().filter(|(_, resource)| !is_here(*resource)) {
        let has_left = present.iter().map(|other| {
            let stops = auditor.actions.get(other).into_iter().flat_map(|actions| &actions.stops);
            let stops = Vec::from_iter(stops.filter(|(_, on)| on == name).map(|(stop, _)| *stop));
            arriving.iter().all(|(_, back)| back != other)
                && auditor.reach.any_before(&stops, synapse)
        });
        arrivals.push(Arrival { synapse, resource, has_left: has_left.collect() });
    }
    let amount = |amounts: &[(String, i64)], attribute: &str| {
        let found = amounts.iter().find(|(own, _)| own == attribute);
        found.map_or(0, |(_, amount)| (*amount).clamp(i32::MIN.into(), i32::MAX.into()))
    };
    for arrival in &arrivals {
        let may_be_earlier = |other: &&Arrival| {
            other.has_left.iter().zip(&arrival.has_left).all(|(needed, done)| needed <= done)
        };
        let staying = present.iter().zip(&arrival.has_left).filter(|(_, has_left)| !**has_left);
        let arrived = arrivals.iter().filter(may_be_earlier).map(|other| other.resource);
        let all = Vec::from_iter(staying.map(|(resource, _)| *resource).chain(arrived));
        let mut needs = state.resources[arrival.resource].utilization.iter();
        let lacking = needs.find(|(attribute, need)| {
            let used = all.iter().map(|&one| amount(&state.resources[one].utilization, attribute));
            *need > 0 && used.sum::<i64>() > amount(&state.nodes[node].utilization, attribute)
        });
        findings.extend(lacking.map(|(attribute, _)| Finding::Unordered {
            order: format!("the capacity {attribute} of {name}"),
            first: "enough stops".to_owned(),
            then: describe(&auditor.graph.synapses[arrival.synapse].action),
        }));
    }
}
