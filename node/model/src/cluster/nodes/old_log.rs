//! Keeps a log that may be old from trusting an absence.
//!
//! A node that has left, or was fenced, may have returned in entries that this log lacks. That is possible after a
//! take-over by force, and after all voters have booted: their disks may be from a snapshot. Each such node then has to
//! join, be fenced, or be confirmed to be down, before the next plan starts anything. That is `startup-fencing`.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use lockstep_engine::value::boolean;

use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::{Cluster, Refusal, status};

/// From level 7 on: what says whether the log is old, and which absences are no longer trusted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) struct LogAge {
    /// Whether a controller has gone on by force since the last plan.
    is_forced: bool,
    /// The nodes that have joined, or were confirmed to be off, since the last plan. Each such event makes a plan due.
    sightings: BTreeMap<String, Sighting>,
    /// The nodes that count as lost, although their last known tenures have ended.
    unseen: BTreeSet<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) enum Sighting {
    /// The node has joined in a boot that the log did not know.
    Booted,
    /// It has joined in the boot that the log knew, or is known to be off.
    Other,
}

impl LogAge {
    /// A leader only plans once it trusts each absence, or has ended that trust.
    pub(in crate::cluster) fn settle(&mut self) {
        self.is_forced = false;
        self.sightings.clear();
    }

    /// Trusts the absence of a node again, because it was fenced or removed.
    pub(in crate::cluster) fn trust(&mut self, node: &str) {
        self.unseen.remove(node);
    }

    /// Whether the next plan may have to wait for a node. Only the leader knows which nodes vote.
    pub(in crate::cluster) fn may_await(&self, node: &str) -> bool {
        (self.is_forced || self.sightings.values().any(|it| *it == Sighting::Booted))
            && !self.sightings.contains_key(node)
    }

    fn has_booted(&self, node: &str) -> bool {
        self.sightings.get(node) == Some(&Sighting::Booted)
    }
}

impl Cluster {
    /// Whether a node counts as lost only because the log may be old.
    pub(in crate::cluster) fn is_distrusted(&self, node: &str) -> bool {
        self.log_age.unseen.contains(node)
    }

    /// The absent nodes that the next plan has to wait for, in a group whose voters run on these nodes.
    pub(crate) fn doubtful_absences<'a>(
        &self,
        voters: impl Iterator<Item = &'a String>,
    ) -> Vec<&str> {
        if !self.may_be_old(voters)
            || status::option(&self.cib, "startup-fencing").and_then(boolean) == Some(false)
        {
            return Vec::new();
        }
        let ended = self.lives.iter().filter(|(_, life)| !life.phase.is_open());
        let is_doubtful = |node: &&str| {
            !self.log_age.sightings.contains_key(*node)
                && !self.is_distrusted(node)
                && !self.is_remote(node)
                && status::node_id(&self.cib, node).is_some()
                && self.is_guarded(node)
        };
        ended.map(|(node, _)| node.as_str()).filter(is_doubtful).collect()
    }

    /// One voter that has not booted vouches for the log, because its disk was not put back.
    fn may_be_old<'a>(&self, voters: impl Iterator<Item = &'a String>) -> bool {
        let is_online = |node: &&String| self.nodes.get(*node).is_some_and(|it| it.online);
        let mut online = voters.filter(is_online).peekable();
        self.log_age.is_forced
            || online.peek().is_some() && online.all(|node| self.log_age.has_booted(node))
    }

    /// Records that a node has joined, or is known to be off.
    pub(in crate::cluster) fn sight(&mut self, node: &str, sighting: Sighting) {
        if Feature::DoubtsOldLogs.is_in(self.versions.level()) {
            self.log_age.trust(node);
            // A restart of its executor does not undo the boot.
            if !self.log_age.has_booted(node) {
                self.log_age.sightings.insert(node.to_owned(), sighting);
            }
        }
    }

    /// Applies [`NodeNews::WentOnByForce`](crate::cluster::command::NodeNews::WentOnByForce).
    pub(super) fn note_force(&mut self, node: &str, news: &mut Vec<What>) -> Result<(), Refusal> {
        if !Feature::DoubtsOldLogs.is_in(self.versions.level()) {
            return Err(Refusal::Superseded);
        }
        self.log_age.is_forced = true;
        self.interrupt(&format!("{node} has gone on by force"), news);
        Ok(())
    }

    /// Applies [`NodeNews::Unseen`](crate::cluster::command::NodeNews::Unseen). The life stays as it is, because that
    /// tenure has ended. The engine fences the node for the one that the log may lack.
    pub(super) fn doubt_absence(
        &mut self,
        node: &str,
        process: u64,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let life = self.lives.get(node).filter(|life| life.tenant.process == process);
        let is_due = Feature::DoubtsOldLogs.is_in(self.versions.level())
            && life.is_some_and(|life| !life.phase.is_open())
            && !self.is_remote(node)
            && !self.log_age.sightings.contains_key(node);
        if !is_due || !self.log_age.unseen.insert(node.to_owned()) {
            return Err(Refusal::Superseded);
        }
        status::doubt_departure(&mut self.cib, node);
        status::bump(&mut self.cib, "num_updates");
        news.push(What::NodeLost { node: node.to_owned(), clean: false });
        self.interrupt(&format!("node {node} was not seen since the cluster started"), news);
        Ok(())
    }
}
