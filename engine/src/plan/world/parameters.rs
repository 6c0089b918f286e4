//! Compares the parameters of operations when the nodes of containers are known, and those of
//! devices that unfence nodes.

use std::collections::BTreeMap;

use super::World;
use crate::base::id::{NodeId, ResourceId};
use crate::base::time::Earliest;
use crate::cib::parse::{ElementId, names};
use crate::cib::places;
use crate::plan::config::Evaluation;
use crate::plan::state::current_node;
use crate::plan::state::digest::{Cache, Digest, ParameterChange, Subject};
use crate::plan::state::entry::HistoryEntry;

/// Compares the parameters that an operation ran with to the current ones. `host` returns the
/// assigned node of a container.
pub fn compare(
    world: World<'_>,
    cache: &mut Cache,
    resource: ResourceId,
    node: NodeId,
    entry: &HistoryEntry<'_>,
    host: &dyn Fn(ResourceId) -> Option<NodeId>,
    recheck_by: &mut Earliest,
) -> ParameterChange {
    let mut evaluation = Evaluation::new(world.document, world.now);
    let mut subject = Subject::new(world.config, world.state, resource, node, &mut evaluation);
    let container = subject.container();
    let current = |container| current_node(world.state, container);
    let host = container.and_then(|container| host(container).or_else(|| current(container)));
    subject.address = host.map(|host| world.state.nodes[host].name.as_str());
    let verdict = subject.compare(cache, &world.state.expired_recurring, entry);
    let key = subject.key(entry);
    recheck_by.merge(evaluation.recheck_by);
    let before = world.document.attr_by(entry.element, names::OP_SECURE_DIGEST);
    match before {
        Some(before) if verdict != ParameterChange::Match => {
            let now = cache.digests.get(&key);
            let same = now.is_some_and(|now| now.not_secret == *before);
            if same { ParameterChange::OnlyPrivate } else { verdict }
        }
        _ => verdict,
    }
}

/// The digests that history entries would have if their operations ran with the current parameters:
/// each with its entry, and the name of the attribute. Entries of unknown resources are left out.
#[must_use]
pub fn current_digests(world: World<'_>) -> Vec<(ElementId, &'static str, Digest)> {
    let World { document, state, .. } = world;
    let configured = state.resources.enumerate().filter(|(_, resource)| !resource.removed);
    let by_name: BTreeMap<&str, ResourceId> = configured
        .flat_map(|(id, resource)| [(resource.id.as_str(), id), (resource.config_id.as_str(), id)])
        .collect();
    let histories = state.node_states.enumerate().flat_map(|(node, seen)| {
        let histories = seen.element.into_iter().flat_map(|e| places::histories(document, e));
        histories.map(move |history| (node, history))
    });
    let mut evaluation = Evaluation::new(document, world.now);
    let mut found = Vec::new();
    for (node, history) in histories {
        let Some(&resource) = document.id(history).and_then(|name| by_name.get(name)) else {
            continue;
        };
        let mut subject = Subject::new(world.config, state, resource, node, &mut evaluation);
        for element in document.children(history) {
            let digests = subject.of_entry(&HistoryEntry::read(document, element));
            found.push((element, "op-digest", digests.all));
            found.push((element, "op-secure-digest", digests.not_secret));
            found.extend(digests.restart.map(|digest| (element, "op-restart-digest", digest)));
        }
    }
    found
}

/// The state of the devices that unfence a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unfencing {
    /// Devices that have changed since the node was last unfenced.
    pub changed: Vec<ChangedDevice>,
    /// `device:type:digest,` for each device, for the node attribute `#digests-all`.
    pub all: String,
    /// The same without secret parameters, for `#digests-secure`.
    pub secure: String,
    /// Earliest time at which a rule about the devices' parameters changes its result.
    pub recheck_by: Earliest,
}

/// A fence device that has changed since a node was last unfenced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedDevice {
    pub device: ResourceId,
    /// `device:type:digest` without secret parameters, if that has changed. Otherwise the node need
    /// not be unfenced.
    pub secure: Option<String>,
}

impl Unfencing {
    /// Whether a change of a device requires the node to be unfenced.
    #[must_use]
    pub fn is_needed(&self) -> bool {
        self.changed.iter().any(|changed| changed.secure.is_some())
    }
}

/// Compares the devices that unfence a node with their state when it was last unfenced.
#[must_use]
pub fn unfencing(world: World<'_>, node: NodeId, devices: &[ResourceId]) -> Unfencing {
    let mut result = Unfencing::default();
    let attributes = &world.state.node_states[node].attributes;
    let before = |name: &str| attributes.get(name).map(AsRef::as_ref);
    let mut evaluation = Evaluation::new(world.document, world.now);
    for device in devices.iter().copied() {
        let mut subject = Subject::new(world.config, world.state, device, node, &mut evaluation);
        // This is not the name of an operation, so the digests are not confused with those of one.
        let digests = subject.calculate("stonith-on", 0, None);
        let id = &world.state.resources[device].id;
        let agent = world.state.resources[device].agent();
        let agent = agent.map_or("", |agent| agent.agent.as_str());
        let summary = |digest: &Digest| format!("{id}:{agent}:{}", digest.as_str());
        let (all, secure) = (summary(&digests.all), summary(&digests.not_secret));
        let is_in = |summary: &str, list| before(list).is_some_and(|list| list.contains(summary));
        result.all += &format!("{all},");
        result.secure += &format!("{secure},");
        if before("#digests-all").is_some() && !is_in(&all, "#digests-all") {
            let secure = (!is_in(&secure, "#digests-secure")).then_some(secure);
            result.changed.push(ChangedDevice { device, secure });
        }
    }
    result.recheck_by = evaluation.recheck_by;
    result
}
