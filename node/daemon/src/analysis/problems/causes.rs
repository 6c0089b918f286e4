//! Problems of resources that are down: one for each cause, with everything that it takes down.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::Severity;
use lockstep_engine::config::Role;
use lockstep_engine::explain::{OrderLoop, Remedy, ResourceFact, Why};
use lockstep_engine::time::Timestamp;
use lockstep_model::command_line::CommandLine;

use super::down::{self, Cause, CauseKind, Down, How, Reason};
use super::drbd::Guard;
use super::{Overview, Problem, Seen, capacity, listed, nodes, replicas};

/// Number of reasons that are given why nodes cannot have a resource; `explain` gives all.
const REASONS_SHOWN: usize = 2;

/// A command that says too little: what to edit is in the explanation.
const EDIT: &str = "lockstep config edit";

/// Adds the problems of all resources that are down.
pub(super) fn add(seen: &Seen<'_>, now: Timestamp, overview: &mut Overview) {
    let mut all = down::all(seen);
    // The connection to a node that is off is a problem of that node. It starts when the node is back.
    all.retain(|down| is_failure(&down.cause) || !nodes::is_missing_remote(seen, &down.name));
    let mut by_cause: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for (at, first) in first_causes(&behind(seen, &all)).into_iter().enumerate() {
        by_cause.entry(first).or_default().push(at);
    }
    let guards = BTreeMap::from_iter(Guard::blocking(seen));
    for (first, affected) in by_cause {
        let affected: Vec<&Down> = affected.iter().filter_map(|at| all.get(*at)).collect();
        let Some(one) = all.get(first) else {
            continue;
        };
        if down::awaits_first_promotion(seen, one) {
            let waiting = affected.iter().flat_map(|down| &down.primitives);
            overview.starting.extend(waiting.cloned());
            continue;
        }
        let guard = guards.get(one.name.as_str()).filter(|_| one.how == How::NotPromoted);
        let mut problem = guard.map_or_else(|| described(seen, one), Guard::outage);
        if guard.is_none()
            && let Some(Remedy { purpose, command }) = score_by_hand(seen, now, one)
        {
            problem = problem
                .advised(as_advice(&purpose))
                .helped_by(CommandLine::already_quoted(command));
        }
        // After a failure, the advice to fix its cause matters more than the command.
        problem.has_untried_remedy = one.how == How::Stopped && !is_failure(&one.cause);
        if problem.has_untried_remedy
            && let Some(helped) = capacity::helped(seen, &one.name, &problem)
        {
            problem = Problem { has_untried_remedy: false, ..helped };
        }
        if capacity::is_lacking(seen, &one.name) {
            overview.lacking_room.extend(one.primitives.iter().cloned());
        }
        let stopped = affected.iter().filter(|down| down.how == How::Stopped);
        problem.affects = stopped.map(|down| down.name.clone()).collect();
        for down in &affected {
            let why = match &down.cause {
                Cause::Needs { dependence, .. } if !std::ptr::eq(*down, one) => {
                    format!("{dependence}, which does not run")
                }
                _ => problem.reason().to_owned(),
            };
            let each = down.primitives.iter().map(|primitive| (primitive.clone(), why.clone()));
            overview.down.extend(each);
        }
        overview.problems.push(problem);
    }
}

/// The remedy of a clone that only its promotion scores keep from having a primary.
fn score_by_hand(seen: &Seen<'_>, now: Timestamp, down: &Down) -> Option<Remedy> {
    let id = seen.explainer.find_resource(&down.name).ok();
    let id = id.filter(|_| down.how == How::NotPromoted)?;
    replicas::remedy(seen.cib, seen.cluster, id, now)
}

/// Whether a resource has not been stopped yet, and works on a node that is there.
fn still_runs(seen: &Seen<'_>, down: &Down) -> bool {
    let state = &seen.cluster.state;
    let parts =
        seen.explainer.find_resource(&down.name).into_iter().flat_map(|id| down::parts(seen, id));
    let working = parts.map(|id| &state.resource_states[id]).filter(|one| !one.failed);
    working.flat_map(|one| &one.active_on).any(|node| state.node_states[*node].online)
}

fn is_failure(cause: &Cause) -> bool {
    matches!(cause, Cause::Own(reasons) if reasons.iter().any(|one| one.kind == CauseKind::Failure))
}

/// For each resource, the position of the one whose cause takes it down, too.
fn first_causes(next: &[Option<usize>]) -> Vec<usize> {
    let mut first: Vec<Option<usize>> = vec![None; next.len()];
    let mut is_visited = vec![false; next.len()];
    for start in 0..next.len() {
        let (mut path, mut now) = (Vec::new(), start);
        let found = loop {
            if let Some(known) = first[now] {
                break known;
            }
            if std::mem::replace(&mut is_visited[now], true) {
                // Resources that need each other: the first one stands for all.
                let circle = path.iter().copied().skip_while(|at| *at != now);
                break circle.min().unwrap_or(now);
            }
            path.push(now);
            match next[now] {
                Some(behind) => now = behind,
                None => break now,
            }
        };
        path.into_iter().for_each(|at| first[at] = Some(found));
    }
    first.into_iter().flatten().collect()
}

/// For each resource, the position of the one that is directly behind its cause, or stands for it.
fn behind(seen: &Seen<'_>, all: &[Down]) -> Vec<Option<usize>> {
    let mut by_name: BTreeMap<&str, usize> = BTreeMap::new();
    let mut by_loop: BTreeMap<BTreeSet<&str>, usize> = BTreeMap::new();
    for (at, down) in all.iter().enumerate() {
        for name in std::iter::once(&down.name).chain(&down.primitives) {
            by_name.entry(name).or_insert(at);
        }
        if let Cause::Loop(one) = &down.cause {
            let first = by_loop.entry(members(one)).or_insert(at);
            if one.steps.first().is_some_and(|step| step.resource == down.name) {
                *first = at;
            }
        }
    }
    let without_node = all.iter().position(|down| matches!(down.cause, Cause::NoNode));
    let next = all.iter().map(|down| match &down.cause {
        Cause::Needs { resource, .. } => find(seen, &by_name, resource),
        Cause::Loop(one) => by_loop.get(&members(one)).copied(),
        Cause::NoNode => without_node,
        Cause::Own(_) => None,
    });
    next.collect()
}

fn members(one: &OrderLoop) -> BTreeSet<&str> {
    one.steps.iter().map(|step| step.resource.as_str()).collect()
}

/// The first resource that is down and is the named one, a part of it, or contains it.
fn find(seen: &Seen<'_>, down: &BTreeMap<&str, usize>, name: &str) -> Option<usize> {
    down.get(name).copied().or_else(|| {
        let inside = down::parts(seen, seen.explainer.find_resource(name).ok()?).into_iter();
        let names = inside.map(|id| seen.cluster.state.resources[id].config_id.as_str());
        names.filter_map(|name| down.get(name).copied()).min()
    })
}

/// The problem of a resource whose cause is no other resource that is down.
fn described(seen: &Seen<'_>, down: &Down) -> Problem {
    let name = &down.name;
    let headline = match down.how {
        How::Stopped if still_runs(seen, down) => format!("{name} is going down"),
        How::Stopped => format!("{name} is down"),
        How::NotPromoted => format!("{name} has nothing promoted"),
    };
    let problem = Problem::new(Severity::Error, headline).of(name);
    match &down.cause {
        Cause::NoNode => Problem::new(Severity::Error, "Nothing can run")
            .because("no node is available")
            .helped_by("lockstep node list")
            .advised("this shows why:"),
        Cause::Loop(one) => {
            let constraints: BTreeSet<&str> = one.constraints().into_iter().collect();
            let mut ids = one.constraints().into_iter();
            let problem = problem.because(&one.text());
            match (ids.next(), constraints.len()) {
                (None, _) => undone(seen, name, problem),
                (Some(only), 1) => {
                    problem.helped_by(CommandLine::new("lockstep constraint delete").arg(only))
                }
                (Some(first), _) => problem
                    .helped_by(CommandLine::new("lockstep constraint delete").arg(first))
                    .advised(format!("delete one of {}, for example:", constraints_of(one))),
            }
        }
        Cause::Needs { resource, dependence } => match disabled(seen, resource) {
            Some(disabled) => problem
                .because(&format!("{dependence}, which is disabled"))
                .helped_by(CommandLine::new("lockstep resource enable").arg(disabled)),
            None => problem
                .because(&format!("{dependence}, which does not run"))
                .helped_by(explains(resource)),
        },
        Cause::Own(reasons) => {
            let problem =
                if reasons.is_empty() { problem } else { problem.because(&together(reasons)) };
            let nodes = reasons.iter().flat_map(|reason| reason.nodes.iter().cloned());
            let problem = Problem { nodes: nodes.collect(), ..problem };
            let has = |kind| reasons.iter().any(|reason| reason.kind == kind);
            if has(CauseKind::Failure) {
                problem
                    .helped_by(CommandLine::new("lockstep resource cleanup").arg(name))
                    .advised(format!("see `{}`, fix the cause, then:", log_of(name)))
            } else if has(CauseKind::Ban) {
                problem.helped_by(CommandLine::new("lockstep resource clear").arg(name))
            } else if has(CauseKind::NoScore) {
                problem
                    .helped_by(CommandLine::new("lockstep resource refresh").arg(name))
                    .advised("if the data is ready, restart the resource, or first let the agent look again:")
            } else {
                undone(seen, name, problem)
            }
        }
    }
}

/// The command that shows the failures of a resource.
pub(super) fn log_of(name: &str) -> CommandLine {
    CommandLine::new("lockstep resource log").arg(name)
}

fn explains(name: &str) -> CommandLine {
    CommandLine::new("lockstep explain -L").arg(name)
}

/// Adds the command that undoes the cause; or if there is none, the one that explains it in full.
pub(super) fn undone(seen: &Seen<'_>, name: &str, problem: Problem) -> Problem {
    let found = seen.explainer.find_resource(name).ok().filter(|_| seen.is_live);
    let remedies = found.map(|id| seen.explainer.resource(id, None).remedies);
    match remedies.into_iter().flatten().find(|remedy| remedy.command != EDIT) {
        Some(Remedy { purpose, command }) => {
            problem.helped_by(CommandLine::already_quoted(command)).advised(as_advice(&purpose))
        }
        None => problem.helped_by(explains(name)),
    }
}

/// The purpose of a command as its introduction: `lift the ban:`.
pub(crate) fn as_advice(purpose: &str) -> String {
    let (first, rest) = purpose.split_at(purpose.chars().next().map_or(0, char::len_utf8));
    format!("{}{rest}:", first.to_lowercase())
}

fn constraints_of(one: &OrderLoop) -> String {
    let mut ids: Vec<String> = Vec::new();
    for id in one.constraints() {
        if ids.iter().all(|known| known != id) {
            ids.push(id.to_owned());
        }
    }
    listed(&ids)
}

/// The resource to enable, so that the named one can run; `None` if it is not disabled.
fn disabled(seen: &Seen<'_>, name: &str) -> Option<String> {
    let id = seen.explainer.find_resource(name).ok()?;
    let parts = down::parts(seen, id);
    let one = parts.into_iter().find(|id| down::is_disabled(seen, *id))?;
    let explained = seen.explainer.resource(one, None);
    let outermost = explained.facts.into_iter().find_map(|fact| match fact {
        Why::Resource(ResourceFact::TargetRole { role: Role::Stopped, of }) => of,
        _ => None,
    });
    Some(outermost.unwrap_or_else(|| seen.cluster.state.resources[one].config_id.clone()))
}

/// Reasons in one sentence: `its start failed on n1 and n2: mount failed`.
fn together(reasons: &[Reason]) -> String {
    if let [first, others @ ..] = reasons
        && !others.is_empty()
        && others.iter().all(|other| other.text == first.text)
    {
        // The agent may name the node in what it says. One message is enough.
        let nodes = reasons.iter().flat_map(|reason| reason.nodes.iter().cloned()).collect();
        let said = first.said.clone();
        return together(&[Reason { kind: first.kind, text: first.text.clone(), said, nodes }]);
    }
    if let [Reason { kind, text, said, nodes }] = reasons {
        return match kind {
            CauseKind::Ban => "it is banned from every node".to_owned(),
            CauseKind::Failure if !nodes.is_empty() => match said {
                Some(said) => format!("{text} on {}: {said}", listed(nodes)),
                None => format!("{text} on {}", listed(nodes)),
            },
            _ => match said {
                Some(said) => format!("{text}: {said}"),
                None => text.clone(),
            },
        };
    }
    let shown = reasons.iter().take(REASONS_SHOWN).map(|reason| {
        let said = reason.said.as_ref().map_or_else(String::new, |said| format!(" ({said})"));
        format!("{}: {}{said}", reason.nodes.join(", "), reason.text)
    });
    let mut shown: Vec<String> = shown.collect();
    match reasons.iter().skip(REASONS_SHOWN).map(|reason| reason.nodes.len()).sum() {
        0 => {}
        1 => shown.push("and 1 more node".to_owned()),
        more => shown.push(format!("and {more} more nodes")),
    }
    shown.join("; ")
}
