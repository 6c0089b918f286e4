//! Remembers removed nodes, and admits their names again.
//!
//! A certificate outlives the removal of its node, so the state remembers the name. No new process of that node takes
//! part until a machine joins under the name, and from then on only the key of that machine is accepted.
//!
//! A node that may run services stays in the configuration until it has left in order or was fenced.

#[cfg(test)]
mod tests;

use bincode::{Decode, Encode};

use super::Nodes;
use crate::cluster::cib::Cib;
use crate::cluster::event::What;
use crate::cluster::status;

/// The state of a name whose node was removed or replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) enum Removal {
    /// The node may still run services.
    Begun,
    /// The node is gone from configuration and status.
    Complete,
    /// A machine with this public key has joined under the name.
    Readmitted([u8; 32]),
    /// Like `Complete`, but the machine has only lost its access. Its name is free once it is confirmed to be down.
    CutOff,
}

/// The executors that may connect under a name whose node was removed or replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restriction {
    /// No executor.
    Closed,
    /// Only the process with this id, which still has to stop its services.
    Process(u64),
    /// Only executors whose certificate has this public key.
    Key([u8; 32]),
}

impl Restriction {
    /// Whether an executor with this public key and this process id may connect.
    pub fn admits(self, key: &[u8; 32], incarnation: u64) -> bool {
        self == Self::Key(*key) || self == Self::Process(incarnation)
    }
}

/// The reason why a node cannot be taken off the configuration yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// The node takes part in the cluster.
    Online,
    /// The node was lost or has left services behind, and has not been fenced.
    Unfenced,
}

/// The cluster's view of a machine that proves a name and a key with an expired certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recognition {
    /// It is that node, and may have a new certificate.
    Known,
    /// The node is being removed, and still has to stop its services.
    Leaving,
    /// The node was removed, or another machine has taken its place.
    Removed,
    /// The cluster has no record of the node, or would have none of its removal.
    Unknown,
}

impl Nodes {
    /// Whether a node was removed, and no machine has joined under its name since.
    pub(in crate::cluster) fn is_removed(&self, node: &str) -> bool {
        matches!(
            self.removals.get(node),
            Some(Removal::Begun | Removal::Complete | Removal::CutOff)
        )
    }

    pub(in crate::cluster) fn was_removed_cut_off(&self, node: &str) -> bool {
        self.removals.get(node) == Some(&Removal::CutOff)
    }

    /// Frees the name of a removed node whose machine was only cut off.
    pub(in crate::cluster) fn confirm_removed(&mut self, node: String, news: &mut Vec<What>) {
        self.removals.insert(node.clone(), Removal::Complete);
        news.push(What::ConfirmedFenced { node });
    }

    /// The restriction on a name. Without one, every certificate for the name is accepted.
    pub(in crate::cluster) fn restriction(&self, node: &str) -> Option<Restriction> {
        Some(match (self.removals.get(node)?, self.records.get(node)) {
            (Removal::Readmitted(key), _) => Restriction::Key(*key),
            (Removal::Begun, Some(record)) if record.online => {
                Restriction::Process(record.incarnation)
            }
            _ => Restriction::Closed,
        })
    }

    pub(in crate::cluster) fn admit_node(&mut self, node: String, key: [u8; 32]) {
        self.removals.insert(node, Removal::Readmitted(key));
    }

    /// Keeps the engine from fencing a removed machine that a later configuration lists again. It may have another use.
    pub(in crate::cluster) fn show_removed_as_down(&self, cib: &mut Cib) {
        let removals = self.removals.iter();
        for (node, _) in
            removals.filter(|(_, it)| matches!(it, Removal::Complete | Removal::CutOff))
        {
            let is_unseen = status::find_state(cib, node).is_none() && !self.is_remote(node);
            if let Some(id) = status::node_id(cib, node).filter(|_| is_unseen) {
                status::node_left(&mut cib.xml, &id, node, true);
            }
        }
    }
}
