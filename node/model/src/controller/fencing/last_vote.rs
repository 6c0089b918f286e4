//! Postpones a fencing that would cost the quorum.
//!
//! A node is fenced for a failed stop so that the service can start elsewhere. Without a quorum nothing starts, and all
//! other services stop as well. So the fencing waits until a missing controller is back. Waiting is safe: nothing of the
//! node is recovered before the fencing has succeeded.

use std::collections::BTreeSet;

use lockstep_engine::graph::GraphAction;
use lockstep_engine::places;

use super::devices::devices;
use super::{can_fence, planned_for};
use crate::cluster::fencing::cause::FencingCause;
use crate::cluster::fencing::self_fencing::is_switching_off;
use crate::cluster::{Cluster, attributes};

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
        let devices = devices(cib, planned_for(cluster));
        devices.iter().filter(|device| can_fence(device, target)).all(|device| device.unfences)
    };
    is_needed
        && voters.len() > 2
        && is_switching_off(action)
        && matches!(cluster.planned_fencing(target), Some(FencingCause::Failed { task, .. }) if task == "stop")
        && !attributes::is_fencing_asked(cib, target)
        && !cluster.is_fencing_requested(target)
        // Its watchdog resets it as soon as a plan fences it.
        && !cluster.may_reset_itself(target)
        // The quorum is about to end anyway, and the fencing has to come before that.
        && voters.intersection(answering).all(|node| attributes::shutdown_asked(cib, node).is_none())
        && !only_loses_storage()
        // Another site starts the services of a revoked ticket after a fixed time.
        && places::tickets(cib).next().is_none()
}
