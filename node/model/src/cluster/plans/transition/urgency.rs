//! Ranks the actions of a plan, so that those which end an outage are first to get room on a busy node.
//!
//! Only the order of dispatch depends on ranks. The replicated state does not.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::action::Task;
use lockstep_engine::graph::{Graph, GraphAction, GraphActionKind};
use lockstep_engine::parse::Document;

use crate::cluster::plans::action::{ends_service, interval_ms, resource};
use crate::cluster::{attributes, base_name, failures};

/// The urgency of an action. The most urgent is the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Urgency {
    Fencing,
    /// A service that is down waits for it. The longest path there has this number of actions.
    Recovery(Reverse<u32>),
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
    let urgency = |(action, path): (&GraphAction, Option<u32>)| match (action.to_task(), path) {
        (Task::Fence, _) => Urgency::Fencing,
        (_, Some(length)) => Urgency::Recovery(Reverse(length)),
        (Task::Monitor, _) if interval_ms(action) > 0 => Urgency::FirstMonitor,
        _ if ends_service(action) => Urgency::Rebalancing,
        _ => Urgency::Usual,
    };
    actions.zip(longest_paths(graph, ends_outage)).map(urgency).collect()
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

/// For each synapse, the number of real actions on the longest path to a goal; `None` if no goal waits for it.
fn longest_paths(graph: &Graph, is_goal: impl Fn(&GraphAction) -> bool) -> Vec<Option<u32>> {
    let count = graph.synapses.len();
    let inputs = |at: usize| {
        graph.synapses[at].inputs.iter().map(|input| *input as usize).filter(move |at| *at < count)
    };
    let mut open_followers = vec![0_u32; count];
    for input in (0..count).flat_map(inputs) {
        open_followers[input] += 1;
    }
    let mut paths = vec![None; count];
    let mut complete: Vec<usize> = (0..count).filter(|at| open_followers[*at] == 0).collect();
    while let Some(at) = complete.pop() {
        let action = &graph.synapses[at].action;
        let own = u32::from(action.kind != GraphActionKind::Pseudo);
        paths[at] = paths[at].or(is_goal(action).then_some(0)).map(|rest| rest + own);
        for input in inputs(at) {
            paths[input] = paths[input].max(paths[at]);
            open_followers[input] -= 1;
            if open_followers[input] == 0 {
                complete.push(input);
            }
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
        assert_eq!(of_all(&moves, Some(&cib)), [2, 1].map(Reverse).map(Urgency::Recovery));
    }
}
