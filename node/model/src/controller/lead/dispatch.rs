//! Sends a plan's actions to executors.
//!
//! `Dispatch::decide` says what to do with an action that is due, or why it has to wait. It changes nothing, so the
//! status can ask the same question.

mod fencings;
mod gate;
mod sandboxed;
mod secrets;
mod wait;

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::moment::Moment;
use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::task::Task;

use self::fencings::voter_to_be_fenced;
use self::gate::Gate;
pub use self::sandboxed::{SandboxDispatch, SandboxOrder};
pub use self::wait::Wait;
use super::Leading;
use super::connections;
use super::limits::{Bounds, Jobs, Limits};
use super::open_orders::OpenOrder;
use super::round::Round;
use crate::cluster::Cluster;
use crate::cluster::command::Command;
use crate::cluster::plan::action::{is_own, is_unfencing};
use crate::cluster::plan::transition::Transition;
use crate::controller::assignment::{self, Assignment};
use crate::controller::fencing::last_vote::Postponed;
use crate::controller::fencing::late_effects::LateEffects;
use crate::controller::fencing::retry::Retries;
use crate::controller::{Controller, Effect, Peer, submit, tell};
use crate::orders::{ConnectionId, Order, OrderKey, ToExecutor, Work};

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
    /// Decides about an action that is due, while these jobs are under way. The status names the first reason to wait.
    fn decide(&self, synapse: u32, leading: &Leading, jobs: &Jobs, now: Moment) -> Next {
        if self.needs_no_order(synapse, leading) {
            return Next::Nothing;
        }
        let action = self.limits.transition.action(synapse);
        let Self { cluster, limits, awaited, .. } = *self;
        let Leading { open_orders, former_relatives, .. } = leading;
        Gate { cluster, limits, open_orders, former_relatives, awaited }
            .wait(synapse, jobs)
            .or_else(|| self.wait_for_receiver(action, leading))
            .or_else(|| self.wait_for_pause(synapse, leading, now))
            .map(Next::Wait)
            .or_else(|| self.before_fencing(action, leading, now))
            .unwrap_or_else(|| self.assign(synapse, leading))
    }

    /// An order of an earlier plan is never sent again. If it did not arrive, the next plan replaces it.
    fn needs_no_order(&self, synapse: u32, leading: &Leading) -> bool {
        let transition = self.limits.transition;
        let (action, key) = (transition.action(synapse), transition.order_of(synapse));
        is_own(action)
            || transition.inherited(synapse).is_some()
            || connections::is_about_one(action)
            || leading.open_orders.contains_key(&key)
            || leading.resets.contains_key(&key)
    }

    /// Waits until the target of a migration has recorded it.
    fn wait_for_receiver(&self, action: &GraphAction, leading: &Leading) -> Option<Wait> {
        let node = leading.unaware_target(action, self.peers)?;
        Some(Wait::Target { node: node.to_owned() })
    }

    /// Waits before an action is repeated. The rest of an abandoned plan has no pauses, because other work depends on it.
    fn wait_for_pause(&self, synapse: u32, leading: &Leading, now: Moment) -> Option<Wait> {
        let transition = self.limits.transition;
        let action = transition.action(synapse);
        let has_failed = || {
            let place = action.node.as_ref().zip(action.primitive.as_ref());
            place.is_some_and(|(node, it)| self.cluster.cib.has_failed(&node.name, &it.id))
        };
        let is_pausing = leading.repeats.is_pausing(action, now.monotonic_ms)
            || leading.repeats.spares_service(transition, synapse, now.monotonic_ms)
                && !has_failed();
        (is_pausing && !transition.is_abandoned(synapse)).then_some(Wait::Repeated)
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
        let assignment = match assignment::of(action, cluster, self.voting_nodes, available) {
            // A node that is online may not have connected to a new leader yet. It may even be carrying this out.
            Assignment::Impossible(_) => {
                assignment::of(action, cluster, self.voting_nodes, is_allowed)
            }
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
            Assignment::Executor { node, mut work } => {
                if let Work::Operate(operation) = &mut work
                    && let Some(timeout_ms) =
                        leading.former_relatives.timeout_ms(transition, synapse)
                {
                    operation.set_timeout(timeout_ms);
                }
                if !self.voting_nodes.contains(&node) {
                    secrets::withhold(&mut work);
                }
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
}

impl Controller {
    /// Looks at every action that is due.
    pub(in crate::controller) fn dispatch_all(&mut self, now: Moment, out: &mut Vec<Effect>) {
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
    pub(in crate::controller) fn dispatch(
        &mut self,
        now: Moment,
        mut round: Round,
        ended: Option<OrderKey>,
        out: &mut Vec<Effect>,
    ) {
        let (Some(leading), Some(transition)) = (&mut self.leading, running(&self.cluster)) else {
            return;
        };
        let has_freed = leading.former_relatives.update(&self.cluster, transition);
        let concerned = ended.map(|key| round.after(key, transition)).filter(|_| !has_freed);
        let mut candidates = concerned.unwrap_or_else(|| transition.candidates());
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
        let (mut given, mut fencings, mut spared) = (Vec::new(), Vec::new(), Vec::new());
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
                    given.push((synapse, node.clone()));
                    out.push(Effect::AwaitsReset { node, wait_ms });
                }
                Next::GiveUp(reason) => {
                    leading.open_orders.insert(key, OpenOrder::impossible(now));
                    out.push(submit(now, Command::GiveUp { key, reason }));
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
                    given.push((synapse, node.clone()));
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
        given.into_iter().for_each(|(synapse, node)| self.cluster.plans.give_order(synapse, node));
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
