//! Problems of nodes: lost and fenced ones, and ones that run no resources.

use lockstep_engine::Severity;
use lockstep_engine::explain::{NodeExplanation, NodeFact, Why};

use super::{Overview, Past, Problem, Seen, failed};
use crate::model::cluster::fencing_cause::FencingCause;
use crate::model::cluster::fencings::FencingRecord;
use crate::model::cluster::status;

/// Two fencings of a node within this time, in seconds, may be part of a loop.
const LOOP_S: i64 = 60 * 60;

pub(super) fn add(seen: &Seen<'_>, past: &Past, overview: &mut Overview) {
    for id in seen.explainer.all_nodes() {
        let node = seen.explainer.node(id);
        if let Some(problem) = about(seen, &node, past) {
            overview.problems.push(problem.at(&node.node));
        }
    }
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
        return Some(unfenced(node, &why_unclean(seen, node, reason), past));
    }
    if let Some(problem) = fenced_repeatedly(seen, node, past) {
        return Some(problem);
    }
    let name = &node.node;
    // A remote node or a guest is missing if its connection does not run, and that is a resource.
    let is_member = node.kind == "cluster node";
    facts().find_map(|fact| match fact {
        NodeFact::StandbyAfter { .. } => Some(
            Problem::new(Severity::Warning, format!("{name} runs nothing"))
                .because("a service failed there (on-fail=standby)")
                .helped_by(format!("lockstep resource cleanup --node {name}"))
                .advised("fix the cause, then:"),
        ),
        NodeFact::Standby => Some(
            Problem::new(Severity::Notice, format!("{name} is in standby"))
                .helped_by(format!("lockstep node online {name}")),
        ),
        NodeFact::Maintenance => Some(
            Problem::new(Severity::Notice, format!("{name} is in maintenance"))
                .because("nothing is started, stopped or watched there")
                .helped_by(format!("lockstep node ready {name}")),
        ),
        NodeFact::Offline if is_member => Some(absent(seen, name, past)),
        NodeFact::NeverSeen if is_member => Some(
            Problem::new(Severity::Warning, format!("{name} has never joined the cluster"))
                .helped_by("lockstep cluster token")
                .advised("it is configured. This shows how a machine joins:"),
        ),
        _ => None,
    })
}

/// A node that is away: it was shut down, or it was fenced and has not come back.
fn absent(seen: &Seen<'_>, name: &str, past: &Past) -> Problem {
    let start = |problem: Problem| {
        problem
            .helped_by("systemctl start lockstep")
            .advised(format!("to bring it back, on {name}:"))
    };
    // A node that left in order keeps its history; fencing deletes it.
    let latest = past.fencings_of(name).next_back();
    let Some(fencing) = latest.filter(|_| !status::has_history(seen.cib, name)) else {
        return start(Problem::new(Severity::Notice, format!("{name} is shut down")));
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
    let problem = start(Problem::new(Severity::Warning, text));
    Problem { since: Some(fencing.at), ..problem }
}

/// A node that is fenced whenever it returns.
fn fenced_repeatedly(seen: &Seen<'_>, node: &NodeExplanation, past: &Past) -> Option<Problem> {
    let name = &node.node;
    let mut latest: Option<&FencingRecord> = None;
    let (mut count, mut since, mut longest_s) = (0, 0, 0);
    for fencing in past.fencings_of(name).rev().filter(|one| one.is_off()) {
        let gap_s = latest.map_or(0, |_| since - fencing.at);
        if gap_s > LOOP_S {
            break;
        }
        longest_s = longest_s.max(gap_s);
        since = fencing.at;
        count += 1;
        latest = latest.or(Some(fencing));
    }
    let latest = latest.filter(|_| count > 1)?;
    // It has been back for longer than it lasted before.
    let joined = status::member_since(seen.cib, name);
    if joined.is_some_and(|joined| past.now - joined > longest_s) {
        return None;
    }
    let cause = past.cause_of(latest);
    let is_loop = match &cause {
        Some(FencingCause::Failed { .. }) => true,
        Some(FencingCause::Requested) => false,
        Some(FencingCause::Lost) | None => count > 2,
    };
    if !is_loop {
        return None;
    }
    let text = format!("{name} was fenced {count} times in {}", duration(latest.at - since));
    let problem = Problem::new(Severity::Error, text);
    let problem = match cause {
        Some(FencingCause::Failed { resource, task, said }) => {
            let said = said.map_or_else(String::new, |said| format!(": {said}"));
            problem.continued(&format!(", because {resource} {} there{said}", failed(&task)))
        }
        _ => problem.continued(", because it was lost each time"),
    };
    let problem = problem
        .helped_by("systemctl disable --now lockstep")
        .advised(format!("on {name}, do this, fix the cause, and enable it again:"));
    Some(Problem { since: Some(since), latest: Some(latest.at), ..problem })
}

/// A length of time in its largest unit.
fn duration(seconds: i64) -> String {
    let (count, unit) = match seconds {
        ..120 => (seconds.max(1), "second"),
        120..7200 => (seconds / 60, "minute"),
        _ => (seconds / 3600, "hour"),
    };
    let plural = if count == 1 { "" } else { "s" };
    format!("{count} {unit}{plural}")
}

/// Why a node has to be fenced; `reason` is what the engine says.
fn why_unclean(seen: &Seen<'_>, node: &NodeExplanation, reason: &str) -> String {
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
fn unfenced(node: &NodeExplanation, reason: &str, past: &Past) -> Problem {
    let name = &node.node;
    let cannot =
        node.facts.iter().find(|why| matches!(why, Why::Node(NodeFact::CannotFence { .. })));
    let latest = past.fencings_of(name).next_back();
    let failed = latest.filter(|fencing| !fencing.succeeded);
    let problem = Problem::new(Severity::Error, format!("{name} may still run services"));
    let text = match (cannot, failed) {
        (Some(why), _) => format!("{reason}; {}", why.text()),
        (None, Some(failed)) => format!("{reason}; fencing failed: {}", failed.detail),
        (None, None) => return problem.because(&format!("{reason}; it is being fenced")),
    };
    let problem = problem
        .because(&text)
        .helped_by(format!("lockstep node confirm-down {name}"))
        .advised(format!("repair its fence device; or, if {name} is certainly off:"));
    // They are not recovered before it is fenced.
    let affects = node.running.clone();
    Problem { affects, latest: failed.map(|failed| failed.at), ..problem }
}
