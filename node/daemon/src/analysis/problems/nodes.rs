//! Problems of nodes: lost and fenced ones, and ones that run no resources.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::text::listed;
use lockstep_engine::Severity;
use lockstep_engine::config::{NodeKind, Role};
use lockstep_engine::explain::{NodeExplanation, NodeFact, Why};
use lockstep_model::cluster::fencing::cause::FencingCause;
use lockstep_model::cluster::fencing::records::FencingRecord;
use lockstep_model::cluster::nodes::unsteady;
use lockstep_model::cluster::view::left_behind;
use lockstep_model::cluster::{attributes, status};
use lockstep_model::command_line::CommandLine;
use lockstep_model::edit::is_true;

use super::{Overview, Past, Problem, Seen, failed, failures, loops};

pub(super) fn add(seen: &Seen<'_>, past: &Past, overview: &mut Overview) {
    for id in seen.explainer.all_nodes() {
        let node = seen.explainer.node(id);
        // The rolling restart says why its machine is in standby or shut down.
        let is_held = past.rollout.held_node() == Some(&node.node);
        let is_news = |problem: &Problem| !is_held || problem.severity > Severity::Notice;
        if let Some(problem) = about(seen, &node, past).filter(is_news) {
            if let Some(cause) = &problem.cause {
                overview.down.extend(problem.affects.iter().map(|id| (id.clone(), cause.clone())));
            }
            overview.problems.push(problem.at(&node.node));
        }
        overview.problems.extend(lost_supply(&node.node, past));
    }
}

/// A node whose latest fencing has left one of its outlets off. It may run on with the other one.
fn lost_supply(name: &str, past: &Past) -> Option<Problem> {
    let fencing =
        past.fencings_of(name).rfind(|it| it.is_off()).filter(|it| it.may_have_cost_a_supply())?;
    let problem = Problem::new(Severity::Warning, format!("{name} may lack a power supply"))
        .because(&format!("{} did not switch it on again after its fencing", left_off(fencing)?))
        .advised("switch that outlet on. Then end this warning:")
        .helped_by(CommandLine::new("stonith_admin --cleanup --history").arg(name));
    Some(Problem { since: Some(fencing.at), ..problem.at(name) })
}

/// The devices that have not switched a fenced node on again, in words.
fn left_off(fencing: &FencingRecord) -> Option<String> {
    let devices = Vec::from_iter(fencing.left_off().map(str::to_owned));
    (!devices.is_empty()).then(|| listed(&devices))
}

fn about(seen: &Seen<'_>, node: &NodeExplanation, past: &Past) -> Option<Problem> {
    let facts = || {
        node.facts.iter().filter_map(|why| match why {
            Why::Node(fact) => Some(fact),
            _ => None,
        })
    };
    let unclean = facts().find_map(|fact| match fact {
        NodeFact::Unclean { reason } => Some(reason),
        _ => None,
    });
    if let Some(reason) = unclean {
        return Some(unfenced(seen, node, &why_unclean(seen, node, reason), past));
    }
    if let Some(problem) = stranded_guest(seen, &node.node) {
        return Some(problem);
    }
    if let Some(problem) = loops::fenced_repeatedly(seen, &node.node, past) {
        return Some(problem);
    }
    let name = &node.node;
    if past.being_fenced.contains(name) && status::member_since(seen.cib, name).is_some() {
        return Some(
            Problem::new(Severity::Warning, format!("{name} is being fenced"))
                .because("it answers, but a fencing that has begun cannot be taken back")
                .advised("wait: the cluster then continues by itself"),
        );
    }
    if let Some(problem) = not_unfenced(seen, name, past) {
        return Some(problem);
    }
    // A remote node or a guest is missing if its connection does not run, and that is a resource.
    let is_member = node.kind == "cluster node";
    if is_missing_remote(seen, name) {
        let left = left_on(seen, name).map(|left| format!("; it may still run {left}"));
        return Some(missing_remote(name).continued(&left.unwrap_or_default()));
    }
    if past.listed_again.contains(name) {
        return Some(
            Problem::new(Severity::Warning, format!("{name} was removed, and cannot come back"))
                .because("the configuration lists it again")
                .advised("let a machine join under that name; or take it off the list:")
                .helped_by(CommandLine::new("lockstep cluster remove").arg(name)),
        );
    }
    // A node that is away does not return by the end of its standby.
    if is_member && facts().any(|fact| matches!(fact, NodeFact::Offline)) {
        let is_standby = facts().any(|fact| matches!(fact, NodeFact::Standby));
        let is_maintained = facts().any(|fact| matches!(fact, NodeFact::Maintenance));
        let states =
            [(is_standby, "; it is in standby"), (is_maintained, "; it is in maintenance")];
        let states = states.into_iter().filter(|(holds, _)| *holds);
        let problem = absent(seen, name, past);
        return Some(states.fold(problem, |problem, (_, state)| problem.continued(state)));
    }
    facts().find_map(|fact| match fact {
        NodeFact::StandbyAfter { .. } => Some(
            Problem::new(Severity::Warning, format!("{name} runs nothing"))
                .because("a service failed there (on-fail=standby)")
                .helped_by(CommandLine::new("lockstep resource cleanup --node").arg(name))
                .advised("fix the cause, then:"),
        ),
        NodeFact::Standby if !unsteady::is_emptied(seen.cib, name) => Some(
            Problem::new(Severity::Notice, format!("{name} is in standby"))
                .helped_by(CommandLine::new("lockstep node online").arg(name)),
        ),
        NodeFact::Maintenance => Some(in_maintenance(seen, name)),
        NodeFact::NeverSeen if is_member => Some(
            Problem::new(Severity::Warning, format!("{name} has never joined the cluster"))
                .helped_by("lockstep cluster token")
                .advised("it is configured. This shows how a machine joins:"),
        ),
        _ => None,
    })
}

/// A guest whose connection has failed, and whose machine the cluster may not restart. Nothing recovers its services.
fn stranded_guest(seen: &Seen<'_>, name: &str) -> Option<Problem> {
    let state = &seen.cluster.state;
    let connection = state.nodes.iter().find(|node| node.name == name)?.connection?;
    let machine = state.resources[connection].launcher?;
    if !state.resource_states[connection].failed || state.resource_states[machine].managed {
        return None;
    }
    let machine = &state.resources[machine].config_id;
    let (affects, cause) = (served_only_by(seen, name), format!("{name} is not recovered"));
    let severity = if affects.is_empty() { Severity::Warning } else { Severity::Error };
    let problem = Problem::new(severity, &cause)
        .because(&format!("its connection has failed, and the cluster may not restart {machine}"))
        .advised(format!("let the cluster manage {machine}; or bring {name} back, and then:"))
        .helped_by(CommandLine::new("lockstep resource cleanup").arg(name));
    Some(Problem { affects, cause: Some(cause), ..problem })
}

/// A remote node shares the maintenance of its connection, which no operator may have had in mind.
fn in_maintenance(seen: &Seen<'_>, name: &str) -> Problem {
    const EFFECT: &str = "nothing is started, stopped or watched there";
    let problem = |severity| Problem::new(severity, format!("{name} is in maintenance"));
    let ready = |node: &str| CommandLine::new("lockstep node ready").arg(node);
    let state = &seen.cluster.state;
    let node = state.nodes.iter().find(|node| node.name == name);
    let is_asked_for = attributes::permanent(seen.cib, name, "maintenance").is_some_and(is_true);
    let connection = node.and_then(|node| node.connection).map(|id| &state.resource_states[id]);
    let Some(connection) = connection.filter(|it| !it.managed && !is_asked_for) else {
        return problem(Severity::Notice).because(EFFECT).helped_by(ready(name));
    };
    let host = connection.active_on.iter().find(|host| state.node_states[**host].maintenance);
    match host.map(|host| &state.nodes[*host].name) {
        Some(host) => problem(Severity::Warning)
            .because(&format!("{host} holds its connection and is in maintenance, so {EFFECT}"))
            .helped_by(ready(host)),
        None => problem(Severity::Notice)
            .because(&format!("its connection is not managed, so {EFFECT}")),
    }
}

pub(crate) fn missing_remote(name: &str) -> Problem {
    Problem::new(Severity::Warning, format!("{name} does not answer"))
        .because("there is no connection to this remote node")
        .advised(format!("to bring it back, on {name}:"))
        .helped_by("systemctl start lockstep-executor")
}

/// An online node whose latest unfencing has failed. Nothing that needs it starts there.
fn not_unfenced(seen: &Seen<'_>, name: &str, past: &Past) -> Option<Problem> {
    let state = &seen.cluster.state;
    let mut nodes = state.nodes.iter().zip(state.node_states.iter());
    let is_online = status::member_since(seen.cib, name).is_some()
        || nodes.any(|(node, now)| node.name == name && now.online);
    let is_due = is_online && !past.needs_no_unfencing.contains(name);
    let failed = past.failed_fencing(name).filter(|it| is_due && it.action == "on")?;
    if failed.is_postponed() {
        let problem = Problem::new(Severity::Error, format!("{name} is not unfenced yet"))
            .because(&format!("{}; no service starts there", failed.detail))
            .advised("wait: the cluster then continues by itself");
        return Some(Problem { latest: Some(failed.at), ..problem });
    }
    let detail = if failed.detail.is_empty() { "its fence device fails" } else { &failed.detail };
    let problem = Problem::new(Severity::Error, format!("{name} could not be unfenced"))
        .because(&format!("{detail}; no service that needs its storage starts there"))
        .advised("repair its fence device. The cluster tries again by itself");
    Some(Problem { latest: Some(failed.at), ..problem })
}

/// Whether a node is a remote machine that is not online, because its connection has failed or it was shut down.
pub(super) fn is_missing_remote(seen: &Seen<'_>, name: &str) -> bool {
    let state = &seen.cluster.state;
    let has_failed =
        || seen.explainer.remembered_failures().any(|failure| failure.resource == name);
    state.nodes.iter().zip(state.node_states.iter()).any(|(node, now)| {
        (node.name == name && node.kind == NodeKind::Remote && !now.online)
            && (now.shutdown || has_failed())
    })
}

/// A list of the services that may still run on a node which is offline, if there are any.
fn left_on(seen: &Seen<'_>, name: &str) -> Option<String> {
    let mut left = services_on(seen, name);
    if left.is_empty() {
        let here = left_behind::all(seen.cib).into_iter().filter(|left| left.node == name);
        left.extend(here.map(|left| left.service.to_owned()));
    }
    (!left.is_empty()).then(|| listed(&left))
}

/// A node that is away: it was shut down, or it was fenced and has not come back.
fn absent(seen: &Seen<'_>, name: &str, past: &Past) -> Problem {
    let start = |problem: Problem| {
        problem
            .helped_by("systemctl start lockstep")
            .advised(format!("to bring it back, on {name}:"))
    };
    if status::is_expected(seen.cib, name) && !seen.cluster.config.options.fencing_enabled {
        let problem = Problem::new(Severity::Warning, format!("{name} was lost"));
        return start(problem.because("fencing is disabled, so its services may still run there"));
    }
    // A node that left in order keeps its history; fencing deletes it.
    let latest = past.fencings_of(name).next_back();
    let Some(fencing) = latest.filter(|_| !status::has_history(seen.cib, name)) else {
        let left = left_on(seen, name).map(|left| format!(", and may still run {left}"));
        // The wait for a watchdog does not tell whether the node has stopped, or was reset.
        if let Some(left) = left.as_ref().filter(|_| past.failed_fencing(name).is_some()) {
            return Problem::new(Severity::Warning, format!("{name} is offline"))
                .continued(left)
                .helped_by(CommandLine::new("lockstep node confirm-down").arg(name))
                .advised(format!("start Lockstep there; or, if {name} is certainly off:"));
        }
        // Nothing would notice the end of those services. The maintenance mode has a warning of its own.
        let is_blind = left.is_some() && !seen.cluster.config.options.maintenance_mode;
        let severity = if is_blind { Severity::Warning } else { Severity::Notice };
        let problem = Problem::new(severity, format!("{name} is shut down"))
            .continued(left.as_deref().unwrap_or_default());
        let confirmation = CommandLine::new("lockstep node confirm-down").arg(name);
        if past.removed.contains(name) {
            return problem
                .helped_by(confirmation)
                .advised("it was removed, and cannot come back. Switch it off, and then:");
        }
        if left.is_none() {
            return start(problem);
        }
        return start(problem).advised(format!(
            "if it is certainly off, `{confirmation}` lets its services start elsewhere. To bring it back, on {name}:"
        ));
    };
    let by = fencing.device().map_or_else(String::new, |device| format!(" by {device}"));
    let text = match past.cause_of(fencing) {
        Some(FencingCause::Lost) => {
            format!("{name} was lost, was fenced{by}, and has not come back")
        }
        Some(FencingCause::Failed { resource, task, said }) => {
            let said = said.map_or_else(String::new, |said| format!(" ({said})"));
            let what = failed(&task);
            format!(
                "{name} was fenced{by} because {resource} {what} there{said}, and has not come back"
            )
        }
        Some(FencingCause::Requested) => {
            format!("{name} was fenced{by} on request, and has not come back")
        }
        None => format!("{name} was fenced{by}, and has not come back"),
    };
    let mut problem = start(Problem::new(Severity::Warning, text));
    if past.had_bad_disk(fencing) {
        problem = problem.continued("; its disk had refused writes, and needs a repair first");
    }
    let left_off = left_off(fencing);
    if let Some(devices) = &left_off {
        problem = problem.continued(&format!("; {devices} did not switch it on again"));
    }
    // The cluster does not learn the result of an `on` in the background.
    let unless_on =
        if fencing.action == "off" || left_off.is_some() { "" } else { " if it is off" };
    problem =
        problem.advised(format!("to bring it back, switch {name} on{unless_on}. Then, there:"));
    if let Some(resource) = past.promoted_before(fencing) {
        problem = problem.advised(format!(
            "{resource} was promoted there, so its data may need a repair first. To bring the node back, on {name}:"
        ));
    }
    Problem { since: Some(fencing.at), ..problem }
}

/// Why a node has to be fenced; `reason` is what the engine says.
fn why_unclean(seen: &Seen<'_>, node: &NodeExplanation, reason: &str) -> String {
    if status::has_left_in_order(seen.cib, &node.node) {
        return format!("it may have left {} running", listed(&services_on(seen, &node.node)));
    }
    if status::is_unseen(seen.cib, &node.node) {
        return "it was not seen since the cluster started".to_owned();
    }
    if status::member_since(seen.cib, &node.node).is_none() {
        return "it was lost".to_owned();
    }
    let failures = seen.explainer.remembered_failures();
    let here = failures.filter(|failure| failure.node == node.node);
    let Some(decisive) = here.max_by_key(|failure| (failure.task == "stop", failure.at)) else {
        return reason.to_owned();
    };
    let said = decisive.said.map_or_else(String::new, |said| format!(" ({said})"));
    format!("{} {} there{said}", decisive.resource, failed(&decisive.task))
}

/// A lost node on which services may still run.
fn unfenced(seen: &Seen<'_>, node: &NodeExplanation, reason: &str, past: &Past) -> Problem {
    let name = &node.node;
    let cannot =
        node.facts.iter().find(|why| matches!(why, Why::Node(NodeFact::CannotFence { .. })));
    let failed = past.failed_fencing(name);
    // A node that is still a member may go on serving.
    let is_member = status::member_since(seen.cib, name).is_some();
    let problem = Problem::new(Severity::Error, format!("{name} may still run services"));
    let text = match (cannot, failed) {
        (Some(why), _) => format!("{reason}; {}", why.text()),
        (None, Some(failed)) if failed.detail.is_empty() => format!("{reason}; fencing failed"),
        (None, Some(failed)) => format!("{reason}; fencing failed: {}", failed.detail),
        (None, None) => {
            let affects = if is_member { Vec::new() } else { served_only_by(seen, name) };
            return Problem {
                affects,
                ..problem.because(&format!("{reason}; it is being fenced"))
            };
        }
    };
    let mut agents = seen.cluster.state.resources.iter().filter_map(|it| it.agent());
    let repair = if agents.any(|it| it.class == "stonith") {
        "repair its fence device"
    } else {
        "add a fence device"
    };
    let problem = problem
        .because(&text)
        .helped_by(CommandLine::new("lockstep node confirm-down").arg(name))
        .advised(format!("{repair}; or start Lockstep there, or repair the network; or, if {name} is certainly off:"));
    let problem = Problem { latest: failed.map(|failed| failed.at), ..problem };
    if is_member {
        let here = seen.explainer.remembered_failures().filter(|failure| failure.node == *name);
        let mut failed = BTreeSet::from_iter(here.map(|failure| failure.resource));
        if failed.is_empty() {
            return problem;
        }
        // No other problem names the failures on such a node.
        failed.retain(|resource| failures::running(seen, resource).is_empty());
        return Problem { affects: failed.into_iter().collect(), ..problem }
            .helped_by(CommandLine::new("lockstep resource cleanup --node").arg(name))
            .advised(format!("{repair}; or fix the failure on {name}, and then:"));
    }
    let cause = Some(format!("{name} is not fenced"));
    Problem { affects: served_only_by(seen, name), cause, ..problem }
}

/// The services that are active on a node.
fn services_on(seen: &Seen<'_>, node: &str) -> Vec<String> {
    let state = &seen.cluster.state;
    let here = state.resources.enumerate().filter(|(id, resource)| {
        let mut active_on = state.resource_states[*id].active_on.iter();
        resource.agent().is_some() && active_on.any(|on| state.nodes[*on].name == node)
    });
    here.map(|(_, resource)| resource.config_id.clone()).collect()
}

/// The services that a node has, and no other: the promoted instance, or else the only one.
fn served_only_by(seen: &Seen<'_>, node: &str) -> Vec<String> {
    let state = &seen.cluster.state;
    // For each service: whether its best instance is promoted, and whether one as good is elsewhere.
    let mut best: BTreeMap<&str, (bool, bool)> = BTreeMap::new();
    for (id, resource) in state.resources.enumerate().filter(|(_, one)| one.agent().is_some()) {
        let observed = &state.resource_states[id];
        for on in &observed.active_on {
            let instance = (observed.role == Role::Promoted, state.nodes[*on].name != node);
            let known = best.entry(&resource.config_id).or_insert(instance);
            *known = instance.max(*known);
        }
    }
    best.into_iter().filter(|(_, (_, elsewhere))| !elsewhere).map(|(id, _)| id.to_owned()).collect()
}
