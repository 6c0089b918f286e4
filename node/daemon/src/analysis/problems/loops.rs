//! Problems of things that go round in circles: nodes that are fenced whenever they return, and repeated actions.

#[cfg(test)]
mod tests;

use lockstep_engine::Severity;
use lockstep_model::cluster::fencing::cause::FencingCause;
use lockstep_model::cluster::status;
use lockstep_model::command_line::CommandLine;
use lockstep_model::controller::Repeated;

use super::causes::log_of;
use super::past::FencingLoop;
use super::{Past, Problem, Seen, failed};

/// A node that is held, or was fenced several times for one cause.
pub(super) fn fenced_repeatedly(seen: &Seen<'_>, node: &str, past: &Past) -> Option<Problem> {
    let FencingLoop { count, first_at, latest_at, longest_gap_s, cause, is_held } =
        past.fencing_loop(node)?;
    let is_loop = match &cause {
        Some(FencingCause::Failed { .. }) => count > 1,
        Some(FencingCause::Requested) => false,
        Some(FencingCause::Lost) | None => count > 2,
    };
    let joined = status::member_since(seen.cib, node);
    let has_outlasted = joined.is_some_and(|joined| past.now - joined > longest_gap_s);
    if !is_loop || has_outlasted {
        return None;
    }
    let why = match cause {
        Some(FencingCause::Failed { resource, task, said }) => {
            let said = said.map_or_else(String::new, |said| format!(": {said}"));
            format!(", because {resource} {} there{said}", failed(&task))
        }
        Some(_) => ", because it was lost each time".to_owned(),
        None => String::new(),
    };
    let fenced = format!("was fenced {count} times in {}", duration(latest_at - first_at));
    let cleanup = CommandLine::new("lockstep resource cleanup --node").arg(node);
    let problem = if is_held {
        Problem::new(Severity::Error, format!("{node} is held out of the cluster"))
            .because(&format!("it {fenced}{why}"))
            .helped_by(cleanup)
            .advised(format!("fix the cause on {node}. Then let it in, on any node:"))
    } else {
        let severity = if joined.is_some() { Severity::Warning } else { Severity::Error };
        let problem = Problem::new(severity, format!("{node} {fenced}")).continued(&why);
        problem.helped_by(cleanup).advised(format!("fix the cause on {node}, then:"))
    };
    Some(Problem { since: Some(first_at), latest: Some(latest_at), ..problem })
}

/// An action that the leader repeats with pauses.
pub(crate) fn repeated(action: &Repeated) -> Problem {
    let Repeated { resource, node, task, count, pause_s, failure, .. } = action;
    let text = match failure {
        Some(_) => format!("The {task} of {resource} keeps failing on {node}"),
        None => format!("The {task} of {resource} is repeated on {node} without progress"),
    };
    let result = failure.as_ref().map_or_else(String::new, |last| format!(", the latest {last}"));
    Problem::new(Severity::Error, text)
        .because(&format!("{count} attempts{result}; the next follows a pause of {pause_s} s"))
        .of(resource)
        .at(node)
        .helped_by(CommandLine::new("lockstep resource cleanup").arg(resource))
        .advised(format!("see `{}`, fix the cause, then:", log_of(resource)))
}

/// A length of time in its largest unit.
pub(crate) fn duration(seconds: i64) -> String {
    let (count, unit) = match seconds {
        ..120 => (seconds.max(1), "second"),
        120..7200 => (seconds / 60, "minute"),
        7200..172_800 => (seconds / 3600, "hour"),
        _ => (seconds / 86_400, "day"),
    };
    let plural = if count == 1 { "" } else { "s" };
    format!("{count} {unit}{plural}")
}
