//! `resource delete`: stops a resource, waits for that, and then deletes it.

use lockstep_model::command_line::CommandLine;
use lockstep_model::operation::Operation;

use crate::cli::shared::confirm::Unattended;
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::Outcome;
use crate::cli::shared::live::{Live, epoch, parse_cib, without_status};
use crate::cli::shared::operate::{self, Wait};
use crate::cli::shared::then::ChangeArgs;
use crate::cli::shared::versions;

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    id: String,
    /// Delete it even if it is running, or if that causes a fencing; it is stopped first
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    then: ChangeArgs,
}

pub(super) fn run(Args { id, force, then }: &Args) -> Outcome {
    let live = then.cluster_or_file()?;
    let (operation, cib) = (Operation::Delete(id.clone()), live.cib()?);
    // Nothing runs in a file, whatever its status says. In a cluster, a resource that is being started counts.
    let running =
        if live.is_file() { parse_cib(&without_status(&cib))? } else { live.cib_with_pending()? };
    let steps = operate::steps(&operation, &running)?;
    if steps.hold.as_ref().is_some_and(|hold| hold.is_running(&cib, Live::now()))
        && !live.is_dry_run()
    {
        let disable = CommandLine::new("lockstep resource disable").arg(id).arg("--wait");
        let danger =
            format!("{id} is running, and would be stopped first (`{disable}` only stops it)");
        live.confirm(&danger, *force, Unattended::NeedsForce)?;
    }
    let wait = Wait { patience: &then.waiting.patience, quiet: then.json };
    let changed = operate::in_steps(&live, &cib, &steps, Consent::to_all(*force), wait)?;
    let outcome = operate::report(&live, then, changed);
    versions::name_undo(&live, &epoch(&cib));
    outcome
}
