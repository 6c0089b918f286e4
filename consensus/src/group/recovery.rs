//! Brings back a member that has lost votes or entries which it had acknowledged.
//!
//! Such a member must not count in any majority: it could elect a leader that lacks a committed entry, or follow one
//! that it has voted out. So it takes no part until the others have shown that they do not depend on it:
//!
//! 1. It answers every leader with [`Plain::Recover`], and says nothing else.
//! 2. The leader appends an empty entry. Once that is committed, the leader forgets what the member had acknowledged,
//!    and answers with [`Plain::Recovered`].
//! 3. The member follows that leader. It votes again when its own disk has the entry.
//!
//! A majority without the member has stored the entry after the loss. So the leader has everything that was committed,
//! and each election in which the member may have voted is over: every majority includes a voter with a longer log than
//! that candidate's. Until step 3 ends, the member stores [`HardState::LOST`]'s vote, so a restart begins at step 1.
//!
//! A member whose files may be a copy takes the same steps, [on probation](Group::begin_probation).

use std::collections::BTreeMap;

use bytes::Bytes;
use raft::{StateRole, eraftpb};

use super::{Group, convert};
use crate::message::{Body, Message, Plain};
use crate::types::{HardState, NodeId};

/// A member asks this many times within an election timeout.
const REQUESTS: u32 = 4;

/// A member's own recovery, and those that it serves as the leader.
#[derive(Debug, Default)]
pub(super) struct Recoveries {
    own: Option<Stage>,
    /// Whether the files are sound. The application then remembers that the recovery is due.
    is_probation: bool,
    /// The latest request of each other member.
    served: BTreeMap<NodeId, Request>,
}

#[derive(Debug)]
enum Stage {
    /// Waits for a leader's proof. `again_at` is the earliest tick for the next request.
    Asks { mark: Bytes, again_at: u64 },
    /// Receives the log up to this index.
    CatchesUp { index: u64 },
}

#[derive(Debug)]
struct Request {
    mark: Bytes,
    /// The term and the index of the entry that was appended for it.
    term: u64,
    index: u64,
}

impl Group {
    /// Whether this member has lost its log or is on probation, and does not vote until it has got the leader's log.
    pub fn is_recovering(&self) -> bool {
        self.recoveries.own.is_some()
    }

    /// Keeps this member from voting until a majority without it has answered. Call it before the first step, if the
    /// files may be a copy: together with its original, the member could give two sides of a split a majority.
    ///
    /// Nothing of this is stored. The only member of a group has no other one to ask, and goes on. A sole voter with
    /// learners waits for ever, because its original may have given them votes since.
    pub fn begin_probation(&mut self) {
        if !self.is_recovering() {
            self.recoveries.is_probation = true;
            self.begin_recovery();
        }
    }

    /// Ends the probation of a group's only member. The members are not known before the log is applied.
    pub(super) fn tick_probation(&mut self) {
        if self.is_on_probation() && matches!(self.recoveries.own, Some(Stage::Asks { .. })) {
            self.count_by_log(self.node.raft.raft_log.applied);
            let mut known = self.electorate().into_iter().chain(self.members.now().ids());
            if known.all(|id| id == self.config.id) {
                self.recoveries = Recoveries::default();
            }
        }
    }

    /// Whether this member still waits after [`Self::begin_probation`].
    pub fn is_on_probation(&self) -> bool {
        self.recoveries.is_probation
    }

    /// Whether this member recovers because its own files lack something.
    pub fn has_lost_log(&self) -> bool {
        self.is_recovering() && !self.is_on_probation()
    }

    pub(super) fn begin_recovery(&mut self) {
        let mark = self.requests.next_mark();
        self.recoveries.own = Some(Stage::Asks { mark, again_at: self.ticks });
        let raft = &mut self.node.raft;
        let term = raft.term;
        raft.become_follower(term, raft::INVALID_ID);
    }

    /// The hard state to store.
    pub(super) fn hard_state(&self) -> HardState {
        let state = convert::hard_state_from_raft(&self.node.raft.hard_state());
        if self.has_lost_log() { HardState { vote: HardState::LOST.vote, ..state } } else { state }
    }

    /// Handles a message as far as a recovery is concerned. Returns it if raft may have it.
    pub(super) fn screen(&mut self, message: Message) -> Option<Message> {
        let (from, term) = (message.from, message.term);
        if self.shows_loss(&message) {
            self.begin_recovery();
            self.writes.hard_state(self.hard_state());
        }
        match (&message.body, &self.recoveries.own) {
            (Body::Plain(Plain::Recover { mark }), _) => self.serve_recovery(from, term, mark),
            (Body::Plain(Plain::Recovered { mark, index }), _) => {
                self.begin_to_catch_up(from, term, mark, *index);
            }
            (_, None) => return Some(message),
            (
                Body::Plain(Plain::Append { .. } | Plain::Heartbeat { .. }) | Body::Snapshot(_),
                Some(stage),
            ) => match stage {
                Stage::Asks { .. } => self.ask_for_recovery(from, term),
                Stage::CatchesUp { .. } => return Some(message),
            },
            (_, Some(_)) => {}
        }
        None
    }

    /// Whether the leader counts on entries that this member does not have, although its files looked whole.
    fn shows_loss(&self, message: &Message) -> bool {
        let raft = &self.node.raft;
        matches!(message.body, Body::Plain(Plain::Heartbeat { commit, .. }) if commit > raft.raft_log.last_index())
            && message.term >= raft.term
            && !matches!(self.recoveries.own, Some(Stage::Asks { .. }))
    }

    fn ask_for_recovery(&mut self, leader: NodeId, term: u64) {
        if let Some(Stage::Asks { mark, again_at }) = &mut self.recoveries.own
            && *again_at <= self.ticks
            && term >= self.node.raft.term
        {
            *again_at = self.ticks + u64::from(self.config.election_ticks / REQUESTS);
            let body = Body::Plain(Plain::Recover { mark: mark.clone().into() });
            self.effects.send.push(Message { from: self.config.id, to: leader, term, body });
        }
    }

    /// Appends an entry for a new request, or answers a repeated one whose entry is committed.
    fn serve_recovery(&mut self, member: NodeId, term: u64, mark: &Bytes) {
        let raft = &mut self.node.raft;
        if raft.state != StateRole::Leader || raft.term != term || raft.prs().get(member).is_none()
        {
            return;
        }
        let served = &mut self.recoveries.served;
        served.retain(|_, request| request.term == term);
        let Some(index) = served.get(&member).filter(|it| it.mark == mark).map(|it| it.index)
        else {
            if raft.append_entry(&mut [eraftpb::Entry::default()]) {
                let index = raft.raft_log.last_index();
                served.insert(member, Request { mark: mark.clone(), term, index });
                raft.bcast_append();
            }
            return;
        };
        let (committed, next) = (raft.raft_log.committed, raft.raft_log.last_index() + 1);
        if let Some(progress) = raft.mut_prs().get_mut(member).filter(|_| committed >= index) {
            progress.become_probe();
            (progress.matched, progress.next_idx) = (0, next);
            let body = Body::Plain(Plain::Recovered { mark: mark.clone().into(), index });
            self.effects.send.push(Message { from: self.config.id, to: member, term, body });
        }
    }

    fn begin_to_catch_up(&mut self, leader: NodeId, term: u64, answered: &Bytes, index: u64) {
        let is_asked =
            matches!(&self.recoveries.own, Some(Stage::Asks { mark, .. }) if mark == answered);
        let raft = &mut self.node.raft;
        if is_asked && term >= raft.term {
            raft.become_follower(term, leader);
            // This member may have voted in this term.
            raft.vote = leader;
            self.recoveries.own = Some(Stage::CatchesUp { index });
        }
    }

    /// Ends the recovery once the leader's entry is durable here.
    pub(super) fn finish_recovery(&mut self) {
        let log = &self.node.raft.raft_log;
        if let Some(Stage::CatchesUp { index }) = self.recoveries.own
            && log.committed.min(log.persisted) >= index
        {
            (self.recoveries.own, self.recoveries.is_probation) = (None, false);
            self.writes.hard_state(self.hard_state());
        }
    }
}
