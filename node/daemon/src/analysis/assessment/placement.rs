//! The state of each node, and where each resource runs.
//!
//! The engine needs some time to find the resources of a large cluster. So the core's thread only takes an
//! [`Observation`], and another thread turns it into a [`Placement`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};

use lockstep_base::moment::Moment;
use lockstep_engine::config::NodeKind;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::view;
use lockstep_model::controller::Controller;

use crate::api::types::{CapacityStatus, NodeStatus, ResourceStatus, Status, UNKNOWN};

type Found = (Vec<ResourceStatus>, Vec<view::Node>);

/// The resources and nodes in a CIB. They are computed once for all clones, when they are first needed.
#[derive(Clone)]
pub struct Whereabouts(Arc<LazyLock<Found, Box<dyn FnOnce() -> Found + Send>>>);

impl Whereabouts {
    pub fn later(cib: Document, now: Moment) -> Self {
        Self::at(cib, Timestamp { seconds: now.at, offset: now.utc_offset })
    }

    fn at(cib: Document, now: Timestamp) -> Self {
        Self(Arc::new(LazyLock::new(Box::new(move || {
            let (resources, nodes) = view::present(&cib, now);
            (resources.into_iter().map(ResourceStatus::from).collect(), nodes)
        }))))
    }
}

/// Everything that a placement is made from, as it was at one moment.
pub struct Observation {
    whereabouts: Whereabouts,
    /// The nodes that ever had an executor, and whether they take part.
    online: BTreeMap<String, bool>,
    /// The nodes whose executors are connected.
    connected: BTreeSet<String>,
    /// The nodes that are held out of the cluster.
    held: BTreeSet<String>,
    /// The controller's own node, if there is no quorum.
    alone: Option<String>,
}

/// The nodes of a cluster, and its primitives with the nodes on which they run.
#[derive(Clone, Debug, Default)]
pub struct Placement {
    pub nodes: Vec<NodeStatus>,
    pub remote_nodes: Vec<NodeStatus>,
    pub resources: Vec<ResourceStatus>,
}

impl Observation {
    /// What the controller on the node `own` sees now. Without a leader, that is its own partition.
    pub fn of(controller: &Controller, own: &str, now: Moment) -> Self {
        let replicated = || Whereabouts::later(controller.cluster().cib().clone(), now);
        Self::with_cache(controller, own, now, replicated)
    }

    /// The same, if the whereabouts in the replicated state may be known already.
    pub fn with_cache(
        controller: &Controller,
        own: &str,
        now: Moment,
        replicated: impl FnOnce() -> Whereabouts,
    ) -> Self {
        let (cluster, partition) = (controller.cluster(), controller.partition(now));
        let online = cluster
            .nodes()
            .iter()
            .map(|(name, record)| (name.clone(), record.online && !cluster.is_former_remote(name)));
        Self {
            alone: partition.is_some().then(|| own.to_owned()),
            whereabouts: partition.map_or_else(replicated, |cib| Whereabouts::later(cib, now)),
            online: online.collect(),
            connected: controller.connected().map(str::to_owned).collect(),
            held: cluster.nodes().keys().filter(|node| cluster.is_held(node)).cloned().collect(),
        }
    }

    /// What a CIB says without a controller: the nodes that it calls online are connected.
    pub(super) fn of_cib(cib: Document, now: Timestamp) -> Self {
        let whereabouts = Whereabouts::at(cib, now);
        let (_, nodes) = LazyLock::force(&whereabouts.0);
        let online = nodes.iter().map(|node| (node.name.clone(), node.online)).collect();
        let connected =
            nodes.iter().filter(|node| node.online).map(|node| node.name.clone()).collect();
        Self { whereabouts, online, connected, held: BTreeSet::new(), alone: None }
    }

    pub fn placement(self) -> Placement {
        let (resources, seen) = LazyLock::force(&self.whereabouts.0).clone();
        let (nodes, remote_nodes) = self.nodes(seen);
        let mut placement = Placement { nodes, remote_nodes, resources };
        if let Some(own) = &self.alone {
            placement.keep_only(self.connected.get(own));
        }
        placement
    }

    /// The members of the cluster, and all other nodes. A member's executor says whether the node
    /// takes part.
    fn nodes(&self, seen: Vec<view::Node>) -> (Vec<NodeStatus>, Vec<NodeStatus>) {
        let described = |node: view::Node| {
            let (online, connected) = if node.kind == NodeKind::Cluster {
                (self.online.get(&node.name) == Some(&true), self.connected.contains(&node.name))
            } else {
                (node.online, node.online && self.online.get(&node.name) != Some(&false))
            };
            // The engine learns of such a loss from a monitor: late for a guest, and never in maintenance.
            let is_silent = node.kind != NodeKind::Cluster && online && !connected;
            let held = self.held.contains(&node.name).then_some("held");
            let states = node
                .states
                .into_iter()
                .chain(held)
                .chain(is_silent.then_some(UNKNOWN))
                .map(str::to_owned)
                .collect();
            let capacities = node.capacities.into_iter();
            let capacities = capacities
                .map(|view::Capacity { name, total, used }| CapacityStatus { name, total, used });
            NodeStatus {
                name: node.name,
                online,
                connected,
                states,
                capacities: capacities.collect(),
            }
        };
        let (members, others): (Vec<_>, Vec<_>) =
            seen.into_iter().partition(|node| node.kind == NodeKind::Cluster);
        let others: Vec<_> = others.into_iter().map(described).collect();
        let mut members: Vec<_> = members.into_iter().map(described).collect();
        // An executor may connect before its node is configured, or after the node was removed.
        for (name, &online) in &self.online {
            let connected = self.connected.contains(name);
            if (online || connected) && members.iter().chain(&others).all(|node| node.name != *name)
            {
                members.push(NodeStatus {
                    name: name.clone(),
                    online,
                    connected,
                    states: Vec::new(),
                    capacities: Vec::new(),
                });
            }
        }
        (members, others)
    }
}

impl Placement {
    /// Takes it out of the API's answer.
    pub fn take_from(status: &mut Status) -> Self {
        Self {
            nodes: std::mem::take(&mut status.nodes),
            remote_nodes: std::mem::take(&mut status.remote_nodes),
            resources: std::mem::take(&mut status.resources),
        }
    }

    pub(crate) fn write_into(self, status: &mut Status) {
        (status.nodes, status.remote_nodes, status.resources) =
            (self.nodes, self.remote_nodes, self.resources);
    }

    /// The ids of the fence devices.
    pub(super) fn devices(&self) -> impl Iterator<Item = &str> {
        let devices = self.resources.iter().filter(|one| one.agent.starts_with("stonith:"));
        devices.map(|device| device.id.as_str())
    }

    /// The remote nodes that do not answer, although the engine takes them for online.
    pub(super) fn silent_remote_nodes(&self) -> impl Iterator<Item = &str> {
        let is_silent =
            |node: &&NodeStatus| !node.connected && node.states.iter().any(|it| it == UNKNOWN);
        self.remote_nodes
            .iter()
            .filter(|node| node.online)
            .filter(is_silent)
            .map(|node| node.name.as_str())
    }

    pub(super) fn mark_unknown(&mut self, name: &str) {
        let all = self.nodes.iter_mut().chain(&mut self.remote_nodes);
        for node in all.filter(|node| node.name == name) {
            node.states.push(UNKNOWN.to_owned());
        }
    }

    /// Marks the services that have a reason to be down, unless they still run on a node that is there.
    /// Without a primary, or with a lost one, replicas do not count.
    pub(super) fn mark_down(
        &mut self,
        reasons: &BTreeMap<String, String>,
        without_primary: &BTreeMap<String, String>,
    ) {
        let present = self.nodes.iter().chain(&self.remote_nodes).filter(|node| node.online);
        let present: BTreeSet<&str> = present.map(|node| node.name.as_str()).collect();
        for resource in &mut self.resources {
            let mut working =
                resource.active.iter().filter(|one| !one.failed && one.role != "stopped");
            let has_primary = resource.active.iter().any(|one| one.role == "promoted");
            let runs = working.any(|one| {
                present.contains(one.node.as_str()) && (one.role == "promoted" || !has_primary)
            });
            let stopped = reasons.get(&resource.id).filter(|_| !runs);
            resource.why = stopped.or(without_primary.get(&resource.id)).cloned();
            resource.down = resource.why.is_some();
        }
    }

    /// Forgets what was last known about all nodes but one.
    fn keep_only(&mut self, known: Option<&String>) {
        for node in self.nodes.iter_mut().chain(&mut self.remote_nodes) {
            if Some(&node.name) != known {
                node.states = vec![UNKNOWN.to_owned()];
                node.capacities.clear();
            }
        }
        for resource in &mut self.resources {
            resource.active.retain(|active| Some(&active.node) == known);
        }
    }
}
