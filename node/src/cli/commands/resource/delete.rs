//! `resource delete`: stops a resource, waits for that, and then deletes it. It can also leave the service running.

use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::CleanupRequest;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::view::left_behind::is_in_maintenance;
use lockstep_model::command_line::CommandLine;
use lockstep_model::operation::{Done, Operation, Step, Whereabouts};

use crate::cli::shared::confirm::Unattended;
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Changed, Live, epoch, parse_cib, without_status};
use crate::cli::shared::lookup::find;
use crate::cli::shared::operate::{self, Wait};
use crate::cli::shared::revise::revise;
use crate::cli::shared::then::ChangeArgs;
use crate::cli::shared::{output, versions};

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    id: String,
    /// Delete it even if it is running, or if that causes a fencing; it is stopped first
    #[arg(long)]
    force: bool,
    /// Leave its service running outside the cluster; its nodes have to be in maintenance
    #[arg(long)]
    keep_running: bool,
    #[command(flatten)]
    then: ChangeArgs,
}

pub(super) fn run(Args { id, force, keep_running, then }: &Args) -> Outcome {
    let live = then.cluster_or_file()?;
    let cib = live.cib()?;
    // Nothing runs in a file, whatever its status says. In a cluster, a resource that is being started counts.
    let running =
        if live.is_file() { parse_cib(&without_status(&cib))? } else { live.cib_with_pending()? };
    let changed = if *keep_running {
        release(&live, &running, id, Consent::to_all(*force), then)?
    } else {
        stop_and_delete(&live, [&cib, &running], id, *force, then)?
    };
    let outcome = operate::report(&live, then, changed);
    versions::name_undo(&live, &epoch(&cib));
    outcome
}

fn stop_and_delete(
    live: &Live,
    [cib, running]: [&Document; 2],
    id: &str,
    force: bool,
    then: &ChangeArgs,
) -> Result<Changed<Done>, Failure> {
    let steps = operate::steps(&Operation::Delete(id.to_owned()), running)?;
    if steps.hold.as_ref().is_some_and(|hold| hold.is_running(cib, Live::now()))
        && !live.is_dry_run()
    {
        let disable = CommandLine::new("lockstep resource disable").arg(id).arg("--wait");
        let danger =
            format!("{id} is running, and would be stopped first (`{disable}` only stops it)");
        live.confirm(&danger, force, Unattended::NeedsForce)?;
    }
    let wait = Wait { patience: &then.waiting.patience, quiet: then.json };
    operate::in_steps(live, cib, &steps, Consent::to_all(force), wait)
}

/// Deletes a resource in maintenance, and lets its service leave the cluster by a refresh.
fn release(
    live: &Live,
    running: &Document,
    id: &str,
    consent: Consent,
    then: &ChangeArgs,
) -> Result<Changed<Done>, Failure> {
    let nodes = Whereabouts::of(running, find(running, id)?, Live::now()).active;
    if let Some(node) = nodes.iter().find(|node| !is_in_maintenance(running, node)) {
        let begin = CommandLine::new("lockstep node maintenance").arg(node);
        let message = format!(
            "{id} was not deleted, because {node} would stop it\nFirst begin a maintenance: {begin}"
        );
        return Err(Failure::new(Exit::NotSafe, message));
    }
    let step = Step::Delete(id.to_owned());
    let changed = revise(live, consent, |cib| {
        Ok(Done { ids: operate::apply(&step, cib)?, step: step.clone() })
    })?;
    if nodes.is_empty() {
        return Ok(changed);
    }
    // A service is only released once no action of it is left.
    live.settle(changed.index.unwrap_or(0), &then.waiting.patience, true)?;
    let refresh = CleanupRequest {
        resource: Some(id.to_owned()),
        node: None,
        task: None,
        interval_ms: 0,
        everything: true,
    };
    let events = live.clean_up(&refresh)?.events;
    if let Some(node) =
        nodes.iter().find(|node| events.iter().all(|it| it.node.as_ref() != Some(node)))
    {
        let message = format!(
            "{id} is deleted, but {node} has not released its service, and stops it after the maintenance\n\
             `lockstep config revert` brings the resource back."
        );
        return Err(Failure::new(Exit::Error, message));
    }
    if !then.json {
        output::print(&String::from_iter(events.iter().map(|event| format!("{}\n", event.text))))?;
    }
    Ok(changed)
}
