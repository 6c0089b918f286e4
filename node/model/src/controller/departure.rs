//! Has this controller's node leave the cluster in order.
//!
//! With a quorum, the node asks for that by its attribute `shutdown`. The cluster then moves all services off the node,
//! and orders its executor to leave. Without a quorum, the node stops its services and its executor itself
//! ([`super::alone::quorum_lost`]). After either, the watchdog is not needed any more.
//!
//! The controller then keeps voting for other nodes that leave. So the log of a cluster that stops as a whole knows
//! that every node left in order, and no missing node has to be fenced after the next start.

#[cfg(test)]
mod tests;

use lockstep_base::moment::Moment;

use super::{Controller, Effect, is_report_due, submit, tell};
use crate::cluster::attributes::{self, SHUTDOWN};
use crate::cluster::command::{Command, Lifetime};
use crate::cluster::safety::life::Life;
use crate::cluster::{PendingAction, status};
use crate::orders::tenure::Relation;
use crate::orders::{Order, OrderKey, ToExecutor, Work};

/// Time within which the nodes of a cluster that stops as a whole are told to stop, in milliseconds.
const TOGETHER_MS: u64 = 5_000;
/// Time within which a running executor connects, in milliseconds.
const CONNECTS_MS: u64 = 5_000;
/// Time for the executor's process to end after its node has left, in milliseconds.
pub const EXECUTOR_ENDS_MS: u64 = 5_000;

/// What the controller of a leaving node does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Departure {
    /// It keeps running.
    Waits(Awaited),
    /// It ends: the node has left.
    Done,
    /// It ends for this reason, although services may still be running.
    GivesUp(String),
}

/// What the controller of a leaving node waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Awaited {
    /// The cluster moves the services off this node.
    Cluster,
    /// There is no quorum, and the node stops its services itself.
    OwnStops,
    /// The log does not say yet that the node has left.
    Log,
    /// Other nodes are leaving, and may need this controller's vote.
    Others,
    /// The others lose their quorum with this controller, and may be about to leave, too.
    Requests,
}

impl std::fmt::Display for Awaited {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Cluster => "the cluster moves the services off this node",
            Self::OwnStops => "there is no quorum, so this node stops its services itself",
            Self::Log => "all services here have stopped",
            Self::Others => "this controller votes until the other leaving nodes have left",
            Self::Requests => "the others need this vote: waiting a moment in case they leave, too",
        })
    }
}

/// The state of a leaving node's services.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Services {
    Running,
    /// The managed ones have stopped, and the executor has ended or is held.
    Stopped,
    /// They cannot be stopped, for this reason.
    Stuck(String),
}

/// Everything that decides the next step of a departure.
#[derive(Clone, Debug)]
struct Facts {
    services: Services,
    /// Whether the log shows this node as online, or lacks its sign-off.
    is_online: bool,
    /// Whether there is no leader, and an election would be over.
    is_alone: bool,
    /// Whether the others may only be cut off for a moment. They would fence the node unless they learn that it has left.
    others_may_return: bool,
    is_overdue: bool,
    others_leave: bool,
    /// Whether the request is recent, and the others have no quorum without this controller.
    others_may_follow: bool,
}

impl Facts {
    fn decide(self) -> Departure {
        match self.services {
            Services::Stuck(reason) => Departure::GivesUp(reason),
            Services::Running if self.is_overdue => {
                Departure::GivesUp("its services did not stop in time".to_owned())
            }
            Services::Running if self.is_alone => Departure::Waits(Awaited::OwnStops),
            Services::Running => Departure::Waits(Awaited::Cluster),
            Services::Stopped if self.is_overdue => Departure::Done,
            Services::Stopped if self.is_online && self.others_may_return => {
                Departure::Waits(Awaited::Log)
            }
            Services::Stopped if self.is_alone => Departure::Done,
            Services::Stopped if self.is_online => Departure::Waits(Awaited::Log),
            Services::Stopped if self.others_leave => Departure::Waits(Awaited::Others),
            Services::Stopped if self.others_may_follow => Departure::Waits(Awaited::Requests),
            Services::Stopped => Departure::Done,
        }
    }
}

/// The state of a controller whose node leaves.
#[derive(Debug)]
pub(super) struct Leaving {
    node: String,
    since: Moment,
    /// When the attribute `shutdown` was last proposed.
    proposed_ms: Option<u64>,
    /// The actions under way, and since when they have been the same.
    pending: (Vec<PendingAction>, u64),
    /// Whether the executor is known to have left.
    has_stopped: bool,
    next: Departure,
}

impl Controller {
    /// Begins the departure of `node`, which is this controller's own. Later calls change nothing.
    pub(super) fn begin_departure(&mut self, node: &str, now: Moment) {
        if self.leaving.is_some() {
            return;
        }
        self.own.node.get_or_insert_with(|| node.to_owned());
        // Its executor may have been started by hand.
        if self.peers.contains_key(node) {
            self.own_node.get_or_insert_with(|| node.to_owned());
        }
        if let Some(lost) = &mut self.quorum_lost {
            lost.plan_again();
        }
        self.leaving = Some(Leaving {
            node: node.to_owned(),
            since: now,
            proposed_ms: None,
            pending: (Vec::new(), now.monotonic_ms),
            has_stopped: false,
            next: Departure::Waits(Awaited::Cluster),
        });
    }

    /// The next step of the departure as of the last tick; `None` unless this node leaves.
    pub fn departure(&self) -> Option<&Departure> {
        self.leaving.as_ref().map(|leaving| &leaving.next)
    }

    /// Whether the shell has to replace an executor that has ended within its tenure. A leaving node needs one for its stops.
    pub fn needs_executor(&self) -> bool {
        self.halt().is_none()
            && self.departure().is_none_or(|next| {
                matches!(next, Departure::Waits(Awaited::Cluster | Awaited::OwnStops))
                    && self.own.executor.is_some()
            })
    }

    /// Whether the shell has to end the executor of a node that has left. A held node gets no orders, not even to leave.
    pub fn has_to_end_executor(&self) -> bool {
        self.leaving.as_ref().is_some_and(|leaving| self.cluster.is_held(&leaving.node))
    }

    /// Whether this node's watchdog may be disarmed: the node has stopped its managed services and its executor, the log
    /// knows the other services, and no plan fences the node.
    pub fn has_stopped(&self) -> bool {
        self.leaving.as_ref().is_some_and(|Leaving { node, has_stopped, .. }| {
            (*has_stopped || self.own.sign_off.is_some())
                && self.are_remains_known(node)
                && !self.cluster.is_to_be_fenced(node)
        })
    }

    /// Whether this node may fence the missing ones to continue without them. If it leaves, that is only worth it for
    /// a node that stays.
    pub(super) fn may_take_over(&self) -> bool {
        self.leaving.as_ref().is_none_or(|leaving| {
            let stays =
                |node| status::is_expected(self.cluster.cib(), node) && !self.is_leaving(node);
            self.peers.contains_key(&leaving.node) && self.others(&leaving.node).any(stays)
        })
    }

    /// As leader, lets nodes leave while there is no configuration, and so no plan that would.
    pub(super) fn dismiss_without_plan(&self, out: &mut Vec<Effect>) {
        if !self.is_in_charge() || self.cluster.is_configured() {
            return;
        }
        for (node, peer) in &self.peers {
            if self.is_leaving(node) && self.has_joined(node) {
                let [a, b, c, d, ..] = peer.executor.incarnation.to_le_bytes();
                let key = OrderKey::unplanned(self.cluster.planned(), [a, b, c, d]);
                let order = Order { key, work: Work::Leave };
                out.push(tell(peer.connection, ToExecutor::Order { term: self.term, order }));
            }
        }
    }

    /// Continues the departure of this node.
    pub(super) fn depart(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let Some(mut leaving) = self.leaving.take() else {
            return;
        };
        if matches!(leaving.next, Departure::Waits(_)) {
            self.watch(&mut leaving, now);
            leaving.next = self.facts(&leaving, now).decide();
        }
        let Leaving { node, since, proposed_ms, next, .. } = &mut leaving;
        let has_to_ask = *next == Departure::Waits(Awaited::Cluster)
            && self.has_joined(node)
            && self.is_online(node)
            && !self.is_leaving(node);
        if has_to_ask && self.quorum_lost.is_none() && is_report_due(proposed_ms, now) {
            let command = Command::SetAttribute {
                node: node.clone(),
                name: SHUTDOWN.to_owned(),
                value: Some(since.at.max(1).to_string()),
                lifetime: Lifetime::Transient,
            };
            out.push(submit(now, command));
        }
        self.leaving = Some(leaving);
    }

    /// Notes the progress of actions and of the executor.
    fn watch(&self, leaving: &mut Leaving, now: Moment) {
        let pending = match &self.quorum_lost {
            Some(lost) => lost.pending(),
            None => self.cluster.actions_under_way(),
        };
        if pending != leaving.pending.0 {
            leaving.pending = (pending, now.monotonic_ms);
        }
        leaving.has_stopped |= self.own.sign_off.is_some();
        // An executor that has left earlier, or without a connection to this controller, is only known from the log.
        let node = &leaving.node;
        let Some(absent_since_ms) = self.absent_since_ms(node) else { return };
        // A state that does not know the executor's process may be older than what that process has started.
        let known = self.cluster.nodes().get(node).map(|record| record.incarnation);
        let has_ended = self.own.executor.is_none_or(|own| known == Some(own.process))
            || now.monotonic_ms.saturating_sub(absent_since_ms) >= CONNECTS_MS;
        leaving.has_stopped |= has_ended && !self.may_have_open_tenure(node);
    }

    /// Whether the cluster may have started services on this controller's node. A controller that has not got the log
    /// yet cannot rule that out, because its executor follows the leader directly.
    fn may_have_open_tenure(&self, node: &str) -> bool {
        match self.cluster.life(node) {
            Some(life) => {
                life.phase.is_open()
                    || self.has_outlived_fencing(life)
                    || self.may_be_outdated(life) && !self.cluster.is_held(node)
            }
            None => {
                let has_forgotten = self.own_node.is_some() && self.observations.has_lost_log();
                (self.own.executor.is_some() || has_forgotten || self.has_unseen_tenure(None))
                    && !self.cluster.is_removed(node)
            }
        }
    }

    /// Whether the node may have joined again in a part of the log that has not reached this controller.
    fn may_be_outdated(&self, life: &Life) -> bool {
        match self.own.executor {
            Some(own) => {
                !matches!(own.relation_to(&life.tenant), Relation::SameTenure | Relation::Earlier)
            }
            None => {
                self.own_node.is_some() && self.has_quorum() && self.is_catching_up()
                    || self.has_unseen_tenure(Some(life))
            }
        }
    }

    fn facts(&self, leaving: &Leaving, now: Moment) -> Facts {
        let node = leaving.node.as_str();
        let voters = self.cluster.voter_count();
        let away = 1 + self.others(node).filter(|other| !self.is_online(other)).count();
        // One of two gives up its vote instead.
        let is_needed = voters > 2 && away * 2 >= voters;
        Facts {
            services: self.services(leaving, now),
            is_online: self.is_online(node) || self.sign_off_command(node).is_some(),
            is_alone: self.is_alone(now),
            others_may_return: self.may_be_cut_off(now),
            is_overdue: now.monotonic_ms >= self.deadline_ms(leaving),
            others_leave: self.others(node).any(|other| self.is_leaving(other)),
            others_may_follow: is_needed
                && self.others(node).any(|other| self.is_online(other))
                && now.monotonic_ms < leaving.since.monotonic_ms.saturating_add(TOGETHER_MS),
        }
    }

    fn services(&self, leaving: &Leaving, now: Moment) -> Services {
        let node = &leaving.node;
        let absent_since_ms = self.absent_since_ms(node).or(self.started_ms);
        let absent_ms = now.monotonic_ms.saturating_sub(absent_since_ms.unwrap_or_default());
        let obstacle = self.quorum_lost.as_ref().and_then(|lost| lost.obstacle_to_leaving());
        let is_expected = self.may_have_open_tenure(node);
        if leaving.has_stopped {
            Services::Stopped
        } else if let Some(obstacle) = obstacle {
            Services::Stuck(obstacle.to_owned())
        } else if self.has_quorum() && self.cluster.is_held(node) {
            // Nothing has been started here since the last fencing, and no plan will mention the node.
            Services::Stopped
        } else if self.peers.contains_key(node) {
            Services::Running
        } else if !is_expected && (self.own_node.is_none() || absent_ms >= CONNECTS_MS) {
            // A witness, or a node whose executor has not run since it last left.
            Services::Stopped
        } else if absent_ms >= CONNECTS_MS.max(self.settings.node_lost_ms) {
            Services::Stuck("its executor is not running".to_owned())
        } else {
            Services::Running
        }
    }

    /// The time at which waiting ends: after `shutdown-escalation` if that option is set. Otherwise the actions under
    /// way may take their timeouts, on whichever node, because this node's may depend on them.
    fn deadline_ms(&self, leaving: &Leaving) -> u64 {
        let limit_ms = status::interval_ms(self.cluster.cib(), "shutdown-escalation");
        if let Some(limit_ms) = limit_ms.filter(|ms| *ms > 0) {
            return leaving.since.monotonic_ms.saturating_add(limit_ms);
        }
        let (pending, since_ms) = &leaving.pending;
        let timeouts = pending.iter().map(|action| action.timeout_ms.unwrap_or(u64::MAX));
        since_ms.saturating_add(timeouts.max().unwrap_or(0)).saturating_add(self.patience.stop_ms)
    }

    /// The cluster nodes besides `own`.
    fn others<'a>(&'a self, own: &'a str) -> impl Iterator<Item = &'a str> {
        let nodes = self.cluster.nodes().keys().map(String::as_str);
        nodes.filter(move |node| *node != own && !self.cluster.is_remote(node))
    }

    fn is_online(&self, node: &str) -> bool {
        self.cluster.nodes().get(node).is_some_and(|record| record.online)
    }

    fn is_leaving(&self, node: &str) -> bool {
        self.is_online(node) && attributes::shutdown_asked(self.cluster.cib(), node).is_some()
    }
}
