//! `lockstep node`: shows and manages nodes; without a subcommand, runs this machine's controller.

mod attribute;
pub(super) mod confirm_down;
pub(super) mod fence;
mod ready;
pub(super) mod run;
mod shutdown;

use std::sync::Arc;

use serde::Serialize;

pub(super) use run::{daemon_runtime, exit_with_stdin, signals};

use super::drill::guard;
use super::goal::Goal;
use super::live::{Live, Waiting};
use super::revise::Force;
use super::status::node_state;
use super::{Outcome, Target, output};
use crate::api::types::{AttributeRequest, LifetimeText, ResourceStatus};
use crate::model::cluster::policy::Policy;
use crate::model::cluster::status;

#[derive(Debug, clap::Args)]
#[command(
    args_conflicts_with_subcommands = true,
    after_help = "Examples:\n  \
        lockstep node --config lockstep.toml        run this machine's controller\n  \
        lockstep node list                          all nodes and their resources\n  \
        lockstep node standby n2 --wait             move all resources off n2\n  \
        lockstep node online n2                     let n2 run resources again\n  \
        lockstep node maintenance n2                leave the resources on n2 alone\n  \
        lockstep node fence n2 --wait               fence n2, and start its resources elsewhere\n  \
        lockstep node shutdown n2 --wait            move all resources off n2, then stop Lockstep there\n  \
        lockstep node attribute set n2 rack 7       give n2 an attribute for rules"
)]
pub(super) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    run: run::Args,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List all nodes and their states
    #[command(after_help = "Example: lockstep node list --json")]
    List {
        /// Print as JSON
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        target: Target,
    },
    /// Move all resources off a node, and keep them off
    #[command(after_help = "Example: lockstep node standby n2 --wait")]
    Standby {
        node: String,
        /// `forever`, or until the node leaves the cluster (`reboot`)
        #[arg(long, value_enum, default_value = "forever")]
        lifetime: Lifetime,
        #[command(flatten)]
        force: Force,
        #[command(flatten)]
        then: Then,
    },
    /// End standby
    #[command(after_help = "Example: lockstep node online n2")]
    Online {
        node: String,
        #[command(flatten)]
        then: Then,
    },
    /// Leave the resources on a node alone, whatever happens to them
    #[command(after_help = "Example: lockstep node maintenance n2")]
    Maintenance {
        node: String,
        #[command(flatten)]
        then: Then,
    },
    /// End maintenance
    ///
    /// Waits for a node on which Lockstep is being restarted.
    #[command(after_help = "Example: lockstep node ready n2")]
    Ready {
        node: String,
        /// Also if the node's services are still running, but Lockstep is not
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        then: Then,
    },
    /// Shut a node down in order: move its resources elsewhere, then stop Lockstep there
    ///
    /// The node rejoins when Lockstep is started there again.
    #[command(after_help = "Example: lockstep node shutdown n2 --wait")]
    Shutdown {
        node: String,
        /// Do not ask, even if the remaining controllers are not a majority
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        then: Then,
    },
    /// Fence a node, and start its resources elsewhere
    ///
    /// A fence device is called whatever the node's state is, also if Lockstep was stopped there.
    #[command(after_help = "Example: lockstep node fence n2 --wait")]
    Fence {
        node: String,
        /// Do not ask
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        then: Then,
    },
    /// Confirm that a lost node is down
    ///
    /// The cluster then recovers its resources without fencing it. If the node is not down, its
    /// services run twice, and their data may be destroyed.
    #[command(after_help = "Example: lockstep node confirm-down n2 --force")]
    ConfirmDown {
        node: String,
        /// Confirm that the node is really off
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        then: Then,
    },
    /// Show or change node attributes
    Attribute(attribute::Args),
}

/// How long an attribute is kept.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum Lifetime {
    Forever,
    Reboot,
}

impl From<Lifetime> for LifetimeText {
    fn from(lifetime: Lifetime) -> Self {
        match lifetime {
            Lifetime::Forever => Self::Forever,
            Lifetime::Reboot => Self::Reboot,
        }
    }
}

// Options that control what follows a change.
#[derive(Debug, clap::Args)]
struct Then {
    #[command(flatten)]
    waiting: Waiting,
    #[command(flatten)]
    target: Target,
}

pub(super) fn run(arguments: Args, policy: Arc<dyn Policy>) -> Outcome {
    let Some(command) = arguments.command else {
        return run::run(arguments.run, policy);
    };
    match command {
        Command::List { json, target } => list(&target, json),
        Command::Standby { node, lifetime, force, then } => {
            let live = Live::or_file(&then.target)?;
            let node = live.node_name(&node)?;
            guard::attribute(&live, &node, ("standby", Some("on")), lifetime.into(), force)?;
            let value = Some("on".to_owned());
            let changes = [("standby", value, lifetime.into())];
            change(&node, &changes, &then, "is standby: everything moves off it")?;
            if then.waiting.wait {
                Goal::Empty(&node).check(&Live::or_file(&then.target)?)
            } else {
                Ok(())
            }
        }
        Command::Online { node, then } => {
            let changes =
                [("standby", None, LifetimeText::Forever), ("standby", None, LifetimeText::Reboot)];
            change(&node, &changes, &then, "may run resources")
        }
        Command::Maintenance { node, then } => {
            let value = Some("true".to_owned());
            let changes = [("maintenance", value, LifetimeText::Forever)];
            change(&node, &changes, &then, "is in maintenance: left as it is")
        }
        Command::Ready { node, force, then } => ready::run(&node, force, &then),
        Command::Fence { node, force, then } => fence::run(&node, force, &then),
        Command::Shutdown { node, force, then } => shutdown::run(&node, force, &then),
        Command::ConfirmDown { node, force, then } => confirm_down::run(&node, force, &then),
        Command::Attribute(arguments) => attribute::run(arguments),
    }
}

/// Sets or removes attributes of a node, and says what that means.
fn change(
    node: &str,
    changes: &[(&str, Option<String>, LifetimeText)],
    then: &Then,
    means: &str,
) -> Outcome {
    let live = Live::or_file(&then.target)?;
    let node = live.node_name(node)?;
    let mut index = None;
    for (name, value, lifetime) in changes {
        let request = AttributeRequest {
            node: node.clone(),
            name: (*name).to_owned(),
            value: value.clone(),
            lifetime: *lifetime,
        };
        let answer = live.set_attribute(&request)?;
        if !answer.events.is_empty() {
            index = Some(answer.index);
        }
    }
    let already = if index.is_none() { " already" } else { "" };
    output::print(&format!("node {node} {means}{already}\n"))?;
    wait(&live, index, then)
}

fn wait(live: &Live, index: Option<u64>, then: &Then) -> Outcome {
    if then.waiting.wait {
        live.settle(index.unwrap_or(0), &then.waiting.patience, false)?;
    }
    Ok(())
}

/// A node, as printed by `node list --json`.
#[derive(Debug, Serialize)]
struct NodeRow {
    name: String,
    id: String,
    online: bool,
    connected: bool,
    standby: bool,
    maintenance: bool,
    resources: usize,
    /// The state as text.
    #[serde(skip)]
    state: String,
}

fn list(target: &Target, json: bool) -> Outcome {
    let live = Live::new(target)?;
    let present = live.status()?;
    let cib = live.cib()?;
    let all = present.nodes.iter().chain(&present.remote_nodes);
    let rows = all.map(|node| {
        let is = |state: &str| node.states.iter().any(|known| known == state);
        let here = present.resources.iter();
        NodeRow {
            name: node.name.clone(),
            // A remote node has the name of its connection resource.
            id: status::node_id(&cib, &node.name).unwrap_or_else(|| node.name.clone()),
            online: node.online,
            connected: node.connected,
            standby: is("standby"),
            maintenance: is("maintenance"),
            resources: here.filter(|r| runs_on(r, &node.name)).count(),
            state: node_state(node),
        }
    });
    let rows: Vec<_> = rows.collect();
    if json {
        return output::json(&rows);
    }
    let lines: Vec<_> = rows.iter().map(line).collect();
    output::print(&output::table(&lines))
}

fn line(row: &NodeRow) -> Vec<String> {
    let count = match row.resources {
        1 => "1 resource".to_owned(),
        count => format!("{count} resources"),
    };
    vec![row.name.clone(), row.state.clone(), count]
}

fn runs_on(resource: &ResourceStatus, node: &str) -> bool {
    let mut active = resource.active.iter();
    active.any(|active| active.node == node && active.role != "stopped")
}
