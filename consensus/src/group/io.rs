//! Inputs and effects of a [`Group`](super::Group).

use std::collections::BTreeSet;

use bytes::Bytes;
use thiserror::Error;

use super::takeover::NoTakeOver;
use crate::log::Batch;
use crate::message::Message;
use crate::types::{Basis, Committed, Members, MembersChange, NodeId, RoleChange, Snapshot};

/// An event or a request for a member.
#[derive(Clone, Debug)]
pub enum Input {
    /// A tick of the clock went by.
    Tick,
    /// A message arrived. The transport has verified that `message.from` sent it.
    Message(Message),
    /// Replicate a command. Answered by a [`Committed`] with this id, or a refusal.
    Propose {
        /// Chosen by the caller, unique among open requests.
        id: u64,
        /// The command, not empty.
        data: Bytes,
    },
    /// Find an index at which a read is linearizable. Answered in [`Effects::reads`].
    ReadIndex {
        /// Chosen by the caller, unique among open requests.
        id: u64,
    },
    /// Change the members. Answered by an [`Apply::Members`] with this id, or a refusal.
    ChangeMembers {
        /// Chosen by the caller, unique among open requests.
        id: u64,
        change: MembersChange,
    },
    /// Hand leadership to another voter. Only a refusal is answered.
    TransferLeader {
        /// Chosen by the caller, unique among open requests.
        id: u64,
        to: NodeId,
    },
    /// Find out whether the reachable voters may take over, and which voters have to be off. Answered
    /// in [`Group::take_prepared`](super::Group::take_prepared), or refused.
    PrepareTakeOver {
        /// Chosen by the caller, unique among open requests.
        id: u64,
        basis: Basis,
    },
    /// Continue without the absent voters, which are off. Answered by an [`Apply::Members`] with this
    /// id, or refused.
    TakeOver {
        /// Chosen by the caller, unique among open requests.
        id: u64,
        /// The number from [`Prepared::attempt`](super::takeover::Prepared::attempt).
        attempt: u64,
        /// Voters confirmed to have ended, by orders that were given after the preparation.
        ended: BTreeSet<NodeId>,
    },
    /// All [`Persist`]s up to this number are durable.
    Persisted {
        /// [`Persist::number`] of the last one.
        upto: u64,
    },
    /// Ask for an election now.
    Campaign,
    /// Whether this member may lead. On by default.
    Eligible(bool),
    /// Whether this member only votes and keeps the log. It then leads only if no other member can,
    /// and hands over as soon as another voter has caught up. Off by default.
    Witness(bool),
    /// Messages to this peer were lost.
    PeerUnreachable(NodeId),
    /// The connection to this peer is open.
    PeerOpened(NodeId),
    /// The connection from this peer was closed: its process has ended, or the network has failed.
    PeerClosed(NodeId),
    /// The transfer of a snapshot to a peer has ended.
    SnapshotSent {
        to: NodeId,
        /// Whether it arrived.
        delivered: bool,
    },
    /// A local snapshot of the application's state at `index`. Answered in [`Effects::snapshots`] when
    /// it is durable, or refused.
    Snapshot {
        /// Chosen by the caller, unique among open requests.
        id: u64,
        /// Index of the last command that it contains.
        index: u64,
        data: Bytes,
    },
}

/// Work that an input has caused. The caller may handle the parts in any order, and confirms only
/// `persist`.
#[derive(Debug, Default)]
pub struct Effects {
    /// Messages to send. Those that must wait until a write is durable are not among them yet.
    pub send: Vec<Message>,
    /// A write to make durable, after all earlier writes.
    pub persist: Option<Persist>,
    /// Commands, snapshots and members for the application, in order.
    pub apply: Vec<Apply>,
    /// New role, leader or term.
    pub role: Option<RoleChange>,
    /// Reads that are answered.
    pub reads: Vec<ReadReady>,
    /// The request ids of the application's snapshots that have become durable.
    pub snapshots: Vec<u64>,
    /// Requests that are refused.
    pub rejected: Vec<(u64, Rejection)>,
    /// Peers' messages that no correct peer sends. They had no effect.
    pub malformed: Vec<(NodeId, Malformed)>,
}

/// The next committed part of the log, for the application. It is durable on this member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Apply {
    /// Start over from this snapshot.
    Restore(Snapshot),
    /// Apply this command.
    Command(Committed),
    /// The membership changes at this point of the log.
    Members(MembersChanged),
}

/// A write to make durable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Persist {
    /// Counts up by one.
    pub number: u64,
    pub batch: Batch,
}

/// A read that may be served once the commands up to `index` are applied. Those commands are in these
/// effects, or in earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadReady {
    /// The id of the request.
    pub id: u64,
    /// The last command that the read must see.
    pub index: u64,
}

/// A membership change that is in force.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MembersChanged {
    /// The index of the log entry that changed the members.
    pub index: u64,
    /// The members from here on.
    pub members: Members,
    /// The local request that it answers, if it was made here.
    pub proposal: Option<u64>,
}

/// Why a request is refused.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum Rejection {
    /// Only the leader can do it.
    #[error("not the leader{}", leader.map(|id| format!(" (node {id} is)")).unwrap_or_default())]
    NotLeader {
        /// The present leader, if known.
        leader: Option<NodeId>,
    },
    /// Too much is waiting, or leadership is being handed over: try again shortly.
    #[error("busy: too much is waiting, or leadership is being handed over")]
    Busy,
    /// Nothing to replicate.
    #[error("empty command")]
    Empty,
    #[error("the command has {size} bytes, the limit is {limit}")]
    TooLarge {
        /// Its length in bytes.
        size: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// Another leader's entry replaced the request's entry, so the request never takes effect.
    #[error("lost to a change of leader; it had no effect")]
    Lost,
    /// This member cannot tell whether the request's entry was committed.
    #[error("leadership changed: it may or may not take effect")]
    Unknown,
    /// No leader answered in time.
    #[error("no leader answered")]
    NoLeader,
    /// Another membership change is under way, or the state is not settled yet.
    #[error("another membership change is under way")]
    ChangeInProgress,
    /// The snapshot's index is not applied yet, or is not newer than the present snapshot.
    #[error(
        "no snapshot wanted at {index}: the last one is at {last}, given out is up to {applied}"
    )]
    SnapshotIndex {
        /// The index offered.
        index: u64,
        /// Index of the present snapshot.
        last: u64,
        /// The last index that was given to the application.
        applied: u64,
    },
    /// A take-over is not permitted now.
    #[error(transparent)]
    TakeOver(#[from] NoTakeOver),
    /// The request makes no sense in the present group.
    #[error("{0}")]
    Invalid(String),
}

/// A rule that a peer's message breaks.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("{what}")]
pub struct Malformed {
    pub what: &'static str,
}

/// Why a member cannot start from its stored state.
#[derive(Debug, Error)]
pub enum GroupError {
    /// Snapshot, log and hard state contradict each other.
    #[error("{0}")]
    Inconsistent(String),
    /// Raft refused the state.
    #[error("raft: {0}")]
    Raft(#[from] raft::Error),
}
