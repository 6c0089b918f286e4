//! The cluster as a node without a quorum sees it.
//!
//! The replicated state ends where the quorum did. Tools and agents read no warnings, so they must not get that state
//! as the present one.

use lockstep_base::moment::Moment;
use lockstep_engine::parse::Document;

use super::inquiry::Answer;
use super::plan::seen_from;
use crate::cluster::status;
use crate::controller::Controller;

impl Controller {
    /// Configuration and status of this node's partition; `None` while there is a leader.
    ///
    /// Nodes whose executors are not connected count as lost, and this node has what its executor runs. An election
    /// changes neither: the next leader decides which nodes are lost, and may wait for them.
    pub fn partition(&self, now: Moment) -> Option<Document> {
        if self.has_quorum() {
            return None;
        }
        let is_alone = self.is_alone(now);
        if self.has_had_quorum && !is_alone {
            return Some(self.cluster.cib().clone());
        }
        let own = self.own_node.as_deref().filter(|own| is_alone && self.is_connected(own));
        let mut cib = own.map_or_else(|| self.cluster.cib().clone(), |own| self.with_own(own, now));
        for (node, record) in self.cluster.nodes() {
            if record.online && !self.is_connected(node) && !self.cluster.is_remote(node) {
                status::node_is_gone(&mut cib, &record.id, node, false);
            }
        }
        Some(cib)
    }

    /// The last state, corrected by what has happened on this node since.
    fn with_own(&self, node: &str, now: Moment) -> Document {
        let mut cib = seen_from(&self.cluster, node, now);
        let Some(record) = self.cluster.nodes().get(node) else {
            return cib;
        };
        if !self.has_joined(node) {
            // The history belongs to an earlier process of the executor, perhaps before a boot.
            status::node_joined(&mut cib, &record.id, node, now.at, true);
        }
        let changed = self.changed_without_quorum();
        for resource in changed.stopped.iter().chain(&changed.demoted) {
            status::forget_resource(&mut cib, node, resource);
        }
        let Some(inquiry) = self.quorum_lost.as_ref().map(|lost| &lost.inquiry) else { return cib };
        let Answer::Given(inventory) = inquiry.answer() else { return cib };
        let running = inventory.running.iter().filter(|(name, _)| changed.running.contains(*name));
        for (resource, remains) in running {
            match inquiry.roles().get(resource).filter(|_| !changed.demoted.contains(resource)) {
                Some(role) => self.cluster.assume_role(&mut cib, node, resource, remains, *role),
                None => self.cluster.assume_running(&mut cib, node, resource, remains),
            }
        }
        cib
    }
}
