//! Applies `no-quorum-policy` to this controller's node.
//!
//! Without a quorum, a controller does not know what the others decide. So it only acts on its own
//! node, and only stops or demotes resources there. It plans on its last state with quorum lost,
//! and its own executor carries out the stops and demotions of that plan, in order. It waits a
//! while first, because an election is not a loss of quorum. If the policy lets services run, it
//! does nothing. What a plan would only move stays in place, because no other node could be told to
//! start it. Half of the controllers first try to continue without the others
//! ([`super::take_over`]).
//!
//! The executor accepts such an order only while it follows no other leader. It answers a repeated
//! order with its result, unless it followed a leader since, which may have started the resource
//! again. So all ready steps are simply sent again until all are answered, including completed
//! ones. If the executor refuses one, nothing counts as done any more. Once there is a quorum, the
//! results reach the log as those of an unknown plan, and the resources are probed.
//!
//! If a stop fails, or not everything is done in time, resources may still be running here, and the
//! node has to fence itself.

use std::collections::BTreeSet;

use lockstep_engine::action::Task;
use lockstep_engine::graph::{Graph, GraphAction, GraphActionKind};
use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_engine::time::Timestamp;

use super::assignment::{self, Assignment};
use super::take_over::TakeOver;
use super::{Controller, Effect, tell};
use crate::base::moment::Moment;
use crate::model::cluster::action::{is_on, resource};
use crate::model::cluster::{Cluster, digest_of, status};
use crate::model::edit::nvpairs;
use crate::model::orders::{
    ConnectionId, FromExecutor, Inventory, Order, OrderKey, OrderRefusal, REMAINS, Report,
    ToExecutor, Work,
};

#[cfg(test)]
mod tests;

/// Pause before an unanswered order is sent again, in milliseconds.
const AGAIN_MS: u64 = 500;
/// Number of times that the executor is asked what runs there.
const QUESTIONS: u32 = 4;

/// Time limits of a controller without a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Patience {
    /// Before it does anything, in milliseconds.
    pub lost_ms: u64,
    /// From then until everything must have stopped, in milliseconds.
    pub stop_ms: u64,
}

impl Default for Patience {
    fn default() -> Self {
        Self { lost_ms: 5_000, stop_ms: 60_000 }
    }
}

/// The state of a controller without a quorum.
#[derive(Debug)]
pub(super) struct QuorumLost {
    pub(super) since_ms: u64,
    /// Number of times that a leader appeared in the meantime and invalidated earlier steps.
    attempt: u64,
    inventory: Asked,
    /// The steps of `no-quorum-policy`, once they are planned.
    work: Option<Vec<Step>>,
    sent_ms: Option<u64>,
    /// Whether the policy was completed, or has failed.
    has_ended: bool,
    /// Why this node has to fence itself.
    failure: Option<String>,
    pub(super) take_over: TakeOver,
    /// Until when the policy waited for the take-over.
    held_until_ms: u64,
}

/// The state of the question to the own executor about what runs there.
#[derive(Debug, Default)]
enum Asked {
    #[default]
    NotYet,
    /// The key of the latest question, when it was sent, and how many were.
    Awaited { key: OrderKey, sent_ms: u64, times: u32 },
    /// It has answered, or cannot.
    Over(Inventory),
}

/// One stop or demotion on this node.
#[derive(Clone, Debug)]
struct Step {
    action: GraphAction,
    key: OrderKey,
    /// Indexes of the steps that come first.
    after: BTreeSet<usize>,
    /// Its result code, if known.
    result: Option<i32>,
}

/// The orders for all steps that do not have to wait for another one.
fn orders(steps: &[Step], cluster: &Cluster) -> Vec<Order> {
    let has_ended = |at: &usize| steps[*at].result.is_some();
    let ready = steps.iter().filter(|step| step.after.iter().all(has_ended));
    let orders = ready.filter_map(|step| match assignment::of(&step.action, cluster, |_| true) {
        Assignment::Executor { work, .. } => Some(Order { key: step.key, work }),
        _ => None,
    });
    orders.collect()
}

/// The state of a node without quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WithoutQuorum {
    /// The policy is being applied, with this many stops and demotions.
    Acts(usize),
    /// All stops and demotions are done.
    Done,
    /// The node has to fence itself.
    FenceSelf(String),
    /// There is a quorum again.
    Regained,
}

/// The names of resources that run on this node, or no longer do, contrary to the replicated state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changed {
    /// Its executor says that they run.
    pub running: BTreeSet<String>,
    pub stopped: BTreeSet<String>,
    pub demoted: BTreeSet<String>,
}

impl Controller {
    /// Records whether a leader is known, which means that there is a quorum as far as this
    /// controller can tell.
    pub(super) fn quorum(&mut self, now: Moment, has: bool, out: &mut Vec<Effect>) {
        match (has, &self.quorum_lost) {
            (true, Some(lost)) => {
                if lost.work.is_some() {
                    out.push(Effect::WithoutQuorum(WithoutQuorum::Regained));
                }
                self.quorum_lost = None;
                // The leader has taken care of it, or will.
                self.switched_off.clear();
            }
            (false, None) => {
                self.quorum_lost = Some(QuorumLost {
                    since_ms: now.monotonic_ms,
                    attempt: 0,
                    inventory: Asked::NotYet,
                    work: None,
                    sent_ms: None,
                    has_ended: false,
                    failure: None,
                    take_over: TakeOver::default(),
                    held_until_ms: 0,
                });
            }
            _ => {}
        }
    }

    /// Applies the policy once its time has come.
    pub(super) fn act_without_quorum(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let is_held = self.act_for_all(now, out);
        let (Some(node), Some(lost)) = (&self.own_node, &mut self.quorum_lost) else {
            return;
        };
        if is_held && lost.work.is_none() {
            lost.held_until_ms = now.monotonic_ms;
            return;
        }
        let lost_for_ms = lost.for_ms(now, self.patience);
        // Nothing has been started here before the first plan.
        if lost_for_ms < self.patience.lost_ms || self.cluster.planned() == 0 || lost.has_ended {
            return;
        }
        if lost.work.is_none() {
            let loss = lost.loss(self.settings.incarnation);
            let connection = self.peers.get(node).map(|peer| peer.connection);
            let Some(inventory) = lost.inventory(&self.cluster, loss, now, connection, out) else {
                return;
            };
            let loss = Loss { newest_transition: inventory.newest_transition, ..loss };
            match plan(&self.cluster, &*self.policy, node, loss, now, inventory) {
                Ok(steps) => {
                    out.push(Effect::WithoutQuorum(WithoutQuorum::Acts(steps.len())));
                    lost.work = Some(steps);
                }
                Err(reason) => {
                    lost.work = Some(Vec::new());
                    lost.has_ended = true;
                    lost.failure = Some(reason.clone());
                    let end = WithoutQuorum::FenceSelf(reason);
                    out.push(Effect::WithoutQuorum(end));
                    return;
                }
            }
        }
        let steps = lost.work.as_deref().unwrap_or_default();
        if let Some(end) = ended(steps, lost_for_ms, self.patience) {
            lost.has_ended = true;
            if let WithoutQuorum::FenceSelf(reason) = &end {
                lost.failure = Some(reason.clone());
            }
            out.push(Effect::WithoutQuorum(end));
            return;
        }
        let due = |sent: u64| now.monotonic_ms.saturating_sub(sent) >= AGAIN_MS;
        let Some(peer) = self.peers.get(node).filter(|_| lost.sent_ms.is_none_or(due)) else {
            return;
        };
        lost.sent_ms = Some(now.monotonic_ms);
        for order in orders(steps, &self.cluster) {
            out.push(tell(peer.connection, ToExecutor::Alone { order }));
        }
    }

    /// Describes the progress of `no-quorum-policy` on this node; `None` while a take-over may make
    /// it unnecessary.
    pub fn policy_without_quorum(&self, now: Moment) -> Option<String> {
        let lost = self.quorum_lost.as_ref().filter(|_| self.own_node.is_some())?;
        if self.cluster.planned() == 0 || (lost.work.is_none() && lost.take_over.holds_policy()) {
            return None;
        }
        let left_ms = self.patience.lost_ms.saturating_sub(lost.for_ms(now, self.patience));
        let node = self.own_node.as_deref().unwrap_or("this node");
        let steps = match &lost.work {
            Some(steps) => steps,
            None => {
                let seconds = left_ms.div_ceil(1_000);
                return Some(format!("no-quorum-policy will be applied to {node} in {seconds} s"));
            }
        };
        let demotes = steps.iter().all(|step| step.action.to_task() == Task::Demote);
        let done = if demotes { "demoted" } else { "stopped" };
        Some(match (&lost.failure, steps.is_empty()) {
            (Some(why), _) => format!("{node} has to fence itself: {why}"),
            (None, true) => format!("nothing on {node} has to be stopped"),
            (None, false) if lost.has_ended => format!("the services on {node} have been {done}"),
            (None, false) => format!("the services on {node} are being {done}"),
        })
    }

    /// What runs on this node without a quorum, as far as it differs from the replicated state.
    pub fn changed_without_quorum(&self) -> Changed {
        let Some(lost) = &self.quorum_lost else {
            return Changed::default();
        };
        let mut changed = Changed::default();
        if let Asked::Over(inventory) = &lost.inventory {
            changed.running.extend(inventory.running.keys().cloned());
        }
        for step in lost.work.iter().flatten().filter(|step| step.result == Some(0)) {
            let resource = resource(&step.action).unwrap_or_default().to_owned();
            match step.action.to_task() {
                Task::Stop => {
                    changed.running.remove(&resource);
                    changed.stopped.insert(resource);
                }
                _ => drop(changed.demoted.insert(resource)),
            }
        }
        changed
    }

    /// Handles an answer of this node's executor. Returns whether it concerned this policy.
    pub(super) fn heard_without_quorum(&mut self, message: &FromExecutor) -> bool {
        let Some(lost) = &mut self.quorum_lost else {
            return false;
        };
        match message {
            FromExecutor::Report(report) if lost.has_asked(report.key) => {
                lost.inventory = Asked::Over(Inventory::of(report).unwrap_or_default());
                true
            }
            // An older version, or it follows a leader, which knows.
            FromExecutor::Refused { key, .. } if lost.has_asked(*key) => {
                lost.inventory = Asked::Over(Inventory::default());
                true
            }
            FromExecutor::Report(report) => lost.reported(report),
            FromExecutor::Refused { key, refusal: OrderRefusal::NotAlone } => {
                let refused = lost.step(*key).is_some();
                if refused {
                    lost.attempt += 1;
                    let loss = lost.loss(self.settings.incarnation);
                    begin_anew(lost.work.as_deref_mut().unwrap_or_default(), &self.cluster, loss);
                }
                refused
            }
            _ => false,
        }
    }
}

impl QuorumLost {
    fn loss(&self, incarnation: u64) -> Loss {
        let newest_transition = match &self.inventory {
            Asked::Over(inventory) => inventory.newest_transition,
            _ => 0,
        };
        Loss { incarnation, since_ms: self.since_ms, attempt: self.attempt, newest_transition }
    }

    fn has_asked(&self, question: OrderKey) -> bool {
        matches!(self.inventory, Asked::Awaited { key, .. } if key == question)
    }

    /// What the own executor knows to run; `None` while its answer is awaited. This controller may have missed the
    /// latest plans, and must not take its node for quiet while something runs there that it never heard of.
    fn inventory(
        &mut self,
        cluster: &Cluster,
        loss: Loss,
        now: Moment,
        executor: Option<ConnectionId>,
        out: &mut Vec<Effect>,
    ) -> Option<&Inventory> {
        let times = match self.inventory {
            Asked::NotYet => 0,
            Asked::Awaited { sent_ms, times, .. } => {
                if now.monotonic_ms.saturating_sub(sent_ms) < AGAIN_MS {
                    return None;
                }
                times
            }
            Asked::Over(_) => QUESTIONS,
        };
        match executor.filter(|_| times < QUESTIONS) {
            Some(connection) => {
                let key = key_of(cluster, loss, &format!("{REMAINS} {times}"));
                let order = Order { key, work: Work::Operate(Inventory::question()) };
                out.push(tell(connection, ToExecutor::Alone { order }));
                self.inventory =
                    Asked::Awaited { key, sent_ms: now.monotonic_ms, times: times + 1 };
                None
            }
            None => {
                if !matches!(self.inventory, Asked::Over(_)) {
                    self.inventory = Asked::Over(Inventory::default());
                }
                match &self.inventory {
                    Asked::Over(inventory) => Some(inventory),
                    _ => None,
                }
            }
        }
    }

    /// How long the policy has waited. If it waited for a take-over, its full time begins after
    /// that.
    fn for_ms(&self, now: Moment, patience: Patience) -> u64 {
        let since_ms = self.held_until_ms.saturating_sub(patience.lost_ms);
        now.monotonic_ms.saturating_sub(since_ms.max(self.since_ms))
    }

    fn step(&mut self, key: OrderKey) -> Option<&mut Step> {
        let mut steps = self.work.iter_mut().flatten();
        steps.find(|step| step.key == key)
    }

    fn reported(&mut self, report: &Report) -> bool {
        let Some(step) = self.step(report.key) else {
            return false;
        };
        if step.result.is_none() {
            step.result = Some(report.outcome.code.0);
            // The next steps are sent at once.
            self.sent_ms = None;
        }
        true
    }
}

/// Marks all steps as not done, with new orders.
fn begin_anew(steps: &mut [Step], cluster: &Cluster, loss: Loss) {
    for step in steps {
        step.key = key(cluster, loss, &step.action);
        step.result = None;
    }
}

/// One attempt to apply the policy during one loss of quorum.
#[derive(Clone, Copy, Debug)]
struct Loss {
    /// The id of the controller's process that lost quorum.
    incarnation: u64,
    /// The time of the loss, by that process's clock.
    since_ms: u64,
    attempt: u64,
    /// The latest plan that the executor knows: it refuses orders of earlier ones.
    newest_transition: u64,
}

/// The order for a step. Plans without a quorum have no unique numbers, and executors answer a
/// known order with its earlier result. So the id is derived from the operation, its node, and the
/// loss of quorum. The number of an action would mean something else after the next loss. A digest
/// of the state would not do either: a controller that is behind may have the same state as at an
/// earlier loss, although services have been started since.
fn key(cluster: &Cluster, loss: Loss, action: &GraphAction) -> OrderKey {
    let node = action.node.as_ref().map_or("", |node| &node.name);
    key_of(cluster, loss, &format!("{node} {}", action.key))
}

fn key_of(cluster: &Cluster, loss: Loss, what: &str) -> OrderKey {
    let Loss { incarnation, since_ms, attempt, newest_transition } = loss;
    let name = format!("{incarnation} {since_ms} {attempt} {what}");
    let [a, b, c, d, ..] = digest_of(name.as_bytes());
    OrderKey::unplanned(cluster.planned().max(newest_transition), [a, b, c, d])
}

/// Whether the policy has ended, and how.
fn ended(steps: &[Step], lost_for_ms: u64, patience: Patience) -> Option<WithoutQuorum> {
    let failed = steps.iter().find(|step| step.result.is_some_and(|code| code != 0));
    if let Some(step) = failed {
        let reason = format!("{} failed without quorum", step.action.key);
        return Some(WithoutQuorum::FenceSelf(reason));
    }
    let Some(open) = steps.iter().find(|step| step.result.is_none()) else {
        return Some(WithoutQuorum::Done);
    };
    let late = lost_for_ms >= patience.lost_ms.saturating_add(patience.stop_ms);
    late.then(|| {
        let reason = format!("{} is not done in time without quorum", open.action.key);
        WithoutQuorum::FenceSelf(reason)
    })
}

/// The steps that the engine wants on this node without a quorum. An error is the reason why the
/// node has to be fenced.
fn plan(
    cluster: &Cluster,
    policy: &dyn crate::model::cluster::policy::Policy,
    node: &str,
    loss: Loss,
    now: Moment,
    inventory: &Inventory,
) -> Result<Vec<Step>, String> {
    // The policy lets services run. Other parts of the plan can wait.
    if lets_services_run_on(cluster.cib()) {
        return Ok(Vec::new());
    }
    let mut cib = seen_from(cluster, node, now);
    for (resource, remains) in &inventory.running {
        cluster.assume_running(&mut cib, node, resource, remains);
    }
    let time = Timestamp { seconds: now.at, offset: now.utc_offset };
    let planned = policy.plan(&cib, cluster.planned(), time, cluster.versions().level())?;
    let is_here = |action: &GraphAction| is_on(action, node);
    let fenced = |action: &GraphAction| {
        action.kind == GraphActionKind::Cluster
            && action.to_task() == Task::Fence
            && is_here(action)
    };
    let mut synapses = planned.graph.synapses.iter();
    if synapses.any(|synapse| fenced(&synapse.action)) {
        return Err("the policy for lost quorum is to fence".into());
    }
    let again = Again::of(&planned.graph);
    let wanted = |action: &GraphAction| {
        action.kind == GraphActionKind::Resource && is_here(action) && again.is_less(action)
    };
    Ok(steps(cluster, loss, &planned.graph, wanted))
}

/// Configuration and status without a quorum, with this node online. The others may have declared
/// it lost, but it is running, and so are its resources.
fn seen_from(cluster: &Cluster, node: &str, now: Moment) -> Document {
    let mut cib = cluster.cib().clone();
    let root = cib.root();
    cib.set_attr(root, "have-quorum", "0");
    let record = cluster.nodes().get(node);
    if let Some(record) = record.filter(|record| !record.online) {
        status::node_joined(&mut cib, &record.id, node, now.at, false);
    }
    cluster.assume_arrived(&mut cib, node);
    cib
}

/// Whether `no-quorum-policy` certainly lets services run. If rules or several values are involved,
/// the engine decides.
fn lets_services_run_on(cib: &Document) -> bool {
    let mut said = false;
    for set in places::option_sets(cib) {
        let policies = nvpairs::in_set(cib, set)
            .filter(|pair| cib.attr(*pair, "name") == Some("no-quorum-policy"));
        for pair in policies {
            let runs_on = matches!(cib.attr(pair, "value"), Some("freeze" | "ignore"));
            if !runs_on || cib.child(set, "rule").is_some() {
                return false;
            }
            said = true;
        }
    }
    said
}

/// Resources that a graph starts or promotes anywhere. Stopping or demoting them first would be the
/// first half of a move or restart, and without a quorum the second half never happens.
struct Again<'a> {
    started: BTreeSet<&'a str>,
    promoted: BTreeSet<&'a str>,
}

impl<'a> Again<'a> {
    fn of(graph: &'a Graph) -> Self {
        let with = |tasks: &[Task]| {
            let actions = graph.synapses.iter().map(|synapse| &synapse.action);
            let up = actions.filter(|action| tasks.contains(&action.to_task()));
            up.filter_map(resource).collect()
        };
        Self {
            started: with(&[Task::Start, Task::MigrateTo, Task::MigrateFrom]),
            promoted: with(&[Task::Promote]),
        }
    }

    /// Whether an action stops or demotes something permanently.
    fn is_less(&self, action: &GraphAction) -> bool {
        let again = match action.to_task() {
            Task::Stop => &self.started,
            Task::Demote => &self.promoted,
            _ => return false,
        };
        resource(action).is_some_and(|resource| !again.contains(resource))
    }
}

/// The selected actions of a graph, each with those that come before it, directly or indirectly.
fn steps(
    cluster: &Cluster,
    loss: Loss,
    graph: &Graph,
    wanted: impl Fn(&GraphAction) -> bool,
) -> Vec<Step> {
    let count = graph.synapses.len();
    let mut place: Vec<Option<usize>> = vec![None; count];
    let mut found = Vec::new();
    for (at, synapse) in graph.synapses.iter().enumerate() {
        if wanted(&synapse.action) {
            place[at] = Some(found.len());
            found.push(at);
        }
    }
    let nearest = |from: usize| {
        let mut seen = vec![false; count];
        let mut after = BTreeSet::new();
        let mut open = vec![from];
        while let Some(at) = open.pop() {
            for &input in &graph.synapses[at].inputs {
                let input = input as usize;
                if input >= count || std::mem::replace(&mut seen[input], true) {
                    continue;
                }
                match place[input] {
                    Some(step) => drop(after.insert(step)),
                    None => open.push(input),
                }
            }
        }
        after
    };
    let steps = found.iter().map(|at| Step {
        action: graph.synapses[*at].action.clone(),
        key: key(cluster, loss, &graph.synapses[*at].action),
        after: nearest(*at),
        result: None,
    });
    steps.collect()
}
