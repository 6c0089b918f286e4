//! Ranks the actions of a plan, so that those which end an outage are first to get room on a busy node.
//!
//! The order of dispatch goes by ranks. [Dependence](super::dependence) also tells recoveries from interruptions by them,
//! so a change of that distinction needs a level.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::{Graph, GraphAction, GraphActionKind};
use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;

use crate::cluster::plan::action::{ends_service, interval_ms, resource};
use crate::cluster::status::{attributes, base_name, failures};

/// The urgency of an action. The most urgent is the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Urgency {
    Fencing,
    /// A service that is down waits for it.
    Recovery {
        /// The number of agents that run before it. So the chains of different services take turns.
        turn: u32,
        /// The number of actions on the longest path from here to the service.
        rest: Reverse<u32>,
    },
    Usual,
    FirstMonitor,
    /// It interrupts a healthy service.
    Rebalancing,
}

/// A synapse with its urgency.
pub(super) type Ranked = (Urgency, u32);

/// The urgency of each synapse. Without the plan's input, no resource counts as failed.
pub(super) fn of_all(graph: &Graph, input: Option<&Document>) -> Vec<Urgency> {
    let healthy = interrupted_while_healthy(graph, input);
    let ends_outage = |action: &GraphAction| {
        matches!(action.to_task(), Task::Start | Task::Promote)
            && resource(action).is_some_and(|id| !healthy.contains(id))
    };
    let actions = graph.synapses.iter().map(|synapse| &synapse.action);
    let order = latest_first(graph);
    let places = turns(graph, &order).into_iter().zip(longest_paths(graph, &order, ends_outage));
    let urgency = |(action, (turn, path)): (&GraphAction, _)| match (action.to_task(), path) {
        (Task::Fence, _) => Urgency::Fencing,
        (_, Some(length)) => Urgency::Recovery { turn, rest: Reverse(length) },
        (Task::Monitor, _) if interval_ms(action) > 0 => Urgency::FirstMonitor,
        _ if ends_service(action) => Urgency::Rebalancing,
        _ => Urgency::Usual,
    };
    actions.zip(places).map(urgency).collect()
}

/// The resources that the plan stops or demotes on a node where they have not failed.
fn interrupted_while_healthy<'g>(graph: &'g Graph, input: Option<&Document>) -> BTreeSet<&'g str> {
    let failed_on = |node: &str| -> BTreeSet<&str> {
        let pairs = input.into_iter().flat_map(|cib| attributes::transient_pairs(cib, node));
        pairs.filter_map(|(name, _)| failures::resource_of(name)).map(base_name).collect()
    };
    let mut failed = BTreeMap::new();
    let actions = graph.synapses.iter().map(|synapse| &synapse.action);
    actions
        .filter(|action| ends_service(action))
        .filter_map(|action| Some((action.node.as_ref()?.name.as_str(), resource(action)?)))
        .filter(|(node, id)| !failed.entry(*node).or_insert_with(|| failed_on(node)).contains(id))
        .map(|(_, id)| id)
        .collect()
}

/// The inputs of a synapse that are in the graph.
fn inputs(graph: &Graph, at: usize) -> impl Iterator<Item = usize> {
    let inputs = graph.synapses[at].inputs.iter().map(|input| *input as usize);
    inputs.filter(|input| *input < graph.synapses.len())
}

/// The synapses, each before its inputs.
fn latest_first(graph: &Graph) -> Vec<usize> {
    let count = graph.synapses.len();
    let mut open_followers = vec![0_u32; count];
    for input in (0..count).flat_map(|at| inputs(graph, at)) {
        open_followers[input] += 1;
    }
    let mut order = Vec::with_capacity(count);
    let mut complete: Vec<usize> = (0..count).filter(|at| open_followers[*at] == 0).collect();
    while let Some(at) = complete.pop() {
        order.push(at);
        for input in inputs(graph, at) {
            open_followers[input] -= 1;
            if open_followers[input] == 0 {
                complete.push(input);
            }
        }
    }
    order
}

/// For each synapse, the number of resource actions on the longest path to it.
fn turns(graph: &Graph, latest_first: &[usize]) -> Vec<u32> {
    let mut turns = vec![0; graph.synapses.len()];
    for &at in latest_first.iter().rev() {
        let is_of_agent =
            |input: usize| graph.synapses[input].action.kind == GraphActionKind::Resource;
        let after = inputs(graph, at).map(|input| turns[input] + u32::from(is_of_agent(input)));
        turns[at] = after.max().unwrap_or(0);
    }
    turns
}

/// For each synapse, the number of real actions on the longest path to a goal; `None` if no goal waits for it.
fn longest_paths(
    graph: &Graph,
    latest_first: &[usize],
    is_goal: impl Fn(&GraphAction) -> bool,
) -> Vec<Option<u32>> {
    let mut paths = vec![None; graph.synapses.len()];
    for &at in latest_first {
        let action = &graph.synapses[at].action;
        let own = u32::from(action.kind != GraphActionKind::Pseudo);
        paths[at] = paths[at].or(is_goal(action).then_some(0)).map(|rest| rest + own);
        for input in inputs(graph, at) {
            paths[input] = paths[input].max(paths[at]);
        }
    }
    paths
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;
    use crate::cluster::testing::{graph, step};

    #[test]
    fn a_move_is_a_recovery_if_the_service_has_failed() {
        let text = br#"<cib><status><node_state id="1" uname="n1"><transient_attributes><instance_attributes id="status-1">
            <nvpair name="fail-count-db#monitor_10000" value="1"/>
            </instance_attributes></transient_attributes></node_state></status></cib>"#;
        let cib = Document::parse(text, &Limits::default()).unwrap();
        let moves = graph(&[step("db_stop_0", "n1", &[]), step("db_start_0", "n2", &[0])]);
        assert_eq!(of_all(&moves, None), [Urgency::Rebalancing, Urgency::Usual]);
        assert_eq!(of_all(&moves, Some(&cib)), [recovery(0, 2), recovery(1, 1)]);
    }

    #[test]
    fn a_short_chain_gets_its_turn_after_the_first_step_of_a_long_one() {
        let chains = graph(&[
            step("db_notify_0", "n1", &[]),
            step("db_notify_0", "n1", &[0]),
            step("db_promote_0", "n1", &[1]),
            step("ip_start_0", "n1", &[]),
        ]);
        let mut ranked: Vec<Ranked> = of_all(&chains, None).into_iter().zip(0..).collect();
        ranked.sort_unstable();
        assert_eq!(ranked.iter().map(|(_, synapse)| *synapse).collect::<Vec<_>>(), [0, 3, 1, 2]);
    }

    fn recovery(turn: u32, rest: u32) -> Urgency {
        Urgency::Recovery { turn, rest: Reverse(rest) }
    }
}
