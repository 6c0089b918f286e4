//! Cleans up and restarts resources, and waits for the cluster.

use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::{CleanupRequest, FailRequest};
use lockstep_engine::value::{interval_ms, timeout_ms};
use lockstep_model::cluster::status;
use lockstep_model::edit;

use super::super::answer::Answer;
use super::{Failure, Outcome, find};
use crate::cli::commands::resource::restart;
use crate::cli::shared::consent::Consent;
use crate::cli::shared::operate::Wait;
use crate::cli::shared::wait::Patience;

#[derive(Debug, clap::Args)]
#[group(skip)]
pub(super) struct Args {
    /// Forget failures of a resource, or of all
    #[arg(short = 'C', long)]
    cleanup: bool,
    /// Forget what is known about a resource, or about all, and look again
    #[arg(short = 'R', long)]
    refresh: bool,
    /// Have a resource treated as failed on a node, to see what follows
    #[arg(short = 'F', long)]
    fail: bool,
    /// With --cleanup: of which operation
    #[arg(short = 'n', long, value_name = "OPERATION")]
    operation: Option<String>,
    /// How often that is repeated
    #[arg(short = 'I', long, value_name = "INTERVAL", default_value = "0")]
    interval: String,
    /// Stop and start it, with what depends on it
    #[arg(long)]
    restart: bool,
    /// Wait until the cluster has nothing left to do
    #[arg(long)]
    wait: bool,
    /// With --restart and --wait: how long to wait at most
    #[arg(short = 'T', long, value_name = "TIME")]
    timeout: Option<String>,
}

/// Time to wait if none is given, in seconds.
const LONG: u64 = 3600;

pub(super) fn run(all: &super::Args, answer: &mut Answer) -> Option<Outcome> {
    let arguments = &all.upkeep;
    if arguments.cleanup || arguments.refresh {
        Some(clean_up(all, answer))
    } else if arguments.fail {
        Some(fail(all, answer))
    } else if arguments.restart {
        Some(start_again(all))
    } else if arguments.wait {
        Some(wait(all))
    } else {
        None
    }
}

impl Args {
    fn patience(&self) -> Result<Patience, Failure> {
        let Some(text) = &self.timeout else {
            return Ok(Patience::seconds(LONG));
        };
        let ms = u64::try_from(timeout_ms(Some(text))).unwrap_or_default();
        match ms {
            0 => {
                let message = format!("--timeout {text}: no length of time, as 30s");
                Err(Failure::new(Exit::Usage, message))
            }
            ms => Ok(Patience::seconds(ms.div_ceil(1000))),
        }
    }
}

fn clean_up(all: &super::Args, answer: &mut Answer) -> Outcome {
    let arguments = &all.upkeep;
    let store = all.place.store()?;
    let resource = match &all.resource {
        Some(id) => Some(whole(&store.cib()?, id, all.force)?),
        None => None,
    };
    let request = CleanupRequest {
        resource,
        node: all.node.clone(),
        task: arguments.operation.clone(),
        interval_ms: interval_ms(Some(&arguments.interval)).into(),
        everything: arguments.refresh,
    };
    let cleaned = store.clean_up(&request)?;
    if all.quiet {
        return Ok(());
    }
    let replies = replies(cleaned);
    let Some(id) = &request.resource else {
        if arguments.refresh {
            return answer.say(&replies);
        }
        let on = all.node.as_deref().unwrap_or("all nodes");
        return answer.say(&format!("Cleaned up all resources on {on}\n"));
    };
    let cib = store.cib()?;
    let nodes = match &all.node {
        Some(node) => vec![node.clone()],
        None => status::node_names(&cib),
    };
    let resources =
        find(&cib, id).map_or_else(|_| [id.as_str()].into(), |it| edit::primitives(&cib, it));
    let mut text = String::new();
    for resource in resources {
        // An absent node that may run the resource keeps its history.
        let is_kept = |node: &&String| {
            status::member_since(&cib, node).is_none()
                && status::resource_history(&cib, node, resource).is_some()
        };
        for node in nodes.iter().filter(|node| !is_kept(node)) {
            text += &format!("Cleaned up {resource} on {node}\n");
        }
    }
    answer.say(&(text + &replies))
}

/// What is said of resources that were to be looked at again.
fn replies(cleaned: usize) -> String {
    let waiting = match cleaned {
        0 => return String::new(),
        1 => "Waiting for 1 reply".to_owned(),
        count => format!("Waiting for {count} replies"),
    };
    let others = "... got reply\n".repeat(cleaned - 1);
    format!("{waiting} from the controller\n{others}... got reply (done)\n")
}

fn fail(all: &super::Args, answer: &mut Answer) -> Outcome {
    let Some(node) = all.node.clone() else {
        let message = "Must supply a node name with -N/--node";
        return Err(Failure::new(Exit::Usage, message));
    };
    let (live, id) = (all.place.cluster()?, all.id()?);
    let cib = live.cib()?;
    let inside = edit::primitives(&cib, find(&cib, id)?);
    let mut inside = inside.into_iter();
    let (Some(resource), None) = (inside.next(), inside.next()) else {
        let message = format!("{id} has more than one part: say which one is to fail");
        return Err(Failure::new(Exit::Usage, message));
    };
    let request = FailRequest { resource: resource.to_owned(), node };
    live.send(|client| client.fail(&request))?;
    if all.quiet { Ok(()) } else { answer.say(&replies(1)) }
}

/// Members of groups and instances of clones are cleaned up with the others, unless that is not
/// wanted.
fn whole(cib: &lockstep_engine::parse::Document, id: &str, alone: bool) -> Result<String, Failure> {
    let resource = match find(cib, id) {
        // The cluster may still know a deleted resource.
        Err(_)
            if status::node_names(cib)
                .iter()
                .any(|node| status::resource_history(cib, node, id).is_some()) =>
        {
            return Ok(id.to_owned());
        }
        found => found?,
    };
    let above = edit::with_parents(cib, resource);
    let whole = if alone { Some(resource) } else { above.last() };
    Ok(whole.and_then(|e| cib.id(e)).unwrap_or(id).to_owned())
}

fn start_again(all: &super::Args) -> Outcome {
    let patience = all.upkeep.patience()?;
    let live = all.place.cluster()?;
    let wait = Wait { patience: &patience, quiet: true };
    restart::restart(&live, all.id()?, all.node.as_deref(), Consent::NEVER_REFUSED, wait)
}

fn wait(all: &super::Args) -> Outcome {
    let patience = all.upkeep.patience()?;
    all.place.cluster()?.settle(0, &patience, true).map(drop)
}
