//! Postpones a fencing that would cost the quorum.
//!
//! A node is fenced for a failed stop so that the service can start elsewhere. Without a quorum nothing starts, and all
//! other services stop as well. So the fencing waits for a missing controller. Waiting is safe: nothing of the node is
//! recovered before the fencing has succeeded. But all starts wait for a fencing, so a reboot is only postponed for a
//! time: the quorum returns with the node.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::moment::Moment;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::places;

use crate::cluster::fencing::cause::FencingCause;
use crate::cluster::fencing::self_fencing::is_switching_off;
use crate::cluster::plan::action::parameter;
use crate::cluster::{Cluster, attributes};

/// Time for which a reboot waits, in milliseconds. It is enough for a missing machine to boot.
const REBOOT_WAITS_MS: u64 = 300_000;

/// When the fencing of each node was first postponed.
#[derive(Debug, Default)]
pub(in crate::controller) struct Postponed(BTreeMap<String, u64>);

impl Postponed {
    pub(in crate::controller) fn note(&mut self, node: String, now: Moment) {
        self.0.entry(node).or_insert(now.monotonic_ms);
    }

    pub(in crate::controller) fn forget_ended(&mut self, cluster: &Cluster) {
        self.0.retain(|node, _| cluster.fencing.planned_fencing(node).is_some());
    }

    /// The seconds for which a fencing may still wait; `None` if it switches its target off for good.
    pub(in crate::controller) fn left_s(&self, action: &GraphAction, now: Moment) -> Option<u64> {
        let target =
            action.node.as_ref().filter(|_| parameter(action, "stonith_action") != Some("off"))?;
        let waited_ms = self
            .0
            .get(&target.name)
            .map_or(0, |since_ms| now.monotonic_ms.saturating_sub(*since_ms));
        Some(REBOOT_WAITS_MS.saturating_sub(waited_ms).div_ceil(1_000))
    }
}

/// Whether the target of a fencing is left running for now, because the `answering` controllers need its vote.
pub(in crate::controller) fn is_spared(
    action: &GraphAction,
    cluster: &Cluster,
    voters: &BTreeSet<String>,
    answering: &BTreeSet<String>,
) -> bool {
    let Some(target) = action.node.as_ref().map(|node| node.name.as_str()) else {
        return false;
    };
    let votes = voters.intersection(answering).count();
    // Half of the voters continue by taking over.
    let is_needed =
        voters.contains(target) && answering.contains(target) && (votes - 1) * 2 < voters.len();
    let cib = cluster.cib();
    let only_loses_storage = || {
        let devices = cluster.fence_devices();
        devices.iter().filter(|device| device.can_fence(target)).all(|device| device.unfences)
    };
    is_needed
        && voters.len() > 2
        && is_switching_off(action)
        && matches!(cluster.fencing.planned_fencing(target), Some(FencingCause::Failed { task, .. }) if task == "stop")
        && !attributes::is_fencing_asked(cib, target)
        && !cluster.is_fencing_requested(target)
        // Its watchdog resets it as soon as a plan fences it.
        && !cluster.cib.may_reset_itself(target)
        // The quorum is about to end anyway, and the fencing has to come before that.
        && voters.intersection(answering).all(|node| attributes::shutdown_asked(cib, node).is_none())
        && !only_loses_storage()
        // Another site starts the services of a revoked ticket after a fixed time.
        && places::tickets(cib).next().is_none()
}
