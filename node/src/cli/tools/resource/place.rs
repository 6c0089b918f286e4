//! Changes where a resource may run.

use lockstep_base::exit::Exit;
use lockstep_engine::parse::Document;
use lockstep_model::edit::place;
use lockstep_model::operation::{Done, Impossible, Operation, Relocation, Scope, Step};

use super::super::answer::Answer;
use super::{Failure, NOTHING, Outcome, find};
use crate::cli::shared::live::{self, Live};
use crate::cli::shared::lookup::refusal;

#[derive(Debug, clap::Args)]
#[group(skip)]
pub(super) struct Args {
    /// Create a constraint to move the resource: to --node, or away from where it runs
    #[arg(short = 'M', long)]
    r#move: bool,
    /// Create a constraint to keep the resource off a node
    #[arg(short = 'B', long)]
    ban: bool,
    /// Remove all constraints created by the --ban and/or --move commands
    #[arg(short = 'U', long)]
    clear: bool,
    /// With --clear: only those whose lifetime is over
    #[arg(short, long, requires = "clear")]
    expired: bool,
    /// How long a constraint holds: an ISO 8601 duration
    #[arg(short = 'u', long, value_name = "TIMESPEC")]
    lifetime: Option<String>,
    /// Only about being promoted
    #[arg(long, alias = "master")]
    promoted: bool,
}

pub(super) fn run(all: &super::Args, answer: &mut Answer) -> Option<Outcome> {
    let arguments = &all.location;
    if arguments.clear {
        Some(clear(all, answer))
    } else if arguments.r#move || arguments.ban {
        Some(constrain(all, answer))
    } else {
        None
    }
}

fn constrain(all: &super::Args, answer: &mut Answer) -> Outcome {
    let (arguments, resource) = (&all.location, all.id()?);
    if resource.contains(':') {
        let message = format!("Cannot operate on clone resource instance '{resource}'");
        return Err(Failure::new(Exit::INVALID_PARAMETER, message));
    }
    let until = live::until(arguments.lifetime.as_deref())?;
    let relocation = Relocation {
        promoted: arguments.promoted,
        until,
        scope: Scope::Named,
        ..Relocation::new(resource, all.node.as_deref())
    };
    let operation = if arguments.r#move {
        Operation::Move { relocation, force: all.force }
    } else {
        Operation::Ban(relocation)
    };
    let made = all.place.store()?.change(|cib| {
        find(cib, resource)?;
        let Done { step, ids } = begin(&operation, cib)?;
        match step {
            Step::Ban(place) => Ok(Some((ids.concat(), place.node))),
            Step::Stay(place) => {
                let message = format!("{resource} is already active on {}", place.node);
                Err(Failure::new(Exit::Exists, message))
            }
            _ => Ok(None),
        }
    })?;
    if let Some(until) = until.filter(|_| !all.quiet) {
        answer.say(&format!("Migration will take effect until: {until}\n"))?;
    }
    match made.result {
        Some((id, node)) if !all.quiet => answer.say(&format!(
            "WARNING: Creating rsc_location constraint '{id}' with a score of -INFINITY for resource {resource} on \
             {node}.\n\tThis will prevent {resource} from running on {node} until the constraint is removed using the \
             clear option or by editing the CIB with an appropriate tool.\n\tThis will be the case even if {node} is \
             the last node in the cluster\n"
        )),
        _ => Ok(()),
    }
}

/// Makes the change of an operation. Errors have Pacemaker's words.
fn begin(operation: &Operation, cib: &mut Document) -> Result<Done, Failure> {
    operation.begin(cib, Live::now()).map_err(|why| match why {
        Impossible::NotPromotable(_) => {
            Failure::new(Exit::Usage, format!("{why}: leave out --promoted"))
        }
        Impossible::NoNode(node) => {
            Failure::new(Exit::NoSuch, format!("Node '{node}' not found\n{NOTHING}"))
        }
        why => refusal(cib, why),
    })
}

fn clear(all: &super::Args, answer: &mut Answer) -> Outcome {
    let arguments = &all.location;
    let resource = if arguments.expired { all.resource.as_deref() } else { Some(all.id()?) };
    let node = all.node.as_deref();
    let remove = |cib: &mut Document| {
        if let Some(resource) = resource {
            find(cib, resource)?;
        }
        Ok(match (arguments.expired, resource) {
            (false, Some(resource)) => {
                let (resource, node) = (resource.to_owned(), all.node.clone());
                begin(&Operation::Clear { resource, node, scope: Scope::Named }, cib)?.ids
            }
            _ => place::clear_expired(cib, resource, node, Live::now()),
        })
    };
    let mut removed = all.place.store()?.change(remove)?.result;
    removed.sort_unstable();
    if all.quiet {
        return Ok(());
    }
    let lines = removed.iter().map(|id| format!("Removing constraint: {id}\n"));
    answer.say(&lines.collect::<String>())
}
