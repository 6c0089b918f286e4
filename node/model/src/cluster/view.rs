//! The placement of all resources, and the state of all nodes.
//!
//! The engine answers this, as before each plan. So a resource on a lost node counts as running
//! there until the node is fenced, and resources on remote nodes and guests are found, too.

use std::collections::BTreeMap;

use lockstep_engine::config::{self, NodeKind};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::state::State;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::boolean;

use super::plan::policy::guarded;
use crate::edit;

pub mod left_behind;
#[cfg(test)]
mod tests;
pub mod unstoppable;

/// The role of a resource on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// It is not running.
    Stopped,
    /// It is running, unpromoted or without a role.
    Started,
    /// It is running and promoted.
    Promoted,
}

impl From<config::Role> for Role {
    fn from(role: config::Role) -> Self {
        match role {
            config::Role::Unknown | config::Role::Stopped => Self::Stopped,
            config::Role::Started | config::Role::Unpromoted => Self::Started,
            config::Role::Promoted => Self::Promoted,
        }
    }
}

/// A resource on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Activity {
    pub node: String,
    pub role: Role,
    /// Whether it has failed there, and will be recovered.
    pub failed: bool,
}

/// A configured primitive, with the nodes on which it is active.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resource {
    pub id: String,
    /// Its agent, as `class:provider:type`.
    pub agent: String,
    /// Nodes on which it is active or failed.
    pub active: Vec<Activity>,
    /// The groups, clones and bundles around it, the outermost first.
    pub parents: Vec<Parent>,
    /// Whether an operator keeps it stopped.
    pub disabled: bool,
    /// Whether the cluster leaves it alone, because an operator asked for that.
    pub unmanaged: bool,
}

/// A group, clone or bundle around a resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parent {
    pub id: String,
    /// `group`, `clone` or `bundle`.
    pub kind: &'static str,
}

/// A node of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    pub name: String,
    pub kind: NodeKind,
    /// Whether it takes part, or its connection is established.
    pub online: bool,
    /// Additional states: `unclean`, `pending`, `standby`, `maintenance`.
    pub states: Vec<&'static str>,
    pub capacities: Vec<Capacity>,
}

/// A utilization attribute of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Capacity {
    pub name: String,
    pub total: i64,
    /// The sum of what the active resources need.
    pub used: i64,
}

/// All configured primitives, in document order. Failures do not expire.
pub fn resources(cib: &Document) -> Vec<Resource> {
    resources_at(cib, Timestamp::utc(0))
}

/// Whether `maintenance-mode` is in force. A rule may limit it to certain times.
pub fn is_in_maintenance(cib: &Document, now: Timestamp) -> bool {
    let resolved = guarded(|| config::resolve(cib, now).ok()).flatten();
    resolved.is_some_and(|(config, _)| config.options.maintenance_mode)
}

/// The same for a given time: failures may expire, and rules may depend on the date.
pub fn resources_at(cib: &Document, now: Timestamp) -> Vec<Resource> {
    present(cib, now).0
}

/// The same, with all nodes, sorted by name.
pub fn present(cib: &Document, now: Timestamp) -> (Vec<Resource>, Vec<Node>) {
    // If the engine cannot read the CIB, no resource is known to run.
    let read = || Some(lockstep_engine::Cluster::read(cib, now).ok()?.state);
    let seen = guarded(|| {
        read().map(|it| (resources_with(cib, activities(&it), &options(&it)), nodes(&it)))
    });
    seen.flatten()
        .unwrap_or_else(|| (resources_with(cib, Activities::new(), &Options::new()), Vec::new()))
}

/// Whether each primitive is disabled, and whether it is unmanaged.
type Options<'s> = BTreeMap<&'s str, (bool, bool)>;

/// Takes the engine's word, because an option can come from a parent, a template, a rule or the defaults.
fn options(state: &State) -> Options<'_> {
    let primitives = || state.resources.iter().filter(|it| it.agent().is_some());
    // With `clone-max=0`, the engine only has a removed instance.
    let without_instances = primitives().filter(|it| it.removed && it.parent.is_some());
    let without_instances = without_instances.map(|it| (it.config_id.as_str(), (true, false)));
    let described = primitives().filter(|it| !it.removed).map(|resource| {
        let option = |name| resource.meta_text.get(name);
        let disabled = option("target-role").is_some_and(|it| it.eq_ignore_ascii_case("stopped"));
        let unmanaged = option("is-managed").is_some_and(|it| boolean(it) == Some(false));
        (resource.config_id.as_str(), (disabled, unmanaged))
    });
    without_instances.chain(described).collect()
}

/// All nodes, by name.
fn nodes(state: &State) -> Vec<Node> {
    let described = state.nodes_by_name.iter().map(|&id| {
        let (node, seen) = (&state.nodes[id], &state.node_states[id]);
        let states = [
            (seen.unclean, "unclean"),
            (seen.pending, "pending"),
            (seen.standby || seen.standby_on_fail, "standby"),
            (seen.maintenance, "maintenance"),
        ];
        let states = states.into_iter().filter(|(holds, _)| *holds);
        let capacity = |(name, total): &(String, i64)| {
            let needs = seen.running.iter().flat_map(|&id| &state.resources[id].utilization);
            let needs = needs.filter(|(needed, _)| needed == name);
            let used = needs.fold(0, |sum: i64, (_, amount)| sum.saturating_add(*amount));
            Capacity { name: name.clone(), total: *total, used }
        };
        Node {
            name: node.name.clone(),
            kind: node.kind,
            online: seen.online,
            states: states.map(|(_, state)| state).collect(),
            capacities: node.utilization.iter().map(capacity).collect(),
        }
    });
    described.collect()
}

fn resources_with(
    cib: &Document,
    mut activities: Activities,
    options: &Options<'_>,
) -> Vec<Resource> {
    let configuration = cib.child(cib.root(), "configuration");
    let resources = configuration.and_then(|configuration| cib.child(configuration, "resources"));
    let elements = resources.into_iter().flat_map(|e| cib.descendants(e));
    let primitives = elements.filter(|e| cib.name(*e) == "primitive");
    let described = primitives.filter_map(|primitive| {
        let id = cib.id(primitive)?.to_owned();
        let parents = Vec::from_iter(edit::with_parents(cib, primitive).skip(1));
        let (disabled, unmanaged) = options.get(id.as_str()).copied().unwrap_or_default();
        Some(Resource {
            agent: agent(cib, primitive),
            active: activities.remove(&id).unwrap_or_default(),
            parents: parents.into_iter().rev().filter_map(|e| parent(cib, e)).collect(),
            disabled,
            unmanaged,
            id,
        })
    });
    described.collect()
}

fn parent(cib: &Document, element: ElementId) -> Option<Parent> {
    let kind = match cib.name(element) {
        "group" => "group",
        "bundle" => "bundle",
        _ => "clone",
    };
    Some(Parent { id: cib.id(element)?.to_owned(), kind })
}

/// Where resources run, by the ids of primitives; instances of a clone are combined.
pub type Activities = BTreeMap<String, Vec<Activity>>;

fn activities(state: &State) -> Activities {
    let mut found = Activities::new();
    for &node in &state.nodes_by_name {
        for &resource in &state.node_states[node].running {
            let observed = &state.resource_states[resource];
            let id = &state.resources[resource].config_id;
            found.entry(id.clone()).or_default().push(Activity {
                node: state.nodes[node].name.clone(),
                role: observed.role.into(),
                failed: observed.failed,
            });
        }
    }
    found
}

/// The agent of a primitive, which may come from its template.
fn agent(cib: &Document, primitive: ElementId) -> String {
    let described = edit::update::template(cib, primitive).unwrap_or(primitive);
    let parts = ["class", "provider", "type"];
    let parts = parts.iter().filter_map(|part| cib.attr(described, part));
    parts.collect::<Vec<_>>().join(":")
}
