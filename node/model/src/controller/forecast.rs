//! Predicts how a controller would fence a node, with the functions that decide it for real.

use std::collections::BTreeSet;

use lockstep_engine::graph::GraphAction;
use lockstep_engine::time::Timestamp;

use super::assignment::Assignment;
pub use super::fencing::possible_calls;
use super::fencing::{self, resets};
pub use crate::orders::fence_agents::controls_access;
use lockstep_base::text::listed;

use crate::checks;
use crate::cluster::plan::action;
use crate::cluster::view::is_in_maintenance;
use crate::cluster::{Cluster, attributes, status, view};
use crate::orders::{Attempt, Device, Operation, TARGET, Work};
use crate::sbd::{self, Pill, Trouble};

/// The first nodes of a cluster stand for its controllers.
const MAX_VOTERS: usize = 7;

/// How a node is fenced if the first device works that is not known to fail.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FenceMethod {
    /// With this device, after a delay of this mean length.
    Device { id: String, delay_ms: u64 },
    /// By waiting for its own watchdog.
    Watchdog { wait_ms: u64 },
}

/// How the leader would carry out a fencing action, or why it could not.
pub fn fence_method(action: &GraphAction, cluster: &Cluster) -> Result<FenceMethod, String> {
    if let Some(wait_ms) = resets::wait_ms(action, cluster, false) {
        return Ok(FenceMethod::Watchdog { wait_ms });
    }
    let first = match fencing::assign(action, cluster, &BTreeSet::new(), |_| true) {
        Assignment::Impossible(reason) => return Err(reason),
        Assignment::Executor { work, .. } => first_that_works(work, cluster)?,
    };
    let target = first.parameter(TARGET).unwrap_or_default();
    let (least_ms, most_ms) = Device::new(&first.parameters).delay_ms(target);
    let delay_ms = least_ms.midpoint(most_ms).saturating_add(first.start_delay_ms);
    Ok(FenceMethod::Device { id: first.resource, delay_ms })
}

/// Why a node could not be fenced if it were lost now.
pub fn obstacle_to_fencing(cluster: &Cluster, target: &str) -> Option<String> {
    fence_method(&action::fencing(cluster.cib(), target), cluster).err()
}

/// Whether the controller on `survivor` can switch a node off, as it must before it takes over without a majority.
pub fn can_switch_off(cluster: &Cluster, survivor: &str, target: &str) -> bool {
    let work = fencing::switch_off(&action::fencing(cluster.cib(), target), cluster, survivor);
    work.and_then(|work| first_that_works(work, cluster)).is_ok()
}

/// The words for [`spares_for_maintenance`].
pub const SPARED: &str = "no machine is fenced in maintenance-mode";

/// Whether half of the voters would wait for the others instead of fencing them. In maintenance, nothing could recover
/// the services that a fencing ends. But one half is better than none, if both would reset themselves without a quorum.
pub fn spares_for_maintenance(cluster: &Cluster, now: Timestamp) -> bool {
    is_in_maintenance(cluster.cib(), now) && !resets_without_quorum(cluster)
}

/// Whether `no-quorum-policy` asks nodes to fence themselves.
pub(super) fn resets_without_quorum(cluster: &Cluster) -> bool {
    let policy = status::option(cluster.cib(), "no-quorum-policy").unwrap_or_default();
    ["fence", "suicide"].iter().any(|word| policy.eq_ignore_ascii_case(word))
        && cluster.cib.is_fencing_enabled()
}

/// The first device of the first level in which no device is known to fail. The error has the reason of each level.
fn first_that_works(work: Work, cluster: &Cluster) -> Result<Operation, String> {
    let levels = match work {
        Work::Operate(operation) => vec![vec![Attempt { operation, required: true }]],
        Work::Fence(fencing) => fencing.levels,
        _ => Vec::new(),
    };
    let mut reasons = Vec::new();
    for level in levels {
        let mut required = level.iter().filter(|attempt| attempt.required);
        match required.find_map(|attempt| known_fault(&attempt.operation, cluster)) {
            Some(reason) => reasons.push(reason),
            None => {
                if let Some(first) = level.into_iter().next() {
                    return Ok(first.operation);
                }
            }
        }
    }
    Err(if reasons.is_empty() {
        "there is no fence device to try".into()
    } else {
        reasons.join("; ")
    })
}

/// Why no node could write a pill to enough disks.
fn without_sender(pill: &Pill, target: &str, cluster: &Cluster) -> Option<String> {
    let (cib, disks) = (cluster.cib(), pill.watch.slots.len());
    let lacks_disks = |node: &str| {
        let trouble = attributes::transient(cib, node, Trouble::ATTRIBUTE);
        match trouble.and_then(|text| serde_json::from_str(text).ok()) {
            Some(Trouble::Disks(missing)) => missing.len() + sbd::needed_to_fence(disks) > disks,
            _ => false,
        }
    };
    let mut others = status::members(cib).filter(|node| *node != target).peekable();
    (others.peek().is_some() && others.all(lacks_disks))
        .then(|| "no other node reaches enough of the shared disks".to_owned())
}

/// Why a device would fail: its target reads no pills, it fails its checks, or its start has failed and it runs nowhere.
fn known_fault(operation: &Operation, cluster: &Cluster) -> Option<String> {
    if operation.agent.kind == sbd::BUILT_IN {
        return match Pill::for_order(operation, "") {
            Ok(pill) => without_sender(&pill, operation.parameter(TARGET)?, cluster),
            Err(error) => Some(error.to_string()),
        };
    }
    let (cib, device) = (cluster.cib(), &operation.resource);
    if let Some(fault) = checks::device_fault(cib, device, operation.parameter(TARGET)?) {
        return Some(fault);
    }
    let count = format!("fail-count-{device}#start_0");
    let failed =
        cluster.nodes().keys().filter(|node| attributes::transient(cib, node, &count).is_some());
    let failed: Vec<String> = failed.cloned().collect();
    let works = || {
        let resources = view::resources(cib).into_iter().filter(|resource| resource.id == *device);
        resources.flat_map(|resource| resource.active).any(|activity| !activity.failed)
    };
    (!failed.is_empty() && !works()).then(|| format!("{device} fails on {}", listed(&failed)))
}

/// Whether every node that may lead could ask a device if this machine is off.
pub fn can_see_power(cluster: &Cluster, target: &str) -> bool {
    let switches = fencing::Switches::of(cluster);
    let can_see = |asker| {
        let found = switches.of_target(target, asker);
        // An outlet says "on" although its machine has died.
        !found.exact.is_empty() && found.others.is_empty()
    };
    let mut others =
        status::members(cluster.cib()).filter(|node| *node != target).take(MAX_VOTERS).peekable();
    others.peek().is_some() && others.all(can_see)
}
