//! Lists what each node has to check: the services that it may run, and the fence devices that it would operate.
//!
//! Services are checked with the parameters of their probes, so that agents find the variables that they expect.

mod migrations;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lockstep_engine::config::{NodeKind, Role, Variant};
use lockstep_engine::constraint::{self, Constraints};
use lockstep_engine::graph::GraphAction;
use lockstep_engine::id::{NodeId, ResourceId};
use lockstep_engine::parse::Document;
use lockstep_engine::state::State;
use lockstep_engine::task::End;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::Score;
use lockstep_engine::{Cluster, Input, places, plan};
use lockstep_model::checks::{Check, Subject};
use lockstep_model::cluster::plan::action::{is_on_connection, is_probe, meta};
use lockstep_model::cluster::plan::policy::guarded;
use lockstep_model::cluster::sandbox::Sandbox;
use lockstep_model::cluster::{base_name, status};
use lockstep_model::controller::forecast::possible_calls;
use lockstep_model::edit::option;
use lockstep_model::known_agents::Fact;
use lockstep_model::orders::{AgentName, Device, TARGET};
use lockstep_model::policy::Engine;
use lockstep_model::watching::HEALTH_CHECK_PARAMETER;

/// Number of nodes that ask the fence devices about one target.
const OPERATORS: usize = 3;

/// Time limit for a check whose probe has none, in milliseconds.
const TIMEOUT_MS: u64 = 20_000;

/// The same for a fence device without a timeout of its own.
const DEVICE_TIMEOUT_MS: u64 = 60_000;

/// With more pairs of a node and a resource, services are only checked if the cluster probes them.
const MAX_PAIRS: usize = 1_000_000;

/// The checks of all online nodes, by node. A CIB that the engine refuses has none.
pub(crate) fn of_all_nodes(
    cib: &Document,
    voters: &BTreeSet<String>,
    now: Timestamp,
) -> BTreeMap<String, Vec<Check>> {
    let listed = guarded(|| {
        let cluster = Cluster::read(cib, now).ok()?;
        let mut all: BTreeMap<String, BTreeMap<Subject, Check>> = BTreeMap::new();
        for (node, check) in
            devices(cib, voters, &cluster.state, now).chain(services(cib, &cluster, now)?)
        {
            all.entry(node).or_default().entry(check.subject.clone()).or_insert(check);
        }
        Some(all.into_iter().map(|(node, checks)| (node, checks.into_values().collect())).collect())
    });
    listed.flatten().unwrap_or_default()
}

fn devices(
    cib: &Document,
    voters: &BTreeSet<String>,
    state: &State,
    now: Timestamp,
) -> impl Iterator<Item = (String, Check)> + use<> {
    let sandbox = Sandbox::new(cib.clone(), state, now, 1, Arc::new(Engine));
    let nodes = state.nodes.enumerate();
    let targets =
        nodes.filter(|(id, node)| state.node_states[*id].online && node.kind != NodeKind::Guest);
    let targets: Vec<&str> = targets.map(|(_, node)| node.name.as_str()).collect();
    possible_calls(sandbox.cluster(), voters, &targets, OPERATORS).into_iter().map(
        |(node, call)| {
            let target = call.parameter(TARGET).unwrap_or_default().to_owned();
            let device = Device::new(&call.parameters);
            let timeout_ms = device.timeout_ms("status").max(device.timeout_ms("monitor"));
            let check = Check {
                subject: Subject::Device { device: call.resource, target },
                agent: call.agent,
                timeout_ms: timeout_ms.filter(|ms| *ms > 0).unwrap_or(DEVICE_TIMEOUT_MS),
                parameters: call.parameters,
                storage: None,
                needs: None,
                peers: Vec::new(),
            };
            (node, check)
        },
    )
}

fn services(cib: &Document, cluster: &Cluster, now: Timestamp) -> Option<Vec<(String, Check)>> {
    let state = &cluster.state;
    let constraints = constraint::unpack(cib, &cluster.config, state, now);
    let (locations, storages) = (Locations::of(&constraints), storages(state, &constraints));
    let needs = Needs::of(state, &constraints);
    let resources: BTreeMap<&str, ResourceId> =
        state.resources.enumerate().map(|(id, one)| (one.config_id.as_str(), id)).collect();
    let nodes: BTreeMap<&str, NodeId> =
        state.nodes.enumerate().map(|(id, node)| (node.name.as_str(), id)).collect();
    let graph = plan(&Input { cib: &unprobed(cib, state), now }).ok()?.graph;
    let probes = graph.synapses.iter().map(|synapse| &synapse.action).filter(|one| is_probe(one));
    let checks = probes.filter_map(|probe| {
        let (name, mut check) = (&probe.node.as_ref()?.name, of_probe(probe)?);
        let id = *resources.get(base_name(&probe.primitive.as_ref()?.id))?;
        let node = *nodes.get(name.as_str())?;
        let storage = storages.get(&top(state, id)).filter(|one| !is_usable(state, one, node));
        check.storage = storage.map(|instances| state.resources[instances[0]].config_id.clone());
        check.needs = needs.missing(state, id, node);
        // Some agents change files when they validate, and an operator may be at work.
        let is_wanted = state.resources[id].meta.target_role != Some(Role::Stopped)
            && state.resource_states[id].managed
            && !state.node_states[node].maintenance;
        (is_wanted && locations.allow(state, id, node)).then(|| (name.clone(), check))
    });
    let mut checks = Vec::from_iter(checks);
    migrations::add_peers(&mut checks, |name| {
        resources.get(base_name(name)).is_some_and(|&id| state.resources[id].meta.allow_migrate)
    });
    Some(checks)
}

/// A CIB in which every service has to be probed. Connections stay, because their nodes would be offline otherwise.
fn unprobed(cib: &Document, state: &State) -> Document {
    let mut cib = cib.clone();
    let of_nodes = state.resources.iter().filter(|one| one.connection_to.is_some());
    let kept: BTreeSet<&str> = of_nodes
        .flat_map(|one| [Some(one), one.launcher.map(|id| &state.resources[id])])
        .flatten()
        .map(|one| one.id.as_str())
        .collect();
    let histories = places::node_states(&cib).flat_map(|node| places::histories(&cib, node));
    let forgotten: Vec<_> =
        histories.filter(|one| cib.id(*one).is_none_or(|id| !kept.contains(id))).collect();
    for history in forgotten {
        cib.remove(history);
    }
    let pairs = state.resources.iter().count().saturating_mul(state.nodes.iter().count());
    if pairs <= MAX_PAIRS && status::option(&cib, "enable-startup-probes").is_some() {
        option::set(&mut cib, "enable-startup-probes", "true");
    }
    cib
}

fn of_probe(probe: &GraphAction) -> Option<Check> {
    let primitive = probe.primitive.as_ref()?;
    if primitive.class == "stonith" || is_on_connection(probe) {
        return None;
    }
    let timeout_ms = meta(probe, "timeout").and_then(|text| text.parse().ok());
    let mut parameters = probe.attributes.clone();
    parameters.retain(|(name, _)| name != HEALTH_CHECK_PARAMETER);
    Some(Check {
        subject: Subject::Service { resource: primitive.id.clone() },
        agent: AgentName {
            class: primitive.class.clone(),
            provider: primitive.provider.clone(),
            kind: primitive.agent.clone(),
        },
        timeout_ms: timeout_ms.filter(|ms| *ms > 0).unwrap_or(TIMEOUT_MS),
        parameters,
        storage: None,
        needs: None,
        peers: Vec::new(),
    })
}

fn with_parents(state: &State, id: ResourceId) -> impl Iterator<Item = ResourceId> {
    std::iter::successors(Some(id), |id| state.resources[*id].parent)
}

fn top(state: &State, id: ResourceId) -> ResourceId {
    with_parents(state, id).last().unwrap_or(id)
}

/// The sums of location scores, by resource and node.
struct Locations(BTreeMap<(ResourceId, NodeId), Score>);

impl Locations {
    fn of(constraints: &Constraints) -> Self {
        let mut sums = BTreeMap::new();
        let of_all_roles = constraints
            .locations
            .iter()
            .filter(|one| matches!(one.role, None | Some(Role::Started)));
        for location in of_all_roles {
            for (node, score) in &location.nodes {
                let sum = sums.entry((location.resource, *node)).or_insert(Score::ZERO);
                *sum += *score;
            }
        }
        Self(sums)
    }

    /// Whether the configuration lets a resource run on a node. Failures and standby do not count.
    fn allow(&self, state: &State, id: ResourceId, node: NodeId) -> bool {
        let default = state.resources[id].allowed.get(node).map(|entry| entry.score);
        let located = with_parents(state, id).filter_map(|id| self.0.get(&(id, node)).copied());
        let sum = default.into_iter().chain(located).reduce(|sum, score| sum + score);
        sum.is_some_and(|sum| !sum.is_minus_infinite())
    }
}

/// For each top-level resource that contains storage or has to run with some: the instances of that storage.
fn storages(state: &State, constraints: &Constraints) -> BTreeMap<ResourceId, Vec<ResourceId>> {
    let mut found: BTreeMap<ResourceId, Vec<ResourceId>> = BTreeMap::new();
    for (id, resource) in state.resources.enumerate() {
        if resource.agent().is_some_and(|agent| Fact::Storage.holds_for(&agent.agent)) {
            found.entry(top(state, id)).or_default().push(id);
        }
    }
    let mut dependents: BTreeMap<ResourceId, Vec<ResourceId>> = BTreeMap::new();
    for colocation in constraints.colocations.iter().filter(|one| one.score > Score::ZERO) {
        let (primary, dependent) = (colocation.primary, colocation.dependent);
        dependents.entry(top(state, primary)).or_default().push(top(state, dependent));
    }
    let mut open: Vec<ResourceId> = found.keys().copied().collect();
    while let Some(primary) = open.pop() {
        for dependent in dependents.remove(&primary).unwrap_or_default() {
            if !found.contains_key(&dependent) {
                found.insert(dependent, found[&primary].clone());
                open.push(dependent);
            }
        }
    }
    found
}

/// For each top-level resource, those that it is colocated with or starts after.
struct Needs(BTreeMap<ResourceId, BTreeSet<ResourceId>>);

impl Needs {
    fn of(state: &State, constraints: &Constraints) -> Self {
        let together = constraints.colocations.iter().filter(|one| one.score > Score::ZERO);
        let together = together.map(|one| (one.dependent, one.primary));
        let after = constraints.orderings.iter().filter_map(|one| match (&one.then, &one.first) {
            (End::Task { resource, task: Task::Start }, End::Task { resource: first, task })
                if !matches!(task, Task::Stop | Task::Stopped) =>
            {
                Some((*resource, *first))
            }
            _ => None,
        });
        let mut all: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
        for (dependent, needed) in together.chain(after) {
            let (dependent, needed) = (top(state, dependent), top(state, needed));
            all.entry(dependent).or_default().extend((dependent != needed).then_some(needed));
        }
        Self(all)
    }

    /// A resource that a primitive needs, and that is not active on a node: an earlier member of its group, or another
    /// service.
    fn missing(&self, state: &State, id: ResourceId, node: NodeId) -> Option<String> {
        let group = state.resources[id].parent.map(|parent| &state.resources[parent]);
        let group = group.filter(|parent| matches!(parent.variant, Variant::Group(_)));
        let earlier =
            group.into_iter().flat_map(|it| it.children.iter().take_while(|it| **it != id));
        let others = self.0.get(&top(state, id)).into_iter().flatten();
        let needed = earlier.chain(others).map(|needed| &state.resources[*needed]);
        let mut names = needed.filter(|one| !one.fence_device).map(|one| &one.config_id);
        names.find(|name| !is_active(state, name, node)).cloned()
    }
}

/// Whether any instance or member of the resource with this configured id is active on a node.
fn is_active(state: &State, name: &str, node: NodeId) -> bool {
    let here = state.node_states[node].running.iter();
    here.flat_map(|id| with_parents(state, *id)).any(|id| state.resources[id].config_id == name)
}

fn is_usable(state: &State, instances: &[ResourceId], node: NodeId) -> bool {
    instances.iter().any(|id| {
        let seen = &state.resource_states[*id];
        let is_promotable = state.resources[top(state, *id)].promotable;
        seen.active_on.contains(&node) && (!is_promotable || seen.role == Role::Promoted)
    })
}

#[cfg(test)]
mod tests;
