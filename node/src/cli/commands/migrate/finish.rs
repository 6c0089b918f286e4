//! Ends a migration: resources are managed again.

use lockstep_base::exit::Exit;

use super::pacemaker::Pacemaker;
use super::system::{System, lockstep};
use super::{Failure, Outcome, is_ours, packages, review, step};
use crate::cli::shared::output;
use crate::cli::shared::review::DryRun;

pub(super) fn finish(force: bool, dry_run: DryRun) -> Outcome {
    let (name, system): (_, Box<dyn System>) = if is_ours() {
        ("Lockstep", Box::new(lockstep()?))
    } else {
        ("Pacemaker", Box::new(Pacemaker::running()?))
    };
    if !dry_run.is_set {
        // What it found last is to be known.
        system.maintain(true)?;
    }
    let follows = review::consequences(&system.cib()?)?;
    if !follows.is_empty() {
        let follows = follows.join("\n  ");
        if !force {
            let message = format!(
                "services would not run on undisturbed (--force if they need not):\n  {follows}"
            );
            return Err(Failure::new(Exit::NotSafe, message));
        }
        output::print(&format!("  {follows}\n"))?;
    }
    let change = format!("{name} looks after services again");
    dry_run.stops_before(&change)?;
    step(&change)?;
    system.maintain(false)?;
    if is_ours() && Pacemaker::installed().is_ok() {
        let command = packages::replacement();
        output::print(&format!("To replace Pacemaker's packages, on each machine:  {command}\n"))?;
    }
    Ok(())
}
