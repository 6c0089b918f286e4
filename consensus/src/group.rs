//! One member of the group as a state machine: [`Input`]s in, [`Effects`] out.
//!
//! Raft itself is raft-rs; this module runs it. It does no I/O, reads no clock, and only uses
//! randomness from its seed, so the same inputs give the same effects, in production and in the
//! simulator. Around raft, it adds what raft leaves to its user:
//! - peers' messages are checked before raft gets them (`validate`);
//! - the election timer (`timer`): raft's own would use the thread's random numbers;
//! - writes are batched and confirmed later (`writes`, `ready`): messages that depend on a write wait for it, and
//!   everything else continues;
//! - results of proposals reach their senders, and reads are retried (`requests`, `read_attempts`);
//! - membership changes are applied, and remembered by index for snapshots (`membership`);
//! - half of the voters can continue once the others are switched off ([`takeover`]);
//! - a member that has lost its log gets it back before it votes again (`recovery`).

mod contacts;
mod convert;
mod electorate;
mod hear;
mod in_step;
mod invariants;
mod io;
mod logger;
mod membership;
mod mirror;
mod position;
mod read_attempts;
mod ready;
mod recovery;
mod requests;
pub mod takeover;
mod takeover_poll;
mod timer;
mod validate;
mod writes;

use std::collections::BTreeSet;

use raft::eraftpb::{self, EntryType, MessageType};
use raft::{RawNode, SnapshotStatus, StateRole};

pub use io::{
    Apply, Effects, GroupError, Input, Malformed, MembersChanged, Persist, ReadReady, Rejection,
};

use crate::log::{Batch, NewSnapshot, Recovered};
use crate::types::{
    BOOTSTRAP_INDEX, BOOTSTRAP_TERM, HardState, Members, NodeId, Role, RoleChange, Snapshot,
    SnapshotMeta,
};
use contacts::Contacts;
use in_step::InStep;
use membership::MembersLog;
use mirror::Mirror;
pub use position::{PeerPosition, Position};
use recovery::Recoveries;
use requests::Requests;
use takeover::{Prepared, TakeOvers};
use timer::ElectionTimer;
use writes::Writes;

/// Settings of a member; the times are in ticks.
#[derive(Clone, Debug)]
pub struct GroupConfig {
    /// This member; not 0.
    pub id: NodeId,
    /// Silence after which a follower asks for an election: this long, up to twice as long.
    /// A leader that hears no majority for this long steps down.
    pub election_ticks: u32,
    /// Between two heartbeats of a leader.
    pub heartbeat_ticks: u32,
    /// After a leader's connection closes, one follower asks for an election at once, and each
    /// further one this much later: long enough for an election on a local network.
    pub stagger_ticks: u32,
    /// Seed of the election timeouts.
    pub seed: u64,
    /// Differs from start to start of this member, so that answers to the reads of an earlier
    /// life are not taken for answers to this one's.
    pub incarnation: u64,
    /// Longest command in bytes.
    pub max_command_bytes: usize,
}

impl GroupConfig {
    /// Settings in the usual proportions: a heartbeat each 10 ticks, elections after 100 to 200.
    pub fn new(id: NodeId, seed: u64, incarnation: u64) -> Self {
        GroupConfig {
            id,
            election_ticks: 100,
            heartbeat_ticks: 10,
            stagger_ticks: 5,
            seed,
            incarnation,
            max_command_bytes: 16 << 20,
        }
    }
}

/// Entries of one message to a peer, in bytes; one entry always fits.
const MAX_APPEND_BYTES: u64 = 1 << 20;
/// Messages with entries that may be under way to a peer.
const MAX_INFLIGHT: usize = 64;
/// Entries that the leader holds before they are committed, in bytes; then it is busy.
const MAX_UNCOMMITTED_BYTES: u64 = 64 << 20;
/// Committed entries taken from raft at a time, in bytes.
const MAX_COMMITTED_BYTES: u64 = 16 << 20;
/// Longer than any group lives, in ticks: raft's own election timer never fires.
const NEVER: usize = 1 << 40;

/// The first batch of a new member of a new group: all members start from the same snapshot.
pub fn bootstrap(members: Members) -> Batch {
    let meta = SnapshotMeta { index: BOOTSTRAP_INDEX, term: BOOTSTRAP_TERM, members };
    let snapshot = Snapshot { meta, data: bytes::Bytes::new() };
    Batch {
        snapshot: Some(NewSnapshot { snapshot, keep_log: false }),
        entries: Vec::new(),
        hard_state: Some(HardState { term: BOOTSTRAP_TERM, vote: 0, commit: BOOTSTRAP_INDEX }),
    }
}

/// The state that a member reads back after [`bootstrap`] has written `batch`.
pub fn bootstrapped(batch: &Batch) -> Recovered {
    Recovered {
        hard_state: batch.hard_state.unwrap_or_default(),
        snapshot: batch.snapshot.as_ref().map(|new| new.snapshot.clone()),
        entries: batch.entries.clone(),
        torn: None,
    }
}

/// One member of the group.
pub struct Group {
    config: GroupConfig,
    node: RawNode<Mirror>,
    ticks: u64,
    timer: ElectionTimer,
    writes: Writes,
    requests: Requests,
    /// Number of times that a read was handed to raft.
    read_attempts: u64,
    members: MembersLog,
    /// Whether raft counts votes by the end of the log, not by the members that are in force.
    counts_by_log: bool,
    in_step: InStep,
    contacts: Contacts,
    take_overs: TakeOvers,
    recoveries: Recoveries,
    /// Whether only its files say that this member is the sole voter among several members.
    doubts_sole_vote: bool,
    role: RoleChange,
    eligible: bool,
    is_witness: bool,
    /// Take-overs that may begin, by request.
    prepared: Vec<(u64, Prepared)>,
    /// Peers that can be sent to.
    connected: BTreeSet<NodeId>,
    /// The index of the last command given to the application (or of its snapshot).
    delivered: u64,
    /// Data of the leader's snapshots that raft has just received.
    incoming: Vec<Snapshot>,
    effects: Effects,
}

impl Group {
    /// The member as it was when it stopped, or new. The first effects repeat the snapshot and
    /// what is known to be committed after it.
    pub fn new(config: GroupConfig, recovered: Recovered) -> Result<Self, GroupError> {
        let Recovered { hard_state, snapshot, entries, .. } = recovered;
        let start = snapshot.as_ref().map_or(0, |snapshot| snapshot.meta.index);
        let members = snapshot.as_ref().map(|s| s.meta.members.clone()).unwrap_or_default();
        if snapshot.is_some() {
            validate::check_members(&members)
                .map_err(|wrong| GroupError::Inconsistent(wrong.to_string()))?;
        } else if hard_state.commit > 0 || !entries.is_empty() {
            return Err(GroupError::Inconsistent("there is a log and no snapshot".into()));
        }
        let mut hard_state = hard_state;
        hard_state.commit = hard_state.commit.max(start);

        let restore = snapshot.clone().filter(|snapshot| snapshot.meta.index > BOOTSTRAP_INDEX);
        let first = snapshot.as_ref().map(|snapshot| MembersChanged {
            index: snapshot.meta.index,
            members: members.clone(),
            proposal: None,
        });
        let apply = restore.map(Apply::Restore).into_iter();
        let apply = apply.chain(first.map(Apply::Members)).collect();
        let entries = entries.into_iter().map(convert::entry_to_raft).collect();
        let mirror = Mirror::new(hard_state, snapshot, entries);
        if hard_state.commit > mirror.last() {
            let (commit, last) = (hard_state.commit, mirror.last());
            let what = format!("{commit} was committed, and the log ends at {last}");
            return Err(GroupError::Inconsistent(what));
        }
        let node = RawNode::new(&raft_config(&config, start), mirror, &logger::logger())?;
        let mut group = Group {
            ticks: 0,
            timer: ElectionTimer::new(&config),
            writes: Writes::new(hard_state),
            requests: Requests::new(&config),
            read_attempts: 0,
            members: MembersLog::new(start, members),
            counts_by_log: false,
            in_step: InStep::default(),
            contacts: Contacts::new(&config),
            take_overs: TakeOvers::default(),
            recoveries: Recoveries::default(),
            doubts_sole_vote: true,
            role: RoleChange::default(),
            eligible: true,
            is_witness: false,
            prepared: Vec::new(),
            connected: BTreeSet::new(),
            delivered: start,
            incoming: Vec::new(),
            effects: Effects { apply, ..Effects::default() },
            node,
            config,
        };
        if hard_state.is_lost() {
            group.begin_recovery();
        }
        group.watch_timer();
        group.count_by_log(start);
        group.first_election();
        Ok(group)
    }

    /// Takes in what happened, in order, and says what to do. Taking in much at once makes for
    /// few and large writes and messages.
    pub fn step(&mut self, inputs: impl IntoIterator<Item = Input>) -> Effects {
        for input in inputs {
            self.take(input);
            self.watch_timer();
        }
        self.flush_requests();
        self.drain_raft();
        std::mem::take(&mut self.effects)
    }

    /// The take-overs that may begin since the last call, by the [`Input::PrepareTakeOver`] that
    /// they answer.
    pub fn take_prepared(&mut self) -> Vec<(u64, Prepared)> {
        std::mem::take(&mut self.prepared)
    }

    /// Makes a leader step down, so that the next one has a higher term than `term`. This is for an application whose
    /// clients remember a term that all members have lost. The next [`step`](Self::step) has the effects.
    pub fn skip_term(&mut self, term: u64) {
        let raft = &mut self.node.raft;
        // The other members have to accept the leap.
        let is_possible =
            (1..validate::MAX_TERM_LEAP / 2).contains(&term.saturating_sub(raft.term));
        if raft.state == StateRole::Leader && is_possible {
            raft.become_follower(term, raft::INVALID_ID);
            self.watch_timer();
        }
    }

    fn take(&mut self, input: Input) {
        match input {
            Input::Tick => self.tick(),
            Input::Message(message) => self.hear(message),
            Input::Propose { id, data } => self.propose(id, data),
            Input::ReadIndex { id } => self.read_index(id),
            Input::ChangeMembers { id, change } => self.change_members(id, &change),
            Input::TransferLeader { id, to } => self.transfer_leader(id, to),
            Input::PrepareTakeOver { id, basis } => self.prepare_take_over(id, basis),
            Input::TakeOver { id, attempt, ended } => self.take_over(id, attempt, &ended),
            Input::Persisted { upto } => self.writes.durable(upto),
            Input::Campaign => self.campaign(),
            Input::Eligible(eligible) => {
                self.eligible = eligible;
                self.give_way();
            }
            Input::Witness(is_witness) => {
                self.is_witness = is_witness;
                self.give_way();
            }
            Input::PeerUnreachable(peer) => self.node.report_unreachable(peer),
            Input::PeerOpened(peer) => self.peer_opened(peer),
            Input::PeerClosed(peer) => self.peer_closed(peer),
            Input::SnapshotSent { to, delivered } => {
                let status =
                    if delivered { SnapshotStatus::Finish } else { SnapshotStatus::Failure };
                self.node.report_snapshot(to, status);
            }
            Input::Snapshot { id, index, data } => self.take_snapshot(id, index, data),
        }
    }

    fn tick(&mut self) {
        self.ticks += 1;
        self.node.tick();
        self.watch_timer();
        self.review_sole_vote();
        let is_alone = self.node.raft.prs().is_singleton();
        let silence = self.node.raft.election_elapsed;
        // A witness lets all others ask first.
        let head_start = if self.is_witness { self.config.election_ticks } else { 0 };
        let is_due = if is_alone {
            // Its files may be from a backup, and another member may lead now. Two logs would then share a term.
            !self.doubts_sole_vote || silence >= self.config.election_ticks as usize
        } else {
            self.timer.is_over(silence.saturating_sub(head_start as usize))
        };
        if is_due {
            self.campaign();
        }
        let pause =
            if self.is_witness { self.config.heartbeat_ticks } else { self.config.election_ticks };
        if self.ticks.is_multiple_of(u64::from(pause)) {
            self.give_way();
        }
        self.tick_probation();
        self.tick_requests();
        self.tick_step();
        self.tick_take_over();
    }

    fn review_sole_vote(&mut self) {
        let (raft, members) = (&self.node.raft, self.members.now());
        if self.doubts_sole_vote && raft.raft_log.applied >= raft.raft_log.committed {
            self.doubts_sole_vote = raft.state != StateRole::Leader
                && members.voters.iter().eq([&self.config.id])
                && members.ids().len() > 1;
        }
    }

    /// Asks for an election, if this member may and can lead.
    fn campaign(&mut self) {
        // The member could not vouch for entries that are still being written, and raft would
        // stumble over them.
        if !self.may_lead() || self.node.raft.state == StateRole::Leader || self.is_writing() {
            return;
        }
        self.count_by_log(self.node.raft.raft_log.applied);
        if !self.node.raft.promotable() {
            return;
        }
        self.node.raft.election_elapsed = 0;
        // Raft only declines while it has membership changes to apply, and they come first.
        let _ = self.node.campaign();
        self.watch_timer();
        self.timer.campaigned();
    }

    fn may_lead(&self) -> bool {
        self.eligible && !self.is_recovering()
    }

    /// Whether entries or a snapshot are on their way to the disk.
    fn is_writing(&self) -> bool {
        let log = &self.node.raft.raft_log;
        self.writes.is_waiting() || log.persisted != log.last_index()
    }

    /// Checks after each step of raft whether it began to wait for a leader again.
    fn watch_timer(&mut self) {
        let raft = &self.node.raft;
        self.timer.watch(raft.term, raft.state, raft.leader_id);
    }

    fn peer_opened(&mut self, peer: NodeId) {
        self.connected.insert(peer);
        self.heard_of(peer);
        self.first_election();
    }

    /// A group that was just started need not wait until the silence of a leader that it never had
    /// is long enough: when all are there, one asks at once; when a majority is, soon. In a group
    /// that has a leader the others will not agree, and the leader is heard of in a moment.
    fn first_election(&mut self) {
        let raft = &self.node.raft;
        let waits = raft.state == StateRole::Follower && !self.is_witness;
        if self.timer.knew_leader() || !waits {
            return;
        }
        let voters = self.electorate();
        let is_there = |id: &NodeId| *id == self.config.id || self.connected.contains(id);
        let waiting: Vec<NodeId> = voters.iter().copied().filter(is_there).collect();
        let Some(rank) = self.turn(&waiting) else {
            return;
        };
        let patience = if waiting.len() == voters.len() {
            0
        } else if 2 * waiting.len() > voters.len() {
            2 * u64::from(self.config.heartbeat_ticks)
        } else {
            return;
        };
        let silence = raft.election_elapsed;
        self.timer.ask_soon(silence, patience, rank, waiting.len() as u64);
    }

    /// This member's turn among those that wait for a leader. Each term another one goes first, in
    /// case the first one cannot.
    fn turn(&self, waiting: &[NodeId]) -> Option<u64> {
        let place = waiting.iter().position(|&id| id == self.config.id)?;
        Some((place as u64 + self.node.raft.term) % waiting.len() as u64)
    }

    /// The leader's process is gone, or the way to it: no reason to wait for the timeout. The
    /// pre-vote finds out which; those that still hear the leader will not agree.
    fn peer_closed(&mut self, peer: NodeId) {
        self.node.report_unreachable(peer);
        self.connected.remove(&peer);
        self.contacts.closed(peer, self.ticks);
        let raft = &self.node.raft;
        let waits = raft.state == StateRole::Follower && !self.is_witness;
        if raft.leader_id != peer || !waits {
            return;
        }
        let mut waiting: Vec<NodeId> = self.members.now().voters.iter().copied().collect();
        waiting.retain(|&id| id != peer);
        let Some(rank) = self.turn(&waiting) else {
            return;
        };
        let silence = self.timer.leader_gone(raft.election_elapsed, rank, waiting.len() as u64);
        self.node.raft.election_elapsed = silence;
        if self.timer.is_over(silence) {
            self.campaign();
        }
    }

    /// A leader that should not lead hands over to the member that is furthest along.
    fn give_way(&mut self) {
        let should_lead = self.eligible && !self.is_witness;
        if should_lead || self.node.raft.state != StateRole::Leader {
            return;
        }
        if let Some(successor) = self.successor() {
            self.node.transfer_leader(successor);
        }
    }

    /// The other voter that is furthest along.
    fn successor(&self) -> Option<NodeId> {
        let voters = &self.members.now().voters;
        let others = self.node.raft.prs().iter().filter(|(id, progress)| {
            **id != self.config.id && voters.contains(id) && progress.recent_active
        });
        others.max_by_key(|(id, progress)| (progress.matched, **id)).map(|(id, _)| *id)
    }

    /// Makes the snapshot that the application took part of the log.
    fn take_snapshot(&mut self, id: u64, index: u64, data: bytes::Bytes) {
        let last = self.node.store().snapshot_index();
        let term = self.node.store().term_at(index);
        let (Some(term), true) = (term, last < index && index <= self.delivered) else {
            let applied = self.delivered;
            self.effects.rejected.push((id, Rejection::SnapshotIndex { index, last, applied }));
            return;
        };
        let meta = SnapshotMeta { index, term, members: self.members.at(index).clone() };
        let snapshot = Snapshot { meta, data };
        self.node.mut_store().compact(snapshot.clone());
        self.members.forget_before(index);
        self.writes.snapshot(id, snapshot);
    }

    fn note_role(&mut self) {
        let now = self.role();
        // A member that knows a leader's term refuses lower ones. After a crash, one that needs no
        // votes of others would begin with an earlier term, and no member would follow it.
        if now.role == Role::Leader && !self.writes.is_term_durable(now.term) {
            return;
        }
        if now.role == Role::Leader {
            self.note_lead();
        }
        if now == self.role {
            return;
        }
        if self.role.role == Role::Leader && now != self.role {
            self.requests.leadership_lost(self.ticks);
        }
        self.role = now;
        self.effects.role = Some(now);
    }
}

fn raft_config(config: &GroupConfig, applied: u64) -> raft::Config {
    raft::Config {
        id: config.id,
        election_tick: config.election_ticks as usize,
        heartbeat_tick: config.heartbeat_ticks as usize,
        min_election_tick: NEVER,
        max_election_tick: NEVER + 1,
        applied,
        max_size_per_msg: MAX_APPEND_BYTES,
        max_inflight_msgs: MAX_INFLIGHT,
        check_quorum: true,
        pre_vote: true,
        max_uncommitted_size: MAX_UNCOMMITTED_BYTES,
        max_committed_size_per_ready: MAX_COMMITTED_BYTES,
        ..raft::Config::default()
    }
}

/// A proposal as raft takes it: one message with all the entries.
fn proposal(from: NodeId, entries: Vec<eraftpb::Entry>) -> eraftpb::Message {
    let msg_type = MessageType::MsgPropose;
    eraftpb::Message { msg_type, from, entries: entries.into(), ..Default::default() }
}

fn command(data: bytes::Bytes) -> eraftpb::Entry {
    eraftpb::Entry { entry_type: EntryType::EntryNormal, data, ..Default::default() }
}

#[cfg(test)]
mod tests;
