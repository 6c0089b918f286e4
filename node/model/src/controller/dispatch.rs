//! Sends a plan's actions to executors.
//!
//! `Dispatch::decide` says what to do with an action that is due, or why it has to wait. It changes nothing, so the
//! status can ask the same question.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::moment::Moment;
use lockstep_engine::action::Task;
use lockstep_engine::graph::{GraphAction, GraphActionKind};

use super::assignment::{self, Assignment};
use super::fencing::last_vote::Postponed;
use super::fencing::late_effects::LateEffects;
use super::fencing::retry::Retries;
use super::fencing::{self, last_vote, resets};
use super::leading::Leading;
use super::limits::{Bounds, Jobs, Limits};
use super::open_orders::OpenOrder;
use super::round::Round;
use super::{Controller, Effect, Peer, connections, propose, tell};
use crate::cluster::command::Command;
use crate::cluster::fencing::records::POSTPONED;
use crate::cluster::fencing::self_fencing::{is_switching_off, is_unfencing};
use crate::cluster::plans::action::{is_on, is_own, migration_target, resource, waits_for_probes};
use crate::cluster::plans::obstacles::Obstacle;
use crate::cluster::plans::transition::Transition;
use crate::cluster::{Cluster, attributes};
use crate::orders::{ConnectionId, Order, OrderKey, ToExecutor, Work};

/// Time for which a fencing waits until its target has lost its vote, in milliseconds.
const VOTE_TAKEN_WITHIN_MS: u64 = 3_000;

/// Longest time for which a plan waits to unfence a node, in milliseconds.
const UNFENCING_WAITS_MS: u64 = 2_000;

/// What to do with an action that is due.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Next {
    /// An executor carries it out.
    Send { node: String, connection: ConnectionId, work: Work },
    /// No device can fence the node, but its own watchdog will reset it within that time.
    AwaitReset { node: String, wait_ms: u64 },
    /// No executor can carry it out, for this reason.
    GiveUp(String),
    /// It is under way, or the leader carries it out itself.
    Nothing,
    /// It has to wait.
    Wait(Wait),
}

/// Why an action that is due has to wait.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Wait {
    /// A probe may show that it is unnecessary.
    Probes,
    /// The load of this node exceeds `load-threshold`.
    Load { node: String },
    /// `batch-limit` actions are under way.
    BatchLimit,
    /// `node-action-limit` actions, or twice as many as processors, are under way on this node.
    NodeLimit { node: String },
    /// `migration-limit` migrations from or to this node are under way.
    MigrationLimit { node: String },
    /// The resource has to stop before its history is deleted.
    Stop,
    /// Fencing has just failed, or the device is in use.
    FenceDevice,
    /// The node still has something to do before it leaves.
    NodeIsBusy { node: String },
    /// The executor of this node is not connected.
    Disconnected { node: String },
    /// Earlier plans contained it, too, and did not get further.
    Repeated,
    /// The target of a fencing or of a migration is about to join.
    Arrival { node: String },
    /// The target of a fencing is one of two voters, and is about to lose its vote.
    Vote { node: String },
    /// The target of a migration has yet to record it.
    #[doc(hidden)]
    Target { node: String },
    /// The target of a fencing still answers, and the cluster has no quorum without it.
    #[doc(hidden)]
    Quorum { node: String, left_s: Option<u64> },
    /// This node was fenced during a migration of the resource, and may still send it, or have received it since.
    #[doc(hidden)]
    Migration { node: String, resource: String },
    /// A device may still act on the last fencing or unfencing of this node, and undo the opposite.
    #[doc(hidden)]
    LateEffect { node: String },
    /// This node may have stopped services without a quorum.
    #[doc(hidden)]
    News { node: String },
    /// This node may still run the resource, and has yet to stop it, or to be probed or fenced.
    #[doc(hidden)]
    Unseen { node: String, resource: String },
    /// An earlier plan is still changing this resource, which was related in an earlier configuration.
    #[doc(hidden)]
    FormerRelative { resource: String },
    /// The target of a fencing leads, and hands over to the controller of this node.
    #[doc(hidden)]
    Successor { node: String },
}

impl std::fmt::Display for Wait {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Probes => write!(f, "the state of some resources is being checked"),
            Self::Load { node } => write!(f, "the load of {node} exceeds load-threshold"),
            Self::BatchLimit => write!(f, "batch-limit allows no more actions at once"),
            Self::NodeLimit { node } => {
                write!(f, "{node} carries out no more actions at once (node-action-limit)")
            }
            Self::MigrationLimit { node } => {
                write!(f, "migration-limit allows no more migrations from or to {node}")
            }
            Self::Stop => write!(f, "the resource has to stop first"),
            Self::FenceDevice => write!(f, "the fence device is in use, or has just failed"),
            Self::NodeIsBusy { node } => write!(f, "{node} has other actions to carry out first"),
            Self::Disconnected { node } => write!(f, "the executor of {node} is not connected"),
            Self::Repeated => write!(f, "it was tried several times, so a pause comes first"),
            Self::Arrival { node } => write!(f, "{node} is about to join"),
            Self::Vote { node } => write!(f, "the controller of {node} gives up its vote first"),
            Self::Target { node } => write!(f, "{node} has yet to record the migration"),
            Self::Quorum { node, .. } => write!(f, "the cluster has no quorum without {node}"),
            Self::Migration { node, .. } => write!(f, "{node} may still complete a migration"),
            Self::Unseen { node, resource } => write!(f, "{node} may still run {resource}"),
            Self::FormerRelative { resource } => {
                write!(f, "an action of {resource}, to which it was related, has to end first")
            }
            Self::Successor { node } => write!(f, "the controller of {node} takes the lead first"),
            Self::News { node } => {
                write!(f, "{node} has yet to report what it did without a leader")
            }
            Self::LateEffect { node } => {
                write!(f, "a device may still act on an earlier order for {node}")
            }
        }
    }
}

/// A plan in force, and what decides when its actions are sent.
struct Dispatch<'a> {
    cluster: &'a Cluster,
    peers: &'a BTreeMap<String, Peer>,
    voting_nodes: &'a BTreeSet<String>,
    answering: &'a BTreeSet<String>,
    late_effects: &'a LateEffects,
    retries: &'a Retries,
    postponed: &'a Postponed,
    /// This controller's node, unless it has just failed to hand over.
    hands_over: Option<&'a str>,
    awaited: Option<&'a str>,
    limits: Limits<'a>,
}

impl Dispatch<'_> {
    /// Decides about an action that is due, while these jobs are under way.
    fn decide(&self, synapse: u32, leading: &Leading, jobs: &Jobs, now: Moment) -> Next {
        let Self { cluster, limits: Limits { transition, .. }, .. } = *self;
        let action = transition.action(synapse);
        let key = transition.order_of(synapse);
        // An order of an earlier plan is never sent again. If it did not arrive, the next plan replaces it.
        if is_own(action)
            || transition.inherited(synapse).is_some()
            || connections::is_about_one(action, cluster)
            || leading.open_orders.contains_key(&key)
            || leading.resets.contains_key(&key)
        {
            return Next::Nothing;
        }
        if waits_for_probes(action) && transition.is_probing_for(synapse) {
            return Next::Wait(Wait::Probes);
        }
        if let Some(running) = leading.former_relatives.awaited_by(transition, synapse) {
            let resource = resource(transition.action(running)).unwrap_or_default().to_owned();
            return Next::Wait(Wait::FormerRelative { resource });
        }
        let builds_on_others =
            matches!(action.to_task(), Task::Start | Task::Promote | Task::MigrateTo);
        if let Some(node) = self.awaited.filter(|_| builds_on_others) {
            return Next::Wait(Wait::News { node: node.to_owned() });
        }
        if let Some(wait) = self.limits.hold(action, jobs, &leading.open_orders) {
            return Next::Wait(wait);
        }
        if transition.forgets_too_early(synapse) {
            return Next::Wait(Wait::Stop);
        }
        if let Some((obstacle, resource)) = cluster.obstacle_to(action).zip(resource(action)) {
            let resource = resource.to_owned();
            return Next::Wait(match obstacle {
                Obstacle::Rival(node) => Wait::Unseen { node: node.to_owned(), resource },
                Obstacle::Migration(node) => Wait::Migration { node: node.to_owned(), resource },
            });
        }
        if let Some(node) =
            cluster.unclear_leaver(action).or_else(|| cluster.leaver_with_connection(action))
        {
            return Next::Wait(Wait::NodeIsBusy { node: node.to_owned() });
        }
        // The engine does not order this after the start of that connection. Without one, no plan would fence the target.
        if let Some(node) = migration_target(action)
            .filter(|it| cluster.is_remote(it) && cluster.connection(it).is_none())
        {
            return Next::Wait(Wait::Arrival { node: node.to_owned() });
        }
        if let Some(node) = leading.unaware_target(action, self.peers) {
            return Next::Wait(Wait::Target { node: node.to_owned() });
        }
        let has_failed = || {
            let place = action.node.as_ref().zip(action.primitive.as_ref());
            place.is_some_and(|(node, it)| cluster.has_failed(&node.name, &it.id))
        };
        let is_pausing = leading.repeats.is_pausing(action, now.monotonic_ms)
            || leading.repeats.spares_service(transition, synapse, now.monotonic_ms)
                && !has_failed();
        // What depends on the rest of an abandoned plan waits for it.
        if is_pausing && !transition.is_abandoned(synapse) {
            return Next::Wait(Wait::Repeated);
        }
        self.before_fencing(action, leading, now).unwrap_or_else(|| self.assign(synapse, leading))
    }

    /// What has to happen instead, if an action is a fencing that cannot be ordered now.
    fn before_fencing(&self, action: &GraphAction, leading: &Leading, now: Moment) -> Option<Next> {
        let cluster = self.cluster;
        let node = &action.node.as_ref().filter(|_| action.to_task() == Task::Fence)?.name;
        if let Some(wait) = self.wait_for_target(node, leading, now) {
            return Some(Next::Wait(wait));
        }
        if self.peers.contains_key(node)
            && last_vote::is_spared(action, cluster, self.voting_nodes, self.answering)
            && let left_s @ (None | Some(1..)) = self.postponed.left_s(action, now)
        {
            return Some(Next::Wait(Wait::Quorum { node: node.clone(), left_s }));
        }
        if !self.may_fence(action, leading, now) {
            return Some(Next::Wait(Wait::FenceDevice));
        }
        match self.late_effects.left_ms(action, cluster, now) {
            // After a failed unfencing, the plans go on without its node.
            Some(left_ms @ UNFENCING_WAITS_MS..) if is_unfencing(action) => {
                let left_s = left_ms.div_ceil(1_000);
                return Some(Next::GiveUp(format!("{POSTPONED}, for {left_s} s more")));
            }
            Some(_) => return Some(Next::Wait(Wait::LateEffect { node: node.clone() })),
            None => {}
        }
        let wait_ms = resets::wait_ms(action, cluster, self.retries.lacks_device(node))?;
        Some(Next::AwaitReset { node: node.clone(), wait_ms })
    }

    /// Chooses the executor for an action that may begin.
    fn assign(&self, synapse: u32, leading: &Leading) -> Next {
        let Self { cluster, limits: Limits { transition, .. }, .. } = *self;
        let action = transition.action(synapse);
        let is_allowed = |node: &str| self.retries.allow(action, node);
        // A silent executor may have an unfencing already. If another one did it, services would start, and the first
        // could give them their storage back after their node was fenced.
        let is_bound = is_unfencing(action);
        let is_staying = |node: &str| !self.is_at(Task::Shutdown, node, leading);
        let available = |node: &str| {
            (is_bound || self.peers.contains_key(node) && is_staying(node)) && is_allowed(node)
        };
        let assignment = match assignment::of(action, cluster, available) {
            // A node that is online may not have connected to a new leader yet. It may even be carrying this out.
            Assignment::Impossible(_) => assignment::of(action, cluster, is_allowed),
            assignment => assignment,
        };
        match assignment {
            Assignment::Impossible(reason) => Next::GiveUp(reason),
            // For example, a pending probe may find a reason for the node to stay.
            Assignment::Executor { node, work: Work::Leave }
                if has_more_to_do(transition, synapse, &node)
                    || self.is_at(Task::Fence, &node, leading) =>
            {
                Next::Wait(Wait::NodeIsBusy { node })
            }
            Assignment::Executor { node, work } => {
                if let Some(node) = self.successor(action).cloned() {
                    return Next::Wait(Wait::Successor { node });
                }
                // A disconnected node is asked when it returns, or it is lost. A restarted one is
                // reported first.
                let record = cluster.nodes().get(&node);
                let same = |peer: &&Peer| {
                    record.is_some_and(|r| r.incarnation == peer.executor.incarnation)
                };
                match self.peers.get(&node).filter(same) {
                    Some(peer) => Next::Send { node, connection: peer.connection, work },
                    None => Next::Wait(Wait::Disconnected { node }),
                }
            }
        }
    }

    /// Whether the executor of a node has an order with this task under way.
    fn is_at(&self, task: Task, node: &str, leading: &Leading) -> bool {
        let mut orders = leading.open_orders.iter().filter(|(_, order)| order.node == node);
        orders.any(|(key, _)| {
            self.limits.transition.action_of(*key).is_some_and(|it| it.to_task() == task)
        })
    }

    /// The node whose controller should lead, if an action fences the node of this one. One of two voters loses its vote
    /// instead.
    fn successor(&self, action: &GraphAction) -> Option<&String> {
        let own = self.hands_over.filter(|own| is_switching_off(action) && is_on(action, own))?;
        let mut voters = self.voting_nodes.intersection(self.answering);
        let is_fit = |node: &&String| {
            *node != own
                && self.peers.contains_key(*node)
                && !self.cluster.is_to_be_fenced(node)
                && attributes::shutdown_asked(self.cluster.cib(), node).is_none()
        };
        voters.find(is_fit).filter(|_| self.voting_nodes.len() > 2)
    }

    /// Waits that keep one incident from leading to two fencings.
    fn wait_for_target(&self, node: &str, leading: &Leading, now: Moment) -> Option<Wait> {
        if self.peers.contains_key(node) && leading.is_changing(node) {
            return Some(Wait::Arrival { node: node.to_owned() });
        }
        let is_in_time =
            now.monotonic_ms.saturating_sub(leading.planned_at_ms) < VOTE_TAKEN_WITHIN_MS;
        (is_in_time && voter_to_be_fenced(self.voting_nodes, self.cluster) == Some(node))
            .then(|| Wait::Vote { node: node.to_owned() })
    }

    /// Whether a node may be fenced now: not right after a failure, and not while a device that it
    /// shares with another node is in use.
    fn may_fence(&self, action: &GraphAction, leading: &Leading, now: Moment) -> bool {
        let node = action.node.as_ref().map_or("", |node| node.name.as_str());
        let under_way = self.limits.under_way(&leading.open_orders);
        !self.retries.is_pausing(node, now.monotonic_ms)
            && !fencing::has_to_wait(action, self.cluster, under_way)
    }
}

impl Controller {
    /// Looks at every action that is due.
    pub(super) fn dispatch_all(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let (Some(leading), Some(transition)) = (&self.leading, running(&self.cluster)) else {
            return;
        };
        let capacities = &self.capacities;
        let bounds = Bounds::of(transition, &self.cluster);
        let jobs = Limits { transition, capacities, bounds: &bounds }.jobs(&leading.open_orders);
        let mut round = Round::begin(now, transition, bounds, jobs, self.patience_ms());
        round.awaited = self.node_with_news();
        self.dispatch(now, round, None, out);
    }

    /// Carries out what is decided about the actions that are due: about all, or about those that an order's result
    /// concerns.
    pub(super) fn dispatch(
        &mut self,
        now: Moment,
        mut round: Round,
        ended: Option<OrderKey>,
        out: &mut Vec<Effect>,
    ) {
        let (Some(leading), Some(transition)) = (&mut self.leading, running(&self.cluster)) else {
            return;
        };
        // The proposed plan names all orders that are under way.
        if leading.is_overtaking() {
            return;
        }
        leading.former_relatives.update(&self.cluster, transition);
        let mut candidates =
            ended.map_or_else(|| transition.candidates(), |key| round.after(key, transition));
        let limits = Limits { transition, capacities: &self.capacities, bounds: &round.bounds };
        let dispatch = Dispatch {
            cluster: &self.cluster,
            peers: &self.peers,
            voting_nodes: &self.voting_nodes,
            answering: &self.answering,
            late_effects: &self.late_effects,
            retries: &self.retries,
            postponed: &self.postponed,
            hands_over: self.own.node.as_deref().filter(|_| !self.succession.has_failed(now)),
            awaited: round.awaited.as_deref(),
            limits,
        };
        let (mut fencings, mut spared) = (Vec::new(), Vec::new());
        while let Some(synapse) =
            candidates.next_with_room(|node| limits.has_room(node, &round.jobs))
        {
            let action = transition.action(synapse);
            // Fencings come first, so all that follow would have to wait, too. There can be thousands.
            if !limits.batch_admits(action, &leading.open_orders) {
                round.is_throttled = true;
                break;
            }
            self.inspections += 1;
            let key = transition.order_of(synapse);
            match dispatch.decide(synapse, leading, &round.jobs, now) {
                Next::Wait(Wait::Quorum { node, .. }) => spared.push(node),
                Next::Wait(Wait::Successor { node: to }) if self.succession.begins(now) => {
                    out.push(Effect::HandOver { to, why: "its node is to be fenced" });
                }
                Next::Nothing | Next::Wait(_) => {}
                Next::AwaitReset { node, wait_ms } => {
                    leading.resets.insert(key, self.countdowns.reset(key, wait_ms, now));
                    out.push(Effect::AwaitsReset { node, wait_ms });
                }
                Next::GiveUp(reason) => {
                    leading.open_orders.insert(key, OpenOrder::impossible(now));
                    out.push(propose(now, Command::GiveUp { key, reason }));
                }
                Next::Send { node, connection, mut work } => {
                    leading.add_origin(&mut work, &node, transition.number, &self.cluster);
                    let patience_ms = assignment::patience_ms(&work, round.cluster_delay_ms);
                    let waited_ms = leading.unanswered.take(&node, action, now);
                    let order = OpenOrder::sent(node.clone(), now, patience_ms).after(waited_ms);
                    leading.open_orders.insert(key, order);
                    round.jobs.add(action);
                    if action.to_task() == Task::Fence {
                        fencings.push((node.clone(), connection, key, action));
                    }
                    let order = Order { key, work };
                    out.push(tell(connection, ToExecutor::Order { term: self.term, order }));
                    let name = action.key.clone();
                    out.push(Effect::Dispatched { order: key, key: name, node });
                }
            }
        }
        for (node, connection, key, action) in fencings {
            self.late_effects.sent((&node, connection, key), action, &self.cluster, now);
        }
        spared.into_iter().for_each(|node| self.postponed.note(node, now));
        leading.round = Some(round);
    }

    /// The actions that are due and have to wait, each with the reason. Only the leader knows.
    pub fn waiting(&self, now: Moment) -> BTreeMap<OrderKey, Wait> {
        let leading = self.leading.as_ref().filter(|leading| leading.in_charge);
        let (Some(leading), Some(transition)) = (leading, running(&self.cluster)) else {
            return BTreeMap::new();
        };
        let bounds = Bounds::of(transition, &self.cluster);
        let limits = Limits { transition, capacities: &self.capacities, bounds: &bounds };
        let awaited = self.node_with_news();
        let dispatch = Dispatch {
            cluster: &self.cluster,
            peers: &self.peers,
            voting_nodes: &self.voting_nodes,
            answering: &self.answering,
            late_effects: &self.late_effects,
            retries: &self.retries,
            postponed: &self.postponed,
            hands_over: self.own.node.as_deref().filter(|_| !self.succession.has_failed(now)),
            awaited: awaited.as_deref(),
            limits,
        };
        let jobs = limits.jobs(&leading.open_orders);
        let due = transition.due().filter_map(|synapse| {
            let key = transition.order_of(synapse);
            match dispatch.decide(synapse, leading, &jobs, now) {
                Next::Wait(wait) => Some((key, wait)),
                _ => None,
            }
        });
        due.collect()
    }

    /// The one of two voting nodes that the latest plan fences. With its vote, the fencing would cost the quorum.
    pub fn voter_to_be_fenced(&self) -> Option<&str> {
        voter_to_be_fenced(&self.voting_nodes, &self.cluster)
    }
}

fn voter_to_be_fenced<'n>(
    voting_nodes: &'n BTreeSet<String>,
    cluster: &Cluster,
) -> Option<&'n str> {
    if voting_nodes.len() != 2 {
        return None;
    }
    let mut targets = voting_nodes.iter().filter(|node| cluster.is_to_be_fenced(node));
    targets.next().filter(|_| targets.next().is_none()).map(String::as_str)
}

/// The plan that is being carried out, if any.
fn running(cluster: &Cluster) -> Option<&Transition> {
    cluster.transition().filter(|transition| !transition.is_over())
}

/// Whether a plan contains other actions for a node than leaving.
fn has_more_to_do(transition: &Transition, leaving: u32, node: &str) -> bool {
    let synapses = (0u32..).zip(&transition.graph.synapses);
    let mut others = synapses.filter(|(synapse, _)| *synapse != leaving);
    others.any(|(synapse, other)| {
        let action = &other.action;
        action.kind == GraphActionKind::Resource
            && assignment::executor_of(action) == Some(node)
            && transition.is_open(synapse)
    })
}
