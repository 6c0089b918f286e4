//! The states of nodes and resources, and past fencings, in a few words.

use lockstep_base::clock;
use lockstep_daemon::api::types::{
    ActionStatus, FencingText, NodeStatus, ResourceStatus, Status, UNKNOWN, task_of,
};

use super::look::Look;
use super::plan::{self, under_way};
use crate::cli::shared::output::section;

/// Number of recent fencings to show.
const FENCINGS_SHOWN: usize = 5;

/// A section with the latest fencings, newest first.
pub(crate) fn fencings<'f>(
    all: impl DoubleEndedIterator<Item = &'f FencingText>,
    look: Look,
) -> String {
    let rows = all
        .rev()
        .take(FENCINGS_SHOWN)
        .map(|one| vec![clock::time_of_day(one.at), fencing_text(one)]);
    section("Fencing", &look.indented().states(&Vec::from_iter(rows)))
}

/// `n2 was rebooted by power from n1, because it was lost`.
fn fencing_text(record: &FencingText) -> String {
    let FencingText { target, action, by, succeeded, detail, device, cause, .. } = record;
    let from = by.as_ref().map_or_else(String::new, |by| format!(" from {by}"));
    let cause = cause.as_ref().map_or_else(String::new, |cause| format!(", because {cause}"));
    if !succeeded {
        let why = if detail.is_empty() { String::new() } else { format!(": {detail}") };
        return format!("{action} of {target}{from} FAILED{why}");
    }
    let done = match action.as_str() {
        "off" => "switched off",
        "on" => "switched on",
        _ => "rebooted",
    };
    match device {
        Some(device) => format!("{target} was {done} by {device}{from}{cause}"),
        None => format!("{target} was {done}{from}{cause} ({detail})"),
    }
}

/// `5 of 8 cpu, 96 of 160 memory`; `None` for a node without capacities.
pub(crate) fn node_load(node: &NodeStatus) -> Option<String> {
    let each = node.capacities.iter().map(|it| format!("{} of {} {}", it.used, it.total, it.name));
    (!node.capacities.is_empty()).then(|| Vec::from_iter(each).join(", "))
}

/// A node's state in a few words.
pub(crate) fn node_state(node: &NodeStatus) -> String {
    if node.states.iter().any(|state| state == UNKNOWN) {
        return UNKNOWN.to_owned();
    }
    let mut state = match (node.online, node.connected) {
        (true, true) => "online",
        (true, false) => "online, not connected to this controller",
        (false, true) if node.states.iter().any(|state| state == "held") => "offline",
        (false, true) => "offline, starting",
        (false, false) => "OFFLINE",
    }
    .to_owned();
    for what in &node.states {
        match what.as_str() {
            "unclean" => state += ", UNCLEAN",
            "pending" if node.connected && !node.online => {}
            what => state += &format!(", {what}"),
        }
    }
    state
}

/// Where a resource runs: `promoted on n1, started on n2, n3`. On a lost node it may run until that
/// is fenced, and is marked as unclean, as in `crm_mon`.
pub(crate) fn whereabouts(resource: &ResourceStatus, status: &Status) -> String {
    if let Some(migration) = migration(resource, status) {
        return migration;
    }
    // An action under way says more than the last known state.
    let mut changing: Vec<(&str, &str)> = Vec::new();
    for action in plan::current(status).into_iter().flat_map(under_way) {
        if let (Some(word), Some(node)) = (change(action, &resource.id), &action.node) {
            changing.push((node, word));
        }
    }
    let is_changing = |node: &str| changing.iter().any(|(at, _)| *at == node);
    let mut by_role: Vec<(&str, Vec<String>)> = Vec::new();
    let mut add = |role, place| match by_role.iter_mut().find(|(known, _)| *known == role) {
        Some((_, places)) => places.push(place),
        None => by_role.push((role, vec![place])),
    };
    for active in &resource.active {
        if is_changing(&active.node) {
            continue;
        }
        let failed = if active.failed { " FAILED" } else { "" };
        let lost = match status.nodes.iter().find(|node| node.name == active.node) {
            Some(node) if !node.online => " (UNCLEAN)",
            Some(node) if node.states.iter().any(|state| state == UNKNOWN) => " (unknown)",
            _ => "",
        };
        add(&active.role, format!("{}{failed}{lost}", active.node));
    }
    for (node, word) in &changing {
        add(word, (*node).to_owned());
    }
    by_role.sort_by_key(|(role, _)| *role != "promoted");
    let described = by_role.iter();
    let described = described.map(|(role, places)| format!("{role} on {}", places.join(", ")));
    let all: Vec<_> = described.collect();
    match (all.is_empty(), &status.no_quorum) {
        (false, _) => all.join(", "),
        (true, None) => "stopped".to_owned(),
        (true, Some(_)) => "not running here".to_owned(),
    }
}

/// `migrating from n3 to n1`, while one of the three actions of a migration is under way.
fn migration(resource: &ResourceStatus, status: &Status) -> Option<String> {
    // Of a clone, the other instances have to be shown as well.
    let plan =
        plan::current(status).filter(|_| resource.parents.iter().all(|it| it.kind == "group"))?;
    let task = |action: &ActionStatus, wanted| task_of(&action.key, &resource.id) == Some(wanted);
    // A migration whose target is lost stands beside the one that will replace it.
    let node = |wanted| match Vec::from_iter(plan.actions.iter().filter(|it| task(it, wanted)))[..]
    {
        [action] if action.progress != "failed" => action.node.as_ref(),
        _ => None,
    };
    let (source, target) = (node("migrate_to")?, node("migrate_from")?);
    let is_part =
        |action| ["migrate_to", "migrate_from", "stop"].iter().any(|one| task(action, one));
    under_way(plan).any(is_part).then(|| format!("migrating from {source} to {target}"))
}

/// The word for an action that changes a primitive's state; `None` for others.
fn change(action: &ActionStatus, resource: &str) -> Option<&'static str> {
    match task_of(&action.key, resource)? {
        "start" | "migrate_from" => Some("starting"),
        "stop" => Some("stopping"),
        "promote" => Some("being promoted"),
        "demote" => Some("being demoted"),
        "migrate_to" => Some("migrating"),
        _ => None,
    }
}
