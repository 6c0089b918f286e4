//! Problems of resources that are down: one for each cause, with everything that it takes down.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::Severity;
use lockstep_engine::config::Role;
use lockstep_engine::explain::{OrderLoop, Remedy, ResourceFact, Why};

use super::down::{self, Cause, CauseKind, Down, How, Reason};
use super::{Overview, Problem, Seen, listed};

/// Number of reasons that are given why nodes cannot have a resource; `explain` gives all.
const REASONS_SHOWN: usize = 2;

/// A command that says too little: what to edit is in the explanation.
const EDIT: &str = "lockstep config edit";

/// Adds the problems of all resources that are down.
pub(super) fn add(seen: &Seen<'_>, overview: &mut Overview) {
    let all = down::all(seen);
    let mut by_cause: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for at in 0..all.len() {
        by_cause.entry(first_cause(seen, &all, at)).or_default().push(at);
    }
    for (first, affected) in by_cause {
        let affected: Vec<&Down> = affected.iter().filter_map(|at| all.get(*at)).collect();
        let Some(one) = all.get(first) else {
            continue;
        };
        let mut problem = described(seen, one);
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

/// The position of the resource whose cause takes this one down, too.
fn first_cause(seen: &Seen<'_>, all: &[Down], at: usize) -> usize {
    let mut path = vec![at];
    let mut now = at;
    loop {
        let next = match &all[now].cause {
            Cause::Needs { resource, .. } => find(seen, all, resource),
            Cause::Loop(one) => {
                let same = |other: &Down| matches!(&other.cause, Cause::Loop(other) if members(other) == members(one));
                let begins = |other: &Down| {
                    one.steps.first().is_some_and(|step| step.resource == other.name)
                };
                let first = all.iter().position(|other| same(other) && begins(other));
                first.or_else(|| all.iter().position(same))
            }
            Cause::NoNode => all.iter().position(|other| matches!(other.cause, Cause::NoNode)),
            Cause::Own(_) => None,
        };
        match next {
            // Resources that need each other: the first one stands for all.
            Some(next) if path.contains(&next) => {
                let from = path.iter().position(|known| *known == next).unwrap_or(0);
                return path[from..].iter().copied().min().unwrap_or(next);
            }
            Some(next) => {
                path.push(next);
                now = next;
            }
            None => return now,
        }
    }
}

fn members(one: &OrderLoop) -> BTreeSet<&str> {
    one.steps.iter().map(|step| step.resource.as_str()).collect()
}

/// The first resource that is down and is the named one, a part of it, or contains it.
fn find(seen: &Seen<'_>, all: &[Down], name: &str) -> Option<usize> {
    let named = all.iter().position(|down| down.name == name || down.primitives.contains(name));
    named.or_else(|| {
        let id = seen.explainer.find_resource(name).ok()?;
        let resources = &seen.cluster.state.resources;
        let inside: BTreeSet<&str> =
            down::parts(seen, id).into_iter().map(|id| resources[id].config_id.as_str()).collect();
        all.iter().position(|down| down.primitives.iter().any(|one| inside.contains(one.as_str())))
    })
}

/// The problem of a resource whose cause is no other resource that is down.
fn described(seen: &Seen<'_>, down: &Down) -> Problem {
    let name = &down.name;
    let headline = match down.how {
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
                (Some(only), 1) => problem.helped_by(format!("lockstep constraint delete {only}")),
                (Some(first), _) => problem
                    .helped_by(format!("lockstep constraint delete {first}"))
                    .advised(format!("delete one of {}, for example:", constraints_of(one))),
            }
        }
        Cause::Needs { resource, dependence } => match disabled(seen, resource) {
            Some(disabled) => problem
                .because(&format!("{dependence}, which is disabled"))
                .helped_by(format!("lockstep resource enable {disabled}")),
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
                    .helped_by(format!("lockstep resource cleanup {name}"))
                    .advised(format!("see `lockstep resource log {name}`, fix the cause, then:"))
            } else if has(CauseKind::Ban) {
                problem.helped_by(format!("lockstep resource clear {name}"))
            } else {
                undone(seen, name, problem)
            }
        }
    }
}

fn explains(name: &str) -> String {
    format!("lockstep explain -L {name}")
}

/// Adds the command that undoes the cause; or if there is none, the one that explains it in full.
fn undone(seen: &Seen<'_>, name: &str, problem: Problem) -> Problem {
    let found = seen.explainer.find_resource(name).ok().filter(|_| seen.is_live);
    let remedies = found.map(|id| seen.explainer.resource(id, None).remedies);
    match remedies.into_iter().flatten().find(|remedy| remedy.command != EDIT) {
        Some(Remedy { purpose, command }) => {
            let (first, rest) = purpose.split_at(purpose.chars().next().map_or(0, char::len_utf8));
            problem.helped_by(command).advised(format!("{}{rest}:", first.to_lowercase()))
        }
        None => problem.helped_by(explains(name)),
    }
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
