//! Handles messages from peers.

use bytes::Bytes;
use raft::StateRole;

use super::io::Malformed;
use super::position::role_of;
use super::validate::{self, View};
use super::{Group, convert, requests};
use crate::message::{Body, Message, Plain};

impl Group {
    pub(super) fn hear(&mut self, message: Message) {
        let is_of_leader = matches!(
            message.body,
            Body::Plain(Plain::Append { .. } | Plain::Heartbeat { .. }) | Body::Snapshot(_)
        );
        if self.has_given_up(message.from) || is_of_leader && self.is_apart() {
            return;
        }
        let raft = &self.node.raft;
        let view = View {
            id: self.config.id,
            role: role_of(raft.state),
            term: raft.term,
            last_index: raft.raft_log.last_index(),
        };
        let checked = validate::check(&message, view).and_then(|()| self.check_history(&message));
        if let Err(malformed) = checked {
            self.effects.malformed.push((message.from, malformed));
            return;
        }
        // A member that has lost its log decides nothing, so it must not keep another one from taking over.
        let Some(message) = self.screen(message) else { return };
        self.heard_of(message.from);
        match message.body {
            Body::Muster(poll) => self.handle_poll(message.from, message.term, poll),
            _ => self.step_raft(message),
        }
        self.press_claim();
    }

    /// Refuses entries that contradict committed ones: every later leader has what is committed.
    /// Raft would answer that it has the entries, whatever they say.
    fn check_history(&self, message: &Message) -> Result<(), Malformed> {
        let Body::Plain(Plain::Append { prev_index, prev_term, entries, .. }) = &message.body
        else {
            return Ok(());
        };
        if message.term < self.node.raft.term {
            // Of a leader that was replaced; raft pays no heed to it.
            return Ok(());
        }
        let log = &self.node.raft.raft_log;
        let before = std::iter::once((*prev_index, *prev_term));
        let mut said = before.chain(entries.iter().map(|entry| (entry.index, entry.term)));
        // 0 stands for entries that a snapshot has replaced.
        let is_other =
            |(index, term)| !matches!(log.term(index), Ok(0)) && !log.match_term(index, term);
        if said.any(|(index, term)| index <= log.committed && is_other((index, term))) {
            return Err(Malformed {
                what: "it contradicts what is committed here: two groups have decided, each without the other",
            });
        }
        Ok(())
    }

    /// Lets raft hear a checked message, unless it would be too early for it, or of no use.
    pub(super) fn step_raft(&mut self, mut message: Message) {
        // A message that would make this member leader has to wait until its log is durable; the
        // sender asks again, or there is another leader.
        let makes_leader =
            matches!(&message.body, Body::Plain(Plain::TimeoutNow | Plain::Vote { .. }));
        if makes_leader && (self.is_writing() || !self.eligible) {
            return;
        }
        if let Body::Plain(Plain::TimeoutNow) = &message.body {
            self.count_by_log(self.node.raft.raft_log.applied);
        }
        let raft = &self.node.raft;
        // A refusal says what the voter knows to be committed, and raft would ignore it in an earlier term. That may be
        // all that this member ever hears of the change that ended the sender's vote: a learner asks for no election,
        // and pre-votes do not raise its term.
        if let Body::Plain(Plain::Vote { pre: true, granted: false, commit, .. }) = message.body
            && commit > raft.raft_log.committed
        {
            message.term = message.term.max(raft.term);
        }
        if let Body::Plain(Plain::ReadIndex { context }) = &mut message.body {
            // A follower's raft would forward the request in the sender's name. The sender will learn who leads, and
            // ask again.
            if raft.state != StateRole::Leader || raft.pending_read_count() >= requests::MAX_OPEN {
                return;
            }
            *context = Bytes::from(self.new_context(context)).into();
        }
        if let Body::Snapshot(snapshot) = &mut message.body {
            // The snapshot may be older than the change that made this node a member, which is
            // in the entries after it. Raft wants to find itself in it, and in what role matters
            // until then.
            if !snapshot.meta.members.contains(self.config.id) {
                let members = &mut snapshot.meta.members;
                members.learners.insert(self.config.id);
                members.next_id = members.next_id.max(self.config.id + 1);
            }
            self.incoming.push(snapshot.clone());
        }
        // An error means that the sender is not a member: one that was removed and does not know it
        // yet.
        if let Some(message) = convert::message_to_raft(message) {
            let _ = self.node.step(message);
        }
    }
}
