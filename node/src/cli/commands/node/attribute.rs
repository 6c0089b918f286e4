//! `lockstep node attribute`: manages node attributes, which rules and agents read.

use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::AttributeRequest;
use lockstep_model::cluster::{attributes, status};
use serde::Serialize;

use super::Lifetime;
use crate::cli::shared::arguments::Target;
use crate::cli::shared::consent::Force;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;
use crate::cli::shared::review::Changing;

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep node attribute list n1\n  \
    lockstep node attribute set n1 rack 7\n  \
    lockstep node attribute set n1 probed yes --lifetime reboot\n  \
    lockstep node attribute delete n1 rack")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List the attributes of one node, or of all nodes
    #[command(after_help = "Example: lockstep node attribute list n2")]
    List {
        node: Option<String>,
        /// Print as JSON
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        target: Target,
    },
    /// Print the value of an attribute
    #[command(after_help = "Example: lockstep node attribute get n2 rack")]
    Get {
        node: String,
        name: String,
        #[command(flatten)]
        target: Target,
    },
    /// Set an attribute
    #[command(after_help = "Example: lockstep node attribute set n2 rack 7")]
    Set {
        node: String,
        name: String,
        #[arg(allow_hyphen_values = true)]
        value: String,
        /// `forever`, or until the node leaves the cluster (`reboot`)
        #[arg(long, value_enum, default_value = "forever")]
        lifetime: Lifetime,
        #[command(flatten)]
        force: Force,
        #[command(flatten)]
        changing: Changing,
    },
    /// Delete an attribute
    #[command(after_help = "Example: lockstep node attribute delete n2 rack")]
    Delete {
        node: String,
        name: String,
        /// Which one: `forever`, or until the node leaves the cluster (`reboot`)
        #[arg(long, value_enum, default_value = "forever")]
        lifetime: Lifetime,
        #[command(flatten)]
        force: Force,
        #[command(flatten)]
        changing: Changing,
    },
}

/// An attribute, as printed by `--json`.
#[derive(Debug, Serialize)]
struct Row {
    node: String,
    name: String,
    value: String,
    lifetime: &'static str,
}

pub(crate) fn run(arguments: Args) -> Outcome {
    match arguments.command {
        Command::List { node, json, target } => {
            let rows = rows(&target, node.as_deref())?;
            if json {
                return output::json(&rows);
            }
            let lines = rows
                .into_iter()
                .map(|row| vec![row.node, row.name, row.value, row.lifetime.to_owned()]);
            output::print(&output::table(&lines.collect::<Vec<_>>()))
        }
        Command::Get { node, name, target } => {
            let found = rows(&target, Some(&node))?;
            match found.into_iter().find(|row| row.name == name) {
                Some(row) => output::print(&format!("{}\n", row.value)),
                None => Err(Failure::new(
                    Exit::NoSuch,
                    format!("node {node} has no attribute '{name}'"),
                )),
            }
        }
        Command::Set { node, name, value, lifetime, force, changing } => {
            set(&changing, &node, name, Some(value), lifetime, force)
        }
        Command::Delete { node, name, lifetime, force, changing } => {
            set(&changing, &node, name, None, lifetime, force)
        }
    }
}

fn set(
    changing: &Changing,
    node: &str,
    name: String,
    value: Option<String>,
    lifetime: Lifetime,
    force: Force,
) -> Outcome {
    let live = changing.cluster_or_file()?;
    let node = live.node_name(node)?;
    let request = AttributeRequest { node, name, value, lifetime: lifetime.into() };
    live.revise_attributes(&[request], force.into()).map(drop)
}

/// Transient attributes before permanent ones, because they take precedence.
fn rows(target: &Target, node: Option<&str>) -> Result<Vec<Row>, Failure> {
    let cib = Live::or_file(target)?.cib()?;
    let mut rows = Vec::new();
    let nodes = status::node_names(&cib);
    let node = node.map(|node| status::spelled(&cib, node));
    let node = node.as_deref();
    if let Some(node) = node
        && !nodes.iter().any(|name| name == node)
    {
        return Err(Failure::new(Exit::NoSuch, format!("there is no node '{node}'")));
    }
    for name in nodes.iter().filter(|name| node.is_none_or(|node| node == *name)) {
        let kinds = [
            ("reboot", attributes::transient_pairs(&cib, name)),
            ("forever", attributes::permanent_pairs(&cib, name)),
        ];
        for (lifetime, pairs) in kinds {
            rows.extend(pairs.into_iter().map(|(attribute, value)| Row {
                node: name.clone(),
                name: attribute.to_owned(),
                value: value.to_owned(),
                lifetime,
            }));
        }
    }
    Ok(rows)
}
