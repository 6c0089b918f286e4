//! Applies `no-quorum-policy` to the workers and remote nodes that share this controller's partition.
//!
//! They have no configuration to plan with, so a controller does that for them, after it has begun on its own node. Its
//! state may be outdated, and no harm follows if it holds back, because the majority fences before it recovers. So it
//! leaves a worker alone that has followed a leader since the loss, or has had a plan which this controller lacks.
//!
//! An executor that reaches no controller keeps its services: it cannot tell that from a failure of all controllers.

use std::collections::BTreeMap;

use lockstep_base::moment::Moment;

use super::inquiry::{Answer, Inquiry};
use super::plan::Situation;
use super::steps::{Attempt, Steps};
use super::{AGAIN_MS, ELECTION_MS, Goal};
use crate::cluster::Cluster;
use crate::controller::{Controller, Effect, tell};
use crate::orders::{ConnectionId, FromExecutor, Order, Stock, ToExecutor};

/// The progress of the policy on each worker, by node.
pub(super) type Workers = BTreeMap<String, Progress>;

#[derive(Debug)]
pub(super) enum Progress {
    /// The worker is asked what it runs, until it has been without a leader for as long as an election takes.
    Asked {
        connection: ConnectionId,
        inquiry: Inquiry,
        first_answer_ms: Option<u64>,
    },
    Stopping {
        connection: ConnectionId,
        steps: Steps,
        sent_ms: Option<u64>,
    },
    /// Another controller knows more about the worker than this one.
    LeftAlone,
}

impl Controller {
    /// Does what is due for each worker. Plans for at most one, because the engine delays this controller's watchdog.
    pub(in crate::controller) fn act_for_workers(&mut self, now: Moment, out: &mut Vec<Effect>) {
        if !self.is_cut_off() {
            return;
        }
        let workers = self.peers.iter().filter(|(node, _)| self.is_worker(node));
        let workers = Vec::from_iter(workers.map(|(node, peer)| (node.clone(), peer.connection)));
        let mut may_plan = true;
        for (node, connection) in workers {
            let is_log_outdated = !self.has_joined(&node);
            let Some(lost) = &mut self.quorum_lost else { return };
            let attempt = lost.attempt(self.settings.incarnation, self.cluster.planned());
            let attempt = Attempt { number: connection.0, ..attempt };
            let progress = lost.workers.entry(node.clone()).or_insert_with(|| asked(connection));
            if progress.connection().is_some_and(|known| known != connection) {
                *progress = asked(connection);
            }
            if let Progress::Asked { inquiry, first_answer_ms: Some(since_ms), .. } = &*progress
                && let Answer::Given(inventory) = inquiry.answer()
                && now.monotonic_ms.saturating_sub(*since_ms) >= ELECTION_MS
                && std::mem::take(&mut may_plan)
            {
                let situation = Situation {
                    cluster: &self.cluster,
                    node: &node,
                    inventory: Some(inventory),
                    roles: inquiry.roles(),
                    is_log_outdated,
                };
                // A worker cannot fence itself, so a failure that needs a fencing is left to the majority.
                let steps = (!situation.has_missed_plans())
                    .then(|| situation.plan(&*self.policy, Goal::Policy, attempt, now).ok());
                *progress = match steps.flatten().filter(|steps| !steps.all.is_empty()) {
                    Some(steps) => {
                        out.push(Effect::StopsWorker { node });
                        Progress::Stopping { connection, steps, sent_ms: None }
                    }
                    None => Progress::LeftAlone,
                };
            }
            let orders = progress.orders(attempt, &self.cluster, now).into_iter();
            out.extend(orders.map(|order| tell(connection, ToExecutor::Alone { order })));
        }
    }

    /// Whether the policy has begun on this node, and a majority may be at work on machines that do not answer.
    ///
    /// That is not so while controllers are restarted or shut down in order. A controller that has had no quorum since
    /// its start does not know whether a maintenance has begun meanwhile.
    fn is_cut_off(&self) -> bool {
        self.quorum_lost.as_ref().is_some_and(|lost| lost.plans > 0)
            && self.goal() == Goal::Policy
            && self.has_had_quorum
            && !self.hears_majority()
            && self.voting_nodes.iter().any(|node| self.is_missing(node))
    }

    /// Whether a node takes part in the cluster without a controller. A guest does not count: it ends with its machine.
    fn is_worker(&self, node: &String) -> bool {
        self.own_node.as_ref() != Some(node)
            && !self.voting_nodes.contains(node)
            && !self.is_answering(node)
            && self.cluster.nodes().get(node).is_some_and(|record| record.online)
            && !self.cluster.runs_in_resource(node)
    }

    /// Handles a message. Returns whether it came from a worker to which this controller applies the policy.
    pub(in crate::controller) fn heard_of_worker(
        &mut self,
        now: Moment,
        from: ConnectionId,
        message: &FromExecutor,
    ) -> bool {
        let known = self.quorum_lost.as_mut().zip(self.nodes_by_connection.get(&from));
        let progress = known.and_then(|(lost, node)| lost.workers.get_mut(node));
        progress.map(|progress| progress.hear(message, now)).is_some()
    }
}

fn asked(connection: ConnectionId) -> Progress {
    Progress::Asked { connection, inquiry: Inquiry::default(), first_answer_ms: None }
}

impl Progress {
    fn connection(&self) -> Option<ConnectionId> {
        match self {
            Self::Asked { connection, .. } | Self::Stopping { connection, .. } => Some(*connection),
            Self::LeftAlone => None,
        }
    }

    /// The orders to send now.
    fn orders(&mut self, attempt: Attempt, cluster: &Cluster, now: Moment) -> Vec<Order> {
        let is_due = |sent_ms: u64| now.monotonic_ms.saturating_sub(sent_ms) >= AGAIN_MS;
        match self {
            Self::Asked { inquiry, .. } => Vec::from_iter(inquiry.question(attempt, now)),
            Self::Stopping { steps, sent_ms, .. } if steps.under_way().next().is_none() => {
                let is_first = sent_ms.replace(now.monotonic_ms).is_none();
                if is_first { steps.monitor_orders(cluster) } else { Vec::new() }
            }
            Self::Stopping { steps, sent_ms, .. } if sent_ms.is_none_or(is_due) => {
                *sent_ms = Some(now.monotonic_ms);
                steps.orders(cluster)
            }
            Self::Stopping { .. } | Self::LeftAlone => Vec::new(),
        }
    }

    fn hear(&mut self, message: &FromExecutor, now: Moment) {
        match (&mut *self, message) {
            (_, FromExecutor::Refused { .. }) => *self = Self::LeftAlone,
            (Self::Asked { inquiry, first_answer_ms, .. }, FromExecutor::Report(report))
                if inquiry.has_asked(report.key) =>
            {
                inquiry.hear(Stock::of(report).unwrap_or_default());
                first_answer_ms.get_or_insert(now.monotonic_ms);
            }
            (Self::Stopping { steps, sent_ms, .. }, FromExecutor::Report(report)) => {
                if steps.end(report.key, report.outcome.code) {
                    // The next steps are sent at once.
                    *sent_ms = None;
                }
            }
            _ => {}
        }
    }
}
