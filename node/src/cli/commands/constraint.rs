//! `lockstep constraint`: rules about where resources run, with which others, and in which order.

use std::collections::BTreeSet;

use lockstep_base::exit::Exit;
use lockstep_engine::parse::Document;
use lockstep_model::edit::constrain::{self, outermost};

use crate::cli::shared::arguments::Target;
use crate::cli::shared::consent::Force;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::goal::Goal;
use crate::cli::shared::live::{Changed, Live, epoch};
use crate::cli::shared::revise::revise;
use crate::cli::shared::then::{ChangeArgs, finish};
use crate::cli::shared::{lookup, output};

/// Manage rules about where resources run, with which others, and in which order
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep constraint location db n1 --score 100   prefer n1 for db\n  \
    lockstep constraint colocation web db            run web on the node where db runs\n  \
    lockstep constraint order db web                 start db before web, and stop it after web\n  \
    lockstep constraint list\n  \
    lockstep constraint delete order-db-web-mandatory")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List all constraints
    #[command(after_help = "Example: lockstep constraint list")]
    List {
        /// Print as JSON
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        target: Target,
    },
    /// Prefer a node for a resource, or forbid it
    #[command(after_help = "Example: lockstep constraint location db n1 --score 100")]
    Location {
        resource: String,
        node: String,
        /// How strongly, compared with other scores; -INFINITY forbids the node
        #[arg(long, default_value = "INFINITY", allow_hyphen_values = true)]
        score: String,
        #[command(flatten)]
        force: Force,
        #[command(flatten)]
        then: ChangeArgs,
    },
    /// Run a resource on the same node as another one
    #[command(after_help = "Examples:
  lockstep constraint colocation web db
  lockstep constraint colocation address db --promoted   where db is promoted")]
    Colocation {
        resource: String,
        with: String,
        /// Only where the other one is promoted
        #[arg(long)]
        promoted: bool,
        /// How strongly; -INFINITY keeps them apart
        #[arg(long, default_value = "INFINITY", allow_hyphen_values = true)]
        score: String,
        #[command(flatten)]
        force: Force,
        #[command(flatten)]
        then: ChangeArgs,
    },
    /// Start a resource before another one, and stop it after that
    #[command(after_help = "Examples:
  lockstep constraint order db web
  lockstep constraint order db address --promoted   start address once db is promoted")]
    Order {
        /// Starts first, and stops last
        first: String,
        /// Starts after FIRST, and stops before it
        #[arg(value_name = "THEN")]
        then_start: String,
        /// After the first one is promoted instead of started
        #[arg(long)]
        promoted: bool,
        /// Only if both start or stop in the same plan
        #[arg(long)]
        optional: bool,
        #[command(flatten)]
        force: Force,
        #[command(flatten)]
        then: ChangeArgs,
    },
    /// Remove constraints
    #[command(after_help = "Example: lockstep constraint delete order-db-web-mandatory")]
    Delete {
        #[arg(required = true)]
        id: Vec<String>,
        #[command(flatten)]
        force: Force,
        #[command(flatten)]
        then: ChangeArgs,
    },
}

pub(crate) fn run(arguments: Args) -> Outcome {
    match arguments.command {
        Command::List { json, target } => list(&target, json),
        Command::Location { resource, node, score, force, then } => {
            let score = checked(&score)?;
            make(&then, force, &[&resource], |live, cib| {
                let node = lookup::find_node_or_member(live, cib, &node)?;
                Ok(constrain::locate(cib, &outermost(cib, &resource), &node, &score))
            })
        }
        Command::Colocation { resource, with, promoted, score, force, then } => {
            let score = checked(&score)?;
            make(&then, force, &[&resource, &with], |_, cib| {
                let (resource, with) = (outermost(cib, &resource), outermost(cib, &with));
                Ok(constrain::colocate(cib, &resource, &with, promoted, &score))
            })
        }
        Command::Order { first, then_start, promoted, optional, force, then } => {
            let kind = if optional { "Optional" } else { "Mandatory" };
            make(&then, force, &[&first, &then_start], |_, cib| {
                let (first, then_start) = (outermost(cib, &first), outermost(cib, &then_start));
                Ok(constrain::order(cib, &first, &then_start, promoted, kind))
            })
        }
        Command::Delete { id, force, then } => delete(&id, force, &then),
    }
}

/// Returns the score if the engine can read it.
fn checked(text: &str) -> Result<String, Failure> {
    if constrain::is_score(text) {
        return Ok(text.to_owned());
    }
    let message = format!("'{text}' is not a score: use a number, INFINITY or -INFINITY");
    Err(Failure::new(Exit::Usage, message))
}

fn make(
    then: &ChangeArgs,
    force: Force,
    resources: &[&str],
    mut make: impl FnMut(&Live, &mut Document) -> Result<String, Failure>,
) -> Outcome {
    let live = then.cluster_or_file()?;
    let mut replaced = Vec::new();
    let changed = revise(&live, force.into(), |cib| {
        for id in resources {
            lookup::find(cib, id)?;
        }
        let before = ids(cib);
        let made = make(&live, cib)?;
        replaced = before.difference(&ids(cib)).cloned().collect();
        Ok(made)
    })?;
    let replaced = if replaced.is_empty() {
        String::new()
    } else {
        format!(", and replaces {}", replaced.join(", "))
    };
    let done = format!("constraint {} is in force{replaced}", changed.result);
    done_with(&live, then, &done, changed, Some(Goal::NotDown(resources)))
}

/// The ids of all constraints.
fn ids(cib: &Document) -> BTreeSet<String> {
    constrain::all(cib).filter_map(|constraint| cib.id(constraint).map(str::to_owned)).collect()
}

fn delete(names: &[String], force: Force, then: &ChangeArgs) -> Outcome {
    let live = then.cluster_or_file()?;
    let mut version = String::new();
    let changed = revise(&live, force.into(), |cib| {
        let ids = ids(cib);
        version = epoch(cib);
        let Some(id) = names.iter().find(|id| !constrain::remove(cib, id) && !ids.contains(*id))
        else {
            return Ok(());
        };
        let known = ids.iter().map(String::as_str);
        Err(lookup::no_such("constraint", id, known, "lockstep constraint list"))
    })?;
    let done: Vec<String> = names.iter().map(|id| format!("constraint {id} is removed")).collect();
    done_with(&live, then, &done.join("\n"), changed, None)?;
    crate::cli::shared::versions::name_undo(&live, &version);
    Ok(())
}

fn done_with<T>(
    live: &Live,
    then: &ChangeArgs,
    done: &str,
    changed: Changed<T>,
    goal: Option<Goal<'_>>,
) -> Outcome {
    let changed = Changed { result: (), index: changed.index, notes: changed.notes };
    finish(live, then, done, &changed, goal)
}

fn list(target: &Target, json: bool) -> Outcome {
    let cib = Live::or_file(target)?.cib()?;
    let rows = constrain::all(&cib).map(|constraint| {
        let id = cib.id(constraint).unwrap_or_default().to_owned();
        (id, constrain::describe(&cib, constraint))
    });
    if json {
        let rows = rows.map(|(id, text)| serde_json::json!({ "id": id, "text": text }));
        return output::json(&rows.collect::<Vec<_>>());
    }
    let rows: Vec<_> = rows.map(|(id, text)| vec![id, text]).collect();
    output::print(&output::table(&rows))
}
