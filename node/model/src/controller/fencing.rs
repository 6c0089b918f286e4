//! Assigns fencing: the devices that fence a node, and the node that operates them.
//!
//! With a topology for the target: its levels in turn, all devices of one together. Without: every
//! device that may fence the target, one after the other, in the order of the configuration. One
//! executor, on a node that can be reached and is not the target, is told all of that and stops at
//! the first success; where it ended is the action's result. After failures the next executor
//! tries.

pub(super) mod disks;
pub mod halves;
pub(super) mod last_vote;
pub(super) mod late_effects;
pub(super) mod resets;
pub(super) mod retry;
mod switches;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use lockstep_engine::action::Task;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::value::{boolean, duration_ms};
use regex::Regex;

use super::assignment::Assignment;
use crate::cluster::fencing::devices::{Configured, share_a_plug};
use crate::cluster::nodes::unsteady::may_delay_orders;
use crate::cluster::plans::action::parameter;
use crate::cluster::{Cluster, attributes, status};
use crate::orders::{Attempt, Device, FENCE, Fencing, Operation, TARGET, Work};
use crate::{edit, sbd};
pub(crate) use switches::{Switches, TargetSwitches};

/// The beginning of the reason for a fencing whose devices no node can operate.
#[doc(hidden)]
pub const NO_OPERATOR: &str = "no node is left that could fence";

/// Time limit for one device unless the configuration has another, in milliseconds.
const DEFAULT_TIMEOUT_MS: u64 = 60_000;

// Programs look for it here.
pub use assign as duty;

/// Chooses the devices and the node that fence the target of this action.
pub fn assign(
    action: &GraphAction,
    cluster: &Cluster,
    available: impl Fn(&str) -> bool,
) -> Assignment {
    let devices = cluster.fence_devices();
    assign_with(&devices, action, cluster, available, |_| true)
}

/// The calls of devices that would fence these nodes, each with a node that may make it; at most `most` nodes for each
/// target.
pub fn possible_calls(
    cluster: &Cluster,
    targets: &[&str],
    most: usize,
) -> Vec<(String, Operation)> {
    if is_disabled(cluster.cib()) {
        return Vec::new();
    }
    let devices = cluster.fence_devices();
    let mut calls = Vec::new();
    for target in targets {
        let fencing = crate::cluster::plans::action::fencing(cluster.cib(), target);
        let mut chosen: Vec<String> = Vec::new();
        while chosen.len() < most {
            let is_free = |node: &str| chosen.iter().all(|other| other != node);
            let Assignment::Executor { node, work } =
                assign_with(&devices, &fencing, cluster, is_free, |_| true)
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
    let is_enough =
        |level: &[Attempt]| level.iter().any(|attempt| ends_processes(&devices, attempt, voters));
    match assign_with(&devices, action, cluster, |node| node == own, is_enough) {
        Assignment::Executor { work, .. } => Ok(work),
        Assignment::Impossible(reason) => Err(reason),
    }
}

fn is_disabled(cib: &Document) -> bool {
    status::option(cib, "fencing-enabled").and_then(boolean) == Some(false)
}

/// Whether nothing runs on a machine any more when half of these voters did this to it.
fn ends_processes(devices: &[Configured], attempt: &Attempt, voters: usize) -> bool {
    let id = &attempt.operation.resource;
    let device = devices.iter().find(|device| device.id == *id);
    attempt.required && device.is_some_and(|device| device.ends_processes(voters))
}

/// Assigns fencing with those levels only that `is_enough` accepts.
fn assign_with(
    devices: &[Configured],
    action: &GraphAction,
    cluster: &Cluster,
    available: impl Fn(&str) -> bool,
    is_enough: impl Fn(&[Attempt]) -> bool,
) -> Assignment {
    let Some(target) = &action.node else {
        return Assignment::Impossible("fencing without a target".into());
    };
    let target = target.name.as_str();
    let wanted = parameter(action, "stonith_action").unwrap_or("reboot");
    let mut levels = levels(cluster.cib(), devices, target, wanted);
    if levels.is_empty() && topology(cluster.cib(), target).is_some() {
        return Assignment::Impossible(format!(
            "no fencing level of {target} has usable devices, and other devices do not count"
        ));
    }
    levels.retain(|level| is_enough(level));
    if levels.is_empty() {
        return Assignment::Impossible(format!(
            "no fence device is configured that can fence {target}"
        ));
    }
    let Some((node, mut levels)) = operator(cluster, devices, target, wanted, levels, available)
    else {
        return Assignment::Impossible(format!("{NO_OPERATOR} {target}"));
    };
    // The engine has one of two nodes wait, so that the one with more to lose survives.
    let priority_delay = parameter(action, "priority_fencing_delay").and_then(duration_ms);
    if let Some(first) = levels.first_mut().and_then(|level| level.first_mut()) {
        first.operation.start_delay_ms =
            priority_delay.and_then(|ms| u64::try_from(ms).ok()).unwrap_or(0);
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

/// The node that operates the devices, and the levels that can be tried there. A node gives itself
/// back its access (`on`), if it can; else a node is preferred on which the first device is
/// started. After failures the next node has its turn.
fn operator(
    cluster: &Cluster,
    devices: &[Configured],
    target: &str,
    action: &str,
    levels: Vec<Vec<Attempt>>,
    available: impl Fn(&str) -> bool,
) -> Option<(String, Vec<Vec<Attempt>>)> {
    let cib = cluster.cib();
    let first = levels.first()?.first()?.operation.resource.clone();
    let is_started = |name: &str| status::resource_history(cib, name, &first).is_some();
    let usable = |name: &str| -> Vec<Vec<Attempt>> {
        let all = levels.iter().filter(|level| can_be_had(devices, level, name));
        all.cloned().collect()
    };
    let online = cluster.nodes().iter().filter(|(_, record)| record.online);
    let mut able: Vec<(&str, Vec<Vec<Attempt>>)> = online
        .map(|(name, _)| name.as_str())
        .filter(|name| available(name) && (*name != target || action == "on"))
        .filter(|name| !cluster.is_remote(name) || *name == target)
        .map(|name| (name, usable(name)))
        .filter(|(_, levels)| !levels.is_empty())
        .collect();
    // A remote node only unfences itself if no member can.
    if able.len() > 1 {
        able.retain(|(name, _)| !cluster.is_remote(name));
    }
    // The result would be lost with a node that is fenced itself. The choice for an unfencing must not change with that.
    let doomed = Vec::from_iter(cluster.to_be_fenced().filter(|_| action != "on"));
    able.sort_by_key(|(name, levels)| {
        let most_levels = Reverse(levels.len());
        let is_slow = action != "on" && may_delay_orders(cib, name);
        (*name != target, doomed.contains(name), is_slow, !is_started(name), most_levels)
    });
    let failures = cluster.failed_fencings().get(target);
    let turn = failures.map_or(0, |failures| *failures as usize);
    let (name, levels) = able.swap_remove(turn.checked_rem(able.len())?);
    Some((name.to_owned(), levels))
}

/// Whether all devices of a level may be used from a node.
fn can_be_had(devices: &[Configured], level: &[Attempt], node: &str) -> bool {
    level.iter().all(|attempt| {
        let id = &attempt.operation.resource;
        let mut devices = devices.iter();
        devices.any(|device| device.id == *id && device.may_be_used_from(node))
    })
}

/// The levels of devices to try in turn for an action on a node.
fn levels(cib: &Document, devices: &[Configured], target: &str, action: &str) -> Vec<Vec<Attempt>> {
    let attempt = |device: &Configured, action: &str| attempt(cib, device, target, action);
    // Every device that has to let a node in does.
    let unfences = |device: &&Configured| action == "on" && device.unfences;
    let all: Vec<_> = devices.iter().filter(unfences).collect();
    let all: Vec<_> = all.into_iter().filter_map(|d| attempt(d, action)).collect();
    if !all.is_empty() {
        return vec![all];
    }
    let Some(topology) = topology(cib, target) else {
        let each = devices
            .iter()
            .filter(|it| !it.is_heuristic())
            .filter_map(|device| attempt(device, action));
        return each.map(|attempt| vec![attempt]).collect();
    };
    let level = |ids: Vec<&str>| -> Option<Vec<Attempt>> {
        let find = |id: &str| devices.iter().find(|device| device.id == id);
        // A level with a device that is not there cannot be had.
        let together: Option<Vec<_>> = ids.into_iter().map(find).collect();
        let together = together.filter(|all| !all.iter().all(|it| it.is_heuristic()))?;
        let all = |action: &str| -> Option<Vec<Attempt>> {
            together.iter().map(|device| attempt(device, action)).collect()
        };
        if action != "reboot" || together.len() < 2 {
            return all(action);
        }
        // With several supplies of power all must be off before one is on again.
        let mut steps = all("off")?;
        let supplies = together.iter().filter(|device| !device.only_takes_access());
        let on = supplies.filter_map(|device| attempt(device, "on"));
        steps.extend(on.map(|step| Attempt { required: false, ..step }));
        Some(steps)
    };
    topology.into_values().filter_map(level).collect()
}

/// The devices of each level for a node, by number: those for its name, or else for the first
/// pattern that its name matches, or else for the first attribute that it has.
fn topology<'c>(cib: &'c Document, target: &str) -> Option<BTreeMap<u32, Vec<&'c str>>> {
    let all = edit::section(cib, "fencing-topology")?;
    let entries: Vec<ElementId> = cib.children_named(all, "fencing-level").collect();
    let by_name = |e: &ElementId| cib.attr(*e, "target") == Some(target);
    let by_pattern = |e: &ElementId| {
        let pattern = cib.attr(*e, "target-pattern").map(Regex::new);
        pattern.is_some_and(|pattern| pattern.is_ok_and(|pattern| pattern.is_match(target)))
    };
    let by_attribute = |e: &ElementId| {
        let name = cib.attr(*e, "target-attribute");
        let has = name.and_then(|name| attributes::permanent(cib, target, name));
        has.is_some() && has == cib.attr(*e, "target-value")
    };
    let mut first = entries.iter().find(|e| by_name(e));
    first = first.or_else(|| entries.iter().find(|e| by_pattern(e)));
    first = first.or_else(|| entries.iter().find(|e| by_attribute(e)));
    let chosen = *first?;
    let about = ["target", "target-pattern", "target-attribute", "target-value"];
    let same =
        |e: &ElementId| about.iter().all(|name| cib.attr(*e, name) == cib.attr(chosen, name));
    let mut levels: BTreeMap<u32, Vec<&str>> = BTreeMap::new();
    for entry in entries.iter().copied().filter(same) {
        let index = cib.attr(entry, "index").and_then(|text| text.parse().ok());
        let Some(index @ 1..=9) = index else { continue };
        let devices = cib.attr(entry, "devices").unwrap_or("").split(',');
        let devices = devices.map(str::trim).filter(|id| !id.is_empty());
        levels.entry(index).or_default().extend(devices);
    }
    Some(levels)
}

/// The part of a device in an action; `None` if it cannot do it to that node.
fn attempt(cib: &Document, device: &Configured, target: &str, action: &str) -> Option<Attempt> {
    if device.is_watchdog() || !device.can_fence(target) {
        return None;
    }
    let mut parameters = device.parameters.clone();
    let settings = Device::new(&parameters);
    // An executor may reboot several plugs by switching them off and on.
    let stays_off = device.only_takes_access() && settings.plugs(target).len() > 1;
    let action = if action == "reboot" && stays_off { "off" } else { action };
    let timeout_ms = settings.timeout_ms(action);
    let plug = settings.argument("plug", target).into_owned();
    let is_usual = settings.plug_parameter().is_none();
    // Action and target come from the order, not from the configuration.
    let is_said = |name: &str| match name {
        "plug" => is_usual,
        name => name == "action" || name == TARGET,
    };
    parameters.retain(|(name, _)| !is_said(name));
    parameters.extend(is_usual.then_some(("plug".into(), plug)));
    parameters.push(("action".into(), action.to_owned()));
    parameters.push((TARGET.into(), target.to_owned()));
    let mut operation = Operation {
        resource: device.id.clone(),
        agent: device.agent.clone(),
        task: FENCE.to_owned(),
        interval_ms: 0,
        timeout_ms: timeout_ms.unwrap_or_else(|| cluster_timeout_ms(cib)),
        start_delay_ms: 0,
        parameters,
    };
    if device.uses_disks() {
        disks::complete_order(&mut operation, cib, target);
    }
    Some(Attempt { operation, required: true })
}

/// Time limit for one device by the cluster's options, in milliseconds.
fn cluster_timeout_ms(cib: &Document) -> u64 {
    let ms = status::option(cib, "fencing-timeout").and_then(duration_ms);
    let ms = ms.and_then(|ms| u64::try_from(ms).ok());
    ms.filter(|ms| *ms > 0).unwrap_or(DEFAULT_TIMEOUT_MS)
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
