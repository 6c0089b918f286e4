//! Carries out operations on a cluster or a file: reviews their steps, takes them, and waits between them.

use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_base::text::listed;
use lockstep_engine::parse::Document;
use lockstep_model::command_line::CommandLine;
use lockstep_model::operation::{Done, Hold, Impossible, Operation, Step, Steps};

use super::confirm::Unattended;
use super::consent::Consent;
use super::failure::{Failure, Outcome};
use super::live::{Changed, Live};
use super::lookup::refusal;
use super::revise::{revise, vet};
use super::then::{ChangeArgs, finish};
use super::wait::Patience;

/// How long to try to release a hold, in milliseconds. A controller may be restarting.
const RELEASE_MS: u64 = 60_000;
/// Pause between two such attempts.
const RELEASE_PAUSE: Duration = Duration::from_millis(500);

/// Carries out an operation that is one change of the configuration.
pub(crate) fn at_once(
    live: &Live,
    operation: &Operation,
    consent: Consent,
) -> Result<Changed<Done>, Failure> {
    revise(live, consent, |cib| {
        let done = operation.begin(cib, Live::now()).map_err(|why| refusal(cib, why))?;
        if let Step::Enable(id) | Step::Manage(id) = &done.step
            && !done.ids.is_empty()
            && !live.is_dry_run()
        {
            let danger =
                format!("{id} is part of {}, whose other members follow", listed(&done.ids));
            live.confirm(&danger, false, Unattended::Proceeds)?;
        }
        Ok(done)
    })
}

/// Says what was done. With `--wait`, waits for its goal.
pub(crate) fn report(live: &Live, then: &ChangeArgs, changed: Changed<Done>) -> Outcome {
    let Changed { result: done, index, notes } = changed;
    let changed = Changed { result: (), index, notes };
    finish(live, then, &done.words().join("\n"), &changed, done.step.goal())
}

/// Carries out steps that were decided for `cib`. If the resource does not stop or a signal arrives, its hold is
/// released instead of the last step.
pub(crate) fn in_steps(
    live: &Live,
    cib: &Document,
    steps: &Steps,
    consent: Consent,
    wait: Wait<'_>,
) -> Result<Changed<Done>, Failure> {
    let mut end = cib.clone();
    apply(&steps.last, &mut end)?;
    let notes = vet(live, cib, &end, Some(steps), consent)?;
    let last = || {
        let Changed { result: ids, index, .. } = match &steps.last {
            Step::Release(hold) => release(live, hold)?,
            step => live.change(|cib| apply_to_stopped(live, step, cib))?,
        };
        Ok(Changed { result: Done { step: steps.last.clone(), ids }, index, notes })
    };
    let Some(hold) = &steps.hold else { return last() };
    let holds = std::slice::from_ref(hold);
    let stopped =
        hold_until_stopped(live, holds, wait, |cib| apply(&steps.first(), cib).map(drop))?;
    let id = &hold.resource;
    let (what, Failure { exit, message }) = match stopped.map(|()| last()) {
        Ok(Ok(changed)) => return Ok(changed),
        Ok(Err(failure)) if matches!(steps.last, Step::Release(_)) => return Err(failure),
        Ok(Err(failure)) => (format!("{id} was not deleted"), failure),
        Err(failure) if matches!(steps.last, Step::Release(_)) => {
            (format!("{id} did not stop"), failure)
        }
        Err(failure) => (format!("{id} was not deleted, because it did not stop"), failure),
    };
    release(live, hold)?;
    Err(Failure::new(exit, format!("{what}; it was enabled again: {message}")))
}

/// Makes the change that begins these holds, and waits until their resources have stopped. After the inner failure, the
/// holds may be in force, and have to be released.
pub(crate) fn hold_until_stopped(
    live: &Live,
    holds: &[Hold],
    wait: Wait<'_>,
    begin: impl FnMut(&mut Document) -> Outcome,
) -> Result<Outcome, Failure> {
    let interrupted = live.connection()?.catch_signals()?;
    let held = match live.change(begin) {
        // Without an answer, it is unknown whether the change took effect.
        Err(failure) if !failure.may_pass() => return Err(failure),
        held => held,
    };
    Ok(held.and_then(|held| {
        live.interruptible(&interrupted, |live| {
            holds.iter().map(Hold::goal).try_for_each(|goal| {
                live.settle_for(held.index.unwrap_or(0), wait.patience, wait.quiet, Some(goal))?;
                // A failed stop or maintenance mode also leaves the cluster with nothing to do.
                live.check(goal)
            })
        })
    }))
}

/// How to wait between two steps.
#[derive(Clone, Copy)]
pub(crate) struct Wait<'w> {
    pub(crate) patience: &'w Patience,
    pub(crate) quiet: bool,
}

pub(crate) fn steps(operation: &Operation, cib: &Document) -> Result<Steps, Failure> {
    operation.steps(cib, Live::now()).map_err(|why| refusal(cib, why))
}

pub(crate) fn apply(step: &Step, cib: &mut Document) -> Result<Vec<String>, Failure> {
    step.apply(cib, Live::now()).map_err(|why: Impossible| refusal(cib, why))
}

/// Refuses to delete a resource that has started since the steps were decided.
fn apply_to_stopped(live: &Live, step: &Step, cib: &mut Document) -> Result<Vec<String>, Failure> {
    if let Step::Delete(id) = step
        && !live.is_file()
        && steps(&Operation::Delete(id.clone()), cib)?.hold.is_some()
    {
        return Err(Failure::new(Exit::NotSafe, format!("{id} has just been started: try again")));
    }
    apply(step, cib)
}

/// Releases a hold, with retries for a limited time.
pub(crate) fn release(live: &Live, hold: &Hold) -> Result<Changed<Vec<String>>, Failure> {
    let (step, clock) = (Step::Release(hold.clone()), Clock::start());
    loop {
        let failure = match live.change(|cib| apply(&step, cib)) {
            Ok(changed) => return Ok(changed),
            Err(failure) => failure,
        };
        let may_pass = failure.may_pass() || failure.exit == Exit::Exists;
        if !may_pass || clock.until_ms(RELEASE_MS).is_zero() {
            let (Failure { exit, message }, id) = (failure, &hold.resource);
            let enable = CommandLine::new("lockstep resource enable").arg(id);
            let message = format!(
                "{id} is KEPT STOPPED, because that could not be undone: {message}\n\
                 `{enable}` lets it run again"
            );
            return Err(Failure::new(exit, message));
        }
        live.pause(RELEASE_PAUSE);
    }
}
