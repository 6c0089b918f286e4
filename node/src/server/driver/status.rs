//! Completes a status outside of the core's thread.
//!
//! The engine needs some time to find the resources of a large cluster. No order waits for that.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};

use lockstep_engine::config::NodeKind;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use super::CoreHandle;
use crate::api::types::{ActiveOn, NodeStatus, ResourceStatus, Status, UNKNOWN};
use crate::model::cluster::{base_name, view};
use crate::model::controller::Changed;

type Found = (Vec<ResourceStatus>, Vec<view::Node>);

/// The resources and nodes in a CIB. They are computed once for all clones, when they are first needed.
#[derive(Clone)]
pub(super) struct Whereabouts(Arc<LazyLock<Found, Box<dyn FnOnce() -> Found + Send>>>);

impl Whereabouts {
    pub(super) fn later(cib: Document, now: Timestamp) -> Self {
        Self(Arc::new(LazyLock::new(Box::new(move || {
            let (resources, nodes) = view::present(&cib, now);
            (resources.into_iter().map(ResourceStatus::from).collect(), nodes)
        }))))
    }
}

/// Everything that a status is made from, as it was at one moment.
pub(crate) struct Draft {
    /// The status without nodes and resources.
    pub(super) status: Status,
    pub(super) whereabouts: Whereabouts,
    /// The nodes that ever had an executor, and whether they take part.
    pub(super) online: BTreeMap<String, bool>,
    /// The nodes whose executors are connected.
    pub(super) connected: BTreeSet<String>,
    /// The nodes that are held out of the cluster.
    pub(super) held: BTreeSet<String>,
    /// Without a quorum: what has happened on this node since.
    pub(super) alone: Option<Changed>,
}

impl Draft {
    pub(super) fn complete(self) -> Status {
        let (resources, seen) = LazyLock::force(&self.whereabouts.0).clone();
        let (nodes, remote_nodes) = self.nodes(seen);
        let mut status = Status { resources, nodes, remote_nodes, ..self.status };
        if let Some(changed) = &self.alone {
            only_this_node(&mut status, changed);
        }
        status
    }

    /// The same on a thread of its own; `None` if the process ends.
    pub(crate) async fn complete_aside(self) -> Option<Status> {
        tokio::task::spawn_blocking(|| self.complete()).await.ok()
    }

    /// The members of the cluster, and all other nodes. A member's executor says whether the node
    /// takes part.
    fn nodes(&self, seen: Vec<view::Node>) -> (Vec<NodeStatus>, Vec<NodeStatus>) {
        let described = |node: view::Node| {
            let (online, connected) = if node.kind == NodeKind::Cluster {
                (self.online.get(&node.name) == Some(&true), self.connected.contains(&node.name))
            } else {
                (node.online, node.online)
            };
            let held = self.held.contains(&node.name).then_some("held");
            let states = node.states.into_iter().chain(held).map(str::to_owned).collect();
            NodeStatus { name: node.name, online, connected, states }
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
                });
            }
        }
        (members, others)
    }
}

/// Without a quorum: replaces what the last plans say about this node by what runs there now. Nothing is known
/// about the others.
fn only_this_node(status: &mut Status, Changed { running, stopped, demoted }: &Changed) {
    let own = &status.controller.node;
    for node in status.nodes.iter_mut().chain(&mut status.remote_nodes) {
        if node.name != *own {
            node.states = vec![UNKNOWN.to_owned()];
        }
    }
    for ResourceStatus { id, active, .. } in &mut status.resources {
        let is_in = |names: &BTreeSet<String>| names.iter().any(|name| base_name(name) == id);
        active.retain(|active| active.node == *own && !is_in(stopped));
        if active.is_empty() && is_in(running) {
            let (node, role) = (own.clone(), "started".to_owned());
            active.push(ActiveOn { node, role, failed: false });
        }
        for active in active.iter_mut().filter(|_| is_in(demoted)) {
            active.role = "started".to_owned();
        }
    }
}

impl CoreHandle {
    /// Everything that `lockstep status` shows; `None` if the core has ended.
    pub(crate) async fn status(&self) -> Option<Status> {
        self.ask(|view| view.status_draft()).await?.complete_aside().await
    }
}
