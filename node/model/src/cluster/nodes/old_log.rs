//! Keeps a log that may be old from trusting an absence.
//!
//! A node that has left, or was fenced, may have returned in entries that this log lacks. That is possible after a
//! take-over by force, and after all voters have restarted: their data may be from a snapshot. Each such node then has
//! to join, be fenced, or be confirmed to be down, before the next plan starts anything. That is `startup-fencing`.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};

use super::Nodes;
use crate::orders::OrderKey;

/// What says whether the log is old, and which absences are no longer trusted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) struct LogAge {
    /// Whether a controller has gone on by force since the last plan.
    is_forced: bool,
    /// The last plan before the latest take-over by force.
    forced_after: u64,
    /// The nodes that have joined, or were confirmed to be off, since the last plan. Each such event makes a plan due.
    sightings: BTreeMap<String, Sighting>,
    /// The nodes that count as lost, although their last known tenures have ended.
    unseen: BTreeSet<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) enum Sighting {
    /// The node has joined with a process that the log did not know.
    Restarted,
    /// It has joined with the process that the log knew, or is known to be off.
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
        (self.is_forced || self.sightings.values().any(|it| *it == Sighting::Restarted))
            && !self.sightings.contains_key(node)
    }

    pub(in crate::cluster) fn note_force(&mut self, last_plan: u64) {
        (self.is_forced, self.forced_after) = (true, last_plan);
    }

    /// Whether lost entries may have the result of this fencing, and then the return of its target.
    pub(in crate::cluster) fn may_lack_return(&self, fencing: OrderKey) -> bool {
        fencing.transition <= self.forced_after
    }

    /// Lets an absent node count as lost. Returns whether that is new.
    pub(in crate::cluster) fn distrust(&mut self, node: &str) -> bool {
        self.unseen.insert(node.to_owned())
    }

    /// Whether a node has joined, or was confirmed to be off, since the last plan.
    pub(in crate::cluster) fn has_seen(&self, node: &str) -> bool {
        self.sightings.contains_key(node)
    }

    fn has_restarted(&self, node: &str) -> bool {
        self.sightings.get(node) == Some(&Sighting::Restarted)
    }
}

impl Nodes {
    /// Whether a node counts as lost only because the log may be old.
    pub(in crate::cluster) fn is_distrusted(&self, node: &str) -> bool {
        self.log_age.unseen.contains(node)
    }

    /// One voter that has run all along vouches for the log, because its data was not put back.
    pub(in crate::cluster) fn may_be_old<'a>(
        &self,
        voters: impl Iterator<Item = &'a String>,
    ) -> bool {
        let is_online = |node: &&String| self.is_online(node);
        let mut online = voters.filter(is_online).peekable();
        self.log_age.is_forced
            || online.peek().is_some() && online.all(|node| self.log_age.has_restarted(node))
    }

    /// Records that a node has joined, or is known to be off.
    pub(in crate::cluster) fn sight(&mut self, node: &str, sighting: Sighting) {
        self.log_age.trust(node);
        // Another join of the new process does not undo the restart.
        if !self.log_age.has_restarted(node) {
            self.log_age.sightings.insert(node.to_owned(), sighting);
        }
    }
}
