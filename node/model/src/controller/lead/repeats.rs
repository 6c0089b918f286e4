//! Slows down actions that one plan after another contains, without the cluster ever settling.
//!
//! Only the action waits. It is not under way meanwhile, so any event replaces its plan at once, and actions that do
//! not depend on it go on. The same pauses hold for the start of a service that keeps failing soon after it, although
//! the cluster settles in between. What needs that service is only stopped after the pause, as if the crash had been
//! noticed that late. Changes by operators, and nodes that come or go, end all pauses. So does a new recovery for the
//! pause that would hold it up.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;
use serde::{Deserialize, Serialize};

use crate::cluster::attributes::{SHUTDOWN, TERMINATE};
use crate::cluster::command::Command;
use crate::cluster::event::{Event, What, describe};
use crate::cluster::nodes::cure_policy::CurePolicy;
use crate::cluster::plan::action::{interval_ms, is_probe, is_recovery, resource};
use crate::cluster::plan::transition::{Progress, Transition};
use crate::cluster::{Cluster, base_name};
use crate::controller::Controller;
use crate::orders::{Outcome, Report, Status};

/// Number of failures of an action after which it waits.
const FREE_FAILURES: u32 = 3;
/// The same for an action that succeeds. Abandoned plans repeat some actions for good reasons.
const FREE_SUCCESSES: u32 = 10;
/// The first pause, in milliseconds. It doubles each time.
const PAUSE_MS: u64 = 1_000;
/// The longest pause.
const PAUSE_MAX_MS: u64 = 60_000;
/// The longest pause after a crash is the interval of its monitor, by which Pacemaker would be late, but this at least.
const CRASH_PAUSE_MS: u64 = 10_000;
/// A result later than this after the previous one, in milliseconds, is not a repetition.
const FORGOTTEN_MS: u64 = 10 * PAUSE_MAX_MS;
/// A service that has run for this long, in milliseconds, is started again without a pause.
const STEADY_MS: u64 = 60_000;

/// The results of actions since the cluster last settled.
#[derive(Debug, Default)]
pub(in crate::controller) struct Repeats {
    failures: ByResource,
    /// Only since the latest failure: the steps that recover from a failure must not wait.
    successes: ByResource,
    /// The failures of recurring operations, each as a failure of the start before it.
    crashes: ByResource,
    /// The latest plan in which the waiting actions were looked up.
    plan: u64,
}

#[derive(Debug, Default)]
struct ByResource(BTreeMap<String, Vec<Series>>);

/// Consecutive results of one action.
#[derive(Debug)]
struct Series {
    node: String,
    task: String,
    interval_ms: u64,
    count: u32,
    latest_ms: u64,
    longest_pause_ms: u64,
    /// The latest result in words, if it was a failure.
    failure: Option<String>,
    /// What waited for it in the latest plan that had it.
    waiting: BTreeSet<Recovery>,
    /// Whether the pause after the latest result has been ended.
    is_waived: bool,
}

/// A start or a promotion.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::controller) struct Recovery {
    pub(in crate::controller) resource: String,
    task: String,
    node: String,
}

/// An action that is repeated with pauses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Repeated {
    pub resource: String,
    pub node: String,
    pub task: String,
    pub count: u32,
    /// The length of the present pause, in seconds.
    pub pause_s: u64,
    /// The latest result in words, if it was a failure.
    pub failure: Option<String>,
    /// The resources whose start or promotion waits for it.
    #[serde(default)]
    pub waiting: BTreeSet<String>,
}

impl Series {
    fn is_of(&self, action: &GraphAction) -> bool {
        action.node.as_ref().is_some_and(|node| node.name == self.node)
            && action.task == self.task
            && interval_ms(action) == self.interval_ms
    }

    /// Whether the service has not yet run for long since its pause.
    fn is_unsteady(&self, now_ms: u64) -> bool {
        let restarted_ms = self.latest_ms.saturating_add(self.pause_ms().unwrap_or(0));
        now_ms.saturating_sub(restarted_ms) < STEADY_MS
    }

    fn is_pausing(&self, now_ms: u64) -> bool {
        let pause_ms = self.pause_ms().filter(|_| !self.is_waived);
        pause_ms.is_some_and(|pause_ms| now_ms < self.latest_ms.saturating_add(pause_ms))
    }

    fn pause_ms(&self) -> Option<u64> {
        let free = if self.failure.is_some() { FREE_FAILURES } else { FREE_SUCCESSES };
        let doublings = self.count.checked_sub(free)?;
        Some(PAUSE_MS.saturating_mul(2_u64.saturating_pow(doublings)).min(self.longest_pause_ms))
    }
}

impl ByResource {
    fn find(&self, action: &GraphAction) -> Option<&Series> {
        self.0.get(resource(action)?)?.iter().find(|series| series.is_of(action))
    }

    fn find_mut(&mut self, action: &GraphAction) -> Option<&mut Series> {
        self.0.get_mut(resource(action)?)?.iter_mut().find(|series| series.is_of(action))
    }

    /// Notes what waits for each repeated action. A service that fails together with it waits each time, and so does an
    /// instance that keeps crashing itself. Any other one may not need it at all, so the pauses begin again.
    fn note_waiting(&mut self, plan: &Transition, crashing: &BTreeSet<(String, String)>) {
        for (at, synapse) in (0u32..).zip(&plan.graph.synapses) {
            let Some(series) = self.find_mut(&synapse.action) else { continue };
            let waiting = recoveries_after(plan, at);
            let is_sound =
                |it: &Recovery| !crashing.contains(&(it.resource.clone(), it.node.clone()));
            if series.pause_ms().is_some() && waiting.difference(&series.waiting).any(is_sound) {
                series.count = 0;
            }
            series.waiting = waiting;
        }
    }

    /// The resources and nodes with more than one recent result.
    fn repeating(&self, now_ms: u64) -> BTreeSet<(String, String)> {
        let places = self.0.iter().flat_map(|(resource, all)| {
            let recent = all.iter().filter(move |it| it.count > 1 && it.is_unsteady(now_ms));
            recent.map(|series| (base_name(resource).to_owned(), series.node.clone()))
        });
        places.collect()
    }

    fn remove(&mut self, action: &GraphAction) -> Option<Series> {
        let all = self.0.get_mut(resource(action)?)?;
        let at = all.iter().position(|series| series.is_of(action))?;
        Some(all.swap_remove(at))
    }

    /// Forgets the recurring operations of an action's resource.
    fn remove_recurring(&mut self, action: &GraphAction) {
        if let Some(all) = resource(action).and_then(|resource| self.0.get_mut(resource)) {
            all.retain(|series| series.interval_ms == 0);
        }
    }

    /// Counts a failure of a service that was running.
    fn add_crash(&mut self, node: &str, report: &Report, now_ms: u64) {
        let all = self.0.entry(report.resource.clone()).or_default();
        all.retain(|series| series.is_unsteady(now_ms));
        // The count follows a service to the next node. Otherwise a short fault outside could use up all thresholds.
        let earlier = all.iter().filter(|it| it.node == node || it.count > 1);
        let count = earlier.map(|it| it.count).max().unwrap_or(0).saturating_add(1);
        let before =
            all.iter().position(|series| series.node == node).map(|at| all.swap_remove(at));
        all.push(Series {
            node: node.to_owned(),
            task: Task::Start.name().to_owned(),
            interval_ms: 0,
            count,
            latest_ms: now_ms,
            longest_pause_ms: report.interval_ms.clamp(CRASH_PAUSE_MS, PAUSE_MAX_MS),
            failure: Some(format!("soon ended with the result: {}", describe(&report.outcome))),
            waiting: before.map(|series| series.waiting).unwrap_or_default(),
            is_waived: false,
        });
    }

    fn add(&mut self, action: &GraphAction, failure: Option<String>, now_ms: u64) {
        let (Some(resource), Some(node)) = (resource(action), &action.node) else {
            return;
        };
        let is_recent = |series: &Series| now_ms.saturating_sub(series.latest_ms) < FORGOTTEN_MS;
        let before = self.remove(action).filter(is_recent);
        self.0.entry(resource.to_owned()).or_default().push(Series {
            node: node.name.clone(),
            task: action.task.clone(),
            interval_ms: interval_ms(action),
            count: before.as_ref().map_or(1, |series| series.count.saturating_add(1)),
            latest_ms: now_ms,
            longest_pause_ms: PAUSE_MAX_MS,
            failure,
            waiting: before.map(|series| series.waiting).unwrap_or_default(),
            is_waived: false,
        });
    }
}

impl Repeats {
    /// A command was applied, and caused these events.
    pub(in crate::controller) fn applied(
        &mut self,
        command: &Command,
        events: &[Event],
        cluster: &Cluster,
        now_ms: u64,
    ) {
        for event in events {
            if let Some((node, report)) = crash(&event.what, command, cluster)
                && CurePolicy::of(cluster.cib()) == CurePolicy::Act
            {
                self.crashes.add_crash(node, report, now_ms);
            }
            if let What::Done { order, outcome, expected, .. } = &event.what
                && let Some(action) = cluster.transition().and_then(|plan| plan.action_of(*order))
            {
                if !may_wait(action, outcome) {
                    self.failures.remove(action);
                } else if *expected {
                    self.failures.remove(action);
                    self.successes.add(action, None, now_ms);
                    if action.to_task() == Task::Start
                        && CurePolicy::of(cluster.cib()) == CurePolicy::Warn
                    {
                        // Otherwise the first monitor after each restart would get the pause.
                        self.failures.remove_recurring(action);
                    }
                } else {
                    self.successes.0.clear();
                    self.failures.add(action, Some(describe(outcome)), now_ms);
                }
            }
        }
        if let Command::Report { report, .. } = command
            && report.repeated
        {
            // A monitor has noticed a change, so the actions before it had their effect.
            self.successes.0.remove(base_name(&report.resource));
        }
        if let Some(plan) = cluster.transition().filter(|plan| plan.number != self.plan) {
            self.plan = plan.number;
            let crashing = self.crashes.repeating(now_ms);
            let repeated = [&mut self.failures, &mut self.crashes].into_iter();
            repeated.filter(|it| !it.0.is_empty()).for_each(|it| it.note_waiting(plan, &crashing));
        }
        let is_settled =
            cluster.wanted().is_none() && cluster.transition().is_none_or(Transition::is_over);
        if !events.is_empty() && is_urgent(command) {
            *self = Self::default();
        } else if !events.is_empty() && changes_nodes(command, cluster) {
            (self.failures, self.successes) = Default::default();
            // That does not repair a service. If it crashes once more, its pauses go on.
            self.crashes.0.values_mut().flatten().for_each(|series| series.is_waived = true);
        } else if is_settled {
            (self.failures, self.successes) = Default::default();
        }
    }

    /// Whether an action has to wait before it is repeated.
    pub(in crate::controller) fn is_pausing(&self, action: &GraphAction, now_ms: u64) -> bool {
        self.pause_of(action).is_some_and(|(series, _)| series.is_pausing(now_ms))
    }

    /// Whether a synapse only takes a healthy service down for something that has to wait. Then that service stays during
    /// the pause.
    pub(in crate::controller) fn spares_service(
        &self,
        plan: &Transition,
        synapse: u32,
        now_ms: u64,
    ) -> bool {
        let action = plan.action(synapse);
        let may_be_spared = match action.to_task() {
            Task::Demote => !self.failures.0.is_empty() || !self.crashes.0.is_empty(),
            Task::Stop => self.crashes.0.values().flatten().any(|it| it.is_pausing(now_ms)),
            _ => false,
        };
        if !may_be_spared {
            return false;
        }
        let later = plan.all_followers([synapse]);
        let same = || {
            later.iter().map(|at| plan.action(*at)).filter(|it| resource(it) == resource(action))
        };
        let has_here = |task| same().any(|it| it.node == action.node && it.to_task() == task);
        let is_paused_promotion =
            |it: &GraphAction| it.to_task() == Task::Promote && self.is_pausing(it, now_ms);
        let yields_role = action.to_task() == Task::Demote
            && !has_here(Task::Stop)
            && same().any(|it| it.node != action.node && is_paused_promotion(it));
        let restarts = has_here(Task::Start) || has_here(Task::Promote);
        yields_role || restarts && self.only_recover_after_pauses(plan, later, now_ms)
    }

    /// Whether each start and promotion among these synapses waits for the pause after a crash in any case.
    fn only_recover_after_pauses(
        &self,
        plan: &Transition,
        mut synapses: BTreeSet<u32>,
        now_ms: u64,
    ) -> bool {
        let is_paused =
            |at: &u32| self.crashes.find(plan.action(*at)).is_some_and(|it| it.is_pausing(now_ms));
        for paused in Vec::from_iter(synapses.iter().copied().filter(is_paused)) {
            synapses.remove(&paused);
            synapses = &synapses - &plan.all_followers([paused]);
        }
        synapses.iter().all(|at| !is_recovery(plan.action(*at)))
    }

    fn pause_of(&self, action: &GraphAction) -> Option<(&Series, u64)> {
        let all = [&self.failures, &self.crashes, &self.successes].into_iter();
        let all = all.filter_map(|it| it.find(action));
        all.filter(|series| !series.is_waived).find_map(|series| Some((series, series.pause_ms()?)))
    }
}

impl Controller {
    /// The open actions of the latest plan that are repeated with pauses. Only the leader knows.
    pub fn repeated(&self) -> Vec<Repeated> {
        let (Some(leading), Some(plan)) = (&self.leading, self.cluster.transition()) else {
            return Vec::new();
        };
        let synapses = plan.all_progress().iter().zip(&plan.graph.synapses);
        let open = synapses.filter(|(progress, _)| **progress != Progress::Done);
        let repeated = open.filter_map(|(_, synapse)| {
            let (series, pause_ms) = leading.repeats.pause_of(&synapse.action)?;
            Some(Repeated {
                resource: resource(&synapse.action)?.to_owned(),
                node: series.node.clone(),
                task: series.task.clone(),
                count: series.count,
                pause_s: pause_ms / 1_000,
                failure: series.failure.clone(),
                waiting: series.waiting.iter().map(|it| it.resource.clone()).collect(),
            })
        });
        repeated.collect()
    }
}

/// The starts and promotions among them.
pub(in crate::controller) fn recoveries_after(
    plan: &Transition,
    synapse: u32,
) -> BTreeSet<Recovery> {
    let actions = plan.all_followers([synapse]).into_iter().map(|at| plan.action(at));
    let recoveries = actions.filter(|it| is_recovery(it));
    let described = recoveries.filter_map(|action| {
        let resource = base_name(resource(action)?).to_owned();
        Some(Recovery {
            resource,
            task: action.task.clone(),
            node: action.node.as_ref()?.name.clone(),
        })
    });
    described.collect()
}

/// The node and its report, if an event is the failure of a recurring operation.
fn crash<'c>(
    what: &'c What,
    command: &'c Command,
    cluster: &Cluster,
) -> Option<(&'c str, &'c Report)> {
    let Command::Report { node, report, .. } = command else { return None };
    let has_failed = match what {
        What::Observed { outcome, .. } => !outcome.is_running(),
        What::Done { expected, .. } => !expected,
        _ => false,
    };
    let is_recovered = has_failed && report.interval_ms > 0 && cluster.wanted().is_some();
    is_recovered.then_some((node, report))
}

/// Whether a result counts towards a pause. Stops and promotions wait for probes, so only those count that give no answer.
/// The next actions of a clone wait for notifications. Fencing has pauses of its own.
fn may_wait(action: &GraphAction, outcome: &Outcome) -> bool {
    let is_answer = is_probe(action) && outcome.status != Status::Timeout;
    action.primitive.is_some() && !is_answer && action.to_task() != Task::Notify
}

/// Whether a command may have removed the cause of a loop, or asks for something that must not wait.
fn is_urgent(command: &Command) -> bool {
    match command {
        // A failing agent may set other attributes each time.
        Command::SetAttribute { name, .. } => {
            [SHUTDOWN, TERMINATE, "standby", "maintenance"].contains(&name.as_str())
        }
        Command::ReplaceConfig { .. }
        | Command::PatchConfig { .. }
        | Command::Disable { .. }
        | Command::Cleanup { .. }
        | Command::Ticket { .. }
        | Command::Fail { .. }
        | Command::Fence { .. } => true,
        _ => false,
    }
}

/// Whether a command tells of a node that comes or goes. A guest does that in each round of a loop which restarts it.
fn changes_nodes(command: &Command, cluster: &Cluster) -> bool {
    match command {
        Command::Life { node, .. }
        | Command::NodeLost { node, .. }
        | Command::SwitchedOff { node, .. }
        | Command::ConfirmFenced { node } => !cluster.nodes.is_guest(node),
        _ => false,
    }
}
