//! `crm_node`: lists the nodes, and prints the name of this one. And `pacemakerd`, by which agents find
//! out whether they may ask that.

use clap::{Arg, Parser};
use lockstep_base::exit::Exit;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;
use lockstep_model::cluster::status;
use lockstep_model::edit::{is_true, section};

use super::answer::{Answer, PACEMAKER};
use super::call::Common;
use super::place::Place;
use super::store::Store;
use super::{corosync, no_such, options};
use crate::cli::commands::cluster::remove::remove_stopped;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;

/// Low-level information about the cluster's nodes
#[derive(Debug, Parser)]
#[command(name = "crm_node", version, disable_version_flag = true)]
#[group(multiple = true)]
#[command(mut_args = last_command_counts)]
pub(super) struct Args {
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    common: Common,
    /// Id of this node
    #[arg(short = 'i', long)]
    cluster_id: bool,
    /// All known nodes
    #[arg(short, long)]
    list: bool,
    /// Name of this node
    #[arg(short, long)]
    name: bool,
    /// Nodes that are members
    #[arg(short, long)]
    partition: bool,
    /// 1 with quorum, 0 without
    #[arg(short, long)]
    quorum: bool,
    /// Forget a node that is gone for good
    #[arg(short = 'R', long, value_name = "NODE")]
    remove: Option<String>,
    /// With --remove: really do it
    #[arg(short, long)]
    force: bool,
    /// Ignored
    #[arg(short = 'Q', long)]
    quiet: bool,
    /// Name of the node with that id
    #[arg(short = 'N', long, value_name = "ID")]
    name_for_id: Option<String>,
}

/// Lets the last of several commands count, as in Pacemaker: an agent calls `crm_node -l -p`.
fn last_command_counts(argument: Arg) -> Arg {
    const COMMANDS: [&str; 7] =
        ["cluster_id", "list", "name", "name_for_id", "partition", "quorum", "remove"];
    if COMMANDS.contains(&argument.get_id().as_str()) {
        argument.overrides_with_all(COMMANDS)
    } else {
        argument
    }
}

/// Say which Pacemaker this is like: `ocf_local_nodename` of the agents' library asks that first
#[derive(Debug, Parser)]
#[command(name = "pacemakerd", version, disable_version_flag = true)]
pub(super) struct Manager {
    #[command(flatten)]
    common: Common,
    /// Print what it supports
    #[arg(short = 'F', long)]
    features: bool,
}

pub(super) fn manager(arguments: &Manager, answer: &mut Answer) -> Outcome {
    if arguments.features {
        let (own, level) = (env!("CARGO_PKG_VERSION"), lockstep_daemon::host::agent::FEATURE_SET);
        let text = format!(
            "Pacemaker {PACEMAKER} (Build: Lockstep {own})\n Supporting v{level}: systemd\n"
        );
        return answer.tell(&text, |answer| {
            let build = format!("Lockstep {own}");
            let attributes = [("version", PACEMAKER), ("build", &build), ("feature_set", level)];
            answer.within("pacemakerd", &attributes, |answer| {
                answer.within("features", &[], |answer| answer.text("feature", &[], "systemd"));
            });
        });
    }
    let message = "Lockstep is in its place: there is nothing to start";
    Err(Failure::new(Exit::Usage, message))
}

/// What a daemon of Pacemaker's says of itself
#[derive(Debug, Parser)]
#[command(version, disable_version_flag = true)]
pub(super) struct Daemon {
    #[command(flatten)]
    common: Common,
    /// `metadata` or `version`
    task: Option<String>,
}

/// Answers like a daemon: programs ask it by its full path.
pub(super) fn daemon(arguments: &Daemon, daemon: options::Daemon, answer: &mut Answer) -> Outcome {
    match arguments.task.as_deref() {
        // crmsh 4 takes the third word.
        Some("version") => answer.say(&format!("CRM Version: {PACEMAKER} (Lockstep)\n")),
        task => daemon.answer(task, answer),
    }
}

pub(super) fn run(arguments: Args, answer: &mut Answer) -> Outcome {
    let store = arguments.place.store()?;
    if arguments.name {
        let name = arguments.place.own_node(&store)?;
        return answer.tell(&format!("{name}\n"), |answer| {
            answer.element("node-info", &[("nodeid", "0"), ("uname", &name)]);
        });
    }
    if let Some(node) = &arguments.remove {
        if !arguments.force {
            let message = "The supplied command is considered dangerous.  To prevent accidental destruction of the \
                           cluster, the --force flag is required in order to proceed.";
            return Err(Failure::new(Exit::Usage, message));
        }
        return remove(&store, node);
    }
    let cib = store.cib()?;
    if arguments.partition || arguments.list {
        let mut nodes = members(&cib);
        nodes.retain(|node| arguments.list || node.is_member);
        let text = if arguments.partition {
            nodes.iter().map(|node| format!("{} ", node.name)).collect()
        } else {
            nodes.iter().map(Member::line).collect::<String>()
        };
        return answer.tell(&format!("{}\n", text.trim_end()), |answer| {
            answer.within("nodes", &[], |answer| {
                for node in &nodes {
                    let (id, name) = (node.id.as_str(), node.name.as_str());
                    let attributes = [("id", id), ("name", name), ("state", node.state())];
                    answer.element("node", &attributes);
                }
            });
        });
    }
    if arguments.quorum {
        let has_quorum = match store.cluster() {
            Some(live) => corosync::is_quorate(live)?,
            None => cib.attr(cib.root(), "have-quorum").is_some_and(is_true),
        };
        return answer.tell(&format!("{}\n", u8::from(has_quorum)), |answer| {
            answer.element("cluster-info", &[("quorum", &has_quorum.to_string())]);
        });
    }
    if arguments.cluster_id {
        let own = arguments.place.own_node(&store)?;
        let id = status::node_id(&cib, &own).ok_or_else(no_such)?;
        return answer.tell(&format!("{id}\n"), |answer| {
            answer.element("node-info", &[("nodeid", &id)]);
        });
    }
    let Some(id) = &arguments.name_for_id else {
        return Err(Failure::new(Exit::Usage, "say what to print, as with -n"));
    };
    let found = members(&cib).into_iter().find(|node| node.id == *id);
    let unknown = || Failure::new(Exit::NoHost, "Node is not known to cluster");
    let Member { name, .. } = found.ok_or_else(unknown)?;
    answer.tell(&format!("{name}\n"), |answer| {
        answer.element("node-info", &[("nodeid", id), ("uname", &name)]);
    })
}

/// Removes a node, given by name or id. As with Pacemaker, removing it twice is not an error.
fn remove(store: &Store, given: &str) -> Outcome {
    let Some(live) = store.cluster() else { return unlist(store, given) };
    let cib = store.cib()?;
    let by_id = places::nodes(&cib).find(|node| cib.id(*node) == Some(given));
    let name = status::spelled(&cib, by_id.and_then(|id| cib.attr(id, "uname")).unwrap_or(given));
    let is_listed = status::node_id(&cib, &name).is_some();
    let no_node = || output::remark(&format!("there was no node '{given}'"));
    // The cluster would take a number for that of a controller, which may be another machine.
    if !is_listed && name.parse::<u64>().is_ok() {
        no_node();
        return live.current_status().map(drop);
    }
    match remove_stopped(live, &name) {
        // An executor does not pass this request on.
        Err(Failure { exit: Exit::NoSuch, .. }) if is_listed => Err(Failure::new(
            Exit::Error,
            format!("cannot remove '{name}' here: run this on a controller"),
        )),
        Err(Failure { exit: Exit::NoSuch, .. }) => {
            no_node();
            Ok(())
        }
        outcome => outcome,
    }
}

/// Removes a node from the configuration in a file.
fn unlist(store: &Store, name: &str) -> Outcome {
    let removed = store.change(|cib| {
        let nodes = section(cib, "nodes");
        let named = |e: &ElementId| [cib.id(*e), cib.attr(*e, "uname")].contains(&Some(name));
        let found = nodes.and_then(|nodes| cib.children(nodes).find(named));
        if let Some(node) = found {
            cib.remove(node);
        }
        Ok(found.is_some())
    })?;
    if !removed.result {
        output::remark(&format!("there was no node '{name}'"));
    }
    Ok(())
}

struct Member {
    id: String,
    name: String,
    is_member: bool,
}

impl Member {
    fn state(&self) -> &'static str {
        if self.is_member { "member" } else { "lost" }
    }

    fn line(&self) -> String {
        format!("{} {} {}\n", self.id, self.name, self.state())
    }
}

/// All nodes of the cluster, by name.
fn members(cib: &Document) -> Vec<Member> {
    let mut names = status::node_names(cib);
    names.sort();
    let described = names.into_iter().map(|name| {
        let state = status::find_state(cib, &name);
        let since = state.and_then(|state| cib.attr(state, "in_ccm"));
        Member {
            id: status::node_id(cib, &name).unwrap_or_default(),
            is_member: since.is_some_and(|since| since != "0" && since != "false"),
            name,
        }
    });
    described.collect()
}
