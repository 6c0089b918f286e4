//! Failures that have not been cleaned up: what failed, and what became of it.

use std::collections::BTreeMap;

use lockstep_engine::Severity;
use lockstep_engine::config::Role;
use lockstep_engine::explain::Failure;
use lockstep_engine::id::ResourceId;
use lockstep_model::cluster::nodes::cure_policy::CurePolicy;
use lockstep_model::cluster::{attributes, base_name, failures, status};
use lockstep_model::command_line::CommandLine;

use super::causes::log_of;
use super::primaries::Vacancy;
use super::{Overview, Past, Problem, Seen, causes, down, failed, listed};

/// Fail counts from here on mean that the resource never returns by itself.
const INFINITY: u64 = 1_000_000;
/// Number of failures from which on it is worth saying how many may follow.
const MANY: u64 = 2;

/// Adds one problem for each resource with failures, unless it is down because of them.
pub(super) fn add(seen: &Seen<'_>, past: &Past, vacancies: &[Vacancy], overview: &mut Overview) {
    let mut by_resource: BTreeMap<String, Vec<Failure>> = BTreeMap::new();
    // A node that has to be fenced because of a failure is a problem that names it.
    let state = &seen.cluster.state;
    let is_unclean = |name: &str| {
        let mut nodes = state.nodes.enumerate().filter(|(_, node)| node.name == name);
        nodes.any(|(id, _)| state.node_states[id].unclean)
    };
    let all = seen.explainer.remembered_failures();
    for failure in all.filter(|failure| !is_unclean(&failure.node)) {
        by_resource.entry(failure.resource.clone()).or_default().push(failure);
    }
    for (name, mut all) in by_resource {
        // What blocks an instance matters more than what was recovered since.
        all.sort_by_key(|failure| (state.resource_states[failure.of].blocked, failure.at));
        if let Some(latest) = all.pop() {
            let at = latest.at;
            if overview.down.contains_key(&name) {
                // The reason is there already.
                let causes = overview.problems.iter_mut();
                for cause in causes.filter(|cause| cause.affects.first() == Some(&name)) {
                    cause.latest = cause.latest.max(at);
                }
                continue;
            }
            all.push(latest);
            let problem = described(seen, past, vacancies, &name, &all);
            if !problem.affects.is_empty() {
                overview.down.insert(name, problem.reason().to_owned());
            }
            overview.problems.push(problem);
        }
    }
}

/// The problem of a resource with these failures. The last one counts most.
fn described(
    seen: &Seen<'_>,
    past: &Past,
    vacancies: &[Vacancy],
    name: &str,
    all: &[Failure],
) -> Problem {
    let Some(latest) = all.last() else {
        return Problem::new(Severity::Warning, format!("{name} failed")).of(name);
    };
    let mut nodes: Vec<String> = Vec::new();
    // The sentence names one operation, so it names only the nodes on which that one failed.
    let is_probe = |failure: &Failure| failure.key.ends_with("_monitor_0");
    let alike =
        all.iter().filter(|one| one.task == latest.task && is_probe(one) == is_probe(latest));
    for failure in alike.clone() {
        if !nodes.contains(&failure.node) {
            nodes.push(failure.node.clone());
        }
    }
    let blocked = all.iter().any(|one| seen.cluster.state.resource_states[one.of].blocked);
    let count = counted(seen, name, &nodes).max(alike.count() as u64);
    let times = match count {
        INFINITY.. | 0 | 1 => String::new(),
        _ => format!(" {count} times"),
    };
    let on = listed(&nodes);
    let what = match latest.task.as_str() {
        "monitor" if is_probe(latest) => format!("could not be checked on {on}"),
        task => format!("{}{times} on {on}", failed(task)),
    };
    let running = running(seen, name);
    // An operator who unmanages a resource knows that. A lost ticket does it unasked.
    let is_frozen = seen.decided.constraints.frozen.contains(&latest.of)
        && seen.cluster.state.resource_states[latest.of].failed;
    let (severity, outcome) = if blocked {
        (Severity::Error, ", and is left alone until that is cleaned up".to_owned())
    } else if is_frozen {
        (Severity::Error, ", and is not recovered without its ticket".to_owned())
    } else if vacancies.iter().any(|vacancy| vacancy.primitives.contains(name)) {
        (Severity::Error, ", and has no primary".to_owned())
    } else if is_probe(latest) && running.is_empty() && will_run(seen, name) {
        // A probe that hangs may be repeated for ever.
        (Severity::Error, ", and is not known to run".to_owned())
    } else {
        (Severity::Warning, outcome(seen, latest, &nodes, &running))
    };
    let is_down = (blocked || is_frozen) && running.is_empty();
    let affects = is_down.then(|| name.to_owned()).into_iter().collect();
    let mut why = match &latest.said {
        Some(said) => said.clone(),
        None => format!("its {} {}", latest.task, latest.ended),
    };
    if !blocked && (MANY..INFINITY).contains(&count) {
        why += &left(seen, latest.of, name, &latest.node);
    }
    let state = &seen.cluster.state;
    let mut leaving = state.nodes.enumerate().filter(|(id, _)| state.node_states[*id].shutdown);
    if blocked && leaving.any(|(_, node)| node.name == latest.node) {
        why += &format!("; the shutdown of {} waits for it", latest.node);
    }
    let since = match count {
        1 => latest.at,
        _ => past.first_failure(&latest.key, &latest.node, counted_on(seen, name, &latest.node)),
    };
    let problem = Problem::new(severity, format!("{name} {what}{outcome}")).because(&why);
    let has_left = !running.is_empty() && nodes.iter().any(|node| !running.contains(node));
    let then = if has_left {
        ". This may then move it back, and restart what depends on it"
    } else {
        ", then"
    };
    let problem = if is_frozen && !blocked {
        causes::undone(seen, name, problem.of(name))
    } else {
        let advice = format!("see `{}`, fix the cause{then}:", log_of(name));
        problem
            .of(name)
            .helped_by(CommandLine::new("lockstep resource cleanup").arg(name))
            .advised(advice)
    };
    Problem { nodes, affects, since, latest: latest.at, ..problem }
}

/// The nodes on which a resource runs without a failure.
pub(super) fn running(seen: &Seen<'_>, name: &str) -> Vec<String> {
    let state = &seen.cluster.state;
    let instances = state.resources.enumerate().filter(|(_, resource)| resource.config_id == name);
    let observed = instances.map(|(id, _)| &state.resource_states[id]);
    let healthy = observed.filter(|observed| !observed.failed && observed.role > Role::Stopped);
    let nodes = healthy.flat_map(|observed| &observed.active_on);
    nodes.map(|on| state.nodes[*on].name.clone()).collect()
}

/// Whether the last start on the node of a failure is older than the failure.
fn has_kept_running(seen: &Seen<'_>, failure: &Failure) -> bool {
    let cib = seen.cib;
    let history = status::resource_history(cib, &failure.node, &failure.resource);
    let mut entries = history.into_iter().flat_map(|history| cib.children(history));
    let start = entries.find(|entry| cib.attr(*entry, "operation") == Some("start"));
    let started = start.and_then(|start| cib.attr(start, "last-rc-change")?.parse::<i64>().ok());
    started.zip(failure.at).is_some_and(|(started, failed)| started < failed)
}

/// What the cluster did after the failure.
fn outcome(seen: &Seen<'_>, latest: &Failure, failed_on: &[String], running: &[String]) -> String {
    let name = latest.resource.as_str();
    if failed_on.iter().all(|node| running.contains(node)) {
        let what = if has_kept_running(seen, latest) { "still runs" } else { "was restarted" };
        return format!(" and {what} there");
    }
    if !running.is_empty() {
        return format!(", and runs on {}", listed(running));
    }
    let state = &seen.cluster.state;
    // A guest is only recovered together with its machine.
    let is_stranded =
        state.resources[latest.of].launcher.is_some_and(|it| !state.resource_states[it].managed);
    if will_run(seen, name) && !is_stranded {
        ", and is being recovered".to_owned()
    } else {
        String::new()
    }
}

fn will_run(seen: &Seen<'_>, name: &str) -> bool {
    let mut instances = seen.cluster.state.resources.enumerate();
    instances.any(|(id, it)| it.config_id == name && down::role_then(seen, id) != Role::Stopped)
}

/// Number of failures of a resource on these nodes since the last cleanup.
fn counted(seen: &Seen<'_>, name: &str, nodes: &[String]) -> u64 {
    nodes.iter().map(|node| counted_on(seen, name, node)).max().unwrap_or(0)
}

fn counted_on(seen: &Seen<'_>, name: &str, node: &str) -> u64 {
    fail_count(seen, name, node, |attribute| {
        ![failures::TOP_UP, failures::UNFIT].iter().any(|it| attribute.ends_with(it))
    })
}

fn fail_count(seen: &Seen<'_>, name: &str, node: &str, counts: fn(&str) -> bool) -> u64 {
    let pairs = attributes::transient_pairs(seen.cib, node).into_iter();
    let counts =
        pairs.filter(|(attribute, _)| counts(attribute)).filter_map(|(attribute, value)| {
            let of = failures::resource_of(attribute)
                .filter(|_| attribute.starts_with("fail-count-"))?;
            let count = if value == "INFINITY" { INFINITY } else { value.parse().ok()? };
            (base_name(of) == name).then_some(count)
        });
    counts.fold(0, u64::saturating_add)
}

/// How many more failures a resource may have before it has to leave its node.
fn left(seen: &Seen<'_>, of: ResourceId, name: &str, node: &str) -> String {
    let threshold = seen.cluster.state.resources[of].meta.migration_threshold;
    let threshold = u64::try_from(threshold).unwrap_or(0);
    if threshold == 0 || threshold >= INFINITY {
        return "; it is restarted there each time, because migration-threshold sets no limit"
            .to_owned();
    }
    let correction = format!("fail-count-{name}#{}", failures::CORRECTION);
    let is_corrected = attributes::transient(seen.cib, node, &correction).is_some();
    match threshold.saturating_sub(counted_on(seen, name, node)) {
        _ if CurePolicy::of(seen.cib) == CurePolicy::Warn && is_corrected => {
            "; it is restarted there, because of cure-policy=warn".to_owned()
        }
        _ if is_corrected => "; it has found no better node".to_owned(),
        0 => format!("; it has reached migration-threshold={threshold}"),
        _ if fail_count(seen, name, node, |_| true) >= threshold => format!("; it avoids {node}"),
        1 => format!("; after 1 more failure it leaves {node} (migration-threshold={threshold})"),
        more => {
            format!(
                "; after {more} more failures it leaves {node} (migration-threshold={threshold})"
            )
        }
    }
}
