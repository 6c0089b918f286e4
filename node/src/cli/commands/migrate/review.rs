//! Finds what prevents a migration, and what it would change.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use lockstep_base::exit::Exit;
use lockstep_daemon::host::agent::TOOLS;
use lockstep_daemon::server::daemon::copies::TOOLS_FOLDER;
use lockstep_engine::config::NodeKind;
use lockstep_engine::graph::GraphActionKind;
use lockstep_engine::parse::Document;
use lockstep_engine::state::NodeState;
use lockstep_engine::task::Task;
use lockstep_engine::{Cluster, Input, plan};
use lockstep_model::cluster::plan::policy::{Policy, Reached};
use lockstep_model::cluster::view::{self, Role};
use lockstep_model::completion;
use lockstep_model::edit::option;
use lockstep_model::orders::AgentName;
use lockstep_model::policy::{self, Engine};

use super::{Failure, Outcome, surroundings};
use crate::cli::shared::live::Live;
use crate::cli::shared::{agents, notes, output};

/// The class of fence devices. They run on no node, and each system starts to use them by itself.
const DEVICES: &str = "stonith";
/// What changes a service: it is seen by those who use it.
const DEEDS: [Task; 8] = [
    Task::Start,
    Task::Stop,
    Task::Promote,
    Task::Demote,
    Task::MigrateTo,
    Task::MigrateFrom,
    Task::Reload,
    Task::Fence,
];
/// How Pacemaker's tools begin that agents may call. `crm` and `stonith` belong to other packages, which stay.
const PREFIXES: [&str; 5] = ["attrd", "cib", "corosync", "crm_", "stonith_"];

/// Says what Lockstep does otherwise with Pacemaker's configuration. Refuses what would do harm,
/// unless `force`.
pub(super) fn look_at(cib: &Document, force: bool) -> Outcome {
    let name = "Pacemaker's configuration";
    let text = cib.to_xml();
    let admitted = policy::admit(text.as_bytes(), Live::now())
        .map_err(|refused| Failure::new(Exit::Config, format!("{name}: {refused}")))?;
    // Line numbers would be those of a text that the user does not have.
    let notes = admitted.notes.into_iter().map(|note| policy::Note { place: None, ..note });
    notes::remark_in(name, &notes.map(Into::into).collect::<Vec<_>>());
    for (agent, tool) in unknown_tools(cib) {
        output::remark(&format!("{agent} calls {tool}, which Lockstep does not have"));
    }
    for resource in view::resources(cib) {
        if let Ok(agent) = resource.agent.parse() {
            agents::idle_monitor(&resource.id, &agent).inspect(|why| output::remark(why));
        }
    }
    for (resource, additions) in additions(cib) {
        output::remark(&format!(
            "{resource} gets what its agent asks for: {}",
            additions.join(", ")
        ));
    }
    for remark in surroundings::remarks(cib) {
        output::remark(&remark);
    }
    let mut harm: Vec<String> = admitted.harmful.iter().map(ToString::to_string).collect();
    harm.extend(immovable(cib));
    harm.extend(absent(cib).into_iter().map(|node| {
        format!("{node} is offline, and its Pacemaker could later fence the migrated nodes: start or remove it")
    }));
    if harm.is_empty() || force {
        Ok(())
    } else {
        Err(Failure::new(
            Exit::NotSafe,
            format!("services would not run on undisturbed:\n  {}", harm.join("\n  ")),
        ))
    }
}

/// What the cluster will add to each resource, by the agents of this machine.
fn additions(cib: &Document) -> BTreeMap<String, Vec<String>> {
    let used = view::resources(cib).into_iter().filter_map(|it| it.agent.parse::<AgentName>().ok());
    let mut completed = cib.clone();
    for agent in BTreeSet::from_iter(used) {
        if let Ok(metadata) = agents::described(&agent) {
            completion::record(&mut completed, "", &completion::advice(agent, &metadata));
        }
    }
    completion::add_options(&mut completed);
    completion::additions(&completed, Live::now())
}

/// The members that would not learn of the maintenance.
fn absent(cib: &Document) -> Vec<String> {
    let Ok(Cluster { state, .. }) = Cluster::read(cib, Live::now()) else { return Vec::new() };
    let offline = state.nodes.enumerate().filter(|(id, _)| is_away(&state.node_states[*id]));
    let members = offline.filter(|(_, node)| node.kind == NodeKind::Cluster);
    members.map(|(_, node)| node.name.clone()).collect()
}

/// A node on which only Corosync runs counts as online, and is pending.
fn is_away(node: &NodeState) -> bool {
    !node.online || node.pending || node.unclean
}

/// What cannot change its cluster while it runs.
fn immovable(cib: &Document) -> Vec<String> {
    let mut found = Vec::new();
    for (node, reached) in Engine.remote_nodes(cib) {
        found.push(match reached {
            Reached::Remote | Reached::Guest => {
                format!(
                    "{node} runs pacemaker-remoted: move what it runs to other nodes, and remove it"
                )
            }
            Reached::Container => {
                format!(
                    "{node} is a bundle's container, which belongs to Pacemaker: disable the bundle"
                )
            }
        });
    }
    for resource in view::resources(cib) {
        if resource.agent.ends_with(":controld") {
            let id = resource.id;
            found.push(format!(
                "{id} is DLM, which needs Corosync: disable it, and what depends on it"
            ));
        }
    }
    if option::all(cib).contains(&("have-watchdog", "true")) {
        found.push("sbd would reset machines whose Pacemaker ends: disable sbd first".to_owned());
    }
    found
}

/// Agents that name a tool of Pacemaker's that Lockstep has not.
fn unknown_tools(cib: &Document) -> BTreeSet<(String, String)> {
    let entries = fs::read_dir(TOOLS_FOLDER).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    let unknown = names.filter(|name| {
        PREFIXES.iter().any(|prefix| name.starts_with(prefix)) && !TOOLS.contains(&name.as_str())
    });
    let unknown: Vec<String> = unknown.collect();
    let mut found = BTreeSet::new();
    for resource in view::resources(cib) {
        let mut parts = resource.agent.splitn(3, ':');
        let (Some("ocf"), Some(provider), Some(agent)) = (parts.next(), parts.next(), parts.next())
        else {
            continue;
        };
        let path = Path::new("/usr/lib/ocf/resource.d").join(provider).join(agent);
        let script = fs::read(path).unwrap_or_default();
        let script = String::from_utf8_lossy(&script);
        let is_part = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
        let words: BTreeSet<&str> = script.split(|c| !is_part(c)).collect();
        let called = unknown.iter().filter(|tool| words.contains(tool.as_str()));
        found.extend(called.map(|tool| (resource.agent.clone(), tool.clone())));
    }
    found
}

/// What runs on a node, as a cluster knows it: resources with their roles.
pub(super) fn running(cib: &Document, node: &str) -> BTreeSet<(String, bool)> {
    let resources = view::resources_at(cib, Live::now()).into_iter();
    let services = resources.filter(|resource| !resource.agent.starts_with(DEVICES));
    let found = services.flat_map(|resource| {
        let here = resource.active.into_iter().filter(|active| active.node == node);
        let here = here.filter(|active| active.role != Role::Stopped);
        here.map(move |active| (resource.id.clone(), active.role == Role::Promoted))
    });
    found.collect()
}

/// What would follow if the cluster looked after services again, in words.
pub(super) fn consequences(cib: &Document) -> Result<Vec<String>, Failure> {
    let now = Live::now();
    let broken = |error: &dyn std::fmt::Display| Failure::new(Exit::Config, error);
    let cluster = Cluster::read(cib, now).map_err(|error| broken(&error))?;
    let state = &cluster.state;
    let away = state.nodes_by_name.iter().filter(|node| is_away(&state.node_states[**node]));
    let away = away.map(|node| format!("{} is not there (yet)", state.nodes[*node].name));
    let mut follows: Vec<String> = away.collect();
    let mut cib = cib.clone();
    option::unset(&mut cib, "maintenance-mode");
    let planned = plan(&Input { cib: &cib, now }).map_err(|error| broken(&error))?;
    let actions = planned.graph.synapses.iter().map(|synapse| &synapse.action);
    let deeds = actions.filter(|action| {
        let is_device = action.primitive.as_ref().is_some_and(|of| of.class == DEVICES);
        action.kind != GraphActionKind::Pseudo && !is_device && DEEDS.contains(&action.to_task())
    });
    let told = deeds.map(|action| {
        let of = action.primitive.as_ref().map_or("", |of| of.id.as_str());
        let node = action.node.as_ref().map_or("", |node| node.name.as_str());
        format!("{} {of} on {node}", action.task)
    });
    follows.extend(told);
    Ok(follows)
}
