//! Decides which controllers vote. The daemon and the simulator only carry that out.
//!
//! A learner gets a vote when it has caught up. One of two voters loses its vote before its node is fenced, and gives
//! it back before it ends in order. Otherwise the other one would lose its quorum.

use std::collections::{BTreeMap, BTreeSet};

use super::Controller;
use crate::cluster::command::ControllerId;

/// A learner at most this many entries behind has caught up.
const CAUGHT_UP: u64 = 64;

/// Time for which a controller tries to give its vote back, in milliseconds.
pub const VOTE_BACK_MS: u64 = 5_000;
/// Time for which it then waits until the other controller leads, in milliseconds.
pub const SUCCESSOR_MS: u64 = 2_000;

/// Whether a learner that has the log up to `matched` is ready for a vote.
pub fn has_caught_up(matched: u64, commit: u64) -> bool {
    matched > 0 && matched.saturating_add(CAUGHT_UP) >= commit
}

/// What a leader does about a learner that has caught up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promotion {
    Due,
    /// The learner has just given up its vote, and its node has not returned.
    IsAway,
    /// The learner is not known to understand this version, or a node is about to be fenced.
    Waits,
}

/// What the leader of two voters does before one of their nodes is fenced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BeforeFencing {
    TakeVote {
        from: ControllerId,
    },
    /// The other controller takes the vote once it leads.
    HandOver {
        to: ControllerId,
    },
}

/// The next step of a controller whose node has left in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Farewell {
    GiveVoteBack,
    /// If this controller led, the other one needs its vote until it has heard of the change.
    AwaitSuccessor,
    End,
}

impl Farewell {
    pub fn next(
        own: ControllerId,
        voters: &BTreeSet<ControllerId>,
        leader: Option<ControllerId>,
    ) -> Self {
        match (voters.len(), voters.contains(&own)) {
            (2, true) => Self::GiveVoteBack,
            (1, false) if leader.is_none_or(|leader| leader == own) => Self::AwaitSuccessor,
            _ => Self::End,
        }
    }
}

impl Controller {
    /// Decides about a learner on `node`, in a group with this number of voters.
    pub fn promotion(&self, learner: ControllerId, node: &str, voters: usize) -> Promotion {
        // Its node can only join once it leads.
        let version = self.version_of_shut_out(node);
        if version.is_some_and(|it| self.may_promote_with(it))
            && !self.cluster.is_to_be_fenced(node)
        {
            Promotion::Due
        } else if voters == 1 && self.cluster.nodes().get(node).is_some_and(|record| !record.online)
        {
            Promotion::IsAway
        } else if self.may_promote(learner) {
            Promotion::Due
        } else {
            Promotion::Waits
        }
    }

    /// Decides as the leader of these voters, each with its node.
    pub fn before_fencing(&self, voters: &BTreeMap<ControllerId, String>) -> Option<BeforeFencing> {
        let target = self.voter_to_be_fenced().filter(|_| voters.len() == 2)?;
        let (fenced, _) = voters.iter().find(|(_, node)| *node == target)?;
        Some(if *fenced == self.settings.id {
            BeforeFencing::HandOver { to: *voters.keys().find(|id| *id != fenced)? }
        } else {
            BeforeFencing::TakeVote { from: *fenced }
        })
    }
}
