//! The data of a group: members, log entries, hard state, snapshots, and answers to the
//! application.
//!
//! These are our own structures. They are what goes over the network and to disk (through
//! [`crate::codec`]); raft's own types stay behind [`crate::group`].

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use bytes::Bytes;

use crate::codec::{Decode, Encode, Payload};

/// Identity of a group's member. Never 0, never used again for another machine.
pub type NodeId = u64;

/// The index at which the log of every group begins: a snapshot that holds the first members
/// and no application data. A node that joins later therefore always starts from a snapshot,
/// and so learns who the members are.
pub const BOOTSTRAP_INDEX: u64 = 1;
/// The term of [`BOOTSTRAP_INDEX`].
pub const BOOTSTRAP_TERM: u64 = 1;

/// Indexes and terms stay below this, so that arithmetic on what peers send cannot overflow.
pub const MAX_INDEX: u64 = 1 << 62;

/// Longest name of a cluster, in bytes.
pub const MAX_CLUSTER_ID_BYTES: usize = 128;

/// One entry of the replicated log.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Entry {
    /// Position in the log, counted from 1.
    pub index: u64,
    /// Term of the leader that appended it.
    pub term: u64,
    /// The kind of payload.
    pub kind: EntryKind,
    /// The command, or the coded [`MembersChange`]; empty for the entry that opens a term.
    pub payload: Payload,
}

/// The purpose of a log entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum EntryKind {
    /// A command of the application; with an empty payload, the entry that opens a term.
    Command,
    /// A change of the members; with an empty payload, the end of a joint configuration.
    Members,
    /// Some voters continue without the others (an encoded [`TakeOver`]).
    TakeOver,
}

/// The state that a node must remember between two runs: Raft's `currentTerm` and `votedFor`, and
/// the commit index, which only shortens the replay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct HardState {
    /// The newest term seen.
    pub term: u64,
    /// The node that got this node's vote in `term`; 0 for none.
    pub vote: NodeId,
    /// The newest index known to be committed.
    pub commit: u64,
}

impl HardState {
    /// The state of a member that may have lost its votes and its entries. No member has the id in `vote`.
    pub const LOST: Self = Self { term: 0, vote: NodeId::MAX, commit: 0 };

    /// Whether the member has lost its votes and entries, and has not got them back yet.
    pub fn is_lost(&self) -> bool {
        self.vote == Self::LOST.vote
    }
}

/// The members of the group, as of one log index.
///
/// Outside of a membership change `outgoing` and `learners_next` are empty. During one (joint
/// consensus) a decision needs a majority of `voters` and a majority of `outgoing`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Members {
    /// Members that vote.
    pub voters: BTreeSet<NodeId>,
    /// Members that receive the log and do not vote.
    pub learners: BTreeSet<NodeId>,
    /// The voters before the change in progress.
    pub outgoing: BTreeSet<NodeId>,
    /// Outgoing voters that become learners when the change ends.
    pub learners_next: BTreeSet<NodeId>,
    /// What the latest change has left to do.
    pub phase: Phase,
    /// The address on which each member listens for its peers (`host:port`).
    pub addresses: BTreeMap<NodeId, String>,
    /// The application's name for each member, if it has given one.
    pub names: BTreeMap<NodeId, String>,
    /// The id for the next new member: ids below it were given out, and are never given out again.
    pub next_id: NodeId,
}

/// What a change of the [`Members`] leaves to do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum Phase {
    /// Nothing follows by itself.
    #[default]
    Plain,
    /// The leader ends the joint consensus by itself.
    AutoLeave,
    /// A take-over [on trust](Basis::Trust) has split a pair. This lasts until the voters change again.
    Apart {
        /// The index of the take-over.
        since: u64,
    },
    /// After a take-over [by force](Basis::Force), the application has to expect that entries are lost.
    Forced {
        /// The index of the take-over.
        index: u64,
    },
}

impl Members {
    /// A group of voters that was never changed.
    pub fn of_voters(voters: impl IntoIterator<Item = (NodeId, String)>) -> Self {
        let addresses: BTreeMap<NodeId, String> = voters.into_iter().collect();
        Members {
            voters: addresses.keys().copied().collect(),
            next_id: addresses.last_key_value().map_or(1, |(id, _)| id + 1),
            addresses,
            ..Members::default()
        }
    }

    /// Whether `id` was a member and is none any more.
    pub fn has_removed(&self, id: NodeId) -> bool {
        id < self.next_id && !self.contains(id)
    }

    /// An id below this one that is not a member has certainly been removed.
    ///
    /// A new member puts itself into a snapshot from before its joining, without an address, and may pass that snapshot
    /// on as the leader. Such members lack those that joined in between, which would end if they were called removed.
    pub fn known_ids(&self) -> NodeId {
        let are_from_log = self.ids().iter().all(|id| self.addresses.contains_key(id));
        if are_from_log { self.next_id } else { 0 }
    }

    /// Whether `id` takes part in any role.
    pub fn contains(&self, id: NodeId) -> bool {
        [&self.voters, &self.learners, &self.outgoing, &self.learners_next]
            .iter()
            .any(|set| set.contains(&id))
    }

    /// Whether a membership change is under way.
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// The index of the take-over that has [split the pair](Phase::Apart).
    pub fn apart_since(&self) -> Option<u64> {
        match self.phase {
            Phase::Apart { since } => Some(since),
            Phase::Plain | Phase::AutoLeave | Phase::Forced { .. } => None,
        }
    }

    /// Whether `id` votes now.
    pub fn is_voter(&self, id: NodeId) -> bool {
        self.voters.contains(&id) || self.outgoing.contains(&id)
    }

    /// The members after the take-over at this index. Participants vote from then on, unless an entry before it, which
    /// it has committed, removes them.
    pub fn taken_over(&self, index: u64, take_over: &TakeOver) -> Members {
        let TakeOver { voters, basis } = take_over;
        let all = self.ids();
        let voters = if all.is_disjoint(voters) {
            voters
        } else {
            &voters.intersection(&all).copied().collect()
        };
        let mut after = Members {
            voters: voters.clone(),
            learners: all.difference(voters).copied().collect(),
            outgoing: BTreeSet::new(),
            learners_next: BTreeSet::new(),
            phase: match basis {
                Basis::Fencing => Phase::Plain,
                Basis::Force => Phase::Forced { index },
                Basis::Trust => Phase::Apart { since: index },
            },
            ..self.clone()
        };
        if *basis == Basis::Force {
            after.learners.clear();
            after.addresses.retain(|id, _| voters.contains(id));
            after.names.retain(|id, _| voters.contains(id));
        }
        after
    }

    /// The step that changes nothing but the address of a member; `None` if that is not needed, or has to wait.
    pub fn relocation(&self, id: NodeId, address: &str) -> Option<MemberStep> {
        if self.is_joint() || self.addresses.get(&id)? == address {
            return None;
        }
        // With a name, the step would be about another machine that wants this id.
        let (address, name) = (address.to_owned(), String::new());
        Some(if self.voters.contains(&id) {
            MemberStep::AddVoter { id, address, name }
        } else {
            MemberStep::AddLearner { id, address, name }
        })
    }

    /// Everyone, each once, in ascending order.
    pub fn ids(&self) -> BTreeSet<NodeId> {
        [&self.voters, &self.learners, &self.outgoing, &self.learners_next]
            .into_iter()
            .flatten()
            .copied()
            .collect()
    }
}

/// One step of a membership change.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum MemberStep {
    /// Add a voter, or promote a learner. Address and name may be left out for a member.
    AddVoter {
        /// The member. A new one takes [`Members::next_id`] or a later one.
        id: NodeId,
        /// The address on which it listens for its peers; empty to keep the present one.
        address: String,
        /// The application's name for it; empty to keep the present one. The step is refused if a
        /// member with this id has another name or another address: a name stands for one machine.
        name: String,
    },
    /// Add a learner, or demote a voter.
    AddLearner {
        /// The member. A new one takes [`Members::next_id`] or a later one.
        id: NodeId,
        /// The address on which it listens for its peers; empty to keep the present one.
        address: String,
        /// The application's name for it, as for a voter.
        name: String,
    },
    /// Remove a member.
    Remove { id: NodeId },
}

impl MemberStep {
    /// The member that the step is about.
    pub fn id(&self) -> NodeId {
        match self {
            MemberStep::AddVoter { id, .. }
            | MemberStep::AddLearner { id, .. }
            | MemberStep::Remove { id } => *id,
        }
    }
}

/// A membership change: its steps take effect together. More than one step goes through a
/// joint configuration, which the leader leaves by itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct MembersChange {
    pub steps: Vec<MemberStep>,
}

/// The effect of a take-over on the members: see [`crate::group::takeover`].
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct TakeOver {
    /// The voters from here on.
    pub voters: BTreeSet<NodeId>,
    pub basis: Basis,
}

/// What a take-over rests on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Basis {
    /// The others were switched off. They become learners, and catch up.
    Fencing,
    /// An operator has given the others up. They are removed, because their logs may contradict this one.
    Force,
    /// The other one of a pair is silent. It becomes a learner, but may be going on alone, too.
    Trust,
}

/// The part of the log that a snapshot replaces.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SnapshotMeta {
    /// The last index that it contains.
    pub index: u64,
    /// The term of that entry.
    pub term: u64,
    /// The members as of that index.
    pub members: Members,
}

/// The application's state at one index, with what Raft needs to continue from there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    pub meta: SnapshotMeta,
    /// The application's bytes. Empty at [`BOOTSTRAP_INDEX`].
    pub data: Bytes,
}

/// A command that is committed and durable on this node. Given out once, in index order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    /// Its position in the log. Positions that hold no command are skipped.
    pub index: u64,
    /// The term in which it was appended.
    pub term: u64,
    pub data: Bytes,
    /// The local proposal that it answers, if it was proposed here.
    pub proposal: Option<u64>,
}

/// A member's part in its term.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// Follows a leader, or waits for one.
    #[default]
    Follower,
    /// Asks whether an election could succeed (pre-vote), without disturbing a leader.
    PreCandidate,
    /// Asks for votes.
    Candidate,
    Leader,
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Role::Follower => "follower",
            Role::PreCandidate => "pre-candidate",
            Role::Candidate => "candidate",
            Role::Leader => "leader",
        })
    }
}

/// A change of role, leader or term.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RoleChange {
    /// This node's role.
    pub role: Role,
    /// The leader of the term, if known.
    pub leader: Option<NodeId>,
    /// The current term.
    pub term: u64,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::{decode, encode};

    #[test]
    fn stored_members_and_take_overs_keep_their_bytes() {
        for (phase, stored) in [
            (Phase::Plain, &[0][..]),
            (Phase::AutoLeave, &[1]),
            (Phase::Apart { since: 9 }, &[2, 9]),
        ] {
            let members = Members { voters: [1].into(), next_id: 2, phase, ..Members::default() };
            let bytes = [&[1, 1, 1, 0, 0, 0], stored, &[0, 0, 2]].concat();
            assert_eq!(encode(&members), bytes);
            assert_eq!(decode(&bytes), Ok(members));
        }
        for (byte, basis) in [(0, Basis::Fencing), (1, Basis::Force), (2, Basis::Trust)] {
            assert_eq!(decode(&[1, 1, 1, byte]), Ok(TakeOver { voters: [1].into(), basis }));
        }
    }

    #[test]
    fn members_from_before_a_joining_say_of_nobody_that_it_was_removed() {
        let mut members = Members::of_voters([(1, "one:1".to_owned())]);
        // 2 has joined between the snapshot and 3.
        members.learners.insert(3);
        members.next_id = 4;
        assert_eq!(members.known_ids(), 0);
        members.addresses.insert(3, "three:1".to_owned());
        assert_eq!(members.known_ids(), 4);
    }

    #[test]
    fn a_new_address_changes_no_vote_and_adds_no_member() {
        let mut members = Members::of_voters([(1, "a:1".to_owned())]);
        members.learners.insert(2);
        members.addresses.insert(2, "b:1".into());
        assert!(matches!(members.relocation(1, "c:1"), Some(MemberStep::AddVoter { .. })));
        assert!(matches!(members.relocation(2, "c:1"), Some(MemberStep::AddLearner { .. })));
        assert_eq!(members.relocation(2, "b:1"), None);
        assert_eq!(members.relocation(3, "c:1"), None);
        members.outgoing.insert(1);
        assert_eq!(members.relocation(2, "c:1"), None, "roles are changing");
    }
}
