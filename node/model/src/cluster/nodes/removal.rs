//! Removes nodes for good, and admits their names again.
//!
//! A certificate outlives the removal of its node, so the state remembers the name. No new process of that node takes
//! part until a machine joins under the name, and from then on only the key of that machine is accepted.
//!
//! A node that may run services stays in the configuration until it has left in order or was fenced.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};

use crate::cluster::attributes::SHUTDOWN;
use crate::cluster::command::{Command, Lifetime};
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::{Cluster, Refusal, status};

#[cfg(test)]
mod tests;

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
#[doc(hidden)]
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

impl Cluster {
    /// Whether a node was removed, and no machine has joined under its name since.
    pub fn is_removed(&self, node: &str) -> bool {
        matches!(
            self.additions.removals.get(node),
            Some(Removal::Begun | Removal::Complete | Removal::CutOff)
        )
    }

    pub(in crate::cluster) fn was_removed_cut_off(&self, node: &str) -> bool {
        self.additions.removals.get(node) == Some(&Removal::CutOff)
    }

    /// Frees the name of a removed node whose machine was only cut off.
    pub(in crate::cluster) fn confirm_removed(&mut self, node: String, news: &mut Vec<What>) {
        self.additions.removals.insert(node.clone(), Removal::Complete);
        news.push(What::ConfirmedFenced { node });
    }

    /// The restriction on a name. Without one, every certificate for the name is accepted.
    pub fn restriction(&self, node: &str) -> Option<Restriction> {
        Some(match (self.additions.removals.get(node)?, self.nodes.get(node)) {
            (Removal::Readmitted(key), _) => Restriction::Key(*key),
            (Removal::Begun, Some(record)) if record.online => {
                Restriction::Process(record.incarnation)
            }
            _ => Restriction::Closed,
        })
    }

    /// All restrictions, by name.
    pub fn restrictions(&self) -> BTreeMap<String, Restriction> {
        let names = self.additions.removals.keys();
        names.filter_map(|node| Some((node.clone(), self.restriction(node)?))).collect()
    }

    /// Whether the configuration, the status or an earlier removal has this name.
    pub fn knows_node(&self, node: &str) -> bool {
        self.nodes.contains_key(node)
            || status::node_id(&self.cib, node).is_some()
            || self.is_removed(node)
    }

    /// Judges the machine with this key that claims to be a node.
    #[doc(hidden)]
    pub fn recognition(&self, node: &str, key: [u8; 32]) -> Recognition {
        let records_removals = Feature::RevokesAccess.is_in(self.versions.level());
        match self.restriction(node) {
            Some(Restriction::Key(only)) if only == key => Recognition::Known,
            Some(Restriction::Key(_) | Restriction::Closed) => Recognition::Removed,
            Some(Restriction::Process(_)) => Recognition::Leaving,
            None if records_removals && self.knows_node(node) => Recognition::Known,
            None => Recognition::Unknown,
        }
    }

    /// Whether a node was a remote node or guest, and its connection is deleted and stopped. Its executor may still be
    /// connected, but no plan has anything for it.
    pub fn is_former_remote(&self, node: &str) -> bool {
        !self.is_remote(node)
            && status::is_remote_state(&self.cib, node)
            && self.connection(node).is_none()
    }

    /// Why a node has to stay in the configuration; `None` if no service can be running there.
    pub fn obstacle_to_removal(&self, node: &str) -> Option<Obstacle> {
        if !self.configured || self.is_former_remote(node) {
            return None;
        }
        if self.nodes.get(node).is_some_and(|record| record.online) {
            return Some(Obstacle::Online);
        }
        let is_lost = self.has_to_stay(node) || self.connection(node).is_some()
            // A connection that has failed is stopped before its node is fenced.
            || self.is_remote(node) && self.is_lost_with_services(node);
        (self.is_fencing_enabled() && is_lost).then_some(Obstacle::Unfenced)
    }

    /// The command that admits a joining machine, if its name needs one. `replaces` says whether the machine takes the
    /// place of another one.
    pub fn admission(&self, node: &str, key: [u8; 32], replaces: bool) -> Option<Command> {
        let command = Command::AdmitNode { node: node.to_owned(), key };
        let is_needed = replaces || self.additions.removals.contains_key(node);
        (is_needed && self.versions.permit(&command).is_ok()).then_some(command)
    }

    pub(in crate::cluster) fn remove_node(
        &mut self,
        node: String,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if self.obstacle_to_removal(&node) == Some(Obstacle::Online) {
            let (name, now) = (SHUTDOWN.to_owned(), Some(self.clock.to_string()));
            self.set_attribute(node.clone(), name, now, Lifetime::Transient, news)?;
        }
        if !self.is_removed(&node) {
            news.push(What::NodeRemoved { node: node.clone() });
        }
        if self.was_removed_cut_off(&node) {
            self.forget_removed(&node, news);
        } else {
            self.additions.removals.insert(node, Removal::Begun);
        }
        Ok(())
    }

    pub(in crate::cluster) fn admit_node(&mut self, node: String, key: [u8; 32]) {
        self.additions.removals.insert(node, Removal::Readmitted(key));
    }

    /// Forgets the removed nodes on which no service can be running any more.
    pub(in crate::cluster) fn complete_removals(&mut self, news: &mut Vec<What>) {
        let removals = self.additions.removals.iter();
        let due: Vec<String> = removals
            .filter(|(node, removal)| {
                **removal == Removal::Begun && self.obstacle_to_removal(node).is_none()
            })
            .map(|(node, _)| node.clone())
            .collect();
        for node in due {
            let removal = if self.is_cut_off(&node) { Removal::CutOff } else { Removal::Complete };
            self.forget_removed(&node, news);
            self.additions.removals.insert(node, removal);
        }
    }

    /// Keeps the engine from fencing a removed machine that a later configuration lists again. It may have another use.
    pub(in crate::cluster) fn show_removed_as_down(&mut self) {
        let removals = self.additions.removals.iter();
        for (node, _) in
            removals.filter(|(_, it)| matches!(it, Removal::Complete | Removal::CutOff))
        {
            let is_unseen = status::find_state(&self.cib, node).is_none() && !self.is_remote(node);
            if let Some(id) = status::node_id(&self.cib, node).filter(|_| is_unseen) {
                status::node_left(&mut self.cib, &id, node, true);
            }
        }
    }

    fn forget_removed(&mut self, node: &str, news: &mut Vec<What>) {
        if !self.nodes.contains_key(node) && status::node_id(&self.cib, node).is_none() {
            return;
        }
        // First, because the plan gives up its actions on a node by that node's record.
        self.interrupt(&format!("node {node} was removed"), news);
        self.forget_claims_of(node);
        self.nodes.remove(node);
        self.lives.remove(node);
        self.log_age.trust(node);
        self.latest_services.remove(node);
        self.joined_after.remove(node);
        self.fencing_failures.remove(node);
        self.additions.fencing_loops.forget(node);
        let was_listed = status::listed(&self.cib, node).is_some();
        status::unlist(&mut self.cib, node);
        if was_listed {
            self.configuration_changed(news);
        } else {
            status::bump(&mut self.cib, "num_updates");
        }
    }
}
