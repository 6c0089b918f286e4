//! `crmadmin`: prints the leader and the state of controllers.

use clap::Parser;
use lockstep_base::clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::{NodeStatus, Status};
use lockstep_engine::Cluster;
use lockstep_engine::config::NodeKind;
use lockstep_engine::parse::{Document, ElementId};

use super::answer::Answer;
use super::call::Common;
use super::place::Place;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::{Live, is_current, node_name};

/// Query and manage the Pacemaker controller
#[derive(Debug, Parser)]
#[command(name = "crmadmin", version, disable_version_flag = true)]
pub(super) struct Args {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    common: Common,
    /// The node that leads
    #[arg(short = 'D', long, alias = "dc_lookup")]
    dc_lookup: bool,
    /// What the controller of a node does
    #[arg(short = 'S', long, value_name = "NODE")]
    status: Option<String>,
    /// Whether Lockstep runs here
    #[arg(short = 'P', long)]
    pacemakerd: bool,
    /// All nodes, or those of the kinds `cluster`, `guest`, `remote`
    #[arg(short = 'N', long, value_name = "KINDS", num_args = 0..=1, default_missing_value = "all")]
    nodes: Option<String>,
    /// With --nodes: as variables of a shell
    #[arg(short = 'B', long)]
    bash_export: bool,
    /// Print no more than the answer
    #[arg(short, long)]
    quiet: bool,
    /// Ignored: the answer comes at once
    #[arg(short, long, value_name = "TIME")]
    timeout: Option<String>,
    /// Ignored
    #[arg(short, long, value_name = "NAME")]
    ipc_name: Option<String>,
}

pub(super) fn run(arguments: &Args, answer: &mut Answer) -> Outcome {
    if let Some(kinds) = &arguments.nodes {
        return list_nodes(arguments, kinds, answer);
    }
    let status = arguments.place.cluster()?.status()?;
    let said = |long: String, short: &str| {
        if arguments.quiet { format!("{short}\n") } else { format!("{long}\n") }
    };
    match &arguments.status {
        Some(node) => {
            let node = &node_name(&status, node);
            let state = state(&status, node)?;
            let long = format!("Controller on {node} in state {state}: ok");
            answer.tell(&said(long, state), |answer| {
                let attributes = [("node_name", node.as_str()), ("state", state), ("result", "ok")];
                answer.element("crmd", &attributes);
            })
        }
        None if arguments.pacemakerd => {
            let now = clock::zone().ctime(clock::Clock::start().unix_s());
            let long = format!("Status of pacemakerd: 'Pacemaker is running' (last updated {now})");
            answer.tell(&said(long, "running"), |answer| {
                let state =
                    [("sys_from", "pacemakerd"), ("state", "running"), ("last_updated", &now)];
                answer.element("pacemakerd", &state);
            })
        }
        None if arguments.dc_lookup => {
            let leader = status.controller.leader_node.unwrap_or_default();
            let named = match leader.as_str() {
                "" => "not yet elected",
                leader => leader,
            };
            let long = format!("Designated Controller is: {named}");
            answer.tell(&said(long, &leader), |answer| {
                answer.element("dc", &[("node_name", &leader)]);
            })
        }
        None => {
            let message = "Must specify at least one command option";
            Err(Failure::new(Exit::Usage, message))
        }
    }
}

/// Lists the nodes of these kinds, which are separated by commas.
fn list_nodes(arguments: &Args, kinds: &str, answer: &mut Answer) -> Outcome {
    let wanted = |kind: &str| kinds == "all" || kinds.split(',').any(|one| one == kind);
    let mut nodes = nodes(&arguments.place.store()?.state()?)?;
    nodes.retain(|(kind, ..)| wanted(kind));
    let lines = nodes.iter().map(|(kind, id, name)| {
        if arguments.bash_export {
            format!("export {name}={id}\n")
        } else if arguments.quiet {
            format!("{name}\n")
        } else {
            format!("{kind} node: {name} ({id})\n")
        }
    });
    answer.tell(&lines.collect::<String>(), |answer| {
        answer.within("nodes", &[], |answer| {
            for (kind, id, name) in &nodes {
                answer.element("node", &[("type", kind), ("name", name), ("id", id)]);
            }
        });
    })
}

/// The configured nodes with their kinds and ids: members, then guests, then remote nodes, each by name.
fn nodes(cib: &Document) -> Result<Vec<(&'static str, String, String)>, Failure> {
    let cluster = Cluster::read(cib, Live::now());
    let cluster = cluster.map_err(|error| Failure::new(Exit::Config, error))?;
    // Those inside bundles are no nodes of their own.
    let is_named = |name: &str| {
        let is_name = |e: &ElementId| cib.attr(*e, "name") == Some("remote-node");
        cib.descendants(cib.root()).filter(is_name).any(|e| cib.attr(e, "value") == Some(name))
    };
    let nodes = cluster.state.nodes.enumerate();
    let nodes = nodes.filter(|(_, node)| node.kind != NodeKind::Guest || is_named(&node.name));
    let nodes = nodes.map(|(_, node)| {
        let kind = match node.kind {
            NodeKind::Cluster => "cluster",
            NodeKind::Guest => "guest",
            NodeKind::Remote => "remote",
        };
        (kind, node.id.clone(), node.name.clone())
    });
    let mut nodes: Vec<_> = nodes.collect();
    nodes.sort_by(|(kind, _, name), (other, _, second)| (kind, name).cmp(&(other, second)));
    Ok(nodes)
}

/// The state of a node's controller, in the words of Pacemaker's state machine.
fn state<'s>(status: &Status, node: &str) -> Result<&'s str, Failure> {
    // Without a quorum, a dead node stays online in the replicated state. DRBD's fence handler must not take it for alive.
    let answers = |known: &NodeStatus| {
        known.online && (node == status.controller.node || (known.connected && is_current(status)))
    };
    if !status.nodes.iter().any(|known| known.name == node && answers(known)) {
        let message = "No reply received from controller before timeout: the node does not answer";
        return Err(Failure::new(Exit::Timeout, message));
    }
    let plan = status.plan.as_ref();
    Ok(if status.controller.leader.is_none() {
        "S_ELECTION"
    } else if status.controller.leader_node.as_deref() != Some(node) {
        "S_NOT_DC"
    } else if status.wanted.is_some() {
        "S_POLICY_ENGINE"
    } else if plan.is_some_and(|plan| plan.state == "running") {
        "S_TRANSITION_ENGINE"
    } else {
        "S_IDLE"
    })
}
