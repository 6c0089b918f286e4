//! Actions that are under way: for agents, which look for them in the status, and for a node that shuts down.
//!
//! Pacemaker's controller records an operation before it begins (`record-pending`), and agents look for operations
//! on other nodes. Here the plan in force says what is under way. So nothing more is replicated, and these entries
//! are only in the answer to a query.

use std::collections::BTreeSet;

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;
use lockstep_engine::value::boolean;

use crate::cluster::Cluster;
use crate::cluster::plan::action::{expected_code, meta, resource};
use crate::cluster::plan::dependence;
use crate::cluster::plan::policy::ActionResult;
use crate::cluster::plan::transition::{Progress, Transition};
use crate::cluster::status::{attributes, failures};
use crate::orders::OrderKey;

/// The `op-status` of an operation under way.
const PENDING: i32 = -1;

/// The result code of an operation under way.
const UNKNOWN: i32 = 193;

/// Number of failures after which a leaving node no longer waits for a fencing.
const HOPELESS_FROM: u32 = 3;

/// An action that has to end before a node can shut down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PendingAction {
    pub key: OrderKey,
    /// Time limit of its agent, with its delay; `None` if it has none.
    pub timeout_ms: Option<u64>,
}

impl PendingAction {
    pub(crate) fn of(key: OrderKey, action: &GraphAction) -> Self {
        let ms = |name| meta(action, name).and_then(|text| text.parse().ok()).unwrap_or(0_u64);
        let with_delay = |timeout_ms: u64| timeout_ms.saturating_add(ms("start_delay"));
        Self { key, timeout_ms: Some(ms("timeout")).filter(|ms| *ms > 0).map(with_delay) }
    }
}

/// What is left of a plan that only waits for actions of earlier ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leftover {
    /// No change after this log index has caused the running actions.
    pub index: u64,
    /// The resources with running or waiting actions, with their relatives in groups and clones, and with their tags.
    pub resources: BTreeSet<String>,
    /// The nodes of these actions.
    pub nodes: BTreeSet<String>,
}

impl Cluster {
    /// `None` unless the latest plan only waits for actions of earlier ones, and for services to start again where they
    /// have failed. That may go on for ever.
    pub fn leftover(&self) -> Option<Leftover> {
        let plan = self.plans.transition.as_ref().filter(|_| self.plans.wanted.is_none())?;
        let is_restart = |action: &GraphAction| {
            let place = action.node.as_ref().zip(resource(action));
            action.to_task() == Task::Start
                && place.is_some_and(|(node, resource)| {
                    let mut names = attributes::transient_pairs(&self.cib, &node.name).into_iter();
                    names.any(|(name, _)| failures::resource_of(name) == Some(resource))
                })
        };
        let latest = plan.only_waits_for(is_restart)?;
        let index = self.plans.history.record(latest).map_or(0, |record| record.head.index);
        let synapses = plan.all_progress().iter().zip(&plan.graph.synapses);
        let open = synapses
            .filter(|(progress, _)| **progress == Progress::Waiting)
            .map(|(_, it)| &it.action);
        let nodes = open.clone().flat_map(dependence::nodes).map(str::to_owned).collect();
        Some(Leftover { index, resources: dependence::names(&self.cib, open), nodes })
    }

    /// Whether the latest plan still has to fence a node.
    pub fn is_fencing(&self) -> bool {
        let mut open = self.plans.transition.iter().flat_map(Transition::open_actions);
        open.any(|(_, action)| action.to_task() == Task::Fence)
    }

    /// All actions that are under way, except fencings that keep failing: those are repeated without end.
    pub(crate) fn actions_under_way(&self) -> Vec<PendingAction> {
        let Some(plan) = &self.plans.transition else {
            return Vec::new();
        };
        let is_hopeless = |action: &GraphAction| {
            let failures =
                action.node.as_ref().and_then(|node| self.fencing.failures.get(&node.name));
            action.to_task() == Task::Fence && failures.is_some_and(|count| *count >= HOPELESS_FROM)
        };
        self.under_way()
            .filter(|at| !is_hopeless(plan.action(*at)))
            .map(|at| pending(plan, at))
            .collect()
    }

    /// Configuration and status, in which each operation that is under way has an entry.
    pub fn cib_with_pending(&self) -> Document {
        let mut cib = self.cib.xml.clone();
        let Some(transition) = &self.plans.transition else {
            return cib;
        };
        for synapse in self.under_way() {
            let action = transition.action(synapse);
            let Some(node) = action.node.as_ref().filter(|_| leaves_entry(action)) else {
                continue;
            };
            let expected_rc = expected_code(action);
            let order = transition.order_of(synapse);
            let result = ActionResult {
                rc: UNKNOWN,
                op_status: PENDING,
                expected_rc,
                exit_reason: String::new(),
                transition_key: self.cib.transition_key(order, expected_rc),
                last_rc_change: transition.now.seconds,
                exec_ms: 0,
                queue_ms: 0,
                restart_for: None,
                node: node.name.clone(),
            };
            self.cib.policy.record(&mut cib, action, &result);
        }
        cib
    }
}

fn pending(transition: &Transition, synapse: u32) -> PendingAction {
    PendingAction::of(transition.order_of(synapse), transition.action(synapse))
}

fn leaves_entry(action: &GraphAction) -> bool {
    let without =
        matches!(action.to_task(), Task::Cancel | Task::Delete | Task::LrmDelete | Task::Notify);
    let is_wanted = meta(action, "record_pending").is_none_or(|text| boolean(text) == Some(true));
    action.kind == GraphActionKind::Resource && !without && is_wanted
}

#[cfg(test)]
mod tests {
    use crate::cluster::testing::{Rig, Scripted, cluster_step, graph};

    #[test]
    fn a_shutdown_does_not_wait_for_a_fencing_that_keeps_failing() {
        let policy = Scripted::new(vec![graph(&[cluster_step("stonith", "n1", &[])]); 4]);
        let mut rig = Rig::ready(&policy);
        for (transition, awaited) in (1..).zip([1, 1, 1, 0]) {
            rig.plan();
            assert_eq!(rig.cluster().actions_under_way().len(), awaited, "plan {transition}");
            rig.report("n2", (transition, 1), 1).unwrap();
        }
    }
}
