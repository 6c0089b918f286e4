//! Settings that keep services from running, or may have been forgotten.

use std::collections::BTreeSet;

use lockstep_base::text::{listed, some_of};
use lockstep_engine::config::{Role, Variant};
use lockstep_engine::id::{ActionId, ResourceId};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::task::{Need, Task};
use lockstep_engine::{Severity, places};
use lockstep_model::cluster::fencing::self_fencing::configured_wait_ms;
use lockstep_model::cluster::status;
use lockstep_model::cluster::view::left_behind;
use lockstep_model::command_line::CommandLine;
use lockstep_model::edit::place::Placed;
use lockstep_model::edit::{self, constrain};

use super::{Overview, Problem, Seen, down, failures};

pub(super) fn add(seen: &Seen<'_>, overview: &mut Overview) {
    for mut problem in problems(seen) {
        // Without a fence device, they are down for another reason.
        problem.affects.retain(|name| !overview.down.contains_key(name));
        for name in &problem.affects {
            overview.down.insert(name.clone(), problem.reason().to_owned());
        }
        overview.problems.push(problem);
    }
}

fn problems(seen: &Seen<'_>) -> Vec<Problem> {
    let mut found = cluster_wide(seen);
    found.extend(moves(seen));
    found.extend(deferred_restarts(seen));
    let resources = places::section(seen.cib, &["configuration", "resources"]);
    let elements = resources.into_iter().flat_map(|e| seen.cib.descendants(e));
    for element in elements.filter(|e| edit::is_resource(seen.cib, *e)) {
        let Some(id) = seen.cib.id(element) else {
            continue;
        };
        let option = |name| own_or_default(seen.cib, element, name);
        if option("target-role").and_then(Role::parse) == Some(Role::Stopped) {
            found.push(
                notice(
                    format!("{id} is disabled"),
                    CommandLine::new("lockstep resource enable").arg(id),
                )
                .of(id),
            );
        }
        if option("is-managed").is_some_and(|text| !edit::is_true(text)) {
            let help = CommandLine::new("lockstep resource manage").arg(id);
            found.push(left_alone(seen, id, "is not managed").helped_by(help));
        }
        if option("maintenance").is_some_and(edit::is_true) {
            let help = CommandLine::new("lockstep resource update")
                .arg(id)
                .arg("--option")
                .arg("maintenance=false");
            found.push(left_alone(seen, id, "is in maintenance").helped_by(help));
        }
    }
    found
}

/// The services whose changed parameters only wait for the end of a maintenance.
fn deferred_restarts(seen: &Seen<'_>) -> Option<Problem> {
    let (state, draft) = (&seen.cluster.state, &seen.decided.transition.draft);
    let is_changed = |id: &ActionId| {
        let action = &draft.actions[*id];
        action.task == Task::Start && action.need == Some(Need::DefinitionChanged)
    };
    let waiting = state.resources.enumerate().filter(|(id, _)| {
        !state.resource_states[*id].managed && draft.of(*id).iter().any(is_changed)
    });
    let names = Vec::from_iter(BTreeSet::from_iter(waiting.map(|(_, it)| it.config_id.clone())));
    (!names.is_empty()).then(|| {
        Problem::new(Severity::Notice, format!("A restart of {} is put off", some_of(&names))).because(
            "the parameters have changed. It follows once that is managed again, with what depends on it",
        )
    })
}

/// The option of a resource. A default is shown on the primitives for which nothing else sets it.
fn own_or_default<'c>(cib: &'c Document, resource: ElementId, name: &str) -> Option<&'c str> {
    edit::meta::get(cib, resource, name).or_else(|| {
        let default = edit::defaults::get(cib, name)?;
        let is_unset = |it| edit::meta::get(cib, it, name).is_none();
        (cib.name(resource) == "primitive" && edit::with_parents(cib, resource).all(is_unset))
            .then_some(default)
    })
}

/// A resource that the cluster does not manage. If it does not run, it stays so.
fn left_alone(seen: &Seen<'_>, id: &str, state: &str) -> Problem {
    let found = seen.explainer.find_resource(id).ok();
    let parts = || found.into_iter().flat_map(|found| down::parts(seen, found));
    let affects: Vec<String> = left_down(seen, parts()).into_iter().collect();
    let text = format!("{id} {state}");
    let has_failed = |name: &String| {
        let mut nodes = seen.cluster.state.nodes.iter();
        nodes.any(|node| status::failed_at(seen.cib, &node.name, name).is_some())
    };
    let problem = if affects.is_empty() {
        Problem::new(Severity::Notice, text).because("nothing is done with it")
    } else if affects.iter().any(has_failed) {
        Problem::new(Severity::Warning, format!("{text}, and has failed"))
            .because("if its parameters have changed, it may still run with the old ones")
    } else {
        Problem::new(Severity::Warning, format!("{text}, and does not run"))
    };
    warn_of_fencing(seen, Problem { affects, ..problem.of(id) }, parts())
}

/// Adds the step that has to come before the cluster manages these resources again. It would fence each node that has
/// left with one of them running, or has never joined.
fn warn_of_fencing(
    seen: &Seen<'_>,
    problem: Problem,
    resources: impl Iterator<Item = ResourceId>,
) -> Problem {
    let state = &seen.cluster.state;
    let hosts = resources.flat_map(|id| &state.resource_states[id].active_on);
    let hosts = BTreeSet::from_iter(hosts.map(|host| state.nodes[*host].name.clone()));
    let has_left = |node: &String| status::has_left_in_order(seen.cib, node);
    let mut left = BTreeSet::from_iter(hosts.into_iter().filter(has_left));
    left.extend(left_behind::spared_by_maintenance(seen.cluster));
    let left = Vec::from_iter(left);
    if left.is_empty() || !seen.cluster.config.options.fencing_enabled {
        return problem;
    }
    let nodes = listed(&left);
    problem.advised(format!(
        "first start Lockstep on {nodes}, or this needs --force, and has {nodes} fenced:"
    ))
}

/// The primitives among these resources that should run, and are known to run nowhere.
fn left_down(seen: &Seen<'_>, among: impl Iterator<Item = ResourceId>) -> BTreeSet<String> {
    let state = &seen.cluster.state;
    let name = |id: ResourceId| state.resources[id].config_id.clone();
    let is_wanted = |id: &ResourceId| {
        let resource = &state.resources[*id];
        let is_primitive = matches!(resource.variant, Variant::Primitive(_));
        is_primitive && !resource.removed && !down::is_disabled(seen, *id)
    };
    let may_run = |id: &ResourceId| {
        let observed = &state.resource_states[*id];
        !observed.active_on.is_empty() && observed.role > Role::Stopped
            || down::is_unprobed(seen, *id)
    };
    let (running, stopped): (Vec<_>, Vec<_>) = among.filter(is_wanted).partition(may_run);
    let running: BTreeSet<String> = running.into_iter().map(name).collect();
    stopped.into_iter().map(name).filter(|name| !running.contains(name)).collect()
}

/// The enabled primitives among these resources that have failed, and have no healthy instance.
fn failed_everywhere(seen: &Seen<'_>, among: impl Iterator<Item = ResourceId>) -> Vec<String> {
    let state = &seen.cluster.state;
    let failed = among.filter(|id| {
        matches!(state.resources[*id].variant, Variant::Primitive(_))
            && state.resource_states[*id].failed
            && !down::is_disabled(seen, *id)
    });
    let names = failed.map(|id| state.resources[id].config_id.clone());
    names.filter(|name| failures::running(seen, name).is_empty()).collect()
}

fn notice(text: String, help: CommandLine) -> Problem {
    Problem::new(Severity::Notice, text).helped_by(help)
}

/// Adds the problem of a cluster that cannot fence: it starts nothing.
pub(super) fn add_fencing(seen: &Seen<'_>, overview: &mut Overview) {
    let options = &seen.cluster.config.options;
    if !options.fencing_enabled || seen.cluster.state.have_fencing {
        return;
    }
    const WHY: &str = "there is no fence device";
    let managed = || {
        let resources = seen.cluster.state.resources.enumerate();
        resources.filter(|(_, resource)| resource.meta.managed).map(|(id, _)| id)
    };
    let mut waiting = left_down(seen, managed());
    // No failure is recovered either.
    waiting.extend(failed_everywhere(seen, managed()));
    let hint = if configured_wait_ms(seen.cib).is_some() {
        "watchdogs only replace one with three controllers or more; "
    } else {
        ""
    };
    let problem = Problem::new(Severity::Error, format!("Nothing will start: {WHY}"))
        .helped_by("lockstep fence create --help")
        .advised(format!("{hint}add one. This shows how:"));
    let affects = waiting.iter().cloned().collect();
    overview.problems.push(Problem { affects, ..problem });
    overview.down.extend(waiting.into_iter().map(|name| (name, WHY.to_owned())));
}

/// The maintenance that lasts until Pacemaker runs no node any more.
fn migration(seen: &Seen<'_>) -> Option<Problem> {
    let nodes = Some(status::pacemaker::nodes(seen.cib)).filter(|all| !all.is_empty())?;
    let text = format!("The migration from Pacemaker waits for {}", listed(&nodes));
    let problem = Problem::new(Severity::Warning, text)
        .because("until then, no service is started, stopped or watched, and no node is fenced")
        .advised("`lockstep migrate finish` comes last. First, on each of them:")
        .helped_by("lockstep migrate join -");
    Some(Problem { nodes, ..problem })
}

fn cluster_wide(seen: &Seen<'_>) -> Vec<Problem> {
    let options = &seen.cluster.config.options;
    let migration = migration(seen);
    let is_in_maintenance = options.maintenance_mode && migration.is_none();
    let mut found = Vec::from_iter(migration);
    // With one of these, the cluster recovers nothing, also if the operator has forgotten it.
    let all = || seen.cluster.state.resources.enumerate().map(|(id, _)| id);
    for (holds, name, text, why) in [
        (
            is_in_maintenance,
            "maintenance-mode",
            "The cluster is in maintenance",
            "no service is started, stopped or watched",
        ),
        (
            options.stop_all_resources,
            "stop-all-resources",
            "All services are stopped",
            "stop-all-resources is set",
        ),
    ] {
        if holds {
            let problem = Problem::new(Severity::Warning, text).because(why);
            let affects = if options.stop_all_resources {
                // All of them are down on purpose.
                Vec::new()
            } else {
                left_down(seen, all()).into_iter().collect()
            };
            let mut problem = Problem { affects, ..problem };
            if name == "maintenance-mode" {
                problem = warn_of_fencing(seen, problem, all());
            }
            found.push(problem.helped_by(CommandLine::new("lockstep option unset").arg(name)));
        }
    }
    found.extend((!options.fencing_enabled).then(|| disabled_fencing(seen)));
    found
}

/// An operator without a fence device has chosen the risk. Beside a device, the option was probably forgotten.
fn disabled_fencing(seen: &Seen<'_>) -> Problem {
    let problem = if seen.cluster.state.have_fencing {
        Problem::new(Severity::Warning, "Fencing is disabled, although it is set up")
    } else {
        Problem::new(Severity::Notice, "no node is fenced (fencing-enabled=false)")
            .advised("once there is a fence device:")
    };
    problem
        .because("what a lost node writes to may be damaged")
        .helped_by("lockstep option unset fencing-enabled")
}

/// Constraints that `move` and `ban` left.
fn moves(seen: &Seen<'_>) -> Vec<Problem> {
    let left = constrain::all(seen.cib).filter_map(|e| Placed::read(seen.cib, e)).map(|placed| {
        let (resource, place) = (placed.resource, placed.place());
        let text = match placed {
            Placed { is_ban: true, .. } => format!("{resource} is banned from {place}"),
            Placed { until: Some(_), .. } => format!("{resource} was moved, and prefers {place}"),
            _ => format!("{resource} was moved, and prefers {place} until that is cleared"),
        };
        notice(text, CommandLine::new("lockstep resource clear").arg(resource)).of(resource)
    });
    left.collect()
}
