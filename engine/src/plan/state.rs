//! Reads the status section of a CIB into the observed state.
//!
//! The status is read in several passes, in the same order as in Pacemaker: actions that are
//! requested on the way get the lowest action numbers.
//!
//! 1. Tickets, and the membership of each cluster node ([`ticket`], [`node`]). The state of remote
//!    and guest nodes depends on their connections and is not known yet.
//! 2. Histories, node by node, as soon as a node's connection is known to be up. This is repeated
//!    until no further node becomes readable. The resource of each history is looked up
//!    ([`instance`], [`removed`]). Its entries are sorted and replayed ([`history`]), and the
//!    outcome is applied to the resource and the node ([`apply`]).
//! 3. Histories of the remaining nodes, then everything that needs all histories.
//!
//! Later passes ask this module whether a node can be fenced ([`fencing`]), how often a resource
//! failed ([`fail_count`]), how resources and nodes are nested ([`topology`]), and whether
//! parameters changed since an operation ([`digest`]).

mod activity;
mod apply;
mod builder;
pub mod digest;
pub(crate) mod entry;
mod expiry;
pub(crate) mod fail_count;
mod failure;
pub mod fencing;
mod history;
mod instance;
mod migration;
mod names;
mod node;
mod note;
pub mod order;
mod remote;
mod removed;
mod shutdown_lock;
#[cfg(test)]
mod tests;
mod ticket;
pub mod topology;
mod types;
pub(crate) mod verdict;

pub use activity::{current_node, main_node};
pub use note::{Effect, Note};
pub use types::*;

use std::collections::BTreeMap;

use crate::base::id::NodeId;
use crate::base::time::Timestamp;
use crate::cib::parse::{Document, ElementId, names as xml};
use crate::plan::config::{Config, Role, Roster};
use builder::Builder;

/// Reads the status section of `document` at the time `now`. The result contains the nodes and
/// resources of the `roster`, and those that only the status section knows.
#[must_use]
pub fn unpack(document: &Document, config: &Config, roster: Roster, now: Timestamp) -> State {
    let status = document.only(xml::STATUS);
    let mut builder = Builder::new(document, config, roster, now, status);
    let mut tickets = BTreeMap::new();
    for section in status.into_iter().flat_map(|status| document.children(status)) {
        match document.name_of(section) {
            xml::TICKETS => ticket::read(document, section, &mut tickets),
            xml::NODE_STATE => builder.read_node_state(section),
            _ => {}
        }
    }
    builder.state.tickets = tickets.into_values().collect();
    let states: Vec<ElementId> = status
        .into_iter()
        .flat_map(|status| document.children_by(status, xml::NODE_STATE))
        .collect();
    while builder.read_histories(&states, false) {}
    builder.read_histories(&states, config.options.fencing_enabled);
    builder.stop_failed_containers();
    builder.finish_remote_nodes();
    builder.finish()
}

impl Builder<'_> {
    /// Reads the histories of all nodes that are ready, and returns whether there were any: other
    /// nodes may have become ready. With `all`, nodes that are not in the cluster count as ready.
    fn read_histories(&mut self, states: &[ElementId], all: bool) -> bool {
        let mut found = false;
        for &element in states {
            let id = self.document.id(element);
            let name = self.document.attr_by(element, xml::UNAME);
            let (Some(id), Some(name)) = (id, name) else {
                continue;
            };
            let Some(node) = self.node_names.find(id, Some(name)) else {
                continue;
            };
            // A guest whose launcher is no longer configured is known only from the history of its
            // connection.
            self.state.node_states[node].element.get_or_insert(element);
            if self.state.node_states[node].unpacked || !(all || self.is_ready(node)) {
                continue;
            }
            if self.is_remote_or_guest(node) {
                self.update_remote_state(node);
                self.read_remote_attributes(node, element);
            }
            self.state.node_states[node].unpacked = true;
            self.read_history(node, element);
            found = true;
        }
        found
    }

    /// Whether a node's history can be read: its connection, if it needs one, must be up.
    fn is_ready(&self, node: NodeId) -> bool {
        let options = &self.config.options;
        if !self.is_remote_or_guest(node) {
            // Without fencing and shutdown locks, instances on online nodes are numbered before
            // those on offline nodes.
            return options.fencing_enabled
                || options.shutdown_lock
                || self.state.node_states[node].online
                || self.has_left_in_maintenance(node);
        }
        let is_started = |resource| self.state.resource_states[resource].role == Role::Started;
        let Some(connection) = self.state.nodes[node].connection else {
            return false;
        };
        match self.state.resources[connection].launcher {
            Some(launcher) => is_started(connection) && is_started(launcher),
            None => options.shutdown_lock || is_started(connection),
        }
    }

    /// Whether a node has left its resources running on purpose. Without fencing, Pacemaker takes every offline node
    /// for empty, and would start them a second time. Only Lockstep's controllers write the attribute.
    fn has_left_in_maintenance(&self, node: NodeId) -> bool {
        let state = &self.state.node_states[node];
        let has_left = |element| self.document.attr_by(element, xml::LEFT_IN_ORDER).is_some();
        state.maintenance && state.element.is_some_and(has_left)
    }

    /// Reads the history of one node.
    fn read_history(&mut self, node: NodeId, state: ElementId) {
        let document = self.document;
        let Some(list) = document
            .child_by(state, xml::LRM)
            .and_then(|lrm| document.child_by(lrm, xml::LRM_RESOURCES))
        else {
            return;
        };
        let mut relink = false;
        for history in document.children_by(list, xml::LRM_RESOURCE) {
            let resource = self.read_resource_history(node, history);
            relink |= resource.is_some_and(|id| self.state.resource_states[id].removed_launched);
        }
        if relink {
            self.link_removed_to_launchers(list);
        }
    }
}
