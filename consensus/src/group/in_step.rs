//! Determines whether this process is in step: whether the group has committed anything with it.
//!
//! Only such a member may take over ([`super::takeover`]). A process that has just started may be
//! the one that the others had switched off, and may have missed everything that they committed
//! since. Its log and the old entries that it receives say nothing about that. So it asks for an
//! index at which a read is linearizable: the leader answers when a majority of the voters has
//! answered *after* the request. Once that index is applied, the member also has everything that
//! was committed earlier.
//!
//! A change of the members starts this again, because a majority of the old ones says nothing about
//! the new ones. A leader stays in step: no other member can be in step with the new members
//! without it.

use bytes::Bytes;
use raft::StateRole;

use super::Group;

#[derive(Debug, Default)]
pub(super) struct InStep {
    is_shown: bool,
    question: Option<Question>,
}

#[derive(Debug)]
struct Question {
    mark: Bytes,
    /// When it was last asked, in ticks.
    asked: u64,
    /// The log index in the leader's answer.
    index: Option<u64>,
}

impl InStep {
    pub(super) fn answered(&mut self, mark: &[u8], index: u64) {
        if let Some(question) = self.question.as_mut().filter(|open| open.mark == mark) {
            question.index.get_or_insert(index);
        }
    }

    /// Commands up to `applied` are applied.
    pub(super) fn applied(&mut self, applied: u64) {
        let index = self.question.as_ref().and_then(|question| question.index);
        if index.is_some_and(|index| index <= applied) {
            *self = InStep { is_shown: true, question: None };
        }
    }
}

impl Group {
    /// Whether this member is in step with its group.
    pub(super) fn is_in_step(&self) -> bool {
        self.in_step.is_shown
    }

    /// The members are others from here on.
    pub(super) fn renew_step(&mut self) {
        let leads_on = self.node.raft.state == StateRole::Leader && self.in_step.is_shown;
        if !leads_on {
            self.in_step = InStep::default();
        }
    }

    /// Asks, or asks again.
    pub(super) fn tick_step(&mut self) {
        if self.in_step.is_shown || self.node.raft.leader_id == raft::INVALID_ID {
            return;
        }
        let now = self.ticks;
        let mark = match &mut self.in_step.question {
            Some(question) if question.index.is_some() => return,
            Some(question) if now - question.asked < u64::from(self.config.heartbeat_ticks) => {
                return;
            }
            Some(question) => {
                question.asked = now;
                question.mark.clone()
            }
            none => {
                let mark = self.requests.next_mark();
                let question = Question { mark: mark.clone(), asked: now, index: None };
                *none = Some(question);
                mark
            }
        };
        self.attempt_read(&mark);
    }
}
