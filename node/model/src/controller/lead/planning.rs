//! Decides when the next plan is made.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::moment::Moment;
use serde::{Deserialize, Serialize};

use super::Leading;
use crate::cluster::command::{Command, Running};
use crate::cluster::plan::transition::Transition;
use crate::cluster::safety::life::Phase;
use crate::cluster::{Cluster, NodeRecord, status};
use crate::completion;
use crate::controller::lead::open_orders::Span;
use crate::controller::{Controller, Effect, Peer, submit};
use crate::orders::OrderKey;

/// The next plan waits for actions that are all younger than this, in milliseconds. Most actions end sooner, and one
/// plan after them does the work of two.
const BRIEF_ACTION_MS: u64 = 50;

/// A plan stays in force for a millisecond for each this many synapses, unless it is over. So a large cluster spends
/// most of its time on actions, and not on plans.
const SYNAPSES_PER_MS: u64 = 10;

/// Time for which a plan waits until a node has joined, in milliseconds.
pub(super) const JOINS_WITHIN_MS: u64 = 1_000;

/// The latest plan has to be this old before the leader looks for failures that will expire, or names a node that keeps it
/// from planning, in milliseconds.
const SETTLED_MS: u64 = 2_000;

/// Why the leader makes no plan, although the executor of a node is connected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Unready {
    /// The executor has followed a leader of a later term.
    LaterTerm,
    /// It has carried out plans that the log lacks, and has yet to name or stop its services.
    LostPlans,
    /// The log lacks its orders under way, or some of its reports.
    Reports,
}

impl Leading {
    /// Whether the present plan is not to be overtaken, unless something happens. The engine is asked once for each plan.
    fn lets_plan_end(&mut self, cluster: &Cluster) -> bool {
        let plan = cluster.transition().filter(|it| it.aborted.is_none() && !it.is_over());
        let Some(plan) = plan.filter(|plan| !self.misses_order_of(plan)) else { return false };
        if self.last_in_circle != Some(plan.number) && cluster.is_going_round() {
            self.last_in_circle = Some(plan.number);
        }
        self.last_in_circle == Some(plan.number)
    }

    /// Looks for the next failure that expires, once for each plan that has stayed for a while.
    fn foresee_expiry(&mut self, cluster: &Cluster, now: Moment) {
        if let Some(plan) = cluster.transition().filter(|plan| plan.number != self.expiry.0)
            && now.monotonic_ms.saturating_sub(self.planned_at_ms) >= SETTLED_MS
        {
            self.expiry = (plan.number, cluster.next_expiry(plan.now));
        }
    }

    /// Whether an order that the plan has taken along is not under way after all.
    fn misses_order_of(&self, plan: &Transition) -> bool {
        let is_known = |key| self.open_orders.contains_key(&key) || self.resets.contains_key(&key);
        !plan.open_inherited().all(is_known)
    }
}

impl Controller {
    /// Makes the next plan if one is due.
    pub(super) fn plan_if_due(&mut self, now: Moment, out: &mut Vec<Effect>) {
        if self.awaits_return(now) {
            return;
        }
        if let Some(leading) = &mut self.leading {
            leading.foresee_expiry(&self.cluster, now);
        }
        let leading = self.leading.as_ref().filter(|leading| self.is_plan_due(leading, now));
        let command = leading.and_then(|leading| self.next_plan(leading, now));
        if let (Some(leading), Some(command)) = (&mut self.leading, command) {
            let overtakes = matches!(command, Command::Overtake { .. });
            if overtakes && leading.lets_plan_end(&self.cluster) {
                return;
            }
            out.extend(self.news_of_workers().map(|news| submit(now, news)));
            out.push(submit(now, command));
        }
    }

    /// The command that names the workers, if the log has others. The engine keeps fence devices off them.
    fn news_of_workers(&self) -> Option<Command> {
        let is_worker =
            |node: &&String| !self.voting_nodes.contains(*node) && !self.cluster.is_remote(node);
        let nodes = BTreeSet::from_iter(self.cluster.nodes().keys().filter(is_worker).cloned());
        let is_known = completion::workers(self.cluster.cib()).into_iter().eq(&nodes);
        (!is_known && !self.voting_nodes.is_empty()).then_some(Command::Workers { nodes })
    }

    /// Whether a lost node that nothing will fence is about to join. A plan without it would start its services a second
    /// time. An executor that has lost its journal is only let in after that loss.
    fn awaits_return(&mut self, now: Moment) -> bool {
        let cluster = &self.cluster;
        let is_returning = |(node, peer): (&String, &Peer)| {
            cluster.life(node).is_some_and(|life| life.phase == Phase::Lost)
                && !cluster.is_guarded(node)
                && cluster.occupancy().refusal_of(node, peer.tenant(), false).is_none()
        };
        let Some(leading) = &mut self.leading else { return false };
        let is_awaited = cluster.wanted().is_some() && self.peers.iter().any(is_returning);
        let since_ms = leading.awaits_return_ms.unwrap_or(now.monotonic_ms);
        leading.awaits_return_ms = is_awaited.then_some(since_ms);
        is_awaited && now.monotonic_ms.saturating_sub(since_ms) < JOINS_WITHIN_MS
    }

    fn is_plan_due(&self, leading: &Leading, now: Moment) -> bool {
        let is_wanted = self.cluster.wanted().is_some()
            || self.cluster.transition().is_some_and(|plan| leading.misses_order_of(plan))
            || self.is_recheck_due(now);
        // More events that belong to this one may follow within that time.
        let delay_ms = || status::interval_ms(self.cluster.cib(), "transition-delay").unwrap_or(0);
        is_wanted
            && self.may_plan
            && !self.cluster.has_uncommitted_plan()
            && self.cluster.is_configured()
            && self.knows_all_orders(leading)
            && self.node_ahead(leading, now).is_none()
            && !self.is_joining(now)
            && self.due_epoch().is_none()
            && self.cluster.occupancy().doubtful_absences().next().is_none()
            && now.monotonic_ms >= leading.changed_at_ms.saturating_add(delay_ms())
    }

    /// The command for the next plan; `None` if that has to wait for actions.
    fn next_plan(&self, leading: &Leading, now: Moment) -> Option<Command> {
        let (transition, utc_offset) = (self.cluster.next_plan_number(), now.utc_offset);
        let present = self.cluster.transition();
        let spans: Vec<_> = leading.spans(self.patience_ms()).collect();
        if spans.is_empty() && present.is_none_or(Transition::is_over) {
            return Some(Command::Plan { transition, utc_offset });
        }
        let age_ms = |since_ms: u64| now.monotonic_ms.saturating_sub(since_ms);
        let oldest_ms = spans.iter().map(|(_, span)| age_ms(span.since_ms)).max();
        let synapses = present.map_or(0, |plan| plan.graph.synapses.len() as u64);
        let may_overtake = oldest_ms.is_none_or(|oldest_ms| oldest_ms >= BRIEF_ACTION_MS)
            && age_ms(leading.planned_at_ms) >= synapses / SYNAPSES_PER_MS
            && spans.iter().all(|(key, _)| self.can_overtake(*key));
        may_overtake.then(|| {
            let under_way = spans.into_iter().map(|(key, span)| running(key, span, now)).collect();
            Command::Overtake { transition, utc_offset, under_way }
        })
    }

    /// Whether a plan can be made while this order is under way.
    pub(in crate::controller) fn can_overtake(&self, order: OrderKey) -> bool {
        self.cluster.plans.can_carry(order)
            && !self.leading.as_ref().is_some_and(|leading| leading.cures.forgoes_overtaking)
    }

    /// Lets this leader's plans wait for all running actions, as Pacemaker's do. The simulator compares both ways.
    pub fn forgo_overtaking(&mut self) {
        if let Some(leading) = &mut self.leading {
            leading.cures.forgoes_overtaking = true;
        }
    }

    /// Whether it is time for a new plan without an event: at the time given by the engine, when a failure expires, or
    /// after the recheck interval. The interval covers what neither foresees, for example an expired count without a
    /// failed operation. A plan also sets the cluster's time right.
    fn is_recheck_due(&self, now: Moment) -> bool {
        let transition = self.cluster.transition();
        let foreseen = transition.and_then(|t| {
            let by = t.graph.attributes.recheck_by;
            let expiry = self.leading.as_ref().map(|it| it.expiry).filter(|it| it.0 == t.number);
            by.into_iter().chain(expiry.and_then(|it| it.1)).filter(|by| *by > t.now.seconds).min()
        });
        let is_ahead = self.cluster.time_ahead(now.at).is_some();
        if is_ahead || foreseen.is_some_and(|by| now.at >= by) {
            return true;
        }
        let every_ms = status::recheck_interval_ms(self.cluster.cib());
        let planned_at_ms = self.leading.as_ref().map(|leading| leading.planned_at_ms);
        let since_ms = planned_at_ms.map_or(0, |at| now.monotonic_ms.saturating_sub(at));
        every_ms > 0 && since_ms >= every_ms
    }

    /// Whether every active node has reported its orders under way, and all of its reports have been applied. Then the
    /// state lacks only the effects of the open orders.
    fn knows_all_orders(&self, leading: &Leading) -> bool {
        // A node that is about to join would be part of the plan, with results that the log lacks.
        if leading.nodes.values().any(|node| node.proposed_change) {
            return false;
        }
        let mut online = self.cluster.nodes().iter().filter(|(_, record)| record.online);
        online.all(|(node, record)| self.knows_orders_of(leading, node, record))
    }

    fn knows_orders_of(&self, leading: &Leading, node: &str, record: &NodeRecord) -> bool {
        self.peers.get(node).is_some_and(|peer| peer.executor.incarnation == record.incarnation)
            && leading.nodes.get(node).is_some_and(|it| it.standing && it.seen <= record.applied)
    }

    /// The connected nodes that have been keeping this leader from planning for a while.
    pub fn unready_nodes(&self, now: Moment) -> BTreeMap<String, Unready> {
        let is_settled = |it: &&Leading| {
            it.in_charge && now.monotonic_ms.saturating_sub(it.since_ms) >= SETTLED_MS
        };
        let Some(leading) = self.leading.as_ref().filter(is_settled) else {
            return BTreeMap::new();
        };
        let ahead = self.node_ahead(leading, now);
        let has_waited = self.cluster.wanted().is_some()
            && now.monotonic_ms.saturating_sub(leading.changed_at_ms) >= SETTLED_MS;
        let why = |node: &str| {
            let following = leading.nodes.get(node)?;
            let record = self.cluster.nodes().get(node).filter(|it| it.online);
            let lacks_reports = record.is_some_and(|it| !self.knows_orders_of(leading, node, it))
                && !leading.arrivals.is_waiting(node);
            if ahead == Some(node) && following.has_later_term {
                Some(Unready::LaterTerm)
            } else if ahead == Some(node) {
                has_waited.then_some(Unready::LostPlans)
            } else {
                (has_waited && lacks_reports).then_some(Unready::Reports)
            }
        };
        self.peers.keys().filter_map(|node| Some((node.clone(), why(node)?))).collect()
    }

    /// Whether a new cluster is still waiting for its nodes before the first plan.
    fn is_joining(&self, now: Moment) -> bool {
        let Some(leading) = &self.leading else {
            return true;
        };
        let in_time =
            now.monotonic_ms < leading.since_ms.saturating_add(self.settings.join_wait_ms);
        if self.cluster.planned() > 0 || !in_time {
            return false;
        }
        let up = |name: &String| self.cluster.nodes().get(name).is_some_and(|node| node.online);
        let names = status::node_names(self.cluster.cib());
        names.is_empty() || !names.iter().all(up)
    }
}

/// An order with the date at which it was given.
fn running(key: OrderKey, span: Span, now: Moment) -> Running {
    let since =
        now.at.saturating_sub_unsigned(now.monotonic_ms.saturating_sub(span.since_ms) / 1_000);
    Running { key, since }
}
