//! Predicts how a controller would fence a node, with the functions that decide it for real.

use lockstep_engine::graph::GraphAction;

use super::assignment::Assignment;
use super::fencing::{self, resets};
use crate::model::cluster::{Cluster, action};
use crate::model::orders::{Device, TARGET, Work};

/// How a node is fenced if the first attempt succeeds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FenceMethod {
    /// With this device, after a delay of this mean length.
    Device { id: String, delay_ms: u64 },
    /// By waiting for its own watchdog.
    Watchdog { wait_ms: u64 },
}

/// How the leader would carry out a fencing action, or why it could not.
pub(crate) fn fence_method(action: &GraphAction, cluster: &Cluster) -> Result<FenceMethod, String> {
    if let Some(wait_ms) = resets::wait_ms(action, cluster, false) {
        return Ok(FenceMethod::Watchdog { wait_ms });
    }
    let first = match fencing::assign(action, cluster, |_| true) {
        Assignment::Impossible(reason) => return Err(reason),
        Assignment::Executor { work: Work::Operate(operation), .. } => Some(operation),
        Assignment::Executor { work: Work::Fence(fencing), .. } => {
            fencing.attempts().next().map(|attempt| attempt.operation.clone())
        }
        Assignment::Executor { .. } => None,
    };
    let first = first.ok_or("there is no fence device to try")?;
    let target = first.parameter(TARGET).unwrap_or_default();
    let (least_ms, most_ms) = Device::new(&first.parameters).delay_ms(target);
    let delay_ms = least_ms.midpoint(most_ms).saturating_add(first.start_delay_ms);
    Ok(FenceMethod::Device { id: first.resource, delay_ms })
}

/// Whether the controller on `survivor` can switch a node off, as it must before it takes over without a majority.
pub(crate) fn can_switch_off(cluster: &Cluster, survivor: &str, target: &str) -> bool {
    fencing::switch_off(&action::fencing(cluster.cib(), target), cluster, survivor).is_ok()
}
