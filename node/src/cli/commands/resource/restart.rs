//! `resource restart`: restarts a resource with everything that depends on it.

use lockstep_base::exit::Exit;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::status;
use lockstep_model::cluster::view::{self, Role};
use lockstep_model::operation::{Goal, Operation};

use super::whereabouts;
use crate::cli::shared::consent::{Consent, ForceFencing};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::lookup::find;
use crate::cli::shared::operate::{self, Wait};
use crate::cli::shared::output;
use crate::cli::shared::review::Changing;
use crate::cli::shared::wait::Patience;

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    resource: String,
    /// Restart only the instance on this node
    node: Option<String>,
    /// Do not print progress
    #[arg(short, long)]
    quiet: bool,
    /// Accepted as for other changes; a restart always waits
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    force: ForceFencing,
    #[command(flatten)]
    patience: Patience,
    #[command(flatten)]
    changing: Changing,
}

pub(super) fn run(arguments: &Args) -> Outcome {
    let Args { resource, node, patience, quiet, force, changing, wait: _ } = arguments;
    let (live, wait) = (changing.cluster()?, Wait { patience, quiet: *quiet });
    restart(&live, resource, node.as_deref(), (*force).into(), wait)?;
    live.check_fencings()
}

/// Stops a resource, or its instance on a node, and starts it again.
pub(crate) fn restart(
    live: &Live,
    id: &str,
    node: Option<&str>,
    consent: Consent,
    wait: Wait<'_>,
) -> Outcome {
    let Wait { patience, quiet } = wait;
    // Without a quorum, it would stay unknown whether the resource is left stopped.
    live.catch_up()?;
    let cib = live.cib()?;
    let working = working(&cib);
    let restart = |limit_s| {
        let (resource, node) = (id.to_owned(), node.map(str::to_owned));
        let steps = operate::steps(&Operation::Restart { resource, node, limit_s }, &cib)?;
        operate::in_steps(live, &cib, &steps, consent, wait)
    };
    // If this process is killed, the stop ends when it would have given up. ACLs may allow a role, but not its rule.
    let released = match restart(Some(patience.timeout.try_into().unwrap_or(u32::MAX))) {
        Err(Failure { exit: Exit::NoPermission, .. }) => restart(None)?,
        released => released?,
    };
    let interrupted = live.connection()?.catch_signals()?;
    live.interruptible(&interrupted, |live| {
        live.settle_for(released.index.unwrap_or(0), patience, quiet, Some(Goal::Runs(id)))
    })?;
    let active = |cib| find(cib, id).map(|resource| whereabouts(cib, resource).active);
    let now = live.cib()?;
    let (before, after) = (active(&cib)?.len(), Vec::from_iter(active(&now)?));
    if after.len() < before {
        let message = format!("{id} had {before} active instances, and now has {}", after.len());
        return Err(Failure::new(Exit::Error, message));
    }
    // What depends on it was stopped, too.
    live.check(Goal::NotDown(&Vec::from_iter(working.iter().map(String::as_str))))?;
    let nodes = node.map_or_else(|| after.join(", "), |node| status::spelled(&now, node));
    output::print(&format!("{} on {nodes}\n", released.result.words().concat()))
}

/// The primitives that run, and have not failed.
fn working(cib: &Document) -> Vec<String> {
    let works = |on: &view::Activity| on.role != Role::Stopped && !on.failed;
    let all = view::resources_at(cib, Live::now()).into_iter();
    all.filter(|one| one.active.iter().any(works)).map(|one| one.id).collect()
}
