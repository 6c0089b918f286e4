//! `crm_resource`: shows, configures and operates resources.
//!
//! | file | question |
//! |---|---|
//! | `agents.rs` | which agents are there, and what do they say? |
//! | `digests.rs` | with which parameters does it run, as digests tell it? |
//! | `lists.rs` | what runs where, since when, and by which constraints? |
//! | `parameters.rs` | what is a resource told? |
//! | `place.rs` | move, ban, clear |
//! | `upkeep.rs` | cleanup, refresh, restart, wait |

mod agents;
mod digests;
mod lists;
mod parameters;
mod place;
mod upkeep;

use clap::Parser;
use lockstep_base::exit::Exit;
use lockstep_engine::Cluster;
use lockstep_engine::config::Resource;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::Timestamp;
use lockstep_model::edit;

use super::answer::Answer;
use super::call::Common;
use super::no_such;
use super::options::{self, List};
use super::place::Place;
use crate::cli::shared::failure::{Failure, Outcome};

pub(super) use parameters::{parameter, set_parameter};

/// Perform tasks related to Pacemaker cluster resources
#[derive(Debug, Parser)]
#[command(name = "crm_resource", version, disable_version_flag = true)]
pub(super) struct Args {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    common: Common,
    #[command(flatten)]
    lists: lists::Args,
    #[command(flatten)]
    agents: agents::Args,
    #[command(flatten)]
    digests: digests::Args,
    #[command(flatten)]
    parameters: parameters::Args,
    #[command(flatten)]
    location: place::Args,
    #[command(flatten)]
    upkeep: upkeep::Args,
    /// All available options of a kind
    #[arg(long, value_enum, value_name = "TYPE")]
    list_options: Option<List>,
    /// With --list-options: also advanced and deprecated ones
    #[arg(long)]
    all: bool,
    /// Which resource
    #[arg(short, long, value_name = "ID")]
    resource: Option<String>,
    /// On which node
    #[arg(short = 'N', short_alias = 'H', long, alias = "host-uname", value_name = "NODE")]
    node: Option<String>,
    /// Print no more than the answer
    #[arg(short = 'Q', long)]
    quiet: bool,
    /// Whatever the resource is part of, and wherever it runs
    #[arg(short, long)]
    force: bool,
}

pub(super) fn run(mut arguments: Args, answer: &mut Answer) -> Outcome {
    if let Some(list) = arguments.list_options {
        return options::list(list, arguments.all, answer);
    }
    arguments.agents.check(arguments.resource.is_some())?;
    // A task that needs the CIB reports why it cannot be read.
    if let Some(given) = &arguments.node
        && let Ok(store) = arguments.place.store()
        && let Ok(node) = arguments.place.node_name(&store, given)
    {
        arguments.node = Some(node);
    }
    for task in [digests::run, agents::run, upkeep::run, place::run, parameters::run, lists::run] {
        if let Some(outcome) = task(&arguments, answer) {
            return outcome;
        }
    }
    // As Pacemaker, which lists everything if nothing is asked.
    lists::list(&arguments, None, answer)
}

impl Args {
    /// The resource that is meant: the one whose agent calls, if none is named.
    fn id(&self) -> Result<&str, Failure> {
        let own = self.place.instance.as_deref().filter(|own| !own.is_empty());
        let message = "Must supply a resource ID with -r/--resource";
        let named = self.resource.as_deref().or(own);
        named.ok_or_else(|| Failure::new(Exit::Usage, message))
    }
}

/// The last line about something that does not exist.
const NOTHING: &str = "Error performing operation: No such object";

/// The cluster as the engine reads it.
fn read(cib: &Document, now: Timestamp) -> Result<Cluster, Failure> {
    Cluster::read(cib, now).map_err(|error| Failure::new(Exit::Config, error))
}

/// A resource as it is configured in the end, by its own id or by that of its clone's instances.
fn resolved<'c>(cluster: &'c Cluster, id: &str) -> Result<&'c Resource, Failure> {
    let mut resources = cluster.state.resources.iter();
    let found = resources.find(|resource| resource.id == id || resource.config_id == id);
    found.ok_or_else(no_such)
}

/// Instances of a clone are asked for with and without their numbers.
fn find(cib: &Document, id: &str) -> Result<ElementId, Failure> {
    let base = id.split_once(':').map_or(id, |(base, _)| base);
    edit::resource(cib, base).ok_or_else(|| {
        let message = format!("Resource '{id}' not found\n{NOTHING}");
        Failure::new(no_such().exit, message)
    })
}
