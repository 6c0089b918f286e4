//! Polls the remaining voters before a take-over, to confirm that none of them hears an absent voter.
//!
//! The member that prepares a take-over ([`super::takeover`]) may be the only one that does not
//! hear the absent voters. So it polls the remaining voters before any machine is switched off. They
//! vote for it only if they have not heard an absent voter since the poll. This needs no clocks, and
//! is safe when members restart: a new process has missed the poll, and does not vote for the take-over.

use std::collections::BTreeSet;

use bytes::Bytes;

use super::Group;
use super::takeover::{NoTakeOver, Stage};
use crate::message::{Body, Message, Plain, TakeOverPoll};
use crate::types::NodeId;

/// The absent voters of another member's take-over, for whose messages this member watches.
#[derive(Debug)]
pub(super) struct Watch {
    mark: Bytes,
    absent: BTreeSet<NodeId>,
    /// The first absent voter that was heard since the poll.
    heard: Option<NodeId>,
}

impl Group {
    /// Records that a peer is alive. Take-overs that count the peer as absent can no longer succeed.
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

    /// Polls the remaining voters that have not replied yet.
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
            self.send_poll(to, watch.clone());
        }
    }

    fn send_poll(&mut self, to: NodeId, poll: TakeOverPoll) {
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
                self.handle_watch_reply(from, &mark, heard, may_itself, log);
            }
            TakeOverPoll::RequestVote { mark, last_index, last_term, commit, commit_term } => {
                let watch = self.take_overs.watches.get(&from);
                let is_undisturbed =
                    watch.is_some_and(|watch| watch.mark == mark.0 && watch.heard.is_none());
                if !is_undisturbed {
                    return;
                }
                // With `transfer`, raft votes at once, even if it has heard the old leader recently.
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

    /// Begins to watch for the absent voters, and replies to the poll.
    fn watch_for(&mut self, from: NodeId, mark: Bytes, absent: BTreeSet<NodeId>) {
        if !self.members.now().is_voter(from) {
            return;
        }
        let raft = &self.node.raft;
        let (last_term, last_index) = (raft.raft_log.last_term(), raft.raft_log.last_index());
        let watches = &mut self.take_overs.watches;
        // A repeated poll keeps its watch, so that the reply covers the time since the first poll.
        if watches.get(&from).is_none_or(|watch| watch.mark != mark) {
            let watch = Watch { mark: mark.clone(), absent, heard: None };
            watches.insert(from, watch);
        }
        let heard = watches.get(&from).and_then(|watch| watch.heard);
        let answer = TakeOverPoll::Watching {
            mark: mark.into(),
            heard,
            may_itself: self.can_take_over(),
            last_index,
            last_term,
        };
        self.send_poll(from, answer);
    }

    /// Counts the reply of a remaining voter. `log` is the term and the index of its last entry.
    fn handle_watch_reply(
        &mut self,
        from: NodeId,
        mark: &Bytes,
        heard: Option<NodeId>,
        can_take_over: bool,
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
        // If the logs are equal, the lowest eligible id wins. Otherwise every survivor would fence the absent voters.
        if log > own || (log == own && can_take_over && from < me) {
            return self.give_up(NoTakeOver::LeftTo { member: from });
        }
        attempt.watching.insert(from);
        self.finish_poll();
    }

    /// Lets the application begin to fence, once all remaining voters watch.
    pub(super) fn finish_poll(&mut self) {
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
