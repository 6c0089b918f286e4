//! Remote nodes and guests.
//!
//! Such a node is not a member. It takes part while its connection is started, which is a resource
//! like any other (`ocf:pacemaker:remote`, or an implicit one of a virtual machine or container).
//! The executor there connects to all controllers by itself, so no agent runs for the connection:
//! the leader writes to the log what it observes
//! ([`Command::Connection`](crate::cluster::command::Command::Connection)).
//!
//! The state of its services is known as long as its executor lives and the connection is not
//! stopped. After that, they are probed.

use super::Nodes;
use crate::cluster::cib::Cib;
use crate::cluster::refusal::Refusal;
use crate::cluster::status::{self, attributes};
use crate::orders::{OrderKey, Outcome, ResultCode, Status};

pub use crate::cluster::cib::connections::Connection;

/// The transient attribute with the process of a worker whose connection was stopped for its shutdown. The leader removes
/// it if that worker stays.
pub(crate) const LEAVING: &str = "#leaving";

impl Nodes {
    /// Whether a node is reached through a connection that the cluster starts and stops.
    pub(in crate::cluster) fn is_remote(&self, node: &str) -> bool {
        self.remote.contains_key(node)
    }

    /// Whether a node has last joined as a remote node or guest, and is none any more. It is not a member until it joins
    /// again.
    pub(in crate::cluster) fn was_remote(&self, cib: &Cib, node: &str) -> bool {
        !self.is_remote(node)
            && status::is_remote_state(cib, node)
            && status::listed(cib, node).is_none()
    }

    /// The remote nodes and guests.
    pub(crate) fn remote_names(&self) -> impl Iterator<Item = &String> {
        self.remote.keys()
    }

    /// Determines the remote nodes of the configuration, and marks their entries.
    pub(in crate::cluster) fn find_remote_nodes(&mut self, cib: &mut Cib) {
        self.remote = cib.remote_nodes_in_force();
        self.machines = self.find_machines(cib);
        for node in self.remote.keys() {
            if status::listed(cib, node).is_some() {
                status::ensure_remote_node(&mut cib.xml, node);
            }
        }
    }

    /// Remote nodes with a started connection but without an executor, with the connection's
    /// monitor: its order, and the interval in milliseconds.
    pub(in crate::cluster) fn lost_connections(
        &self,
        cib: &Cib,
    ) -> impl Iterator<Item = (&str, (OrderKey, u64))> {
        let nodes = self.remote.keys();
        let lost = nodes.filter(|node| !self.records.get(*node).is_none_or(|known| known.online));
        lost.filter_map(|node| Some((node.as_str(), cib.connection(node)?.monitor?)))
    }

    /// The lost node whose connection has the monitor that this order began.
    pub(in crate::cluster) fn lost_with_monitor(
        &self,
        cib: &Cib,
        key: OrderKey,
    ) -> Result<String, Refusal> {
        let found = self.lost_connections(cib).find(|(_, monitor)| monitor.0 == key);
        found.map(|(node, _)| node.to_owned()).ok_or(Refusal::Superseded)
    }

    /// Ends the membership of the nodes that have become remote nodes.
    pub(in crate::cluster) fn separate_remote_nodes(&self, cib: &mut Cib) {
        for node in self.remote.keys() {
            status::member_is_remote(&mut cib.xml, node);
        }
    }

    pub(in crate::cluster) fn show_as_remote(&self, cib: &mut Cib, node: &str) {
        if self.is_remote(node) {
            status::show_as_remote(&mut cib.xml, node);
        }
    }

    /// A remote node was fenced, or a guest ended with its host resource.
    pub(in crate::cluster) fn remote_is_down(&mut self, cib: &mut Cib, node: &str) {
        if self.is_remote(node) {
            self.show_as_remote(cib, node);
            status::remote_is_fenced(&mut cib.xml, node, cib.time);
            self.remote = cib.remote_nodes_in_force();
        }
    }

    /// Whether the worker of a remote node or guest is expected to end.
    pub(in crate::cluster) fn is_leaving(&self, cib: &Cib, node: &str) -> bool {
        let process = attributes::transient(cib, node, LEAVING).and_then(|it| it.parse().ok());
        process.is_some() && process == self.running_process(node)
    }

    /// The removed nodes whose connections are still configured.
    pub(in crate::cluster) fn removed_remote_nodes(&self) -> Vec<String> {
        self.remote_names().filter(|node| self.is_removed(node)).cloned().collect()
    }

    /// Whether a node was a remote node or guest, and its connection is deleted and stopped. Its executor may still be
    /// connected, but no plan has anything for it.
    pub(in crate::cluster) fn is_former_remote(&self, cib: &Cib, node: &str) -> bool {
        !self.is_remote(node)
            && status::is_remote_state(cib, node)
            && cib.connection(node).is_none()
    }
}

/// The outcome of checking or awaiting a connection.
pub fn outcome_of(connected: bool) -> Outcome {
    if connected {
        Outcome::new(ResultCode::OK, Status::Done, "")
    } else {
        Outcome::new(ResultCode::NOT_RUNNING, Status::Done, "Remote connection inactive")
    }
}
