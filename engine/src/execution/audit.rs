//! Audits a plan: checks the finished graph against the configuration and the observed state.
//!
//! The audit shares no code with the planning passes and derives everything from the graph. It
//! checks the guarantees that operators rely on:
//!
//! - An action waits only for actions in the graph, or for blocked ones, which then block it as
//!   well. No action waits for itself.
//! - Configured orderings are kept, except where they are impossible: nothing in a guest can
//!   precede the start of the guest.
//! - A primitive does not start while it may be active elsewhere: it is stopped first, or its node
//!   is fenced.
//! - A resource that requires fencing is not recovered before its node is fenced.
//! - A node that needs fencing is fenced.
//! - With the strategy `fit`, a resource arrives on a node only when there is room for it.

mod capacity;
mod ordering;
mod reach;
mod required;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::base::id::{NodeId, ResourceId};
use crate::cib::parse::Document;
use crate::plan::Cluster;
use crate::plan::config::{NodeKind, Requires, Role, Variant};
use crate::plan::graph::{Graph, GraphAction, GraphActionKind};
use reach::Reach;

/// A violated guarantee.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    /// An action waits for one that is runnable but not in the graph, so the graph never completes.
    WaitsForNothing { action: String, missing: String },
    /// Actions wait for each other.
    Loop { actions: Vec<String> },
    /// Two actions have the same number.
    Twice { action: String },
    /// A primitive starts on several nodes.
    StartedTwice { resource: String, nodes: Vec<String> },
    /// A primitive starts although it may still be active elsewhere.
    StillActive { resource: String, started_on: String, active_on: String },
    /// Two actions are not in the configured order.
    Unordered { order: String, first: String, then: String },
    /// A required action is not in the graph.
    Missing { action: String, reason: String },
    /// A primitive is recovered from a node before that node is fenced.
    NotFenced { resource: String, started_on: String, lost: String },
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Finding::WaitsForNothing { action, missing } => {
                write!(f, "{action} waits for {missing}, which is not in the graph")
            }
            Finding::Loop { actions } => {
                write!(f, "these actions wait for each other: {}", actions.join(", "))
            }
            Finding::Twice { action } => write!(f, "{action} is in the graph twice"),
            Finding::StartedTwice { resource, nodes } => {
                write!(f, "{resource} is started on {}", nodes.join(" and "))
            }
            Finding::StillActive { resource, started_on, active_on } => {
                write!(f, "{resource} is started on {started_on} while active on {active_on}")
            }
            Finding::Unordered { order, first, then } => {
                write!(f, "{then} does not wait for {first}, as {order} requires")
            }
            Finding::Missing { action, reason } => {
                write!(f, "{action} is not in the graph, although {reason}")
            }
            Finding::NotFenced { resource, started_on, lost } => {
                write!(f, "{resource} is recovered on {started_on} before {lost} is fenced")
            }
        }
    }
}

/// Audits a graph against the document and state that it was made for.
#[must_use]
pub fn audit(cib: &Document, cluster: &Cluster, graph: &Graph) -> Vec<Finding> {
    let mut findings = Vec::new();
    check_structure(graph, &mut findings);
    if findings.is_empty() {
        Auditor::new(cluster, graph).check(cib, &mut findings);
    }
    findings
}

fn describe(action: &GraphAction) -> String {
    match &action.node {
        Some(node) => format!("{} on {} ({})", action.key, node.name, action.id),
        None => format!("{} ({})", action.key, action.id),
    }
}

fn check_structure(graph: &Graph, findings: &mut Vec<Finding>) {
    let mut ids = BTreeSet::new();
    for synapse in &graph.synapses {
        let action = &synapse.action;
        if !ids.insert(action.id) {
            findings.push(Finding::Twice { action: describe(action) });
        }
        let missing_inputs = synapse.missing_inputs.iter();
        for missing in missing_inputs.filter(|missing| !missing.blocked) {
            let (action, missing) = (describe(action), describe(&missing.action));
            findings.push(Finding::WaitsForNothing { action, missing });
        }
    }
    let waiting = reach::never_ready(graph);
    if !waiting.is_empty() && findings.is_empty() {
        let actions = waiting.iter().map(|&index| describe(&graph.synapses[index].action));
        findings.push(Finding::Loop { actions: actions.collect() });
    }
}

/// The actions on one primitive.
#[derive(Default)]
struct PrimitiveActions {
    /// Synapses that start it or migrate it there, with the node's name.
    starts: Vec<(usize, String)>,
    /// Synapses that stop it, with the node's name.
    stops: Vec<(usize, String)>,
    /// Stops without execution, because the node is fenced or the resource has migrated.
    pseudo_stops: Vec<usize>,
    /// Synapses that migrate it away, with the name of the source.
    migrations: Vec<(usize, String)>,
}

struct Auditor<'a> {
    cluster: &'a Cluster,
    graph: &'a Graph,
    /// Executed synapses by the names of primitive and task.
    done: BTreeMap<(&'a str, &'a str), Vec<usize>>,
    actions: BTreeMap<ResourceId, PrimitiveActions>,
    /// Synapses that fence a node, by its name.
    fencing: BTreeMap<&'a str, Vec<usize>>,
    reach: Reach<'a>,
}

impl<'a> Auditor<'a> {
    fn new(cluster: &'a Cluster, graph: &'a Graph) -> Self {
        let roster = cluster.state.resources.enumerate();
        let primitives: BTreeMap<&str, ResourceId> = roster
            .filter(|(_, resource)| matches!(resource.variant, Variant::Primitive(_)))
            .map(|(id, resource)| (resource.id.as_str(), id))
            .collect();
        let mut actions: BTreeMap<ResourceId, PrimitiveActions> = BTreeMap::new();
        let mut fencing: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        let mut done: BTreeMap<(&str, &str), Vec<usize>> = BTreeMap::new();
        for (index, synapse) in graph.synapses.iter().enumerate() {
            let action = &synapse.action;
            if action.task == "stonith" {
                if let Some(node) = &action.node {
                    fencing.entry(&node.name).or_default().push(index);
                }
                continue;
            }
            let Some(name) = subject(action) else {
                continue;
            };
            let Some(&resource) = primitives.get(name) else {
                continue;
            };
            let actions = actions.entry(resource).or_default();
            let pseudo = action.kind == GraphActionKind::Pseudo;
            if !pseudo {
                let task = (name, action.task.as_str());
                done.entry(task).or_default().push(index);
            }
            let node = action.node.as_ref().map(|node| node.name.clone());
            match (action.task.as_str(), node) {
                ("start" | "migrate_from", Some(node)) if !pseudo => {
                    actions.starts.push((index, node));
                }
                ("stop", Some(node)) if !pseudo => actions.stops.push((index, node)),
                ("migrate_to", Some(node)) => actions.migrations.push((index, node)),
                ("stop", _) => actions.pseudo_stops.push(index),
                _ => {}
            }
        }
        Auditor { cluster, graph, done, actions, fencing, reach: Reach::new(graph) }
    }

    fn check(mut self, cib: &Document, findings: &mut Vec<Finding>) {
        self.check_orders(cib, findings);
        required::check(&self, findings);
        capacity::check(&mut self, findings);
        for (resource, actions) in std::mem::take(&mut self.actions) {
            let nodes: BTreeSet<&String> = actions.starts.iter().map(|(_, node)| node).collect();
            if nodes.len() > 1 {
                findings.push(Finding::StartedTwice {
                    resource: self.cluster.state.resources[resource].id.clone(),
                    nodes: nodes.into_iter().cloned().collect(),
                });
            }
            for (start, node) in &actions.starts {
                self.check_start(resource, &actions, *start, node, findings);
            }
        }
    }

    /// Checks that the first action of each ordering precedes the second. Migrating resources are
    /// skipped, because an ordering does not name migration actions.
    fn check_orders(&mut self, cib: &Document, findings: &mut Vec<Finding>) {
        for order in ordering::orders(cib) {
            for (first, then) in order.pairs() {
                let of = |end: ordering::End<'_>| {
                    let done = self.done.get(&(end.resource, end.task));
                    done.cloned().unwrap_or_default()
                };
                let (firsts, thens) = (of(first), of(then));
                let moves =
                    |end: ordering::End<'_>| self.done.contains_key(&(end.resource, "migrate_to"));
                if moves(first) || moves(then) {
                    continue;
                }
                for &after in &thens {
                    for &before in &firsts {
                        if before != after
                            && !self.is_in_guest_of(before, then.resource)
                            && !self.reach.any_before(&[before], after)
                        {
                            findings.push(Finding::Unordered {
                                order: order.id.to_owned(),
                                first: describe(&self.graph.synapses[before].action),
                                then: describe(&self.graph.synapses[after].action),
                            });
                        }
                    }
                }
            }
        }
    }

    /// Whether an action runs on the guest node that `launcher` starts.
    fn is_in_guest_of(&self, synapse: usize, launcher: &str) -> bool {
        let state = &self.cluster.state;
        let node = self.graph.synapses[synapse].action.node.as_ref();
        let node = node.and_then(|named| state.nodes.iter().find(|node| node.name == named.name));
        let connection = node.and_then(|node| node.connection);
        let made_by = connection.and_then(|connection| state.resources[connection].launcher);
        made_by.is_some_and(|resource| state.resources[resource].id == launcher)
    }

    /// Checks that a primitive has stopped everywhere else before it starts.
    fn check_start(
        &mut self,
        resource: ResourceId,
        actions: &PrimitiveActions,
        start: usize,
        node: &str,
        findings: &mut Vec<Finding>,
    ) {
        let state = &self.cluster.state;
        let name = || state.resources[resource].id.clone();
        if state.resource_states[resource].role == Role::Stopped {
            return;
        }
        for &elsewhere in &state.resource_states[resource].active_on {
            let other = state.nodes[elsewhere].name.as_str();
            if other == node || self.may_stay(resource, elsewhere) {
                continue;
            }
            // The completion of a partial migration.
            let migrating = state.resource_states[resource].partial_migration;
            let completes = self.graph.synapses[start].action.task == "migrate_from"
                && migrating
                    .is_some_and(|(from, to)| from == elsewhere && state.nodes[to].name == node);
            if completes {
                continue;
            }
            let fenced = self.is_fenced_before(elsewhere, start);
            let started_on = node.to_owned();
            if self.needs_fencing(resource, elsewhere) {
                if !fenced {
                    let (resource, lost) = (name(), other.to_owned());
                    findings.push(Finding::NotFenced { resource, started_on, lost });
                }
                continue;
            }
            let left = actions.stops.iter().chain(&actions.migrations);
            let gone: Vec<usize> = left
                .filter(|(_, from)| from == other)
                .map(|(index, _)| *index)
                .chain(actions.pseudo_stops.iter().copied())
                .collect();
            if !fenced && !self.reach.any_before(&gone, start) {
                let (resource, active_on) = (name(), other.to_owned());
                findings.push(Finding::StillActive { resource, started_on, active_on });
            }
        }
    }

    /// Whether a resource may be considered stopped on a node that has left and needs no fencing.
    fn may_stay(&self, resource: ResourceId, node: NodeId) -> bool {
        let condition = &self.cluster.state.node_states[node];
        let fencing = self.cluster.config.options.fencing_enabled;
        let lost = !condition.online && (!fencing || !condition.unclean);
        lost && !self.needs_fencing(resource, node)
    }

    fn needs_fencing(&self, resource: ResourceId, node: NodeId) -> bool {
        self.cluster.config.options.fencing_enabled
            && self.cluster.state.node_states[node].unclean
            && self.cluster.state.resource_states[resource].requires >= Requires::Fencing
    }

    /// Whether a node, or the host of a guest node, is fenced before a synapse.
    fn is_fenced_before(&mut self, node: NodeId, synapse: usize) -> bool {
        let state = &self.cluster.state;
        let mut names = vec![state.nodes[node].name.as_str()];
        if state.nodes[node].kind == NodeKind::Guest
            && let Some(connection) = state.nodes[node].connection
            && let Some(launcher) = state.resources[connection].launcher
        {
            let hosts = &state.resource_states[launcher].active_on;
            names.extend(hosts.iter().map(|&host| state.nodes[host].name.as_str()));
        }
        let fencing: Vec<usize> =
            names.iter().filter_map(|name| self.fencing.get(name)).flatten().copied().collect();
        self.reach.any_before(&fencing, synapse)
    }
}

/// The name of the resource instance in an action's key.
fn subject(action: &GraphAction) -> Option<&str> {
    let key = action.internal_key.as_deref().unwrap_or(&action.key);
    key.strip_suffix(&format!("_{}_0", action.task))
}
