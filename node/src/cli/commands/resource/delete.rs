//! `resource delete`: stops a resource, waits for that, and then deletes it.
//!
//! A resource that is deleted while it runs would be stopped without its options, timeouts and constraints. Agents may
//! refuse that, and nothing would stop in the configured order.

use lockstep_base::exit::Exit;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::edit::{self, meta};

use super::{is_managed, whereabouts};
use crate::cli::shared::confirm::Unattended;
use crate::cli::shared::consent::Force;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::goal::Goal;
use crate::cli::shared::live::{Live, epoch};
use crate::cli::shared::lookup::find;
use crate::cli::shared::revise::revise;
use crate::cli::shared::then::{ChangeArgs, finish};
use crate::cli::shared::versions;

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    id: String,
    /// Delete it even if it is running; it is stopped first
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    then: ChangeArgs,
}

pub(super) fn run(Args { id, force, then }: &Args) -> Outcome {
    let live = then.cluster_or_file()?;
    let force = Force { force: *force };
    // Nothing runs in a file, whatever its status says.
    let runs = |cib: &Document, id| runs(cib, id).map(|runs| runs && !live.is_file());
    if runs(&live.cib()?, id)? && !live.is_dry_run() {
        let danger = format!(
            "{id} is running, and would be stopped first (`lockstep resource disable {id} --wait` only stops it)"
        );
        live.confirm(&danger, force.force, Unattended::NeedsForce)?;
    }
    // This includes a resource that is being started.
    let version = epoch(&live.cib()?);
    if runs(&live.cib_with_pending()?, id)? && !live.is_dry_run() {
        stop(&live, id, force, then)?;
    }
    let mut gone = Vec::new();
    let changed = revise(&live, force.into(), |cib| {
        if runs(cib, id)? && !live.is_dry_run() {
            let message = format!("{id} has just been started: try again");
            return Err(Failure::new(Exit::NotSafe, message));
        }
        let resource = find(cib, id)?;
        gone = edit::delete(cib, resource);
        Ok(())
    })?;
    let done = if gone.is_empty() {
        format!("{id} is deleted")
    } else {
        format!("{id} is deleted, with {}", gone.join(", "))
    };
    finish(&live, then, &done, &changed, None)?;
    versions::name_undo(&live, &version);
    Ok(())
}

fn runs(cib: &Document, id: &str) -> Result<bool, Failure> {
    Ok(!whereabouts(cib, find(cib, id)?).active.is_empty())
}

/// Disables a resource, and waits until it has stopped everywhere.
fn stop(live: &Live, id: &str, force: Force, then: &ChangeArgs) -> Outcome {
    let disabled = revise(live, force.into(), |cib| {
        let resource = find(cib, id)?;
        disable(cib, resource)
    })?;
    let settled = live.settle_for(
        disabled.index.unwrap_or(0),
        &then.waiting.patience,
        then.json,
        Some(Goal::Stopped(id)),
    );
    settled.and_then(|_| Goal::Stopped(id).check(live)).map_err(|Failure { exit, message }| {
        let message = format!(
            "{id} was not deleted, because it did not stop: {message}\n\
             It stays disabled: `lockstep resource enable {id}` undoes that."
        );
        Failure::new(exit, message)
    })
}

/// Disables a resource, and those of its members whose own `target-role` would keep them running.
fn disable(cib: &mut Document, resource: ElementId) -> Outcome {
    let all: Vec<_> = cib.subtree(resource).filter(|e| edit::is_resource(cib, *e)).collect();
    if let Some(unmanaged) = all.iter().find(|e| !is_managed(cib, **e)) {
        let id = cib.id(*unmanaged).unwrap_or_default();
        let message = format!(
            "{id} is running and not managed, so the cluster cannot stop it\n\
             Nothing was changed. `lockstep resource manage` lets the cluster manage it again."
        );
        return Err(Failure::new(Exit::NotSafe, message));
    }
    for e in all {
        if e == resource || meta::get(cib, e, "target-role").is_some() {
            meta::disable_for_deletion(cib, e);
        }
    }
    Ok(())
}
