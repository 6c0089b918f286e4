//! Take-overs: half of the voters continue without the others, once those are confirmed to be off.
//!
//! Of two voters, neither has a majority without the other. Fencing can replace the majority: a
//! voter that had the other one switched off knows that no other member decides anything. The
//! application does the fencing. This module decides whether a take-over is permitted, which
//! members have to be off, and what happens to them.
//!
//! 1. [`Position::missing`](super::Position::missing) lists the voters that cannot be reached. When the application has
//!    waited long enough, it sends [`Input::PrepareTakeOver`](super::Input::PrepareTakeOver). This is refused
//!    ([`NoTakeOver`]), or answered with a [`Prepared`]. Of several remaining members, at most one gets that answer.
//! 2. The application has all of [`Prepared::absent`] switched off. Only orders given after the answer count, and only
//!    those that end their processes.
//! 3. [`Input::TakeOver`](super::Input::TakeOver) names those that are confirmed to be off. If none of the missing ones
//!    was heard in the meantime, the rest elects this member and commits its first entry, which makes them the only
//!    voters. The answer is that of a membership change.
//! 4. A member that was switched off becomes a learner of the new group. When it returns, it receives the log, and
//!    its own uncommitted entries are replaced. The application makes it a voter again.
//!
//! The stages of an attempt ([`Stage`]):
//!
//! ```text
//! Asks        the remaining voters are asked to watch the absent ones
//!   │ all of them watch
//!   ▼
//! Waits       the application has the absent voters switched off
//!   │ Input::TakeOver names all of them
//!   ▼
//! Confirmed   this member finishes writing its log
//!   │ the log is durable
//!   ▼
//! Claims      this member asks the remaining voters for their votes
//!   │ elected
//!   ▼
//! committed   the remaining voters are the only ones
//! ```
//!
//! An attempt ends at any stage as soon as an absent voter is heard. It also ends if another member has to do it, or
//! if answers take too long.
//!
//! Nothing committed is lost, because every half has a member with each committed entry, and the
//! candidate's log must be the most complete one. No other member can decide anything: a majority
//! would need one of the participants, and the other half, if it tried the same, has processes that
//! ended in between and are not in step (`in_step`). The proof is in
//! `docs/internals/decisions/0012-take-over-by-half.md`.
//!
//! One of a pair may also take over [on trust](Basis::Trust), which gives up that guarantee. It is then *apart*, and
//! follows no leader. If both have done that, the application has one of them
//! [give up its log](crate::runtime::start_without_log).

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use bytes::Bytes;
use raft::StateRole;
use raft::eraftpb::EntryType;
use thiserror::Error;

use super::contacts::Hears;
use super::electorate::{MAX_TOGETHER, all_of, members_at};
use super::io::Rejection;
use super::takeover_poll::Watch;
use super::{Group, convert};
use crate::message::{Body, Message, Plain, TakeOverPoll};
use crate::types::{Basis, Members, NodeId, TakeOver};

/// Time limit for the answers of the others, in election timeouts.
const PATIENCE: u64 = 5;

/// The answer to [`Input::PrepareTakeOver`](super::Input::PrepareTakeOver).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prepared {
    /// Number of the attempt. A later attempt takes its place.
    pub attempt: u64,
    /// The voters that would continue, this member among them.
    pub voters: BTreeSet<NodeId>,
    /// The voters that must not run any more.
    pub absent: BTreeSet<NodeId>,
    /// Possible losses, if the take-over is forced.
    pub risk: Option<Risk>,
}

/// Possible losses of a forced take-over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Risk {
    /// Fewer than half of the voters are left: something may have been acknowledged that none of
    /// them has.
    pub acknowledged: bool,
    /// The others may have gone on without this member, or still do: it has decided nothing with
    /// them since its process began, or they would be a majority.
    pub others_went_on: bool,
}

impl fmt::Display for Risk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let acknowledged = "changes that were acknowledged may be missing here";
        let went_on = "the others may have gone on without this member, and what they did is lost";
        match (self.acknowledged, self.others_went_on) {
            (true, true) => write!(f, "{acknowledged}; {went_on}"),
            (true, false) => f.write_str(acknowledged),
            (false, true) => f.write_str(went_on),
            (false, false) => f.write_str("nothing, if the others do not run any more"),
        }
    }
}

/// Why a take-over is refused.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum NoTakeOver {
    #[error("this member does not vote")]
    NoVoter,
    /// It is a witness, or told not to lead, or its disk cannot write, or it has lost its log.
    #[error("this member may not lead")]
    CannotLead,
    /// There is a leader, or no voter is missing.
    #[error("enough voters are reached: the group decides by itself")]
    NotNeeded,
    /// An odd number of voters has no halves.
    #[error("{voters} voters have no halves: more than half of them must be there")]
    Odd { voters: usize },
    #[error("only one of two voters may go on without fencing")]
    NoPair,
    /// Fewer than half are left.
    #[error("{reached} of {voters} voters are left, and half of them must be there")]
    LessThanHalf {
        /// Number of voters that are left, this member included.
        reached: usize,
        /// Number of all voters.
        voters: usize,
    },
    /// More than can take part.
    #[error("{reached} voters cannot take over together: at most {MAX_TOGETHER} can")]
    TooMany {
        /// Number of voters that are left, this member included.
        reached: usize,
    },
    /// The group has decided nothing with this process: the others may have gone on without it.
    #[error(
        "this member has decided nothing with the others since it was started: they may have gone on without it"
    )]
    NotInStep,
    /// A membership change is under way, so the voters are not settled.
    #[error(
        "a change of the members is under way, and this member does not know what became of it"
    )]
    MembersUnsettled,
    /// Another one has more of the log, or is to do it for another reason.
    #[error("node {member} has to do it: its log is as complete as this member's, or more")]
    LeftTo { member: NodeId },
    /// The others that are left do not answer.
    #[error("not all of the voters that are left answer")]
    NoAnswer,
    /// An absent voter is there after all.
    #[error("node {voter} was heard since the take-over was prepared")]
    Heard { voter: NodeId },
    /// Some of the absent voters are not confirmed to have ended.
    #[error("not confirmed to have ended: {voters:?}")]
    Unconfirmed { voters: BTreeSet<NodeId> },
    /// No such attempt is prepared, or not any more.
    #[error("no such take-over is prepared")]
    NotPrepared,
}

/// A member's notes on take-overs that are not in the log yet.
#[derive(Debug, Default)]
pub(super) struct TakeOvers {
    pub(super) attempt: Option<Attempt>,
    attempts: u64,
    /// The last term that this process has led.
    led: u64,
    /// Watches for other voters' take-overs, by the voter that asked.
    pub(super) watches: BTreeMap<NodeId, Watch>,
    /// Members that a take-over has given up: their messages do not count any more.
    given_up: BTreeSet<NodeId>,
}

/// A take-over that this member prepares or carries out.
#[derive(Debug)]
pub(super) struct Attempt {
    /// The application's request that is open.
    pub(super) request: u64,
    /// Mark that tells messages of this attempt from those of others.
    pub(super) mark: Bytes,
    pub(super) prepared: Prepared,
    basis: Basis,
    /// The other voters that have agreed to watch.
    pub(super) watching: BTreeSet<NodeId>,
    pub(super) stage: Stage,
    /// When the stage began, in ticks.
    since: u64,
    /// An absent voter that was heard since, if any.
    pub(super) heard: Option<NodeId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// The others are asked to watch.
    Asks,
    /// The application has the absent ones switched off.
    Waits,
    /// The absent voters are off. This member asks for votes as soon as its disk has all that it
    /// would vouch for.
    Confirmed,
    /// This member has asked for votes: only those of the remaining voters count.
    Claims,
}

impl Group {
    pub(super) fn prepare_take_over(&mut self, id: u64, basis: Basis) {
        let earlier = self.take_overs.attempt.as_ref().map(|open| open.stage);
        if matches!(earlier, Some(Stage::Confirmed | Stage::Claims)) {
            self.effects.rejected.push((id, Rejection::Busy));
            return;
        }
        match self.may_take_over(basis) {
            Ok(prepared) => {
                let attempt = Attempt {
                    request: id,
                    mark: self.requests.next_mark(),
                    prepared,
                    basis,
                    watching: BTreeSet::new(),
                    stage: Stage::Asks,
                    since: self.ticks,
                    heard: None,
                };
                let earlier = self.take_overs.attempt.replace(attempt);
                self.abandon(earlier, NoTakeOver::NotPrepared);
                self.ask_to_watch();
                self.finish_poll();
            }
            Err(why) => self.refuse(id, why),
        }
    }

    /// The conditions, in the order in which they help an operator most.
    fn may_take_over(&mut self, basis: Basis) -> Result<Prepared, NoTakeOver> {
        let is_forced = basis == Basis::Force;
        let members = self.members.now_shared();
        let me = self.config.id;
        // With force, also a member that gave its vote back or never had one: there may be no
        // other.
        let may = members.is_voter(me) || (is_forced && members.contains(me));
        if !may {
            return Err(NoTakeOver::NoVoter);
        }
        if !self.may_lead() || self.is_witness {
            return Err(NoTakeOver::CannotLead);
        }
        let everyone: BTreeSet<NodeId> = members.voters.union(&members.outgoing).copied().collect();
        let absent: BTreeSet<NodeId> = self.contacts.missing().into_keys().collect();
        let mut voters: BTreeSet<NodeId> = everyone.difference(&absent).copied().collect();
        let (reached, all) = (voters.len(), everyone.len());
        let is_led = !matches!(self.hears(), Hears::Candidates)
            && !absent.contains(&self.node.raft.leader_id)
            && self.node.raft.state != StateRole::Leader;
        if absent.is_empty() || is_led || (2 * reached > all && !members.is_joint()) {
            return Err(NoTakeOver::NotNeeded);
        }
        let is_settled = self.is_settled();
        if !is_forced {
            if all % 2 == 1 {
                return Err(NoTakeOver::Odd { voters: all });
            }
            if basis == Basis::Trust && all != 2 {
                return Err(NoTakeOver::NoPair);
            }
            if 2 * reached < all {
                return Err(NoTakeOver::LessThanHalf { reached, voters: all });
            }
            if !is_settled {
                return Err(NoTakeOver::MembersUnsettled);
            }
            if !self.is_in_step() {
                return Err(NoTakeOver::NotInStep);
            }
        }
        if reached > MAX_TOGETHER {
            return Err(NoTakeOver::TooMany { reached });
        }
        voters.insert(me);
        self.take_overs.attempts += 1;
        let risk = Risk {
            acknowledged: 2 * reached < all || !is_settled,
            others_went_on: !self.is_in_step() || 2 * absent.len() > all,
        };
        Ok(Prepared {
            attempt: self.take_overs.attempts,
            voters,
            absent,
            risk: is_forced.then_some(risk),
        })
    }

    /// Whether this member is eligible to lead a take-over.
    pub(super) fn can_take_over(&self) -> bool {
        self.may_lead() && !self.is_witness && self.is_in_step() && self.is_settled()
    }

    /// Whether the others may have decided something with other voters than this member knows. A
    /// change in its log may be committed without its knowledge; but not one that it proposed
    /// itself as the last leader.
    fn is_settled(&self) -> bool {
        let log = &self.node.raft.raft_log;
        let led_last = log.last_term() == self.take_overs.led;
        let mut now = self.members.now().clone();
        // Entries that came with this very step are not in the store yet.
        let stored = self.node.store().after(log.applied);
        for entry in stored.chain(&log.unstable.entries) {
            if entry.get_entry_type() == EntryType::EntryNormal {
                continue;
            }
            let Ok(after) = members_at(&self.config, &now, entry) else {
                continue;
            };
            let is_own = led_last && entry.term == self.take_overs.led;
            if !is_own && (&after.voters, &after.outgoing) != (&now.voters, &now.outgoing) {
                return false;
            }
            // As leader it would commit its own removal, and leave before the take-over is committed. The others could
            // then never be elected, because they would need its vote.
            if !after.contains(self.config.id) {
                return false;
            }
            now = after;
        }
        !self.members.now().is_joint()
    }

    /// Notes that this member leads.
    pub(super) fn note_lead(&mut self) {
        self.take_overs.led = self.node.raft.term;
    }

    pub(super) fn take_over(&mut self, id: u64, number: u64, ended: &BTreeSet<NodeId>) {
        let attempt = self.take_overs.attempt.as_mut();
        let attempt =
            attempt.filter(|open| open.prepared.attempt == number && open.stage == Stage::Waits);
        let Some(attempt) = attempt else {
            return self.refuse(id, NoTakeOver::NotPrepared);
        };
        if let Some(voter) = attempt.heard {
            self.take_overs.attempt = None;
            return self.refuse(id, NoTakeOver::Heard { voter });
        }
        let unconfirmed = attempt.prepared.absent.difference(ended).copied();
        let voters: BTreeSet<NodeId> = unconfirmed.collect();
        if !voters.is_empty() {
            return self.refuse(id, NoTakeOver::Unconfirmed { voters });
        }
        attempt.request = id;
        attempt.stage = Stage::Confirmed;
        attempt.since = self.ticks;
        self.press_claim();
    }

    /// The voters that this member asks for votes while it carries out a take-over.
    pub(super) fn claim(&self) -> Option<Members> {
        let attempt = self.take_overs.attempt.as_ref()?;
        let TakeOver { voters, .. } = attempt.claims()?;
        let claimed = Members { voters, ..Members::default() };
        Some(all_of(&claimed))
    }

    /// The mark that a vote for this member needs, while it carries out a take-over.
    fn claim_mark(&self) -> Option<&Bytes> {
        let attempt = self.take_overs.attempt.as_ref()?;
        attempt.claims().map(|_| &attempt.mark)
    }

    /// Adds the take-over's mark to an outgoing request for votes, so that only polled voters grant it.
    pub(super) fn as_claim(&self, message: Message) -> Message {
        let (Some(mark), Body::Plain(plain)) = (self.claim_mark(), &message.body) else {
            return message;
        };
        let &Plain::RequestVote { pre: false, last_index, last_term, commit, commit_term, .. } =
            plain
        else {
            return message;
        };
        let body = Body::Muster(TakeOverPoll::RequestVote {
            mark: mark.clone().into(),
            last_index,
            last_term,
            commit,
            commit_term,
        });
        Message { body, ..message }
    }

    /// Continues a take-over whose missing voters are off: asks for votes or, if elected, commits
    /// it.
    pub(super) fn press_claim(&mut self) {
        let can_lead = self.may_lead() && !self.is_writing();
        let Some(attempt) = &mut self.take_overs.attempt else {
            return;
        };
        if attempt.stage == Stage::Confirmed && can_lead {
            attempt.stage = Stage::Claims;
            let rounds = if attempt.prepared.risk.is_some() { FORCED_ROUNDS } else { 1 };
            self.ask_for_take_over(rounds);
        }
        if self.claim().is_some() && self.node.raft.state == StateRole::Leader {
            self.decide_take_over();
        }
    }

    fn ask_for_take_over(&mut self, rounds: u64) {
        let raft = &mut self.node.raft;
        // No two members take over in the same term, even if a fence device reports a false success.
        // If the group splits, the terms in the two logs reveal it.
        let own = self.config.id % TERMS;
        let term = (raft.term / TERMS + rounds) * TERMS + own;
        raft.become_follower(term - 1, raft::INVALID_ID);
        self.count_by_log(self.node.raft.raft_log.applied);
        self.node.raft.campaign(raft::CAMPAIGN_TRANSFER);
        self.watch_timer();
    }

    /// Appends the take-over as the new leader's first entry.
    fn decide_take_over(&mut self) {
        let Some(attempt) = self.take_overs.attempt.take() else {
            return;
        };
        let Some(take_over) = attempt.claims() else {
            return;
        };
        let raft = &mut self.node.raft;
        // Appended directly, because raft accepts a proposed membership change only after all earlier
        // entries are applied. The append fails only if too many bytes are uncommitted.
        if !raft.append_entry(&mut [convert::take_over_entry(&take_over)]) {
            let term = raft.term;
            raft.become_follower(term, raft::INVALID_ID);
            return self.refuse(attempt.request, NoTakeOver::NoAnswer);
        }
        let (index, term) = (raft.raft_log.last_index(), raft.term);
        raft.pending_conf_index = index;
        raft.bcast_append();
        self.requests.proposed(attempt.request, index, term, &mut self.effects);
    }

    /// Whether a take-over has given `peer` up: its messages do not count any more.
    pub(super) fn has_given_up(&self, peer: NodeId) -> bool {
        self.take_overs.given_up.contains(&peer)
    }

    /// Whether this member has taken over on trust, and its log has given no other one a vote since. Another leader then
    /// has another log.
    pub(super) fn is_apart(&self) -> bool {
        let mut last = Cow::Borrowed(self.members.now());
        let open = self.node.store().after(self.node.raft.raft_log.applied);
        for entry in open.filter(|entry| entry.get_entry_type() != EntryType::EntryNormal) {
            if let Ok(after) = members_at(&self.config, &last, entry) {
                last = Cow::Owned(after);
            }
        }
        last.apart_since().is_some() && last.is_voter(self.config.id)
    }

    /// Records the members that a take-over has removed.
    pub(super) fn note_given_up(&mut self, before: &Members, after: &Members) {
        let left_out = before.ids().into_iter().filter(|id| !after.contains(*id));
        self.take_overs.given_up.extend(left_out);
    }

    pub(super) fn tick_take_over(&mut self) {
        let (hears, own) = (self.hears(), self.config.id);
        self.contacts.watch(self.members.now(), own, hears, self.ticks);
        let Some(attempt) = &self.take_overs.attempt else {
            return;
        };
        let waited = self.ticks - attempt.since;
        let is_late = waited >= PATIENCE * u64::from(self.config.election_ticks);
        match attempt.stage {
            Stage::Waits => {}
            _ if is_late => self.give_up(NoTakeOver::NoAnswer),
            Stage::Asks if waited.is_multiple_of(u64::from(self.config.heartbeat_ticks)) => {
                self.ask_to_watch();
            }
            Stage::Asks => {}
            Stage::Confirmed | Stage::Claims => self.press_claim(),
        }
    }

    fn hears(&self) -> Hears {
        let raft = &self.node.raft;
        match raft.leader_id {
            _ if raft.state == StateRole::Leader => Hears::All,
            raft::INVALID_ID => Hears::Candidates,
            leader => Hears::Leader(leader),
        }
    }

    pub(super) fn give_up(&mut self, why: NoTakeOver) {
        let attempt = self.take_overs.attempt.take();
        let has_claimed = attempt.as_ref().is_some_and(|open| open.stage == Stage::Claims);
        self.abandon(attempt, why);
        if has_claimed {
            // The candidacy has to end, because it counts only the remaining voters' votes.
            let raft = &mut self.node.raft;
            if raft.state != StateRole::Follower {
                let term = raft.term;
                raft.become_follower(term, raft::INVALID_ID);
            }
            self.count_by_log(self.node.raft.raft_log.applied);
        }
    }

    /// Answers the application's open request: the attempt is over.
    fn abandon(&mut self, attempt: Option<Attempt>, why: NoTakeOver) {
        if let Some(attempt) = attempt.filter(|open| open.stage != Stage::Waits) {
            self.refuse(attempt.request, why);
        }
    }

    fn refuse(&mut self, id: u64, why: NoTakeOver) {
        self.effects.rejected.push((id, Rejection::TakeOver(why)));
    }
}

/// Number of terms in a round. A take-over begins a new round, in which each member has a term of
/// its own.
const TERMS: u64 = 256;

/// The rounds that a forced take-over skips. The missing members may have reached later terms without this member, and
/// their clients refuse a leader of an earlier term. An application recognises the force by this leap.
const FORCED_ROUNDS: u64 = 4_096;

impl Attempt {
    /// The take-over that this member proposes, once the absent voters are off.
    fn claims(&self) -> Option<TakeOver> {
        (self.stage == Stage::Claims)
            .then(|| TakeOver { voters: self.prepared.voters.clone(), basis: self.basis })
    }
}
