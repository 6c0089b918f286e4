//! Stops or demotes resources on this controller's node without a quorum: as `no-quorum-policy` says,
//! or all of them if the node leaves ([`crate::controller::departure`]).
//!
//! Without a quorum, a controller does not know what the others decide. So it only acts on its own node, and on
//! [`workers`] without a leader. It plans on its last state, and its own executor carries out the stops and demotions
//! of that plan, in order. It waits a while first, because an election is not a loss of quorum. What a plan would only
//! move stays in place, because no other node could be told to start it. Half of the controllers first try to continue
//! without the others ([`super::take_over`]). Nothing is stopped while only pausing disks are in the way
//! ([`crate::controller::health`]).
//!
//! The executor accepts such an order only while it follows no other leader. It answers a repeated
//! order with its result, unless it followed a leader since, which may have started the resource
//! again. So all ready steps are simply sent again until all are answered, including completed
//! ones. If the executor refuses one, nothing counts as done any more. Once there is a quorum, the
//! results reach the log as those of an unknown plan, and the resources are probed.
//!
//! The log may be behind, so only the executor's word completes the policy. The controller keeps asking what runs, and
//! plans again whenever the answer has something new. No stop ends a migration that is on its way here, so the controller
//! keeps probing until that has arrived.
//!
//! If a stop fails, or not everything is done in time, resources may still be running here, and the
//! node has to fence itself. With the policy `fence`, it also does so after its stops.

pub(in crate::controller) mod foresight;
mod inquiry;
mod partition;
mod plan;
mod steps;
#[cfg(test)]
mod tests;
mod workers;

use std::collections::BTreeSet;

use lockstep_base::moment::Moment;

use self::inquiry::{Answer, Inquiry};
use self::plan::Situation;
use self::steps::{Attempt, Steps};
use self::workers::Workers;
use super::take_over::TakeOver;
use crate::cluster::{PendingAction, status};
use crate::controller::forecast::resets_without_quorum;
use crate::controller::health::PAUSE_IS_KNOWN_MS;
use crate::controller::{Controller, Effect, tell};
use crate::orders::{ConnectionId, FromExecutor, Order, OrderRefusal, Stock, ToExecutor, Work};

/// Pause before an unanswered order is sent again, in milliseconds.
const AGAIN_MS: u64 = 500;
/// Pause between two looks for a service that is being migrated here, in milliseconds.
const ARRIVAL_MS: u64 = 2_000;
/// Number of plans after which a leaving node gives up.
const PLANS: u32 = 10;
/// Time that a leaving node waits for an election, in milliseconds. Its watchdog may already be running out.
const ELECTION_MS: u64 = 3_000;
/// Number of returns of a majority that restart the wait. A network that flaps must not delay the policy for ever.
const RETURNS: u32 = 3;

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

/// The reason for which resources are stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Goal {
    /// `no-quorum-policy` asks for it.
    Policy,
    /// The node leaves.
    Leave,
}

/// The state of a controller without a quorum.
#[derive(Debug)]
pub(in crate::controller) struct QuorumLost {
    pub(in crate::controller) since_ms: u64,
    /// Number of times that earlier steps became invalid, for example because a leader appeared.
    attempt: u64,
    inquiry: Inquiry,
    /// The steps, once they are planned.
    work: Option<Steps>,
    /// Number of times that steps were planned.
    plans: u32,
    sent_ms: Option<u64>,
    /// Whether the steps were completed, or have failed.
    has_ended: bool,
    /// Why resources may still be running here.
    failure: Option<String>,
    pub(in crate::controller) take_over: TakeOver,
    /// The time from which the policy and a take-over wait. It begins again when the missing controllers return.
    pub(in crate::controller) waits_since_ms: u64,
    majority: Majority,
    /// Until when the policy waited for the take-over, or had nothing to do.
    deferred_until_ms: u64,
    /// Whether other nodes' executors were released, if that was necessary.
    has_released: bool,
    workers: Workers,
}

/// Whether enough controllers answer for an election.
#[derive(Clone, Copy, Debug, Default)]
struct Majority {
    is_missing: bool,
    /// How often it has returned, and until when its latest election may take.
    returns: u32,
    elects_until_ms: u64,
}

/// The state of a node without quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WithoutQuorum {
    /// The policy is being applied, with this many steps.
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
    pub(in crate::controller) fn quorum(&mut self, now: Moment, has: bool, out: &mut Vec<Effect>) {
        self.has_had_quorum |= has;
        match (has, &self.quorum_lost) {
            (true, Some(lost)) => {
                if lost.plans > 0 {
                    out.push(Effect::WithoutQuorum(WithoutQuorum::Regained));
                }
                self.quorum_lost = None;
                // The leader has taken care of it, or will.
                self.switched_off.clear();
            }
            (false, None) => self.quorum_lost = Some(QuorumLost::since(now)),
            _ => {}
        }
    }

    /// Whether a leader is known. A controller without a vote that starts alone is never told that there is none.
    pub(in crate::controller) fn has_quorum(&self) -> bool {
        self.has_had_quorum && self.quorum_lost.is_none()
    }

    /// Whether there has been no leader for so long that a leaving node no longer waits for one.
    pub(in crate::controller) fn is_alone(&self, now: Moment) -> bool {
        let wait_ms = ELECTION_MS.min(self.patience.lost_ms);
        let since_ms = self.quorum_lost.as_ref().map(|lost| lost.since_ms);
        since_ms.is_some_and(|since_ms| now.monotonic_ms.saturating_sub(since_ms) >= wait_ms)
    }

    /// Whether missing nodes may have a quorum, and do not count this node as lost yet.
    pub(in crate::controller) fn may_be_cut_off(&self, now: Moment) -> bool {
        let lost_for_ms = |lost: &QuorumLost| now.monotonic_ms.saturating_sub(lost.since_ms);
        self.has_had_quorum
            && self
                .quorum_lost
                .as_ref()
                .is_some_and(|it| lost_for_ms(it) < self.settings.node_lost_ms)
            && self.cluster.nodes().keys().any(|node| self.is_missing(node))
    }

    /// The connections to close now, once for each loss of quorum. Executors follow the last leader until their
    /// connections to it end, and refuse their own controllers meanwhile. Even in a pair, an executor may reach
    /// a controller that its own one does not hear.
    pub(in crate::controller) fn connections_to_release(
        &mut self,
        now: Moment,
    ) -> Vec<ConnectionId> {
        let has_led =
            self.cluster.leadership().is_some_and(|last| last.controller == self.settings.id);
        let is_due = has_led && self.is_alone(now);
        let Some(lost) = self.quorum_lost.as_mut().filter(|lost| is_due && !lost.has_released)
        else {
            return Vec::new();
        };
        lost.has_released = true;
        let others = self.peers.iter().filter(|(node, _)| self.own_node.as_ref() != Some(*node));
        others.map(|(_, peer)| peer.connection).collect()
    }

    fn goal(&self) -> Goal {
        if self.leaving.is_some() { Goal::Leave } else { Goal::Policy }
    }

    pub(in crate::controller) fn hears_majority(&self) -> bool {
        let answers =
            |node: &&String| self.is_answering(node) || self.own_node.as_ref() == Some(node);
        self.voting_nodes.iter().filter(answers).count() * 2 > self.voting_nodes.len()
    }

    /// Whether pausing disks are the reason for the lost quorum, or may yet turn out to be. Then nothing is stopped or fenced.
    pub(in crate::controller) fn may_await_disks(&self, now: Moment) -> bool {
        let is_recent =
            |lost: &QuorumLost| now.monotonic_ms.saturating_sub(lost.since_ms) < PAUSE_IS_KNOWN_MS;
        self.quorum_lost.as_ref().is_some_and(is_recent) && self.hears_majority()
            || self.awaits_disks(now)
    }

    /// Does what is due without a quorum.
    pub(in crate::controller) fn act_without_quorum(&mut self, now: Moment, out: &mut Vec<Effect>) {
        if self.quorum_lost.is_none() {
            return;
        }
        let (has_majority, awaits_disks) = (self.hears_majority(), self.awaits_disks(now));
        let Some(lost) = &mut self.quorum_lost else { return };
        if awaits_disks {
            // Disks that return need an election, like controllers that return.
            lost.majority.elects_until_ms = now.monotonic_ms.saturating_add(ELECTION_MS);
        }
        lost.await_election(now, has_majority);
        let is_deferred =
            self.may_take_over() && self.act_for_all(now, out) || self.may_await_disks(now);
        let (goal, is_alone) = (self.goal(), self.is_alone(now));
        let (Some(node), Some(lost)) = (&self.own_node, &mut self.quorum_lost) else {
            return;
        };
        let executor = self.peers.get(node).map(|peer| peer.connection);
        let is_due = match goal {
            Goal::Leave => is_alone && executor.is_some(),
            Goal::Policy if is_deferred && lost.work.is_none() => {
                lost.deferred_until_ms = now.monotonic_ms;
                false
            }
            // Nothing has been started here before the first plan.
            Goal::Policy => {
                lost.for_ms(now, self.patience) >= self.patience.lost_ms
                    && self.cluster.planned() > 0
            }
        };
        if !is_due {
            return;
        }
        let attempt = lost.attempt(self.settings.incarnation, self.cluster.planned());
        let wants_answer = match goal {
            Goal::Leave => lost.work.is_none(),
            Goal::Policy => {
                lost.failure.is_none() && (lost.has_ended || !lost.inquiry.is_answered())
            }
        };
        if let Some(executor) = executor.filter(|_| wants_answer)
            && let Some(order) = lost.inquiry.question(attempt, now)
        {
            out.push(tell(executor, ToExecutor::Alone { order }));
        }
        if lost.work.is_none() {
            self.plan_without_quorum(now, executor.is_some(), out);
        }
        let orders = self.next_orders(now, out).into_iter();
        out.extend(orders.filter_map(|order| Some(tell(executor?, ToExecutor::Alone { order }))));
    }

    /// Plans the steps, once the executor has said what runs there. The policy does not wait long for that.
    fn plan_without_quorum(&mut self, now: Moment, has_executor: bool, out: &mut Vec<Effect>) {
        let goal = self.goal();
        let has_joined = self.own_node.as_ref().is_some_and(|node| self.has_joined(node));
        let (Some(node), Some(lost)) = (&self.own_node, &mut self.quorum_lost) else {
            return;
        };
        let mut attempt = lost.attempt(self.settings.incarnation, self.cluster.planned());
        let inventory = match lost.inquiry.answer() {
            Answer::Given(inventory) => Some(inventory),
            _ if goal == Goal::Leave => return,
            Answer::Awaited if has_executor && !lost.inquiry.is_overdue() => return,
            Answer::Awaited | Answer::Refused => None,
        };
        let newest = inventory.map_or(0, |inventory| inventory.newest_transition);
        attempt.transition = attempt.transition.max(newest);
        let is_log_outdated = !has_joined || lost.plans > 0;
        let situation = Situation {
            cluster: &self.cluster,
            node,
            inventory,
            roles: lost.inquiry.roles(),
            is_log_outdated,
        };
        let fate = match situation.plan(&*self.policy, goal, attempt, now) {
            Ok(steps) => WithoutQuorum::Acts(lost.work.insert(steps).all.len()),
            Err(reason) => {
                lost.work = Some(Steps::none(attempt));
                lost.end(WithoutQuorum::FenceSelf(reason))
            }
        };
        if goal == Goal::Policy && matches!(fate, WithoutQuorum::Acts(1..)) {
            self.observations.stopped_ms = Some(now.monotonic_ms);
        }
        lost.plans += 1;
        lost.sent_ms = None;
        out.push(Effect::WithoutQuorum(fate));
    }

    /// Whether `no-quorum-policy` has this node reset. It spares a node that has had no quorum since its start, which
    /// would be reset after every boot, and the last nodes of a cluster that is stopped in order.
    fn does_policy_fence(&self) -> bool {
        resets_without_quorum(&self.cluster)
            && self.has_had_quorum
            && self.cluster.nodes().keys().any(|node| self.is_missing(node))
    }

    /// Whether another node is out of reach, and has not left in order.
    fn is_missing(&self, node: &String) -> bool {
        self.own_node.as_ref() != Some(node)
            && !self.is_connected(node)
            && status::is_expected(self.cluster.cib(), node)
    }

    /// The orders to send now. Reports the end of the steps.
    fn next_orders(&mut self, now: Moment, out: &mut Vec<Effect>) -> Vec<Order> {
        let (goal, patience) = (self.goal(), self.patience);
        let is_open = self.quorum_lost.as_ref().is_some_and(|lost| !lost.has_ended);
        let is_doomed = is_open && goal == Goal::Policy && self.does_policy_fence();
        let needs_answer = is_open && !plan::lets_services_run_on(self.cluster.cib());
        let Some(lost) = &mut self.quorum_lost else {
            return Vec::new();
        };
        let Some(steps) = &lost.work else {
            return Vec::new();
        };
        if !lost.has_ended {
            let limit_ms = patience.lost_ms.saturating_add(patience.stop_ms);
            let is_late = lost.for_ms(now, patience) >= limit_ms;
            if let Some(end) = ended(steps, goal, is_late) {
                let is_refused = matches!(lost.inquiry.answer(), Answer::Refused);
                let is_led = needs_answer && is_refused && steps.all.is_empty();
                let is_unconfirmed = needs_answer
                    && match lost.inquiry.answer() {
                        Answer::Awaited => true,
                        // An executor that has taken steps follows no leader any more.
                        Answer::Refused => {
                            !steps.all.is_empty() && !lost.inquiry.is_refused_again()
                        }
                        Answer::Given(_) => false,
                    };
                let awaited = lost.inquiry.on_their_way().find(|it| steps.has_stop_of(it));
                let awaited = awaited.filter(|_| goal == Goal::Policy).map(str::to_owned);
                let end = match end {
                    // The executor may have a quorum through a leader. This controller knows of nothing to stop.
                    WithoutQuorum::Done if is_led && !is_doomed => return Vec::new(),
                    WithoutQuorum::Done if is_unconfirmed && is_late => {
                        WithoutQuorum::FenceSelf("its executor does not say what runs".into())
                    }
                    WithoutQuorum::Done if is_unconfirmed => return Vec::new(),
                    WithoutQuorum::Done if is_doomed => {
                        WithoutQuorum::FenceSelf("no-quorum-policy is fence".into())
                    }
                    WithoutQuorum::Done if is_late && awaited.is_some() => {
                        let service = awaited.unwrap_or_default();
                        WithoutQuorum::FenceSelf(format!(
                            "another node may be migrating {service} here"
                        ))
                    }
                    WithoutQuorum::Done if awaited.is_some() => {
                        lost.look_again(now);
                        return Vec::new();
                    }
                    end => end,
                };
                lost.inquiry.forget(steps.stopped());
                let monitors = steps.monitor_orders(&self.cluster);
                out.push(Effect::WithoutQuorum(lost.end(end)));
                return monitors;
            }
        }
        let orders = match goal {
            _ if !lost.may_send(now) => return Vec::new(),
            _ if !lost.has_ended => steps.orders(&self.cluster),
            Goal::Leave if lost.obstacle_to_leaving().is_none() => {
                vec![Order { key: steps.leave_key(), work: Work::Leave }]
            }
            Goal::Leave | Goal::Policy => return Vec::new(),
        };
        lost.sent_ms = Some(now.monotonic_ms);
        orders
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
            None if self.goal() == Goal::Leave => return Some(format!("{node} is shutting down")),
            None if self.awaits_disks(now) => {
                return Some(format!("the services on {node} keep running while disks pause"));
            }
            None => {
                let seconds = left_ms.div_ceil(1_000);
                return Some(format!("no-quorum-policy will be applied to {node} in {seconds} s"));
            }
        };
        if !lost.has_ended && !self.peers.contains_key(node) {
            return Some(format!(
                "the executor of {node} is not connected, so its services may still run, and cannot be stopped"
            ));
        }
        let done = steps.in_words();
        Some(match (&lost.failure, steps.all.is_empty()) {
            (Some(why), _) => format!("{node} has to fence itself: {why}"),
            (None, true) if !lost.has_ended => {
                format!("the executor of {node} has not said what runs")
            }
            (None, _) if lost.has_ended && !steps.unstoppable.is_empty() => format!(
                "{node} still runs {}: a blocked or unmanaged service prevents the stop",
                steps.unstoppable.join(", ")
            ),
            (None, true) => format!("nothing on {node} has to be stopped"),
            (None, false) if lost.has_ended => format!("the services on {node} have been {done}"),
            (None, false) => format!("the services on {node} are being {done}"),
        })
    }

    /// What runs on this node without a quorum, as far as it differs from the replicated state.
    pub fn changed_without_quorum(&self) -> Changed {
        let mut changed = Changed::default();
        let Some(lost) = &self.quorum_lost else {
            return changed;
        };
        if let Answer::Given(inventory) = lost.inquiry.answer() {
            changed.running.extend(inventory.running.keys().cloned());
        }
        if let Some(steps) = &lost.work {
            steps.note(&mut changed);
        }
        changed
    }

    /// Handles an answer of this node's executor. Returns whether it concerned these steps.
    pub(in crate::controller) fn heard_without_quorum(
        &mut self,
        now: Moment,
        message: &FromExecutor,
    ) -> bool {
        let goal = self.goal();
        let Some(lost) = &mut self.quorum_lost else {
            return false;
        };
        match (message, &mut lost.work) {
            (FromExecutor::Report(report), _) if lost.inquiry.has_asked(report.key) => {
                let is_news = lost.inquiry.hear(Stock::of(report).unwrap_or_default());
                if is_news && lost.work.is_some() && lost.failure.is_none() {
                    lost.reconsider(now);
                }
            }
            (FromExecutor::Refused { key, .. }, work) if lost.inquiry.has_asked(*key) => {
                let is_idle = work.as_ref().is_some_and(|it| it.under_way().next().is_none());
                lost.inquiry.hear_refusal(is_idle);
            }
            (FromExecutor::Report(report), Some(steps)) if steps.has(report.key) => {
                if steps.end(report.key, report.outcome.code) {
                    // The next steps are sent at once.
                    lost.sent_ms = None;
                }
            }
            (FromExecutor::Refused { key, refusal: OrderRefusal::NotAlone }, Some(steps))
                if steps.has(*key) || steps.leave_key() == *key =>
            {
                match goal {
                    Goal::Leave => lost.plan_again(),
                    Goal::Policy => {
                        lost.attempt += 1;
                        steps.begin_again(lost.attempt);
                        lost.inquiry.hear_refusal(false);
                    }
                }
            }
            _ => return false,
        }
        true
    }
}

impl QuorumLost {
    fn since(now: Moment) -> Self {
        Self {
            since_ms: now.monotonic_ms,
            attempt: 0,
            inquiry: Inquiry::default(),
            waits_since_ms: now.monotonic_ms,
            majority: Majority::default(),
            work: None,
            plans: 0,
            sent_ms: None,
            has_ended: false,
            failure: None,
            take_over: TakeOver::default(),
            deferred_until_ms: 0,
            has_released: false,
            workers: Workers::new(),
        }
    }

    /// Discards the steps, so that the next attempt begins with the question what runs.
    pub(in crate::controller) fn plan_again(&mut self) {
        self.attempt += 1;
        self.inquiry = Inquiry::default();
        (self.work, self.has_ended, self.failure) = (None, false, None);
    }

    /// Begins the next attempt after a pause, because a service may have arrived since the latest one.
    fn look_again(&mut self, now: Moment) {
        if !self.inquiry.has_asked_within(ARRIVAL_MS, now) {
            self.plan_again();
            // These plans do not count against a later departure.
            self.plans = 1;
        }
    }

    /// Discards steps that were planned without the executor's latest answer. New ones get their full time.
    fn reconsider(&mut self, now: Moment) {
        let was_empty = self.work.as_ref().is_some_and(|steps| steps.all.is_empty());
        if std::mem::take(&mut self.has_ended) || was_empty {
            self.deferred_until_ms = now.monotonic_ms;
        }
        self.attempt += 1;
        // These plans do not count against a later departure.
        (self.work, self.plans) = (None, 1);
    }

    /// Restarts the wait while a majority that has returned may be electing a leader.
    fn await_election(&mut self, now: Moment, has_majority: bool) {
        let majority = &mut self.majority;
        if has_majority && majority.is_missing && majority.returns < RETURNS {
            majority.returns += 1;
            majority.elects_until_ms = now.monotonic_ms.saturating_add(ELECTION_MS);
        }
        majority.is_missing = !has_majority;
        if has_majority && now.monotonic_ms < majority.elects_until_ms && self.plans == 0 {
            self.waits_since_ms = now.monotonic_ms;
        }
    }

    /// The steps that the executor is carrying out.
    pub(in crate::controller) fn pending(&self) -> Vec<PendingAction> {
        self.work.as_ref().map(Steps::pending).unwrap_or_default()
    }

    /// The reason why a leaving node cannot stop all of its resources.
    pub(in crate::controller) fn obstacle_to_leaving(&self) -> Option<&str> {
        if self.plans > PLANS {
            Some("its executor refuses orders without a quorum")
        } else if self.has_ended && self.expects_migration() {
            Some("another node may be migrating a service here")
        } else if self.has_ended && self.work.as_ref().is_some_and(|steps| steps.is_blocked) {
            Some("a resource is blocked by a failure or by an unmanaged resource")
        } else {
            self.failure.as_deref()
        }
    }

    /// Whether the executor was told of a migration that has not arrived. No stop can end that service.
    fn expects_migration(&self) -> bool {
        self.inquiry.on_their_way().next().is_some()
    }

    fn attempt(&self, incarnation: u64, transition: u64) -> Attempt {
        Attempt { incarnation, since_ms: self.since_ms, number: self.attempt, transition }
    }

    fn end(&mut self, end: WithoutQuorum) -> WithoutQuorum {
        self.has_ended = true;
        if let WithoutQuorum::FenceSelf(reason) = &end {
            self.failure = Some(reason.clone());
        }
        end
    }

    fn may_send(&self, now: Moment) -> bool {
        self.sent_ms.is_none_or(|sent| now.monotonic_ms.saturating_sub(sent) >= AGAIN_MS)
    }

    /// How long the policy has waited. If it waited for a take-over, its full time begins after
    /// that.
    fn for_ms(&self, now: Moment, patience: Patience) -> u64 {
        let since_ms = self.deferred_until_ms.saturating_sub(patience.lost_ms);
        now.monotonic_ms.saturating_sub(since_ms.max(self.waits_since_ms))
    }
}

/// Whether the steps have ended, and how. A leaving node stops as much as it can, and has its own time limit.
fn ended(steps: &Steps, goal: Goal, is_late: bool) -> Option<WithoutQuorum> {
    let fence = |reason| Some(WithoutQuorum::FenceSelf(reason));
    match (steps.failed_stop(), steps.under_way().next()) {
        (_, Some(_)) if goal == Goal::Leave => None,
        (Some(stop), _) => fence(format!("{} failed without quorum", stop.action.key)),
        (None, Some(open)) if is_late => {
            fence(format!("{} is not done in time without quorum", open.action.key))
        }
        (None, Some(_)) => None,
        (None, None) => Some(WithoutQuorum::Done),
    }
}
