//! Stops or demotes resources on this controller's node without a quorum: as `no-quorum-policy` says,
//! or all of them if the node leaves ([`super::departure`]).
//!
//! Without a quorum, a controller does not know what the others decide. So it only acts on its own
//! node. It plans on its last state, and its own executor carries out the stops and demotions of
//! that plan, in order. It waits a while first, because an election is not a loss of quorum. What a
//! plan would only move stays in place, because no other node could be told to start it. Half of
//! the controllers first try to continue without the others ([`super::take_over`]).
//!
//! The executor accepts such an order only while it follows no other leader. It answers a repeated
//! order with its result, unless it followed a leader since, which may have started the resource
//! again. So all ready steps are simply sent again until all are answered, including completed
//! ones. If the executor refuses one, nothing counts as done any more. Once there is a quorum, the
//! results reach the log as those of an unknown plan, and the resources are probed.
//!
//! If a stop fails, or not everything is done in time, resources may still be running here, and the
//! node has to fence itself. With the policy `fence`, it also does so after its stops.

mod partition;
mod plan;
mod steps;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use lockstep_base::moment::Moment;
use lockstep_engine::value::boolean;

use self::plan::Situation;
use self::steps::{Attempt, Steps};
use super::take_over::TakeOver;
use super::{Controller, Effect, tell};
use crate::cluster::{PendingAction, status};
use crate::orders::{
    ConnectionId, FromExecutor, Inventory, Order, OrderKey, OrderRefusal, REMAINS, Remains,
    ToExecutor, Work,
};

/// Pause before an unanswered order is sent again, in milliseconds.
const AGAIN_MS: u64 = 500;
/// Number of times that the executor is asked what runs there.
const QUESTIONS: u32 = 4;
/// Number of plans after which a leaving node gives up. An executor of an older version completes none of them.
const PLANS: u32 = 10;
/// Time that a leaving node waits for an election, in milliseconds. Its watchdog may already be running out.
const ELECTION_MS: u64 = 3_000;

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
pub(super) struct QuorumLost {
    pub(super) since_ms: u64,
    /// Number of times that earlier steps became invalid, for example because a leader appeared.
    attempt: u64,
    inventory: Asked,
    /// The steps, once they are planned.
    work: Option<Steps>,
    /// Number of times that steps were planned.
    plans: u32,
    sent_ms: Option<u64>,
    /// Whether the steps were completed, or have failed.
    has_ended: bool,
    /// Why resources may still be running here.
    failure: Option<String>,
    pub(super) take_over: TakeOver,
    /// Until when the policy waited for the take-over.
    deferred_until_ms: u64,
    /// Whether other nodes' executors were released, if that was necessary.
    has_released: bool,
}

/// The state of the question to the own executor about what runs there. This controller may have missed the latest
/// plans, and must not take its node for quiet while something runs there that it never heard of.
#[derive(Debug)]
enum Asked {
    NotYet,
    /// The key of the latest question, and how many were sent.
    Awaited {
        key: OrderKey,
        times: u32,
    },
    /// The executor has answered, or cannot.
    Over(Option<Inventory>),
    /// The executor followed a leader then, which may have started more than this controller knows.
    Refused,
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
    pub(super) fn quorum(&mut self, now: Moment, has: bool, out: &mut Vec<Effect>) {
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
    pub(super) fn has_quorum(&self) -> bool {
        self.has_had_quorum && self.quorum_lost.is_none()
    }

    /// Whether there has been no leader for so long that a leaving node no longer waits for one.
    pub(super) fn is_alone(&self, now: Moment) -> bool {
        let wait_ms = ELECTION_MS.min(self.patience.lost_ms);
        let since_ms = self.quorum_lost.as_ref().map(|lost| lost.since_ms);
        since_ms.is_some_and(|since_ms| now.monotonic_ms.saturating_sub(since_ms) >= wait_ms)
    }

    /// The connections to close now, once for each loss of quorum. Executors follow the last leader until their
    /// connections to it end, and refuse their own controllers meanwhile. That only matters with four voters or more:
    /// otherwise two controllers have a quorum.
    pub(super) fn connections_to_release(&mut self, now: Moment) -> Vec<ConnectionId> {
        let has_led =
            self.cluster.leadership().is_some_and(|last| last.controller == self.settings.id);
        let is_due = has_led && self.cluster.voter_count() > 3 && self.is_alone(now);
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

    /// Does what is due without a quorum.
    pub(super) fn act_without_quorum(&mut self, now: Moment, out: &mut Vec<Effect>) {
        if self.quorum_lost.is_none() {
            return;
        }
        let is_deferred = self.may_take_over() && self.act_for_all(now, out);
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
        if lost.work.is_none() {
            self.plan_without_quorum(now, executor, out);
        }
        let orders = self.next_orders(now, out).into_iter();
        out.extend(orders.filter_map(|order| Some(tell(executor?, ToExecutor::Alone { order }))));
    }

    /// Asks the executor what runs there, and then plans the steps.
    fn plan_without_quorum(
        &mut self,
        now: Moment,
        executor: Option<ConnectionId>,
        out: &mut Vec<Effect>,
    ) {
        let goal = self.goal();
        let has_joined = self.own_node.as_ref().is_some_and(|node| self.has_joined(node));
        let own = self.own_node.as_ref().and_then(|node| self.peers.get(node));
        let knows_migrations =
            self.cluster.has_lives() && own.is_some_and(|own| own.tenure.is_some());
        let (Some(node), Some(lost)) = (&self.own_node, &mut self.quorum_lost) else {
            return;
        };
        let mut attempt = lost.attempt(self.settings.incarnation, self.cluster.planned());
        lost.ask(goal, attempt, now, executor, out);
        let inventory = match &lost.inventory {
            Asked::Over(inventory) => inventory.as_ref(),
            Asked::Refused => None,
            Asked::NotYet | Asked::Awaited { .. } => return,
        };
        let newest = inventory.map_or(0, |inventory| inventory.newest_transition);
        attempt.transition = attempt.transition.max(newest);
        let is_log_outdated = !has_joined || lost.plans > 0;
        let situation = Situation {
            cluster: &self.cluster,
            node,
            inventory,
            is_log_outdated,
            knows_migrations,
        };
        let fate = match situation.plan(&*self.policy, goal, attempt, now) {
            Ok(steps) => WithoutQuorum::Acts(lost.work.insert(steps).all.len()),
            Err(reason) => {
                lost.work = Some(Steps::none(attempt));
                lost.end(WithoutQuorum::FenceSelf(reason))
            }
        };
        lost.plans += 1;
        lost.sent_ms = None;
        out.push(Effect::WithoutQuorum(fate));
    }

    /// Whether `no-quorum-policy` has this node reset. It spares a node that has had no quorum since its start, which
    /// would be reset after every boot, and the last nodes of a cluster that is stopped in order.
    fn does_policy_fence(&self) -> bool {
        let cib = self.cluster.cib();
        let policy = status::option(cib, "no-quorum-policy").unwrap_or_default();
        let is_missing = |node: &String| {
            self.own_node.as_ref() != Some(node)
                && !self.is_connected(node)
                && status::is_expected(cib, node)
        };
        ["fence", "suicide"].iter().any(|word| policy.eq_ignore_ascii_case(word))
            && status::option(cib, "fencing-enabled").and_then(boolean) != Some(false)
            && self.has_had_quorum
            && self.cluster.nodes().keys().any(is_missing)
    }

    /// The orders to send now. Reports the end of the steps.
    fn next_orders(&mut self, now: Moment, out: &mut Vec<Effect>) -> Vec<Order> {
        let (goal, patience) = (self.goal(), self.patience);
        let is_open = self.quorum_lost.as_ref().is_some_and(|lost| !lost.has_ended);
        let is_doomed = is_open && goal == Goal::Policy && self.does_policy_fence();
        let Some(lost) = &mut self.quorum_lost else {
            return Vec::new();
        };
        let Some(steps) = &lost.work else {
            return Vec::new();
        };
        if !lost.has_ended {
            let limit_ms = patience.lost_ms.saturating_add(patience.stop_ms);
            if let Some(end) = ended(steps, goal, lost.for_ms(now, patience) >= limit_ms) {
                let end = match end {
                    // The executor has taken these steps, so it will answer now.
                    WithoutQuorum::Done
                        if matches!(lost.inventory, Asked::Refused) && !steps.all.is_empty() =>
                    {
                        lost.plan_again();
                        return Vec::new();
                    }
                    WithoutQuorum::Done if is_doomed => {
                        WithoutQuorum::FenceSelf("no-quorum-policy is fence".into())
                    }
                    end => end,
                };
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
            None => {
                let seconds = left_ms.div_ceil(1_000);
                return Some(format!("no-quorum-policy will be applied to {node} in {seconds} s"));
            }
        };
        let done = if steps.stops() { "stopped" } else { "demoted" };
        Some(match (&lost.failure, steps.all.is_empty()) {
            (Some(why), _) => format!("{node} has to fence itself: {why}"),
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
        if let Asked::Over(Some(inventory)) = &lost.inventory {
            changed.running.extend(inventory.running.keys().cloned());
        }
        if let Some(steps) = &lost.work {
            steps.note(&mut changed);
        }
        changed
    }

    /// Handles an answer of this node's executor. Returns whether it concerned these steps.
    pub(super) fn heard_without_quorum(&mut self, message: &FromExecutor) -> bool {
        let goal = self.goal();
        let Some(lost) = &mut self.quorum_lost else {
            return false;
        };
        let has_asked =
            |key| matches!(lost.inventory, Asked::Awaited { key: asked, .. } if asked == key);
        match (message, &mut lost.work) {
            (FromExecutor::Report(report), _) if has_asked(report.key) => {
                lost.inventory = Asked::Over(Inventory::of(report));
            }
            // An older version, or it follows a leader, which knows. A leaving node needs the answer, and asks again.
            (FromExecutor::Refused { key, .. }, _) if has_asked(*key) => {
                if goal == Goal::Policy {
                    lost.inventory =
                        if lost.plans == 0 { Asked::Refused } else { Asked::Over(None) };
                }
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
            inventory: Asked::NotYet,
            work: None,
            plans: 0,
            sent_ms: None,
            has_ended: false,
            failure: None,
            take_over: TakeOver::default(),
            deferred_until_ms: 0,
            has_released: false,
        }
    }

    /// Discards the steps, so that the next attempt begins with the question what runs.
    pub(super) fn plan_again(&mut self) {
        self.attempt += 1;
        self.inventory = Asked::NotYet;
        (self.work, self.has_ended, self.failure) = (None, false, None);
    }

    /// The steps that the executor is carrying out.
    pub(super) fn pending(&self) -> Vec<PendingAction> {
        self.work.as_ref().map(Steps::pending).unwrap_or_default()
    }

    /// The reason why a leaving node cannot stop all of its resources.
    pub(super) fn obstacle_to_leaving(&self) -> Option<&str> {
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
        let Asked::Over(Some(inventory)) = &self.inventory else { return false };
        inventory.running.values().any(Remains::is_on_its_way)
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

    /// Asks the executor what runs there, if that is due. The policy does not wait long for the answer.
    fn ask(
        &mut self,
        goal: Goal,
        attempt: Attempt,
        now: Moment,
        executor: Option<ConnectionId>,
        out: &mut Vec<Effect>,
    ) {
        let times = match self.inventory {
            Asked::Over(_) | Asked::Refused => return,
            _ if !self.may_send(now) => return,
            Asked::NotYet => 0,
            Asked::Awaited { times, .. } => times,
        };
        let Some(executor) = executor.filter(|_| goal == Goal::Leave || times < QUESTIONS) else {
            self.inventory = Asked::Over(None);
            return;
        };
        let key = attempt.key(&format!("{REMAINS} {times}"));
        let order = Order { key, work: Work::Operate(Inventory::question()) };
        out.push(tell(executor, ToExecutor::Alone { order }));
        self.inventory = Asked::Awaited { key, times: times + 1 };
        self.sent_ms = Some(now.monotonic_ms);
    }

    /// How long the policy has waited. If it waited for a take-over, its full time begins after
    /// that.
    fn for_ms(&self, now: Moment, patience: Patience) -> u64 {
        let since_ms = self.deferred_until_ms.saturating_sub(patience.lost_ms);
        now.monotonic_ms.saturating_sub(since_ms.max(self.since_ms))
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
