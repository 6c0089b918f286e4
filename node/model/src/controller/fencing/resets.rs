//! Decides when a node counts as fenced that has no device.
//!
//! When its own watchdog has surely reset it. Every controller counts that time, from when it has applied the plan that
//! wants the node fenced. So a new leader continues the wait, however often the lead changes.
//! [`crate::controller::alone::guard`] says why the time is enough.

use std::collections::BTreeMap;

use lockstep_base::moment::Moment;
use lockstep_engine::graph::GraphAction;

use super::{levels, topology};
use crate::cluster::Cluster;
use crate::cluster::command::Command;
use crate::cluster::fencing::self_fencing::is_switching_off;
use crate::cluster::plan::action::parameter;
use crate::controller::lead::open_orders::Span;
use crate::controller::{Controller, Effect, submit};
use crate::orders::OrderKey;

/// The id of the device that stands for nodes' own watchdogs.
const WATCHDOG: &str = "watchdog";

/// A node that is waited for.
#[derive(Clone, Copy, Debug)]
pub(in crate::controller) struct Reset {
    since_ms: u64,
    until_ms: u64,
}

impl Reset {
    /// Lets the wait begin this much later.
    pub(in crate::controller) fn grant(&mut self, pause_ms: u64) {
        self.since_ms = self.since_ms.saturating_add(pause_ms);
        self.until_ms = self.until_ms.saturating_add(pause_ms);
    }

    pub(in crate::controller) fn span(&self) -> Span {
        Span { since_ms: self.since_ms, until_ms: Some(self.until_ms) }
    }
}

/// The due fencings that watchdogs carry out.
#[derive(Debug, Default)]
pub(in crate::controller) struct Countdowns {
    /// Since when this controller has known each of them, in milliseconds.
    since_ms: BTreeMap<OrderKey, u64>,
    /// The index of the state that has them. To find them, the whole configuration has to be read.
    index: u64,
}

impl Countdowns {
    pub(in crate::controller) fn update(&mut self, cluster: &Cluster, now: Moment) {
        if std::mem::replace(&mut self.index, cluster.index()) == cluster.index() {
            return;
        }
        let earlier = std::mem::take(&mut self.since_ms);
        let Some(plan) = cluster.transition() else { return };
        for synapse in plan.due_elsewhere() {
            if wait_ms(plan.action(synapse), cluster, false).is_some() {
                let key = plan.order_of(synapse);
                self.since_ms.insert(key, earlier.get(&key).copied().unwrap_or(now.monotonic_ms));
            }
        }
    }

    /// The wait for the reset that has this order.
    pub(in crate::controller) fn reset(&self, key: OrderKey, wait_ms: u64, now: Moment) -> Reset {
        let since_ms = self.since_ms.get(&key).copied().unwrap_or(now.monotonic_ms);
        Reset { since_ms, until_ms: since_ms.saturating_add(wait_ms) }
    }
}

/// Time to wait for the reset of an action's target, in milliseconds; `None` if it is not sure to
/// be reset, or there is a device that can fence it. `lacks_device`: those that were asked said
/// that they cannot.
pub(in crate::controller) fn wait_ms(
    action: &GraphAction,
    cluster: &Cluster,
    lacks_device: bool,
) -> Option<u64> {
    let target = &action.node.as_ref().filter(|_| is_switching_off(action))?.name;
    let least_ms = cluster.counts_on_watchdogs()?;
    let off_within_ms = cluster.off_within_ms(target)?;
    let cib = cluster.cib();
    let devices = cluster.fence_devices();
    // It may say which nodes have a watchdog to count on.
    let watchdog = devices.iter().find(|device| device.is_watchdog());
    if watchdog.is_some_and(|watchdog| !watchdog.can_fence(target)) {
        return None;
    }
    let wanted = parameter(action, "stonith_action").unwrap_or("reboot");
    let has_device = !levels(cib, &devices, target, wanted).is_empty();
    let counts = match topology(cib, target) {
        // After the other levels, which come first in any order.
        Some(levels) => {
            let is_named = levels.values().any(|level| *level == [WATCHDOG]);
            let has_failed = cluster.failed_fencings().contains_key(target);
            is_named && (!has_device || has_failed)
        }
        None => !has_device || lacks_device,
    };
    counts.then(|| least_ms.max(off_within_ms))
}

impl Controller {
    /// Says in the log which nodes were waited for long enough, and forgets those that need not be
    /// any more.
    pub(in crate::controller) fn watch_resets(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let Some(leading) = &mut self.leading else {
            return;
        };
        let cluster = &self.cluster;
        let resets: &mut BTreeMap<OrderKey, Reset> = &mut leading.resets;
        resets.retain(|key, _| {
            let Some(transition) = cluster.transition() else {
                return false;
            };
            let Some(awaited) = transition.find(*key).filter(|at| transition.is_open(*at)) else {
                return false;
            };
            // One that returned in time stays, unless its fencing is still wanted.
            let node = transition.action(awaited).node.as_ref();
            let node = node.and_then(|node| cluster.nodes().get(&node.name));
            !transition.is_abandoned(awaited) || node.is_some_and(|node| !node.online)
        });
        for (key, reset) in resets {
            if now.monotonic_ms >= reset.until_ms {
                out.push(submit(now, Command::FencedItself { key: *key }));
            }
        }
    }
}
