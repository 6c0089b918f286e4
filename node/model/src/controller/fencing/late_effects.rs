//! Keeps an unfencing back while a device may still act on the fencing before it, and the other way round.
//!
//! A device can act after its agent's timeout, even if the next one has succeeded since. So it gets as much time again
//! as the fencing has taken. Every controller keeps that time, because any of them may lead before it is over. If an
//! executor does not tell how long it took, the fencing counts as timed out.
//!
//! A node unfences itself, and goes on with that if it is lost. Its services would get their storage back after its
//! fencing. So a node with services is only fenced once its unfencing has had its time.

use std::collections::BTreeMap;

use lockstep_base::moment::Moment;
use lockstep_engine::graph::GraphAction;

use super::cluster_timeout_ms;
use super::retry::target_of;
use crate::cluster::Cluster;
use crate::cluster::fencing::news::FencingNews;
use crate::cluster::fencing::self_fencing::is_switching_off;
use crate::cluster::plan::action::is_unfencing;
use crate::orders::{ConnectionId, OrderKey};

#[derive(Debug, Default)]
pub(in crate::controller) struct LateEffects {
    /// The time until which a device may still take each node's access, in milliseconds.
    until_ms: BTreeMap<String, u64>,
    /// The same for the fencings that this controller has ordered, until their executors report.
    unanswered: Vec<Unanswered>,
    /// The latest unfencing of each node that has no result, with the time until which it may act.
    unfencings: BTreeMap<String, (OrderKey, u64)>,
}

#[derive(Debug)]
struct Unanswered {
    executor: String,
    /// The connection that has carried the order, unless the executor has refused it.
    connection: Option<ConnectionId>,
    order: OrderKey,
    target: String,
    until_ms: u64,
}

impl LateEffects {
    /// Follows the news of an entry. A controller that starts gets old ones again.
    pub(in crate::controller) fn follow(
        &mut self,
        news: &[FencingNews],
        cluster: &Cluster,
        now: Moment,
    ) {
        self.until_ms.retain(|_, until_ms| now.monotonic_ms < *until_ms);
        self.unanswered.retain(|it| now.monotonic_ms < it.until_ms);
        for news in news {
            let FencingNews::Result { at, executor: node, report } = news else { continue };
            self.unanswered.retain(|it| (&it.executor, it.order) != (node, report.key));
            self.unfencings.retain(|_, (order, _)| *order != report.key);
            let took_ms = if report.outcome.is_interrupted() {
                longest_ms(cluster)
            } else {
                report.outcome.exec_ms
            };
            // Dates are whole seconds.
            let age_s = u64::try_from(now.at.saturating_sub(*at).saturating_sub(1)).unwrap_or(0);
            let left_ms = took_ms.saturating_sub(age_s.saturating_mul(1_000));
            let planned = target_of(report.key, cluster).filter(|(_, is_unfencing)| !is_unfencing);
            if let Some(target) = report.target().or(planned.map(|(target, _)| target)) {
                let until_ms = self.until_ms.entry(target.to_owned()).or_default();
                *until_ms = (*until_ms).max(now.monotonic_ms.saturating_add(left_ms));
            }
        }
    }

    /// Takes in an action that is sent to an executor.
    pub(in crate::controller) fn sent(
        &mut self,
        (executor, connection, order): (&str, ConnectionId, OrderKey),
        action: &GraphAction,
        cluster: &Cluster,
        now: Moment,
    ) {
        if let Some(target) = action.node.as_ref().filter(|_| is_switching_off(action)) {
            let (executor, target) = (executor.to_owned(), target.name.clone());
            let until_ms = now.monotonic_ms.saturating_add(longest_ms(cluster));
            let connection = Some(connection);
            self.unanswered.push(Unanswered { executor, connection, order, target, until_ms });
        }
    }

    /// Records that an order has left this much later.
    pub(in crate::controller) fn grant(&mut self, order: OrderKey, pause_ms: u64) {
        for fencing in self.unanswered.iter_mut().filter(|it| it.order == order) {
            fencing.until_ms = fencing.until_ms.saturating_add(pause_ms);
        }
    }

    /// Takes in that an executor has refused an order.
    pub(in crate::controller) fn refused(&mut self, connection: ConnectionId, order: OrderKey) {
        for fencing in self.unanswered.iter_mut().filter(|it| it.order == order) {
            fencing.connection.take_if(|own| *own == connection);
        }
    }

    /// The connections whose executors still owe the result of a node's fencing. The plan may already have a failure
    /// from another executor, which had the same order before.
    pub(in crate::controller) fn fencers(
        &self,
        node: &str,
        now: Moment,
    ) -> impl Iterator<Item = ConnectionId> {
        let open = self.unanswered.iter().filter(move |it| now.monotonic_ms < it.until_ms);
        open.filter(move |it| it.target == node).filter_map(|it| it.connection)
    }

    /// Notes the unfencings that the leader may be ordering.
    pub(in crate::controller) fn watch(&mut self, cluster: &Cluster, now: Moment) {
        self.unfencings.retain(|_, (_, until_ms)| now.monotonic_ms < *until_ms);
        let Some(plan) = cluster.transition() else { return };
        for synapse in cluster.under_way().filter(|at| is_unfencing(plan.action(*at))) {
            let until_ms = now.monotonic_ms.saturating_add(cluster_timeout_ms(cluster.cib()));
            let target = plan.action(synapse).node.iter().map(|node| node.name.clone());
            self.unfencings.extend(target.map(|node| (node, (plan.order_of(synapse), until_ms))));
        }
    }

    /// For how long an earlier order may still undo a fencing or an unfencing, in milliseconds.
    pub(in crate::controller) fn left_ms(
        &self,
        action: &GraphAction,
        cluster: &Cluster,
        now: Moment,
    ) -> Option<u64> {
        let node = &action.node.as_ref()?.name;
        let until_ms = if is_unfencing(action) {
            let unanswered = self.unanswered.iter().filter(|it| it.target == *node);
            *unanswered.map(|it| &it.until_ms).chain(self.until_ms.get(node)).max()?
        } else {
            self.unfencings.get(node).filter(|_| !cluster.occupancy().is_idle(node))?.1
        };
        until_ms.checked_sub(now.monotonic_ms).filter(|left_ms| *left_ms > 0)
    }
}

/// The time from the beginning of a fencing that times out to its latest effect, in milliseconds.
fn longest_ms(cluster: &Cluster) -> u64 {
    cluster_timeout_ms(cluster.cib()).saturating_mul(2)
}
