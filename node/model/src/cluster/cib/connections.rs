//! What the CIB says about the connections to remote nodes and guests.

use std::collections::BTreeMap;

use lockstep_engine::config::Role;
use lockstep_engine::parse::{Document, ElementId};

use super::Cib;
use crate::cluster::plan::policy::Reached;
use crate::cluster::status;
use crate::edit;
use crate::orders::OrderKey;

/// The host of a connection, and the connection's recurring monitor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Connection {
    /// The cluster node that holds the connection.
    pub host: String,
    /// The order that began the recurring monitor, and the interval in milliseconds.
    pub monitor: Option<(OrderKey, u64)>,
}

impl Cib {
    /// The connection to a remote node or guest, if it is started.
    pub(in crate::cluster) fn connection(&self, node: &str) -> Option<Connection> {
        self.connections(node).next()
    }

    /// Whether a probe of the connection to a node finds it on `host`. A cleanup leaves only a mark of it there.
    pub(crate) fn holds_connection(&self, host: &str, node: &str) -> bool {
        self.connection(node).map_or_else(
            || {
                status::has_connection(self, node)
                    && status::history_or_trace(self, host, node)
                        .is_some_and(|it| status::is_trace(self, it))
            },
            |connection| connection.host == host,
        )
    }

    /// Whether another member than `host` has the connection to a node. The stop after its migration does not end it.
    pub(in crate::cluster) fn has_moved(&self, node: &str, host: &str) -> bool {
        self.connections(node).any(|connection| connection.host != host)
    }

    pub(in crate::cluster) fn connections(&self, node: &str) -> impl Iterator<Item = Connection> {
        let cib = self;
        let members = status::states(cib).filter(|(_, state)| status::is_member(cib, *state));
        members.filter_map(move |(host, _)| {
            let history = status::resource_history(cib, host, node)?;
            (self.presence_in(history).role() != Role::Stopped).then(|| Connection {
                host: host.to_owned(),
                monitor: recurring_monitor(cib, history),
            })
        })
    }

    /// The remote nodes. One whose connection was deleted counts until that has stopped.
    pub(in crate::cluster) fn remote_nodes_in_force(&self) -> BTreeMap<String, Reached> {
        let deleted = status::with_deleted_connection(self);
        let deleted = deleted.map(|node| (node.to_owned(), Reached::Remote));
        deleted.chain(self.policy.remote_nodes(self)).collect()
    }

    /// Whether a node's connection was deleted, and has yet to stop.
    pub(in crate::cluster) fn is_connection_deleted(&self, node: &str) -> bool {
        status::with_deleted_connection(self).any(|deleted| deleted == node)
    }

    /// Returns whether the connection is a new one. Then the node's history only keeps the marks of what may run there:
    /// no plan would probe a resource that has been removed since.
    pub(in crate::cluster) fn begin_connection(&mut self, node: &str) -> bool {
        let open = self.open_histories(node);
        let is_new = status::connection_begins(&mut self.xml, node, self.time);
        for (resource, agent) in open.iter().filter(|_| is_new) {
            status::suspect(&mut self.xml, node, resource, agent);
        }
        is_new
    }

    /// Whether `reconnect_interval` may keep a connection failed after its stop. The engine does not start it then. If its
    /// node were shutting down as well, each plan would fence that node again.
    pub(in crate::cluster) fn may_await_reconnect(&self, node: &str) -> bool {
        self.has_connection_failed(node) && self.has_reconnect_interval(node)
    }

    pub(in crate::cluster) fn has_connection_failed(&self, node: &str) -> bool {
        let cib = self;
        let histories =
            status::states(cib).filter_map(|(host, _)| status::resource_history(cib, host, node));
        let mut entries = histories.flat_map(|history| status::entries(cib, history));
        entries.any(|entry| entry.has_failed())
    }

    /// A connection may have it from a template, or by reference.
    pub(in crate::cluster) fn has_reconnect_interval(&self, node: &str) -> bool {
        let cib = self;
        let mut settings =
            edit::section(cib, "resources").into_iter().flat_map(|all| cib.descendants(all));
        // Asking the engine takes long in a large cluster.
        if !settings.any(|pair| cib.attr(pair, "name") == Some("reconnect_interval")) {
            return false;
        }
        let resolved = self.resolve();
        resolved.is_some_and(|(_, roster)| {
            roster.resources.iter().any(|it| it.id == node && it.meta.reconnect_interval_ms > 0)
        })
    }
}

fn recurring_monitor(cib: &Document, history: ElementId) -> Option<(OrderKey, u64)> {
    status::entries(cib, history).find_map(|entry| {
        let (interval_ms, key) = (entry.interval_ms()?, entry.key()?);
        let repeats = interval_ms > 0 && entry.task() == "monitor";
        repeats.then_some((key.order, interval_ms))
    })
}
