//! Compares the graphs that the controllers computed.
//!
//! Every controller reports the digest of each graph. One that differs from a majority with the same program has
//! diverged, because of a bug or bad memory. It cannot lead until it has been restarted and agrees again. Another program
//! may have another graph.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};

use super::policy::Digest;
use crate::cluster::command::ControllerId;

/// Number of transitions whose digests are kept.
const KEPT: usize = 64;

/// The reported digests, and the controllers that have diverged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Agreement {
    pub(in crate::cluster) reports: BTreeMap<u64, BTreeMap<ControllerId, Reported>>,
    pub(in crate::cluster) diverged: BTreeMap<ControllerId, Divergence>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) struct Reported {
    pub(in crate::cluster) incarnation: u64,
    pub(in crate::cluster) build: u64,
    pub(in crate::cluster) digest: Digest,
}

/// A controller that computed another graph than the majority.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Divergence {
    /// The first transition with another digest.
    pub transition: u64,
    /// The id of its process.
    pub incarnation: u64,
    /// The digest that it computed.
    pub digest: Digest,
    /// The digest that the majority computed.
    pub majority: Digest,
}

impl Agreement {
    /// Records a report. Returns the controllers that have diverged because of it.
    pub(in crate::cluster) fn report(
        &mut self,
        transition: u64,
        controller: ControllerId,
        reported: Reported,
        voters: usize,
    ) -> Vec<ControllerId> {
        let reports = self.reports.entry(transition).or_default();
        reports.insert(controller, reported);
        let build = reported.build;
        let alike = || reports.iter().filter(|(_, it)| it.build == build);
        let Some(majority) = majority_of(alike().map(|(_, it)| it.digest), voters) else {
            self.trim();
            return Vec::new();
        };
        let mut news = Vec::new();
        for (&controller, reported) in alike() {
            let known = self.diverged.get(&controller);
            if reported.digest == majority {
                // Only a new process can show that it agrees again.
                if known.is_some_and(|known| known.incarnation != reported.incarnation) {
                    self.diverged.remove(&controller);
                }
            } else if known.is_none() {
                let Reported { incarnation, digest, .. } = *reported;
                let divergence = Divergence { transition, incarnation, digest, majority };
                self.diverged.insert(controller, divergence);
                news.push(controller);
            }
        }
        self.trim();
        news
    }

    fn trim(&mut self) {
        while self.reports.len() > KEPT {
            self.reports.pop_first();
        }
    }

    /// The controllers that have diverged.
    pub fn diverged(&self) -> &BTreeMap<ControllerId, Divergence> {
        &self.diverged
    }

    /// The reported digests for a transition.
    pub fn digests(&self, transition: u64) -> impl Iterator<Item = (ControllerId, Digest)> + '_ {
        let reports = self.reports.get(&transition).into_iter().flatten();
        reports.map(|(controller, reported)| (*controller, reported.digest))
    }

    /// Whether a controller's process reported on a transition.
    pub fn has_reported(&self, transition: u64, who: ControllerId, incarnation: u64) -> bool {
        let report = self.reports.get(&transition).and_then(|reports| reports.get(&who));
        report.is_some_and(|report| report.incarnation == incarnation)
    }
}

/// The digest that more than half of all voters computed.
fn majority_of(digests: impl Iterator<Item = Digest>, voters: usize) -> Option<Digest> {
    let mut counts: BTreeMap<Digest, usize> = BTreeMap::new();
    for digest in digests {
        *counts.entry(digest).or_default() += 1;
    }
    counts.into_iter().find(|(_, count)| 2 * count > voters).map(|(digest, _)| digest)
}
