//! Problems of a cluster that makes no progress: it is idle while work is due, or its plans fail one after the other.

use lockstep_base::text::listed;
use lockstep_engine::Severity;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::plan::policy::Policy;
use lockstep_model::command_line::CommandLine;
use lockstep_model::policy::Engine;

use super::past::FailedPlans;
use super::{Overview, Past, Problem, Seen};

/// In an idle cluster, nothing is about to start: those services are down.
pub(super) fn add_idle(seen: &Seen<'_>, past: &Past, overview: &mut Overview) {
    if !past.is_idle {
        return;
    }
    add_stuck(past, overview);
    let now = Timestamp::utc(past.now);
    let moving = moving(seen);
    let has_work = !moving.is_empty() || !overview.starting.is_empty();
    let is_restless = has_work && !Engine.comes_to_rest(seen.cib, now);
    if is_restless && !moving.is_empty() {
        let text = format!("The next plan will move {}", listed(&moving));
        overview.problems.push(without_rest(Problem::new(Severity::Warning, text)));
    }
    let mut due = std::mem::take(&mut overview.starting);
    due.retain(|name| !overview.down.contains_key(name));
    let Some(first) = due.first() else { return };
    let verb = if due.len() == 1 { "is" } else { "are" };
    let problem = Problem::new(Severity::Error, format!("{} {verb} down", listed(&due))).of(first);
    let problem =
        if is_restless { without_rest(problem) } else { without_plan(problem, first, "start") };
    for name in &due {
        overview.unprobed.remove(name);
        overview.down.insert(name.clone(), problem.reason().to_owned());
    }
    overview.problems.push(Problem { affects: due, ..problem });
}

/// The engine can order actions in a circle, for example if a guest depends on something inside it.
fn add_stuck(past: &Past, overview: &mut Overview) {
    // A stop that maintenance forbids also holds actions up, and no constraint is to blame.
    let errors = overview.problems.iter().filter(|it| it.severity == Severity::Error);
    let explained = Vec::from_iter(errors.flat_map(|it| &it.resource).chain(overview.down.keys()));
    let stuck = past.stuck.iter().filter(|name| !explained.contains(name));
    let stuck = Vec::from_iter(stuck.cloned());
    let Some(first) = stuck.first() else { return };
    let problem = Problem::new(Severity::Error, "The plan cannot be carried out")
        .because(&format!("the actions for {} wait for each other", listed(&stuck)))
        .of(first)
        .advised("delete a constraint that puts one of them inside another, or orders them in a circle. See:")
        .helped_by("lockstep history show");
    for name in stuck.iter().filter(|name| overview.starting.contains(name)) {
        overview.unprobed.remove(name);
        overview.down.insert(name.clone(), problem.reason().to_owned());
    }
    overview.problems.push(Problem { affects: stuck, ..problem });
}

/// The running services that the engine would put on other nodes.
fn moving(seen: &Seen<'_>) -> Vec<String> {
    let state = &seen.cluster.state;
    let moving = state.resources.enumerate().filter(|(id, resource)| {
        let (observed, then) =
            (&state.resource_states[*id], seen.decided.transition.draft.resource[*id].node);
        let is_elsewhere = then.is_some_and(|node| !observed.active_on.contains(&node));
        resource.agent().is_some()
            && observed.managed
            && !observed.active_on.is_empty()
            && is_elsewhere
    });
    moving.map(|(_, resource)| resource.config_id.clone()).collect()
}

fn without_rest(problem: Problem) -> Problem {
    problem
        .because(
            "each plan would place services differently, so the cluster waits for the next event",
        )
        .advised(
            "resolve colocations that contradict each other, or let services stay where they run:",
        )
        .helped_by("lockstep resource defaults resource-stickiness=1000")
}

/// Adds the reason and the remedy to the problem of a resource whose task no plan contains.
pub(super) fn without_plan(problem: Problem, resource: &str, task: &str) -> Problem {
    problem
        .because(&format!("the cluster is idle, although a {task} is due"))
        .advised("this is a bug, so keep a `lockstep report`. To get a new plan:")
        .helped_by(CommandLine::new("lockstep resource refresh").arg(resource))
}

/// The problem of plans that are abandoned for the same failure again and again.
pub(crate) fn failed_plans(past: &Past) -> Option<Problem> {
    let FailedPlans { count, reason, first_at, latest_at } = past.failed_plans.as_ref()?;
    let problem = Problem::new(Severity::Error, "The cluster makes no progress")
        .because(&format!("{count} plans have ended with {reason}"))
        .advised("fix the cause. This shows the plans:")
        .helped_by("lockstep history list");
    Some(Problem { since: Some(*first_at), latest: Some(*latest_at), ..problem })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_constraint_is_blamed_for_a_service_that_has_an_error_of_its_own() {
        let mut past = Past::default();
        past.stuck.extend(["db".to_owned(), "web".to_owned()]);
        let failure = Problem::new(Severity::Error, "db failed, and cannot be restarted").of("db");
        let mut overview = Overview { problems: vec![failure], ..Overview::default() };
        add_stuck(&past, &mut overview);
        assert_eq!(overview.problems[1].affects, ["web"]);
    }
}
