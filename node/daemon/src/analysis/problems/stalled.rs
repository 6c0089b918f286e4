//! Problems of a cluster that makes no progress: it is idle while work is due, or its plans fail one after the other.

use lockstep_base::text::listed;
use lockstep_engine::Severity;

use super::past::FailedPlans;
use super::{Overview, Past, Problem};

/// In an idle cluster, nothing is about to start: those services are down.
pub(super) fn add_idle(past: &Past, overview: &mut Overview) {
    if !past.is_idle {
        return;
    }
    let mut due = std::mem::take(&mut overview.starting);
    due.retain(|name| !overview.down.contains_key(name));
    let Some(first) = due.first() else { return };
    let verb = if due.len() == 1 { "is" } else { "are" };
    let problem = Problem::new(Severity::Error, format!("{} {verb} down", listed(&due))).of(first);
    let problem = without_plan(problem, first, "start");
    for name in &due {
        overview.unprobed.remove(name);
        overview.down.insert(name.clone(), problem.reason().to_owned());
    }
    overview.problems.push(Problem { affects: due, ..problem });
}

/// Adds the reason and the remedy to the problem of a resource whose task no plan contains.
pub(super) fn without_plan(problem: Problem, resource: &str, task: &str) -> Problem {
    problem
        .because(&format!("the cluster is idle, although a {task} is due"))
        .advised("this is a bug, so keep a `lockstep report`. To get a new plan:")
        .helped_by(format!("lockstep resource refresh {resource}"))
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
