//! Assigns fencing: the devices that fence a node, and the node that operates them.
//!
//! With a topology for the target: its levels in turn, all devices of one together. Without: every
//! device that may fence the target, one after the other, in the order of the configuration, but all
//! outlets together. One executor, on a node that can be reached and is not the target, is told all of
//! that and stops at the first success; where it ended is the action's result. After failures the next
//! executor tries.

pub(super) mod disks;
pub mod halves;
pub(super) mod last_vote;
pub(super) mod late_effects;
mod levels;
mod pace;
pub(super) mod resets;
pub(super) mod retry;
pub(super) mod succession;
mod switches;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;
use lockstep_engine::value::{boolean, duration_ms};

use super::assignment::Assignment;
use crate::cluster::fencing::devices::{Configured, share_a_plug};
use crate::cluster::fencing::topology::topology;
use crate::cluster::nodes::unsteady::may_delay_orders;
use crate::cluster::plan::action::parameter;
use crate::cluster::{Cluster, status};
use crate::orders::{Attempt, Device, Fencing, Operation, TARGET, Work};
use crate::sbd;
use levels::{Level, cluster_timeout_ms, levels};
pub(super) use pace::Pace;
pub(crate) use switches::{Switches, TargetSwitches};

/// The beginning of the reason for a fencing whose devices no node can operate.
pub const NO_OPERATOR: &str = "no node is left that could fence";

/// Chooses the devices and the node that fence the target of this action. `voters` are the nodes of the controllers.
pub fn assign(
    action: &GraphAction,
    cluster: &Cluster,
    voters: &BTreeSet<String>,
    available: impl Fn(&str) -> bool,
) -> Assignment {
    let devices = cluster.fence_devices();
    assign_with(&devices, action, cluster, voters, available, |_| true)
}

/// The calls of devices that would fence these nodes, each with a node that may make it; at most `most` nodes for each
/// target. The calls have passwords, so a worker only gets them as the first choice.
pub fn possible_calls(
    cluster: &Cluster,
    voters: &BTreeSet<String>,
    targets: &[&str],
    most: usize,
) -> Vec<(String, Operation)> {
    if is_disabled(cluster.cib()) {
        return Vec::new();
    }
    let devices = cluster.fence_devices();
    let mut calls = Vec::new();
    for target in targets {
        let fencing = crate::cluster::plan::action::fencing(cluster.cib(), target);
        let mut chosen: Vec<String> = Vec::new();
        while chosen.len() < most {
            let is_free = |node: &str| {
                chosen.is_empty()
                    || voters.contains(node) && chosen.iter().all(|other| other != node)
            };
            let Assignment::Executor { node, work } =
                assign_with(&devices, &fencing, cluster, voters, is_free, |_| true)
            else {
                break;
            };
            let operations = match work {
                Work::Operate(operation) => vec![operation],
                Work::Fence(all) => all.attempts().map(|one| one.operation.clone()).collect(),
                _ => Vec::new(),
            };
            calls.extend(operations.into_iter().map(|operation| (node.clone(), operation)));
            chosen.push(node);
        }
    }
    calls
}

/// The fencing by which the node `own` switches the target of this action off, so that nothing runs
/// there any more.
pub(super) fn switch_off(
    action: &GraphAction,
    cluster: &Cluster,
    own: &str,
) -> Result<Work, String> {
    if is_disabled(cluster.cib()) {
        return Err("fencing is disabled".to_owned());
    }
    let devices = cluster.fence_devices();
    let voters = cluster.voter_count();
    let is_enough = |level: &Level<'_>| level.ends_processes(voters);
    match assign_with(&devices, action, cluster, &BTreeSet::new(), |node| node == own, is_enough) {
        Assignment::Executor { work, .. } => Ok(work),
        Assignment::Impossible(reason) => Err(reason),
    }
}

fn is_disabled(cib: &Document) -> bool {
    status::option(cib, "fencing-enabled").and_then(boolean) == Some(false)
}

/// Assigns fencing with those levels only that `is_enough` accepts.
fn assign_with(
    devices: &[Configured],
    action: &GraphAction,
    cluster: &Cluster,
    voters: &BTreeSet<String>,
    available: impl Fn(&str) -> bool,
    is_enough: impl Fn(&Level<'_>) -> bool,
) -> Assignment {
    let Some(target) = &action.node else {
        return Assignment::Impossible("fencing without a target".into());
    };
    let target = target.name.as_str();
    let wanted = parameter(action, "stonith_action").unwrap_or("reboot");
    if wanted == "on"
        && let Some(device) = cluster.withholding_device(target, devices)
    {
        return Assignment::Impossible(format!(
            "{device} has cut {target} off, and is disabled: enable or delete it"
        ));
    }
    let mut levels = levels(cluster.cib(), devices, target, wanted);
    if levels.is_empty() && topology(cluster.cib(), target).is_some() {
        return Assignment::Impossible(format!(
            "no fencing level of {target} has usable devices, and other devices do not count"
        ));
    }
    if let Some(outlets) = levels.iter().position(|level| level.is_all_outlets)
        && let Some(device) = cluster.disabled_outlet(target)
    {
        levels.remove(outlets);
        if levels.is_empty() {
            return Assignment::Impossible(format!(
                "{device} may feed {target}, and is disabled: enable or delete it"
            ));
        }
    }
    levels.retain(is_enough);
    if levels.is_empty() {
        return Assignment::Impossible(format!(
            "no fence device is configured that can fence {target}"
        ));
    }
    let Some(node) = operator(cluster, voters, target, wanted, &levels, available) else {
        return Assignment::Impossible(format!("{NO_OPERATOR} {target}"));
    };
    levels.retain(|level| level.is_usable_from(&node));
    let mut levels = Vec::from_iter(levels.iter().map(|level| level.attempts_from(&node)));
    for Attempt { operation, .. } in levels.iter_mut().flatten().filter(|_| wanted == "on") {
        // A device that has cut the node off serves it, whatever its list says now.
        if cluster.fencing.fenced_by(target).any(|device| device == operation.resource) {
            operation.parameters.retain(|(name, _)| name != "pcmk_host_check");
            operation.parameters.push(("pcmk_host_check".into(), "none".into()));
        }
    }
    if let Some(first) = levels.first_mut().and_then(|level| level.first_mut()) {
        first.operation.start_delay_ms = priority_delay_ms(action);
    }
    let only = match levels.as_mut_slice() {
        // A single operation would wait for the device's other pills.
        [level] if level.len() == 1 && level[0].operation.agent.kind != sbd::BUILT_IN => {
            level.pop()
        }
        _ => None,
    };
    let work = match only {
        Some(attempt) => Work::Operate(attempt.operation),
        None => Work::Fence(Fencing {
            // No id has a blank.
            lane: format!("fencing {target}"),
            levels,
        }),
    };
    Assignment::Executor { node, work }
}

/// The delay by which the engine has one of two nodes wait, so that the one with more to lose survives.
fn priority_delay_ms(action: &GraphAction) -> u64 {
    let delay_ms = parameter(action, "priority_fencing_delay").and_then(duration_ms);
    delay_ms.and_then(|ms| u64::try_from(ms).ok()).unwrap_or(0)
}

/// Whether a node's fencing has to wait for that of others, which is under way.
pub fn has_to_wait<'a>(
    action: &GraphAction,
    cluster: &Cluster,
    under_way: impl Iterator<Item = &'a GraphAction>,
) -> bool {
    let target = |action: &'a GraphAction| action.node.as_ref().map(|node| node.name.as_str());
    let others = under_way.filter(|other| other.to_task() == Task::Fence);
    let others: Vec<&str> = others.filter_map(target).collect();
    let Some(own) = action.node.as_ref().filter(|_| !others.is_empty()) else {
        return false;
    };
    let devices = cluster.fence_devices();
    let mut others = others.into_iter();
    others.any(|other| share_a_plug(&devices, &own.name, other))
}

/// The node that operates the devices. A node gives itself back its access (`on`), if it can; else a node is preferred
/// on which the first device is started. Workers come last, because the order has passwords. After failures the next
/// node has its turn.
fn operator(
    cluster: &Cluster,
    voters: &BTreeSet<String>,
    target: &str,
    action: &str,
    levels: &[Level<'_>],
    available: impl Fn(&str) -> bool,
) -> Option<String> {
    let cib = cluster.cib();
    let first = &levels.first()?.devices.first()?.id;
    let is_started = |name: &str| status::resource_history(cib, name, first).is_some();
    let usable = |name: &str| levels.iter().filter(|level| level.is_usable_from(name)).count();
    let online = cluster.nodes().iter().filter(|(_, record)| record.online);
    let mut able: Vec<(&str, usize)> = online
        .map(|(name, _)| name.as_str())
        .filter(|name| available(name) && (*name != target || action == "on"))
        .filter(|name| !cluster.is_remote(name) || *name == target)
        .map(|name| (name, usable(name)))
        .filter(|(_, levels)| *levels > 0)
        .collect();
    // A remote node only unfences itself if no member can.
    if able.len() > 1 {
        able.retain(|(name, _)| !cluster.is_remote(name));
    }
    // The result would be lost with a node that is fenced itself. The choice for an unfencing must not change with that.
    let doomed = Vec::from_iter(cluster.to_be_fenced().filter(|_| action != "on"));
    able.sort_by_key(|(name, levels)| {
        let most_levels = Reverse(*levels);
        let is_slow = action != "on" && may_delay_orders(cib, name);
        let is_worker = action != "on" && !voters.contains(*name);
        (*name != target, doomed.contains(name), is_slow, !is_started(name), most_levels, is_worker)
    });
    let failures = cluster.failed_fencings().get(target);
    let turn = failures.map_or(0, |failures| *failures as usize);
    let (name, _) = able[turn.checked_rem(able.len())?];
    Some(name.to_owned())
}

/// Time after which the leader stops waiting for one device, in milliseconds.
pub(super) fn patience_for_ms(operation: &Operation) -> u64 {
    // Before it fences it may have to be asked whether it can, and to wait.
    const QUESTIONS_MS: u64 = 60_000;
    let target = operation.parameter(TARGET).unwrap_or_default();
    let (_, delay_ms) = Device::new(&operation.parameters).delay_ms(target);
    let own = operation.timeout_ms.saturating_add(operation.start_delay_ms);
    own.saturating_add(delay_ms).saturating_add(QUESTIONS_MS)
}

/// Time after which the leader stops waiting for all devices, in milliseconds.
pub(super) fn patience_ms(fencing: &Fencing) -> u64 {
    let attempts = fencing.attempts();
    let each = attempts.map(|attempt| patience_for_ms(&attempt.operation));
    each.fold(0, u64::saturating_add)
}
