//! A rolling restart that is under way, or has stopped.

use lockstep_base::text::counted;
use lockstep_engine::Severity;
use lockstep_model::cluster::rollout::{Rollout, Stage, Turn};

use super::{Past, Problem};

/// Time after which a machine should be back, in seconds.
const RETURN_S: i64 = 10 * 60;

/// What happens to the machine whose turn it is: `n2 reboots`.
pub(crate) fn doing(rollout: &Rollout, Turn { node, stage, .. }: &Turn) -> String {
    match (stage, &rollout.job.hook) {
        (Stage::Emptying, _) => format!("{node} is being emptied"),
        (Stage::Preparing, Some(hook)) => format!("{node} runs {hook}"),
        (Stage::Rejoining, _) => format!("{node} is rejoining"),
        _ if rollout.job.reboot => format!("{node} reboots"),
        _ => format!("{node} restarts Lockstep"),
    }
}

pub(super) fn problem(past: &Past) -> Option<Problem> {
    let rollout = &past.rollout;
    let node = rollout.turn.iter().map(|turn| &turn.node).chain(&rollout.waiting).next()?;
    let is_late = past.now.saturating_sub(rollout.stepped_at) > RETURN_S;
    let problem = match (&rollout.stopped, &rollout.turn) {
        (Some(why), _) => {
            Problem::new(Severity::Warning, format!("The rolling restart has stopped at {node}"))
                .because(why)
                .advised("fix the cause and repeat its command, or:")
        }
        (None, Some(turn @ Turn { stage: Stage::Restarting { .. }, .. })) if is_late => {
            Problem::new(Severity::Warning, format!("{node} has not returned from its restart"))
                .because(&format!("the rolling restart waits while {}", doing(rollout, turn)))
                .advised(format!("look at the console of {node}. To give the restart up:"))
        }
        (None, turn) => {
            let waits = || "it waits until the next machine can be spared".to_owned();
            Problem::new(Severity::Notice, "A rolling restart is under way")
                .because(&turn.as_ref().map_or_else(waits, |turn| doing(rollout, turn)))
                .advised("to give it up:")
        }
    };
    let author = past.rollout_author.iter().map(|author| format!(", begun by {author}"));
    let progress = format!("; {} done", counted(rollout.done.len(), "machine"));
    let problem = problem
        .continued(&(progress + &String::from_iter(author)))
        .helped_by("lockstep cluster restart --cancel");
    let problem = rollout.turn.iter().fold(problem, |problem, turn| problem.at(&turn.node));
    Some(Problem { since: Some(rollout.stepped_at), ..problem })
}
