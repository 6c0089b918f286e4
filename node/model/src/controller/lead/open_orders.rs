//! Orders that may be under way, and how long to wait for them.
//!
//! The state lacks the effect of an order that is under way, so each plan has to know all of them. This applies to orders
//! of the present plan and of all earlier ones: a lost node that returns with its executor still running may be about to
//! start something for an abandoned plan.

use std::collections::BTreeMap;

use lockstep_base::moment::Moment;
use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::parse::Document;

use super::Leading;
use super::round::Cause;
use crate::cluster::command::Command;
use crate::cluster::plan::transition::Transition;
use crate::cluster::status;
use crate::controller::assignment::{self, Assignment};
use crate::controller::{Controller, Effect, submit};
use crate::orders::{OrderKey, Report};

/// Time to wait for the actions of an abandoned plan, in milliseconds: longer than any sensible
/// timeout. Executors end agents after their timeouts, but a process that the kernel cannot end
/// must not block the cluster forever.
const ABANDONED_MS: u64 = 3_600_000;

/// A longer timeout stands for none, in milliseconds.
const ENDLESS_MS: u64 = 1 << 50;

/// An order that is sent again later than this after the end of its connection gets its full time, in milliseconds.
const SENT_AGAIN_MS: u64 = 30_000;

/// An order without a result.
#[derive(Clone, Debug)]
pub(in crate::controller) struct OpenOrder {
    /// The node whose executor has the order; empty if no node can carry it out.
    pub(in crate::controller) node: String,
    since_ms: u64,
    /// Until when to wait for a result; `None` while the order's plan is unknown.
    given_up_at_ms: Option<u64>,
    given_up: bool,
}

/// The orders whose connections have ended, by their nodes and the keys of their actions.
///
/// An order may itself break the connection, for example on a path that loses large packets. If its time began again with
/// each attempt, it would never be given up.
#[derive(Debug, Default)]
pub(in crate::controller) struct Unanswered(BTreeMap<(String, String), Attempt>);

#[derive(Clone, Copy, Debug)]
struct Attempt {
    order: OrderKey,
    /// For how long this and earlier attempts have been under way, and when it ended.
    waited_ms: u64,
    ended_ms: u64,
}

impl Attempt {
    fn is_recent(&self, now: Moment) -> bool {
        now.monotonic_ms.saturating_sub(self.ended_ms) < SENT_AGAIN_MS
    }
}

impl Unanswered {
    /// For how long an action that is sent again has already been waited for, in milliseconds.
    pub(in crate::controller) fn take(
        &mut self,
        node: &str,
        action: &GraphAction,
        now: Moment,
    ) -> u64 {
        if self.0.is_empty() {
            return 0;
        }
        let attempt = self.0.remove(&(node.to_owned(), action.key.clone()));
        attempt.filter(|it| it.is_recent(now)).map_or(0, |it| it.waited_ms)
    }

    pub(in crate::controller) fn forget_node(&mut self, node: &str) {
        self.0.retain(|(other, _), _| other != node);
    }
}

/// The time during which an order is under way, by the leader's monotonic clock.
#[derive(Clone, Copy, Debug)]
pub(in crate::controller) struct Span {
    pub(in crate::controller) since_ms: u64,
    /// The end of its timeout, if that is known.
    pub(in crate::controller) until_ms: Option<u64>,
}

impl Span {
    /// The time until the timeout, in seconds; `None` if there is none.
    pub(in crate::controller) fn left_s(self, now: Moment) -> Option<u64> {
        let left_ms = self.until_ms?.saturating_sub(now.monotonic_ms);
        (left_ms < ENDLESS_MS).then(|| left_ms.div_ceil(1_000))
    }
}

impl OpenOrder {
    /// An order that is sent now.
    pub(in crate::controller) fn sent(node: String, now: Moment, patience_ms: u64) -> Self {
        Self {
            given_up_at_ms: Some(now.monotonic_ms.saturating_add(patience_ms)),
            ..Self::found(node, now)
        }
    }

    /// The same order, for which the leader has already waited this long.
    pub(in crate::controller) fn after(self, waited_ms: u64) -> Self {
        Self {
            since_ms: self.since_ms.saturating_sub(waited_ms),
            given_up_at_ms: self.given_up_at_ms.map(|at| at.saturating_sub(waited_ms)),
            ..self
        }
    }

    /// An order that an executor reports as under way, possibly given by an earlier leader.
    pub(in crate::controller) fn found(node: String, now: Moment) -> Self {
        Self { node, since_ms: now.monotonic_ms, given_up_at_ms: None, given_up: false }
    }

    /// An order that no node can carry out.
    pub(in crate::controller) fn impossible(now: Moment) -> Self {
        Self { given_up: true, ..Self::sent(String::new(), now, 0) }
    }

    /// Extends the time limit by `pause_ms`, during which the executor could not answer.
    pub(in crate::controller) fn grant(&mut self, pause_ms: u64) {
        self.since_ms = self.since_ms.saturating_add(pause_ms);
        if let Some(at) = &mut self.given_up_at_ms {
            *at = at.saturating_add(pause_ms);
        }
    }

    /// Whether an order of an earlier plan may still change something that the state does not
    /// contain. If it was given up, the state says so, and later plans take it into account.
    fn is_left_over(&self, key: OrderKey, cib: &Document, now: Moment) -> bool {
        let in_time = now.monotonic_ms < self.since_ms.saturating_add(ABANDONED_MS);
        let somewhere = !self.node.is_empty();
        somewhere && in_time && !status::has_result(cib, &self.node, key)
    }
}

impl Leading {
    /// A report is in the log: its order is no longer under way.
    pub(in crate::controller) fn ended(&mut self, report: &Report) -> Cause {
        self.unanswered.0.retain(|_, attempt| attempt.order != report.key);
        let was_open = !report.repeated && self.open_orders.remove(&report.key).is_some();
        if was_open { Cause::Result(report.key) } else { Cause::Other }
    }

    /// Forgets the orders of a node whose connection began or ended. Its executor names those that it has.
    pub(in crate::controller) fn interrupt_orders(
        &mut self,
        node: &str,
        plan: Option<&Transition>,
        now: Moment,
    ) {
        let (attempts, ended_ms) = (&mut self.unanswered.0, now.monotonic_ms);
        attempts.retain(|_, attempt| attempt.is_recent(now));
        self.open_orders.retain(|key, order| {
            if order.node != node {
                return true;
            }
            if let Some(action) = plan.and_then(|plan| plan.action_of(*key))
                && action.kind == GraphActionKind::Resource
                && !order.given_up
            {
                let waited_ms = ended_ms.saturating_sub(order.since_ms);
                let attempt = Attempt { order: *key, waited_ms, ended_ms };
                attempts.insert((node.to_owned(), action.key.clone()), attempt);
            }
            false
        });
    }

    /// All orders that may be under way. An order is given up `cluster_delay_ms` after its timeout.
    pub(in crate::controller) fn spans(
        &self,
        cluster_delay_ms: u64,
    ) -> impl Iterator<Item = (OrderKey, Span)> {
        let sent = self.open_orders.iter().filter(|(_, order)| !order.node.is_empty());
        let sent = sent.map(move |(key, order)| {
            let until_ms = order.given_up_at_ms.map(|at| at.saturating_sub(cluster_delay_ms));
            (*key, Span { since_ms: order.since_ms, until_ms })
        });
        sent.chain(self.resets.iter().map(|(key, reset)| (*key, reset.span())))
    }
}

impl Controller {
    /// Removes orders that ended, and gives up those that take too long.
    pub(in crate::controller) fn watch_open_orders(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let cluster_delay_ms = self.patience_ms();
        let Some(leading) = &mut self.leading else {
            return;
        };
        self.inspections += leading.open_orders.len() as u64;
        let cluster = &self.cluster;
        // An order that was given without a quorum has the number of a plan, too.
        let in_force = |key: OrderKey| cluster.transition().filter(|it| it.find(key).is_some());
        let arrivals = &leading.arrivals;
        let is_off =
            |node: &String| !cluster.may_run_services(node) && !self.answering.contains(node);
        let is_needless = |key: &OrderKey| {
            self.aimed_at.get(key).is_some_and(|aim| is_off(&aim.node) && !aim.may_take_access)
        };
        leading.open_orders.retain(|key, order| match in_force(*key) {
            // A confirmation has ended the take-over, and its fence agent still hangs.
            None if is_needless(key) => false,
            // No result of an executor that is kept out would ever end it.
            _ if order.given_up && arrivals.is_waiting(&order.node) => false,
            Some(transition) if is_waiting(transition, *key) => true,
            // Its node was lost, and has returned with the agent still running.
            Some(transition) if !is_of_agent(transition, *key) => false,
            _ => order.is_left_over(*key, cluster.cib(), now),
        });
        for (key, order) in &mut leading.open_orders {
            let Some(transition) = in_force(*key) else {
                continue;
            };
            let since_ms = order.since_ms;
            let given_up_at_ms = *order.given_up_at_ms.get_or_insert_with(|| {
                let assignment = transition.action_of(*key).map(|action| {
                    let available = |node: &str| self.peers.contains_key(node);
                    assignment::of(action, cluster, &self.voting_nodes, available)
                });
                let patience_ms = match assignment {
                    Some(Assignment::Executor { work, .. }) => {
                        assignment::patience_ms(&work, cluster_delay_ms)
                    }
                    _ => cluster_delay_ms,
                };
                since_ms.saturating_add(patience_ms)
            });
            if now.monotonic_ms >= given_up_at_ms && !order.given_up {
                order.given_up = true;
                let reason = format!("no result came from {} in time", order.node);
                out.push(submit(now, Command::GiveUp { key: *key, reason }));
            }
        }
    }
}

fn is_of_agent(transition: &Transition, key: OrderKey) -> bool {
    transition.action_of(key).is_some_and(|action| action.kind == GraphActionKind::Resource)
}

fn is_waiting(transition: &Transition, key: OrderKey) -> bool {
    transition.find(key).is_some_and(|synapse| transition.is_open(synapse))
}
