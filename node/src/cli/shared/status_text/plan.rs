//! What a plan has done, and what it waits for.

use std::collections::BTreeMap;

use lockstep_base::clock;
use lockstep_daemon::api::types::{ActionStatus, PlanStatus, Status, action_words};
use lockstep_engine::time::Date;

/// Maximum number of pending actions to name.
const WAITS_SHOWN: usize = 4;

/// The latest plan, unless there is no quorum. Then no leader carries it out, and its progress may be from before a boot.
pub(crate) fn current(status: &Status) -> Option<&PlanStatus> {
    status.plan.as_ref().filter(|_| status.no_quorum.is_none())
}

/// A title and details. `None` if the plan is over, unless `verbose`.
pub(crate) fn progress(plan: &PlanStatus, verbose: bool) -> Option<(String, Vec<String>)> {
    let PlanStatus { transition, state, actions, .. } = plan;
    let waits: Vec<String> = under_way(plan).map(awaited).collect();
    if state != "running" && waits.is_empty() && !verbose {
        return None;
    }
    let count =
        |progress: &str| actions.iter().filter(|action| action.progress == progress).count();
    let mut counts = format!("{} of {} actions", count("done"), actions.len());
    if let failed @ 1.. = count("failed") {
        counts += &format!(", {failed} failed");
    }
    let title = if verbose {
        let digest = plan.digest.get(..8).unwrap_or_default();
        format!(
            "Plan {transition} [{digest}] is {state}: {counts}; equal on {} of {} controllers",
            plan.equal.len(),
            plan.voters
        )
    } else {
        format!("Plan {transition} is {state}: {counts}")
    };
    let mut details =
        Vec::from_iter(plan.abandoned.iter().map(|reason| format!("abandoned: {reason}")));
    details.extend(held(plan).into_iter().map(|(reason, count)| match count {
        1 => format!("1 action waits because {reason}"),
        _ => format!("{count} actions wait because {reason}"),
    }));
    details.extend(waits.iter().take(WAITS_SHOWN).map(|action| format!("waits for {action}")));
    if let more @ 1.. = waits.len().saturating_sub(WAITS_SHOWN) {
        details.push(format!("and for {more} more"));
    }
    Some((title, details))
}

/// Actions that have begun and not ended, also those of an abandoned plan.
pub(crate) fn under_way(plan: &PlanStatus) -> impl Iterator<Item = &ActionStatus> {
    let runs = plan.state == "running";
    plan.actions.iter().filter(|action| action.held.is_none()).filter(move |action| {
        // Controllers of older versions do not report the time.
        action.since.is_some() || (runs && ["ready", "sent"].contains(&&*action.progress))
    })
}

/// Why actions are held back, each with their number.
fn held(plan: &PlanStatus) -> BTreeMap<&str, usize> {
    let mut reasons = BTreeMap::new();
    for reason in plan.actions.iter().filter_map(|action| action.held.as_deref()) {
        *reasons.entry(reason).or_default() += 1;
    }
    reasons
}

/// An action under way: which, where, since when.
fn awaited(action: &ActionStatus) -> String {
    let mut text = format!("the {}", action_words(&action.key));
    // The node of a fencing is its target, which the words name.
    if let Some(node) = action.node.as_ref().filter(|_| !action.key.starts_with("stonith-")) {
        text += &format!(" on {node}");
    }
    if let Some(since) = action.since {
        let (hour, minute, second) = Date::new(clock::local(since)).hour_minute_second();
        text += &format!(" since {hour:02}:{minute:02}:{second:02}");
    }
    text
}

/// What a plan waits for, as a clause; `None` if it waits for nothing.
pub(crate) fn waits(plan: &PlanStatus) -> Option<String> {
    let all: Vec<_> = under_way(plan).map(awaited).collect();
    let more = all.len().saturating_sub(WAITS_SHOWN);
    let mut shown = all.get(..all.len() - more)?.join(", ");
    if more > 0 {
        shown += &format!(" and {more} more");
    }
    let state = match &plan.abandoned {
        Some(why) => format!(", which was abandoned ({why}),"),
        None => String::new(),
    };
    (!all.is_empty()).then(|| format!("plan {}{state} waits for {shown}", plan.transition))
}
