//! Stops the running resources that a new configuration deletes, before that configuration takes effect.

use lockstep_base::exit::Exit;
use lockstep_base::text::some_of;
use lockstep_engine::parse::Document;
use lockstep_model::operation::Retirement;

use crate::cli::shared::failure::Failure;
use crate::cli::shared::live::Live;
use crate::cli::shared::lookup::refusal;
use crate::cli::shared::operate::{Wait, hold_until_stopped, release};

/// What has to stop before the change from one CIB to the other. A resource that is being started counts.
pub(super) fn needed(live: &Live, cibs: [&Document; 2]) -> Result<Option<Retirement>, Failure> {
    // Nothing runs in a file, whatever its status says.
    if live.is_file() {
        return Ok(None);
    }
    let present = live.cib_with_pending()?;
    Retirement::of(cibs, &present, Live::now()).map_err(|why| refusal(&present, why))
}

/// Takes both steps, and returns the index of the second. If a resource does not stop or a signal arrives, the
/// configuration stays as it was.
pub(super) fn carry_out(
    live: &Live,
    retirement: &Retirement,
    wait: Wait<'_>,
) -> Result<Option<u64>, Failure> {
    let stopped = hold_until_stopped(live, retirement.holds(), wait, |cib| {
        retirement.begin(cib, Live::now());
        Ok(())
    })?;
    let finish = |cib: &mut Document| {
        retirement.finish(cib, Live::now()).map_err(|error| {
            Failure::new(Exit::Exists, format!("another change came in between: {error}"))
        })
    };
    let Failure { exit, message } = match stopped.and_then(|()| live.change(finish)) {
        Ok(changed) => return Ok(changed.index),
        Err(failure) => failure,
    };
    retirement.holds().iter().try_for_each(|hold| release(live, hold).map(drop))?;
    let names = names(retirement);
    Err(Failure::new(exit, format!("nothing was applied, and {names} may run again: {message}")))
}

fn names(retirement: &Retirement) -> String {
    some_of(&Vec::from_iter(retirement.holds().iter().map(|hold| hold.resource.clone())))
}
