//! Asks the remaining voters whether all of them miss the same ones.
//!
//! The member that prepares a take-over ([`super::takeover`]) may be the only one that does not
//! hear the missing voters. So it asks the remaining ones before any machine is switched off. They
//! give it their votes only if they have not heard a missing one since. This needs no clocks, and
//! is safe when members restart: a process that has just started has not watched the missing ones,
//! and does not vote for the take-over.

use std::collections::BTreeSet;

use bytes::Bytes;

use super::Group;
use super::takeover::{NoTakeOver, Stage};
use crate::message::{Body, Message, Plain, TakeOverPoll};
use crate::types::NodeId;

/// Voters that this member watches for, because another voter asks before a take-over.
#[derive(Debug)]
pub(super) struct Watch {
    mark: Bytes,
    absent: BTreeSet<NodeId>,
    heard: Option<NodeId>,
}

impl Group {
    /// A sign of life.
    pub(super) fn heard_of(&mut self, peer: NodeId) {
        self.contacts.heard(peer, self.ticks);
        for watch in self.take_overs.watches.values_mut() {
            if watch.absent.contains(&peer) {
                watch.heard.get_or_insert(peer);
            }
        }
        let Some(attempt) = &mut self.take_overs.attempt else {
            return;
        };
        if attempt.prepared.absent.contains(&peer) {
            attempt.heard.get_or_insert(peer);
            if attempt.stage != Stage::Waits {
                self.give_up(NoTakeOver::Heard { voter: peer });
            }
        }
    }

    /// Asks those who have not answered yet.
    pub(super) fn ask_to_watch(&mut self) {
        let Some(attempt) = &self.take_overs.attempt else {
            return;
        };
        let mut waiting = attempt.prepared.voters.clone();
        waiting.retain(|id| *id != self.config.id && !attempt.watching.contains(id));
        let watch = TakeOverPoll::Watch {
            mark: attempt.mark.clone().into(),
            absent: attempt.prepared.absent.clone(),
        };
        for to in waiting {
            self.say(to, watch.clone());
        }
    }

    fn say(&mut self, to: NodeId, poll: TakeOverPoll) {
        self.effects.send.push(Message {
            from: self.config.id,
            to,
            term: self.node.raft.term,
            body: Body::Muster(poll),
        });
    }

    pub(super) fn handle_poll(&mut self, from: NodeId, term: u64, poll: TakeOverPoll) {
        match poll {
            TakeOverPoll::Watch { mark, absent } => self.watch_for(from, mark.0, absent),
            TakeOverPoll::Watching { mark, heard, may_itself, last_index, last_term } => {
                let log = (last_term, last_index);
                self.watches_too(from, &mark, heard, may_itself, log);
            }
            TakeOverPoll::RequestVote { mark, last_index, last_term, commit, commit_term } => {
                let watch = self.take_overs.watches.get(&from);
                let has_heard_nobody =
                    watch.is_some_and(|watch| watch.mark == mark.0 && watch.heard.is_none());
                if !has_heard_nobody {
                    return;
                }
                // To raft it is a vote like any other, which does not wait for a leader that is
                // gone.
                let vote = Plain::RequestVote {
                    pre: false,
                    transfer: true,
                    last_index,
                    last_term,
                    commit,
                    commit_term,
                };
                self.step_raft(Message { from, to: self.config.id, term, body: Body::Plain(vote) });
            }
        }
    }

    fn watch_for(&mut self, from: NodeId, mark: Bytes, absent: BTreeSet<NodeId>) {
        if !self.members.now().is_voter(from) {
            return;
        }
        let raft = &self.node.raft;
        let (last_term, last_index) = (raft.raft_log.last_term(), raft.raft_log.last_index());
        let watches = &mut self.take_overs.watches;
        // Asked again, it tells what it heard since the first time.
        if watches.get(&from).is_none_or(|watch| watch.mark != mark) {
            let watch = Watch { mark: mark.clone(), absent, heard: None };
            watches.insert(from, watch);
        }
        let heard = watches.get(&from).and_then(|watch| watch.heard);
        let answer = TakeOverPoll::Watching {
            mark: mark.into(),
            heard,
            may_itself: self.may_itself(),
            last_index,
            last_term,
        };
        self.say(from, answer);
    }

    fn watches_too(
        &mut self,
        from: NodeId,
        mark: &Bytes,
        heard: Option<NodeId>,
        may_itself: bool,
        log: (u64, u64),
    ) {
        let raft = &self.node.raft.raft_log;
        let own = (raft.last_term(), raft.last_index());
        let me = self.config.id;
        let Some(attempt) = &mut self.take_overs.attempt else {
            return;
        };
        if attempt.stage != Stage::Asks || attempt.mark != *mark {
            return;
        }
        if let Some(voter) = heard {
            return self.give_up(NoTakeOver::Heard { voter });
        }
        // Of equals, one: else all would have the absent ones switched off.
        if log > own || (log == own && may_itself && from < me) {
            return self.give_up(NoTakeOver::LeftTo { member: from });
        }
        attempt.watching.insert(from);
        self.watch_begins();
    }

    /// If all watch, the application may begin.
    pub(super) fn watch_begins(&mut self) {
        let Some(attempt) = &mut self.take_overs.attempt else {
            return;
        };
        let all = attempt.watching.len() + 1 == attempt.prepared.voters.len();
        if attempt.stage == Stage::Asks && all {
            attempt.stage = Stage::Waits;
            let answer = (attempt.request, attempt.prepared.clone());
            self.prepared.push(answer);
        }
    }
}
