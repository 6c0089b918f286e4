//! Plays drills before a change takes effect, and applies `drill-policy` if it reduces the reserve.

use std::time::Duration;

use lockstep_base::clock::thread_time;
use lockstep_base::exit::Exit;
use lockstep_daemon::analysis::drill::impact::Impact;
use lockstep_daemon::analysis::drill::reserve::{DrillPolicy, PATIENCE};
use lockstep_daemon::api::client::Client;
use lockstep_engine::parse::Document;

use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::Failure;
use crate::cli::shared::live::Live;

/// Number of failures that are named.
const WARNINGS_SHOWN: usize = 3;

/// The failures that the cluster would not survive any more. `None` if that is not known.
pub(super) fn losses(
    live: &Live,
    before: &Document,
    after: &Document,
    consent: Consent,
) -> Result<Option<Impact>, Failure> {
    if DrillPolicy::of(before) == DrillPolicy::Off || live.is_file() {
        return Ok(None);
    }
    let may_refuse = may_refuse(before, consent);
    let until = thread_time() + PATIENCE;
    let found = live.ask(Client::drill_conditions).and_then(|conditions| {
        let mut last = None;
        // An operator does not wait for drills that cannot be finished in time.
        let has_time_for = |drills: usize| {
            let now = thread_time();
            let each = last.replace(now).map_or(Duration::ZERO, |last| now.saturating_sub(last));
            may_refuse || now + each.mul_f64(drills as f64) < until
        };
        Ok(Impact::of([before.clone(), after.clone()], Live::now(), &conditions, has_time_for)?)
    });
    match found {
        Ok(Some(Impact { unexpected, intended })) => {
            Ok(Some(Impact { unexpected: abridged(unexpected), intended: abridged(intended) }))
        }
        Err(Failure { message, .. }) if may_refuse => {
            Err(refusal(&format!("cannot check what this change does to the reserve: {message}")))
        }
        // The controller is older, ACLs hide a part of the cluster, or it is very large. `status` will have the answer.
        Ok(None) | Err(_) => Ok(None),
    }
}

fn abridged(mut losses: Vec<String>) -> Vec<String> {
    if losses.len() > WARNINGS_SHOWN + 1 {
        let others = losses.split_off(WARNINGS_SHOWN);
        losses.push(format!("and {} more failures", others.len()));
    }
    losses
}

/// Refuses a change with such losses, or returns a warning.
pub(super) fn enforce(
    before: &Document,
    losses: &[String],
    consent: Consent,
) -> Result<Option<String>, Failure> {
    let text = format!("this change reduces the reserve: {}", losses.join("\n  "));
    match losses {
        [] => Ok(None),
        _ if may_refuse(before, consent) => Err(refusal(&text)),
        _ => Ok(Some(text)),
    }
}

fn may_refuse(cib: &Document, consent: Consent) -> bool {
    DrillPolicy::of(cib) == DrillPolicy::Refuse && !consent.reserve
}

fn refusal(why: &str) -> Failure {
    Failure::new(
        Exit::NotSafe,
        format!("{why}\nNothing was changed (drill-policy=refuse). --force applies it anyway."),
    )
}
