//! Lets half of the controllers continue without the others.
//!
//! With two controllers, neither has a quorum without the other. But if one of them has the other
//! machine switched off, no other controller can decide anything. So a controller without a quorum
//! first asks its group whether it may take over, and from which controllers
//! (`lockstep_consensus::group::takeover`). Its own executor then switches those machines off,
//! with the devices and delays that a plan would use, or after the other half's [`head_start`]. When
//! all of them are confirmed to be off, the controller takes over. The next plans are those of a
//! normal leader, and take into account what was done here.
//!
//! Nothing is stopped on this node meanwhile. If fencing fails, `no-quorum-policy` is applied,
//! while fencing is tried again.
//!
//! If fencing is disabled, one of a pair takes over without it. Then [both may do so](crate::controller::health::rivals).

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::moment::Moment;
use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::time::Timestamp;

use crate::cluster::command::{Command, ControllerId};
use crate::cluster::fencing::records::CONFIRMED;
use crate::cluster::plan::action::{self, is_on, parameter};
use crate::cluster::{digest_of, status};
use crate::controller::forecast::{SPARED, spares_for_maintenance};
use crate::controller::{Controller, Effect, assignment, fencing, submit, tell};
use crate::orders::{FromExecutor, Order, OrderKey, Report, ToExecutor, Work};

mod by_hand;
mod head_start;
mod outlook;
#[cfg(test)]
mod tests;

use by_hand::Said;
pub use by_hand::{ByHand, CONFIRMATION_MS};
pub use outlook::Outlook;

/// The words before the exit reason of a fence agent that has failed without a quorum.
pub const NOT_SWITCHED_OFF: &str = "was not switched off";

/// Pause before an unanswered order or query is sent again, in
/// milliseconds.
const AGAIN_MS: u64 = 100;
/// Pause after a failed attempt, in milliseconds. It doubles with each further failure.
const PAUSE_MS: u64 = 1_000;
/// The longest such pause.
const PAUSE_MAX_MS: u64 = 60_000;

const LEFT_TO_ANOTHER: &str =
    "another remaining node has to take over, and `lockstep status` there shows its progress";

const NO_EXECUTOR: &str = "this node's executor does not answer, so it cannot fence the others";

/// What a take-over rests on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Basis {
    /// The others are switched off first.
    Fencing,
    /// An operator has given the others up, whatever that loses.
    Force,
    /// The operator of a pair has disabled fencing.
    Trust,
}

/// The group's answers to [`Effect::PrepareTakeOver`] and [`Effect::TakeOver`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TakeOverAnswer {
    /// This controller may take over as soon as the missing ones are off.
    Prepared {
        /// The id of the attempt.
        attempt: u64,
        /// The missing controllers, with their nodes.
        absent: BTreeMap<ControllerId, String>,
    },
    /// Another remaining controller takes over.
    LeftToAnother,
    /// This controller cannot take over now.
    Refused { reason: String },
    /// An odd number of controllers has no halves: only a quorum can continue.
    NoHalves,
}

/// The fencings that take-overs have ordered.
pub(in crate::controller) type AimedAt = BTreeMap<OrderKey, Aim>;

/// The target of such a fencing.
#[derive(Debug)]
pub(in crate::controller) struct Aim {
    pub(in crate::controller) node: String,
    /// The process of its executor.
    process: Option<u64>,
    /// The end of the attempt.
    until_ms: u64,
    /// Whether a late effect could undo the unfencing of the node, after its return.
    pub(in crate::controller) may_take_access: bool,
}

/// The progress of a controller's take-over.
#[derive(Debug, Default)]
pub(in crate::controller) struct TakeOver {
    stage: Stage,
    again_at_ms: u64,
    /// Number of consecutive failures to switch the others off.
    failures: u32,
    /// Why the last attempt failed.
    problem: Option<String>,
    said: Said,
}

#[derive(Debug, Default)]
enum Stage {
    /// Nothing is under way.
    #[default]
    Waits,
    /// Waiting for the group's permission.
    Asks,
    /// Another controller takes over.
    LeftToAnother,
    /// The others are being switched off.
    Fences(Fences),
    /// The others are off, and the group has been informed.
    Confirmed,
}

#[derive(Debug)]
struct Fences {
    attempt: u64,
    targets: Vec<Target>,
    /// The end of the other half's head start.
    waits_until_ms: u64,
    sent_ms: Option<u64>,
    /// When the attempt counts as failed.
    until_ms: u64,
}

/// A machine that has to be off.
#[derive(Debug)]
struct Target {
    controller: ControllerId,
    node: String,
    /// The process of its executor that ends with it.
    incarnation: Option<u64>,
    /// `reboot` or `off`.
    action: String,
    /// The order that switches it off; none if an operator confirmed that it is off, or has disabled fencing.
    order: Option<Order>,
    is_off: bool,
}

impl TakeOver {
    /// Whether `no-quorum-policy` has to wait for the result.
    pub(in crate::controller) fn holds_policy(&self) -> bool {
        self.failures == 0 && !matches!(self.stage, Stage::Waits)
    }

    fn failed(&mut self, now: Moment, reason: String, out: &mut Vec<Effect>) {
        self.problem = Some(reason.clone());
        out.push(Effect::NotTakenOver { reason });
        let pause_ms = PAUSE_MS << self.failures.min(6);
        self.failures += 1;
        self.stage = Stage::Waits;
        self.again_at_ms = now.monotonic_ms.saturating_add(pause_ms.min(PAUSE_MAX_MS));
    }

    /// Informs the group once all of them are off.
    fn end_fencing(&mut self, out: &mut Vec<Effect>) {
        let Stage::Fences(fences) = &self.stage else {
            return;
        };
        if fences.targets.iter().all(|target| target.is_off) {
            let ended = fences.targets.iter().map(|target| target.controller);
            out.push(Effect::TakeOver { attempt: fences.attempt, ended: ended.collect() });
            self.stage = Stage::Confirmed;
        }
    }

    /// Extends all time limits by `pause_ms`, during which this controller was suspended and could
    /// not receive answers.
    pub(in crate::controller) fn grant(&mut self, pause_ms: u64) {
        if let Stage::Fences(fences) = &mut self.stage {
            fences.until_ms = fences.until_ms.saturating_add(pause_ms);
        }
    }

    /// Describes the progress.
    fn describe(&self) -> Option<String> {
        match &self.stage {
            Stage::Fences(fences) => {
                let open = fences.targets.iter().filter(|target| !target.is_off);
                let open = open.map(|target| {
                    format!("{} is being fenced by {}", target.node, target.devices())
                });
                Some(open.collect::<Vec<_>>().join(", "))
            }
            Stage::Confirmed => {
                Some("this node is about to continue without the missing ones".to_owned())
            }
            Stage::LeftToAnother => Some(LEFT_TO_ANOTHER.to_owned()),
            Stage::Waits | Stage::Asks => self.problem.clone(),
        }
    }
}

impl Target {
    /// The devices for this machine.
    fn devices(&self) -> String {
        let devices: Vec<&str> = match self.order.as_ref().map(|order| &order.work) {
            Some(Work::Fence(fencing)) => {
                let attempts = fencing.attempts();
                attempts.map(|attempt| attempt.operation.resource.as_str()).collect()
            }
            work => work.into_iter().map(Work::resource).collect(),
        };
        devices.join(", ")
    }

    /// Marks the machine as off. Returns the command about it for the log.
    fn ended(&mut self, by: &str, detail: &str) -> Option<Command> {
        if std::mem::replace(&mut self.is_off, true) {
            return None;
        }
        Some(Command::SwitchedOff {
            node: self.node.clone(),
            incarnation: self.incarnation?,
            action: self.action.clone(),
            by: by.to_owned(),
            detail: detail.to_owned(),
        })
    }
}

impl Controller {
    /// Describes the progress of a take-over, or what prevents it.
    pub fn on_lost_quorum(&self) -> Option<String> {
        if self.lacks_executor_to_fence() {
            return Some(NO_EXECUTOR.to_owned());
        }
        self.quorum_lost.as_ref()?.take_over.describe()
    }

    /// Whether the fencings of a take-over cannot be ordered.
    fn lacks_executor_to_fence(&self) -> bool {
        self.quorum_lost
            .as_ref()
            .is_some_and(|lost| matches!(lost.take_over.stage, Stage::Fences(_)))
            && self.own_node.as_ref().is_none_or(|own| !self.peers.contains_key(own))
    }

    /// The nodes that take part again, although the fencing of a take-over may still hit them.
    pub fn threatened_nodes(&self, now: Moment) -> impl Iterator<Item = &str> {
        let threatened =
            self.aimed_at.values().filter(move |Aim { node, process, until_ms, .. }| {
                let record = self.cluster.nodes().get(node);
                self.has_quorum()
                    && now.monotonic_ms < *until_ms
                    && record.is_some_and(|it| it.online && Some(it.incarnation) == *process)
            });
        BTreeSet::from_iter(threatened.map(|aim| aim.node.as_str())).into_iter()
    }

    /// Continues the take-over. Returns whether `no-quorum-policy` has to wait for it.
    pub(in crate::controller) fn act_for_all(
        &mut self,
        now: Moment,
        out: &mut Vec<Effect>,
    ) -> bool {
        let is_time = self.is_time_to_take_over(now);
        let usual = if self.needs_no_fencing() { Basis::Trust } else { Basis::Fencing };
        let (Some(own), Some(lost)) = (&self.own_node, &mut self.quorum_lost) else {
            return false;
        };
        let take_over = &mut lost.take_over;
        take_over.said.expire(now, |node| self.answering.contains(node));
        let is_running = |node: &str| self.peers.contains_key(node);
        self.switched_off.extend(take_over.apply_confirmations(own, is_running));
        take_over.end_fencing(out);
        match &mut take_over.stage {
            Stage::Waits | Stage::LeftToAnother => {
                let by_force = take_over.said.is_forced(now);
                if (is_time || by_force) && now.monotonic_ms >= take_over.again_at_ms {
                    take_over.stage = Stage::Asks;
                    let basis = if by_force { Basis::Force } else { usual };
                    out.push(Effect::PrepareTakeOver { basis });
                }
            }
            Stage::Fences(fences) if now.monotonic_ms >= fences.until_ms => {
                let reason = "the fence devices did not answer in time".to_owned();
                take_over.failed(now, reason, out);
            }
            Stage::Fences(fences) => {
                let is_due = |sent: u64| now.monotonic_ms.saturating_sub(sent) >= AGAIN_MS;
                if let Some(peer) = self.peers.get(own)
                    && fences.sent_ms.is_none_or(is_due)
                    && !fences.is_held_back(now, &self.absences)
                {
                    fences.sent_ms = Some(now.monotonic_ms);
                    let open = fences.targets.iter().filter(|target| !target.is_off);
                    out.extend(open.filter_map(|target| {
                        let order = target.order.clone()?;
                        Some(tell(peer.connection, ToExecutor::Alone { order }))
                    }));
                }
            }
            Stage::Asks | Stage::Confirmed => {}
        }
        take_over.holds_policy()
    }

    /// Whether the others have been missing for so long that a leader would fence them. If only a
    /// controller ended, its node's executor is still connected, and the controller is likely to
    /// return soon.
    fn is_time_to_take_over(&self, now: Moment) -> bool {
        let Some(lost) = &self.quorum_lost else {
            return false;
        };
        if !self.may_take_over_by_itself()
            || self.has_half_left_in_order()
            || self.may_await_disks(now)
        {
            return false;
        }
        let lost_for_ms = now.monotonic_ms.saturating_sub(lost.waits_since_ms);
        let is_lost = |node: &String| {
            let absence = self.absences.get(node);
            absence
                .is_some_and(|one| now.monotonic_ms >= one.lost_at_ms(self.settings.node_lost_ms))
        };
        let mut nodes = self.cluster.nodes().iter();
        lost_for_ms >= self.patience.lost_ms
            || nodes.any(|(node, record)| {
                record.online && !self.cluster.is_remote(node) && is_lost(node)
            })
    }

    fn needs_no_fencing(&self) -> bool {
        fencing::halves::needs_no_fencing(self.cluster.cib(), self.cluster.voter_count())
    }

    fn may_take_over_by_itself(&self) -> bool {
        self.cluster.planned() > 0
    }

    /// Whether operators have stopped half of the voters, and have not confirmed all of them to be down. A take-over would
    /// restart these machines in the middle of their maintenance. One of two gives its vote back instead.
    fn has_half_left_in_order(&self) -> bool {
        let said = self.quorum_lost.as_ref().map(|lost| &lost.take_over.said);
        let has_left = |node: &&String| {
            status::has_left_in_order(self.cluster.cib(), node)
                && self.own_node.as_ref() != Some(*node)
                && !self.is_connected(node)
        };
        let voters = &self.voting_nodes;
        let mut left = voters.iter().filter(has_left);
        voters.len() > 2
            && left.clone().count() * 2 >= voters.len()
            && !left.all(|node| said.is_some_and(|said| said.is_down(node)))
    }

    /// Handles the group's answer.
    pub(in crate::controller) fn hear_of_take_over(
        &mut self,
        now: Moment,
        answer: TakeOverAnswer,
        out: &mut Vec<Effect>,
    ) {
        let Some(lost) = &mut self.quorum_lost else {
            // There is a quorum again.
            return;
        };
        let take_over = &mut lost.take_over;
        match answer {
            TakeOverAnswer::LeftToAnother => {
                take_over.stage = Stage::LeftToAnother;
                take_over.again_at_ms = now.monotonic_ms.saturating_add(PAUSE_MS);
                // The time limit is that of an orderly stop.
                let waited_ms = now.monotonic_ms.saturating_sub(lost.since_ms);
                if waited_ms >= self.patience.stop_ms {
                    take_over.stage = Stage::Waits;
                    take_over.failures = take_over.failures.max(1);
                    take_over.problem = Some(LEFT_TO_ANOTHER.to_owned());
                }
            }
            TakeOverAnswer::Refused { reason } => {
                // This is queried repeatedly, and is only worth reporting after a node was fenced.
                if matches!(take_over.stage, Stage::Confirmed) {
                    let reason = reason.clone();
                    out.push(Effect::NotTakenOver { reason });
                }
                take_over.problem = Some(reason);
                take_over.stage = Stage::Waits;
                take_over.again_at_ms = now.monotonic_ms.saturating_add(AGAIN_MS);
            }
            TakeOverAnswer::NoHalves => {
                take_over.problem = None;
                take_over.stage = Stage::Waits;
                take_over.again_at_ms = now.monotonic_ms.saturating_add(PAUSE_MS);
            }
            TakeOverAnswer::Prepared { attempt, absent } => {
                match self.targets(now, attempt, &absent) {
                    Ok(targets) => self.begin_to_fence(now, attempt, targets, out),
                    Err(reason) => {
                        if let Some(lost) = &mut self.quorum_lost {
                            lost.take_over.failed(now, reason, out);
                        }
                    }
                }
            }
        }
    }

    fn begin_to_fence(
        &mut self,
        now: Moment,
        attempt: u64,
        mut targets: Vec<Target>,
        out: &mut Vec<Effect>,
    ) {
        let cluster_delay_ms = self.patience_ms();
        let waits_until_ms = now.monotonic_ms.saturating_add(self.head_start_ms(now, &targets));
        let Some(lost) = &mut self.quorum_lost else {
            return;
        };
        let own = self.own_node.as_deref().unwrap_or_default();
        for target in targets.iter_mut().filter(|target| target.order.is_none()) {
            self.switched_off.extend(target.ended(own, CONFIRMED));
        }
        let orders = targets.iter().filter_map(|target| target.order.as_ref());
        let patience = |order: &Order| assignment::patience_ms(&order.work, cluster_delay_ms);
        let patience_ms = orders.map(patience).max().unwrap_or_default();
        let until_ms = waits_until_ms.saturating_add(patience_ms);
        let open = targets.iter().filter(|target| !target.is_off);
        self.aimed_at.retain(|_, aim| now.monotonic_ms < aim.until_ms);
        self.aimed_at.extend(open.clone().filter_map(|target| {
            let (key, node) = (target.order.as_ref()?.key, target.node.clone());
            let may_take_access = self.cluster.fences_storage();
            Some((key, Aim { node, process: target.incarnation, until_ms, may_take_access }))
        }));
        let nodes: Vec<String> = open.map(|target| target.node.clone()).collect();
        if !nodes.is_empty() {
            out.push(Effect::FencesToTakeOver { nodes });
        }
        lost.take_over.stage =
            Stage::Fences(Fences { attempt, targets, waits_until_ms, sent_ms: None, until_ms });
        lost.take_over.end_fencing(out);
    }

    /// The nodes that have to be switched off, with their devices.
    fn targets(
        &self,
        now: Moment,
        attempt: u64,
        absent: &BTreeMap<ControllerId, String>,
    ) -> Result<Vec<Target>, String> {
        let own = self.own_node.as_deref().unwrap_or_default();
        let said = self.quorum_lost.as_ref().map(|lost| &lost.take_over.said);
        let is_forced = said.is_some_and(|said| said.is_forced(now));
        let is_running = |node: &str| self.peers.contains_key(node);
        let is_down = |node: &str| {
            let is_said = said.is_some_and(|said| said.is_down(node));
            is_forced || (is_said && !is_running(node))
        };
        let to_fence = absent.values().map(String::as_str).filter(|_| !self.needs_no_fencing());
        let to_fence: BTreeSet<&str> = to_fence.filter(|node| !is_down(node)).collect();
        let planned =
            if to_fence.is_empty() { Vec::new() } else { self.fencing_actions(now, &to_fence)? };
        let target = |(controller, node): (&ControllerId, &String)| {
            let (action, order) = if to_fence.contains(node.as_str()) {
                let planned = planned.iter().find(|action| is_about(action, node));
                // A plan would leave it alone: it left in order, for example. Its controller may run still.
                let action =
                    planned.cloned().unwrap_or_else(|| action::fencing(self.cluster.cib(), node));
                let key = self.key_of(attempt, node);
                self.check_own_announcement(own)?;
                let work = fencing::switch_off(&action, &self.cluster, own)?;
                let action = parameter(&action, "stonith_action").unwrap_or("reboot");
                (action.to_owned(), Some(Order { key, work }))
            } else {
                ("off".to_owned(), None)
            };
            // A machine that runs, or is only silent, must not pass for fenced.
            let record = self.cluster.nodes().get(node);
            let record = record.filter(|_| order.is_some() || is_down(node) && !is_running(node));
            Ok(Target {
                controller: *controller,
                node: node.clone(),
                incarnation: record.map(|record| record.incarnation),
                action,
                order,
                is_off: false,
            })
        };
        absent.iter().map(target).collect()
    }

    /// The fencing that a plan would order if these nodes were lost, including the delay that keeps
    /// two halves from fencing each other.
    fn fencing_actions(
        &self,
        now: Moment,
        nodes: &BTreeSet<&str>,
    ) -> Result<Vec<GraphAction>, String> {
        let time = Timestamp { seconds: now.at, offset: now.utc_offset };
        if spares_for_maintenance(&self.cluster, time) {
            return Err(SPARED.to_owned());
        }
        let mut cib = self.cluster.cib().clone();
        for node in nodes {
            if let Some(id) = status::node_id(&cib, node) {
                status::node_is_gone(&mut cib, &id, node, false);
            }
        }
        let number = self.cluster.planned();
        let planned = self.policy.plan(&cib, number, time)?;
        let actions = planned.graph.synapses.into_iter();
        let actions = actions.map(|synapse| synapse.action);
        Ok(actions.filter(|action| nodes.iter().any(|node| is_about(action, node))).collect())
    }

    /// An executor answers an order that it knows with the result that it had: so each attempt has its own.
    fn key_of(&self, attempt: u64, node: &str) -> OrderKey {
        let incarnation = self.settings.incarnation;
        let name = format!("take over {incarnation} {attempt} {node}");
        let [a, b, c, d, ..] = digest_of(name.as_bytes());
        OrderKey::unplanned(self.cluster.planned(), [a, b, c, d])
    }

    /// Handles an answer of this node's executor. Returns whether it concerned this take-over.
    pub(in crate::controller) fn heard_of_fencing(
        &mut self,
        now: Moment,
        message: &FromExecutor,
        out: &mut Vec<Effect>,
    ) -> bool {
        let Some(lost) = &mut self.quorum_lost else {
            return false;
        };
        let Stage::Fences(fences) = &mut lost.take_over.stage else {
            return false;
        };
        let (key, report) = match message {
            FromExecutor::Report(report) => (report.key, Some(report)),
            // It still follows the leader, or its queue is full: try again.
            FromExecutor::Refused { key, .. } => (*key, None),
            _ => return false,
        };
        let mut targets = fences.targets.iter_mut();
        let is_meant = |target: &&mut Target| {
            let order = target.order.as_ref();
            order.is_some_and(|order| order.key == key)
        };
        let Some(target) = targets.find(is_meant) else {
            return false;
        };
        let Some(Report { outcome, .. }) = report else {
            return true;
        };
        if outcome.code.0 != 0 {
            let reason = format!("{} {NOT_SWITCHED_OFF}: {}", target.node, outcome.reason);
            lost.take_over.failed(now, reason, out);
            return true;
        }
        let own = self.own_node.as_deref().unwrap_or_default();
        self.switched_off.extend(target.ended(own, &outcome.reason));
        lost.take_over.end_fencing(out);
        true
    }

    /// Proposes commands about the nodes that were switched off without a quorum, first of all as a
    /// new leader.
    pub(in crate::controller) fn propose_switched_off(
        &mut self,
        now: Moment,
        out: &mut Vec<Effect>,
    ) {
        let done = std::mem::take(&mut self.switched_off);
        out.extend(done.into_iter().map(|command| submit(now, command)));
    }
}

fn is_about(action: &GraphAction, node: &str) -> bool {
    action.kind == GraphActionKind::Cluster && action.task == "stonith" && is_on(action, node)
}
