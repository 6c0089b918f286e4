//! The interface of a running member: requests to the group, and events from it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use thiserror::Error;
use tokio::sync::{mpsc, oneshot, watch};

use crate::group::Rejection;
use crate::group::takeover::Prepared;
use crate::log::Damage;
use crate::types::{
    BOOTSTRAP_INDEX, Basis, Committed, Members, MembersChange, NodeId, Role, RoleChange,
};

/// Position of a command in the log, once it is committed.
pub type CommitIndex = u64;

/// News from the group, in order.
#[derive(Debug)]
pub enum Event {
    /// The next command is committed and durable here: apply it.
    Committed(Committed),
    /// Replace all state with this snapshot. Comes first after a start if there is
    /// one, and later if this member fell too far behind.
    Restore {
        /// The index that the snapshot contains; commands after it follow.
        index: u64,
        /// The term of that index.
        term: u64,
        /// The state that [`Handle::offer_snapshot`] was given, here or on another member.
        data: Bytes,
    },
    /// Role, leader or term changed.
    Role(RoleChange),
    /// The members, in force from here on: first those of the snapshot that a start begins with,
    /// then at each change.
    Members {
        /// The index from which on they are members: that of the snapshot, or of the entry that
        /// changed them.
        index: u64,
        members: Members,
    },
    /// The others have removed this node. It takes part in nothing any more.
    Removed,
    /// The disk has no room: nothing is acknowledged until [`Event::DiskOk`]. Nothing is lost.
    DiskFull,
    /// There is room again; what waited was written.
    DiskOk,
    /// This member cannot continue (its disk failed, or its state contradicts itself). Nothing
    /// follows. The process should exit; the group continues without it.
    Fatal(FatalError),
}

/// Why a member stopped by itself.
#[derive(Debug, Error)]
pub enum FatalError {
    /// A write or an fsync failed: it is unknown what is durable, so nothing may be acknowledged.
    #[error(transparent)]
    Store(#[from] crate::log::StoreError),
    /// Raft found its own rules broken.
    #[error("the consensus core stopped: {0}")]
    Core(String),
    /// The thread that writes the log ended without a reason: it panicked.
    #[error("the thread that writes the log is gone")]
    Writer,
}

/// Why a command was not (or not knowingly) committed.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum ProposeError {
    /// Refused before it entered the log, or known to be gone. Of these only [`Rejection::Unknown`]
    /// leaves it open whether the command took effect.
    #[error(transparent)]
    Rejected(#[from] Rejection),
    /// The disk of this member is full; it hands leadership over, if it can.
    #[error("no room on this member's disk")]
    DiskFull,
    /// This member has stopped. A command that was under way may still take effect.
    #[error("this member has stopped")]
    Stopped,
}

impl ProposeError {
    /// Whether the command may take effect all the same, so that it must not be reported as failed.
    pub fn is_unknown(&self) -> bool {
        matches!(self, Self::Rejected(Rejection::Unknown) | Self::Stopped)
    }

    /// The member to ask instead, if another one is known to lead.
    pub fn leader(&self) -> Option<NodeId> {
        match self {
            ProposeError::Rejected(Rejection::NotLeader { leader }) => *leader,
            _ => None,
        }
    }
}

/// Why a snapshot was not taken over.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum SnapshotError {
    /// Not an index that was given out, or not newer than the snapshot there is.
    #[error(
        "no snapshot wanted at {index}: the last one is at {last}, given out is up to {applied}"
    )]
    Index {
        /// The index offered.
        index: u64,
        /// Index of the present snapshot.
        last: u64,
        /// The last index that was given to the application.
        applied: u64,
    },
    /// Larger than any member would accept.
    #[error("the snapshot has {size} bytes, the limit is {limit}")]
    TooLarge {
        /// Its length in bytes.
        size: u64,
        /// The limit in bytes.
        limit: u64,
    },
    /// This member has stopped.
    #[error("this member has stopped")]
    Stopped,
}

/// A member's own view of the group, for status pages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupStatus {
    /// The id of this member.
    pub node_id: NodeId,
    pub role: Role,
    /// The leader, if known.
    pub leader: Option<NodeId>,
    /// The current term.
    pub term: u64,
    /// The last index known to be committed.
    pub commit: u64,
    /// The last index given to the application.
    pub applied: u64,
    /// The first index still in the log.
    pub first_index: u64,
    /// The last index in the log.
    pub last_index: u64,
    /// The index of the latest snapshot.
    pub snapshot_index: u64,
    /// Bytes of commands in the log, held in memory until a snapshot replaces them.
    pub log_bytes: u64,
    /// Whether writes wait for room on the disk.
    pub disk_full: bool,
    /// Whether the others say that this node is no longer a member.
    pub removed: bool,
    pub members: Arc<Members>,
    /// Whether the group has decided something with this member since its process began: only then
    /// it may take over.
    pub in_step: bool,
    /// The voters that this member does not reach, and since when: nanoseconds since 1970.
    pub missing: BTreeMap<NodeId, u64>,
    /// The other members, in ascending order.
    pub peers: Vec<PeerStatus>,
    /// Counts of refused connections, lost messages and other trouble at the peer port since the
    /// start.
    pub network: crate::transport::NetworkCounts,
}

impl GroupStatus {
    /// Whether the group has decided something since it was founded.
    pub fn has_begun(&self) -> bool {
        self.commit > BOOTSTRAP_INDEX
    }
}

/// A member's view of another one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PeerStatus {
    /// The other member.
    pub id: NodeId,
    /// The application's name for it; may be empty.
    pub name: String,
    /// The address on which it listens for peers.
    pub address: String,
    /// Whether there is a connection to it.
    pub connected: bool,
    /// Why it does not let this member in, if it said so the last time.
    pub refused: Option<String>,
    /// As leader: the last index known to be in its log.
    pub matched: Option<u64>,
    /// As leader: whether it gets a snapshot instead of entries.
    pub snapshot: bool,
    /// Bytes of a snapshot sent so far, and all there are.
    pub snapshot_progress: Option<(u64, u64)>,
}

pub(super) enum Request {
    Propose {
        data: Bytes,
        reply: oneshot::Sender<Result<CommitIndex, ProposeError>>,
    },
    Read {
        reply: oneshot::Sender<Result<CommitIndex, ProposeError>>,
    },
    ChangeMembers {
        change: MembersChange,
        reply: oneshot::Sender<Result<CommitIndex, ProposeError>>,
    },
    PrepareTakeOver {
        basis: Basis,
        reply: oneshot::Sender<Result<Prepared, ProposeError>>,
    },
    TakeOver {
        attempt: u64,
        ended: BTreeSet<NodeId>,
        reply: oneshot::Sender<Result<CommitIndex, ProposeError>>,
    },
    Transfer {
        to: NodeId,
        reply: oneshot::Sender<Result<CommitIndex, ProposeError>>,
    },
    Snapshot {
        index: u64,
        data: Bytes,
        reply: oneshot::Sender<Result<(), SnapshotError>>,
    },
    Eligible(bool),
    Witness(bool),
    SkipTerm(u64),
    Shutdown {
        reply: oneshot::Sender<()>,
    },
}

/// Access to a running member. Clones share it; it runs until [`Handle::shutdown`], or until
/// all handles or the receiver of its events are dropped.
#[derive(Clone, Debug)]
pub struct Handle {
    pub(super) requests: mpsc::Sender<Request>,
    pub(super) status: watch::Receiver<GroupStatus>,
    pub(super) damage: watch::Receiver<Option<Damage>>,
    pub(super) probation: watch::Receiver<bool>,
}

impl Handle {
    /// The handle of a member that does not run, for tests of those who hold one: it has a status,
    /// and answers as one that has stopped.
    pub fn played(status: watch::Receiver<GroupStatus>) -> Self {
        let (requests, _) = mpsc::channel(1);
        Self {
            requests,
            status,
            damage: watch::channel(None).1,
            probation: watch::channel(false).1,
        }
    }

    /// Has a command replicated. Resolves when it is committed and durable on this member,
    /// which must lead; its [`Event::Committed`] is under way by then. Many may wait at once.
    pub async fn propose(&self, data: impl Into<Bytes>) -> Result<CommitIndex, ProposeError> {
        let data = data.into();
        self.ask(|reply| Request::Propose { data, reply }).await
    }

    /// Waits until a read is linearizable. An application that has applied the commands up to the
    /// returned index sees everything that was acknowledged before the call. Works on every member.
    pub async fn read_index(&self) -> Result<CommitIndex, ProposeError> {
        self.ask(|reply| Request::Read { reply }).await
    }

    /// Changes the members, as leader. Resolves when the change is in force; a joint
    /// configuration is left right after that.
    pub async fn change_members(&self, change: MembersChange) -> Result<CommitIndex, ProposeError> {
        self.ask(|reply| Request::ChangeMembers { change, reply }).await
    }

    /// Asks whether the remaining voters may continue without the missing ones, and which members
    /// have to be off for that: see [`crate::group::takeover`]. [`Prepared::risk`] says what force may cost.
    pub async fn prepare_take_over(&self, basis: Basis) -> Result<Prepared, ProposeError> {
        let (reply, answer) = oneshot::channel();
        self.requests
            .send(Request::PrepareTakeOver { basis, reply })
            .await
            .map_err(|_| ProposeError::Stopped)?;
        answer.await.map_err(|_| ProposeError::Stopped)?
    }

    /// Continues without the missing voters. `ended` are those whose processes are confirmed to
    /// have ended, by orders that were given after [`Handle::prepare_take_over`] had answered; all
    /// of [`Prepared::absent`] have to be among them, or there is no take-over. Resolves when it is
    /// in force.
    pub async fn take_over(
        &self,
        attempt: u64,
        ended: BTreeSet<NodeId>,
    ) -> Result<CommitIndex, ProposeError> {
        self.ask(|reply| Request::TakeOver { attempt, ended, reply }).await
    }

    /// Hands leadership to another voter. Resolves when the hand-over has begun; a role event
    /// tells of its end, and without one this member leads on.
    pub async fn transfer_to(&self, to: NodeId) -> Result<(), ProposeError> {
        self.ask(|reply| Request::Transfer { to, reply }).await.map(|_| ())
    }

    /// Gives the application's state as of `index`, the index of a command that it has applied.
    /// Resolves when it is durable; the log up to there may then go.
    pub async fn offer_snapshot(
        &self,
        index: u64,
        data: impl Into<Bytes>,
    ) -> Result<(), SnapshotError> {
        let (reply, answer) = oneshot::channel();
        let request = Request::Snapshot { index, data: data.into(), reply };
        self.requests.send(request).await.map_err(|_| SnapshotError::Stopped)?;
        answer.await.map_err(|_| SnapshotError::Stopped)?
    }

    /// Whether this member may lead (it may, until told otherwise). One that may not hands
    /// leadership over and asks for no election.
    pub async fn set_eligible(&self, eligible: bool) {
        // A member that has stopped does not lead anyway.
        let _ = self.requests.send(Request::Eligible(eligible)).await;
    }

    /// Whether this member only votes and keeps the log (it does more, until told otherwise). A
    /// witness leads when no other member can, and no longer than until another voter has what it
    /// has.
    pub async fn set_witness(&self, is_witness: bool) {
        // One that has stopped does not lead anyway.
        let _ = self.requests.send(Request::Witness(is_witness)).await;
    }

    /// Makes a leader step down, so that the next one has a higher term than `term`. See
    /// [`Group::skip_term`](crate::group::Group::skip_term).
    pub async fn skip_term(&self, term: u64) {
        // A member that has stopped does not lead anyway.
        let _ = self.requests.send(Request::SkipTerm(term)).await;
    }

    /// The member's status after its latest step.
    pub fn status(&self) -> GroupStatus {
        self.status.borrow().clone()
    }

    /// The latest damage to this member's files, if this process has found any.
    pub fn damage(&self) -> Option<Damage> {
        self.damage.borrow().clone()
    }

    /// Whether this member still waits after [`start_on_probation`](super::start_on_probation).
    pub fn is_on_probation(&self) -> bool {
        *self.probation.borrow()
    }

    /// Waits while this member is on probation or its log is [lost](Damage::Lost), or until the member stops.
    pub async fn wait_for_log(&self) {
        let _ = self.probation.clone().wait_for(|is_on_probation| !is_on_probation).await;
        let mut damage = self.damage.clone();
        let _ = damage
            .wait_for(|damage| !matches!(damage, Some(Damage::Lost(_) | Damage::GivenUp)))
            .await;
    }

    /// Waits until the status satisfies `wanted`, or this member stops (`None`).
    pub async fn wait_for(&self, wanted: impl FnMut(&GroupStatus) -> bool) -> Option<GroupStatus> {
        let mut status = self.status.clone();
        status.wait_for(wanted).await.ok().map(|status| status.clone())
    }

    /// Writes what is under way, closes everything, and gives the data folder free.
    pub async fn shutdown(&self) {
        let (reply, done) = oneshot::channel();
        if self.requests.send(Request::Shutdown { reply }).await.is_ok() {
            let _ = done.await;
        }
    }

    async fn ask(
        &self,
        request: impl FnOnce(oneshot::Sender<Result<CommitIndex, ProposeError>>) -> Request,
    ) -> Result<CommitIndex, ProposeError> {
        let (reply, answer) = oneshot::channel();
        self.requests.send(request(reply)).await.map_err(|_| ProposeError::Stopped)?;
        answer.await.map_err(|_| ProposeError::Stopped)?
    }
}

#[cfg(test)]
mod tests {
    use super::ProposeError;
    use crate::group::Rejection;

    #[test]
    fn a_member_that_stopped_cannot_say_that_nothing_came_of_a_command() {
        assert!(ProposeError::Stopped.is_unknown());
        assert!(ProposeError::Rejected(Rejection::Unknown).is_unknown());
        assert!(!ProposeError::DiskFull.is_unknown());
        assert!(!ProposeError::Rejected(Rejection::Busy).is_unknown());
    }
}
