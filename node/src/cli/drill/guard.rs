//! Plays drills before a change takes effect, and applies `drill-policy` if it reduces the reserve.

use std::time::Duration;

use lockstep_engine::parse::Document;

use crate::analysis::drill::reserve::{DrillPolicy, Impact, PATIENCE, impact};
use crate::analysis::drill::with_configuration;
use crate::api::types::LifetimeText;
use crate::base::clock::thread_time;
use crate::base::exit::Exit;
use crate::cli::live::Live;
use crate::cli::revise::Force;
use crate::cli::{Failure, Outcome, output};
use crate::model::cluster::attributes;
use crate::model::policy;

/// Number of failures that are named.
const WARNINGS_SHOWN: usize = 3;

/// Checks a new configuration, given as XML. `before` is the cluster's CIB with its status.
pub(in crate::cli) fn configuration(
    live: &Live,
    before: &Document,
    new: &[u8],
    force: Force,
) -> Outcome {
    // The controller reports why it refuses a configuration.
    check(live, before, force, || {
        Some(with_configuration(before, &policy::admit(new, Live::now()).ok()?.cib))
    })
}

/// Checks a change of a node's attribute.
pub(in crate::cli) fn attribute(
    live: &Live,
    node: &str,
    (name, value): (&str, Option<&str>),
    lifetime: LifetimeText,
    force: Force,
) -> Outcome {
    // The change itself reports a controller that does not answer, or a missing permission.
    let Ok(before) = live.cib() else {
        return Ok(());
    };
    let set = match lifetime {
        LifetimeText::Forever => attributes::set_permanent,
        LifetimeText::Reboot => attributes::set_transient,
    };
    check(live, &before, force, || {
        let mut after = before.clone();
        set(&mut after, node, name, value).then_some(after)
    })
}

fn check(
    live: &Live,
    before: &Document,
    Force { force }: Force,
    after: impl FnOnce() -> Option<Document>,
) -> Outcome {
    let policy = DrillPolicy::of(before);
    let Some(after) = (policy != DrillPolicy::Off && !live.is_file()).then(after).flatten() else {
        return Ok(());
    };
    let may_refuse = policy == DrillPolicy::Refuse && !force;
    let until = thread_time() + PATIENCE;
    let found = super::conditions(live).and_then(|conditions| {
        let mut last = None;
        // An operator does not wait for drills that cannot be finished in time.
        let has_time_for = |drills: usize| {
            let now = thread_time();
            let each = last.replace(now).map_or(Duration::ZERO, |last| now.saturating_sub(last));
            may_refuse || now + each.mul_f64(drills as f64) < until
        };
        Ok(impact([before.clone(), after], Live::now(), &conditions, has_time_for)?)
    });
    let mut warnings = match found {
        Ok(Impact::Known(warnings)) => warnings,
        Err(Failure { message, .. }) if may_refuse => {
            return Err(refusal(&format!(
                "cannot check what this change does to the reserve: {message}"
            )));
        }
        // The controller is older, ACLs hide a part of the cluster, or it is very large. `status` will have the answer.
        Ok(Impact::OutOfTime) | Err(_) => return Ok(()),
    };
    if warnings.len() > WARNINGS_SHOWN + 1 {
        let others = warnings.split_off(WARNINGS_SHOWN);
        warnings.push(format!("and {} more failures", others.len()));
    }
    if warnings.is_empty() {
        return Ok(());
    }
    let text = format!("this change reduces the reserve: {}", warnings.join("\n  "));
    if may_refuse {
        return Err(refusal(&text));
    }
    output::remark(&format!("warning: {text}"));
    Ok(())
}

fn refusal(why: &str) -> Failure {
    Failure::new(
        Exit::NotSafe,
        format!("{why}\nNothing was changed (drill-policy=refuse). --force applies it anyway."),
    )
}
