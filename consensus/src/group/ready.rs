//! Carries out the steps ("readies") that raft asks for.
//!
//! Each step has entries to write, messages to send, and committed entries to apply:
//!
//! ```text
//! raft ── ready ──▶ take_ready ──▶ entries, snapshot, term ──▶ Writes ──▶ Effects::persist
//!                       │                                        │
//!                       │          messages that vouch for them ─┘ (wait until they are durable)
//!                       ├────────▶ other messages ──▶ Effects::send
//!                       └────────▶ committed entries ──▶ Effects::apply
//! ```
//!
//! [`Input::Persisted`](super::Input::Persisted) confirms a write. Then `finish_writes` tells raft, and sends the
//! messages that waited. Both can make raft continue, so `drain_raft` repeats them until nothing is left.

use raft::{Ready, eraftpb};

use super::{Apply, Group, MembersChanged, convert, read_attempts};
use crate::message::Message;
use crate::types::{BOOTSTRAP_INDEX, Committed, EntryKind, Snapshot};

impl Group {
    /// Carries out all that raft asks for at the moment, and collects it in the effects.
    pub(super) fn drain_raft(&mut self) {
        self.finish_writes();
        while self.node.has_ready() {
            self.take_ready();
            self.finish_writes();
        }
        self.incoming.clear();
        self.finish_recovery();
        let applied = self.node.raft.raft_log.applied;
        self.in_step.applied(applied);
        self.requests.answer_reads(applied, self.delivered, &mut self.effects);
        self.effects.persist = self.writes.take_batch();
        self.note_role();
    }

    /// Takes one step from raft.
    fn take_ready(&mut self) {
        let mut ready = self.node.ready();
        self.take_writes(&mut ready);
        for state in ready.take_read_states() {
            let mark = read_attempts::mark_of(&state.request_ctx);
            self.requests.read_answered(mark, state.index);
            self.in_step.answered(mark, state.index);
        }
        let committed = ready.take_committed_entries();
        self.node.advance_append_async(ready);
        self.apply(committed);
        self.watch_timer();
    }

    /// Queues the writes of a step, together with the messages that have to wait for them.
    fn take_writes(&mut self, ready: &mut Ready) {
        let at_once = self.outgoing(&ready.take_messages());
        let mut held = self.outgoing(&ready.take_persisted_messages());
        let hard_state = self.hard_state();
        // Raft lets a leader speak at once, because others' votes came after its own was durable. A
        // sole voter needs no others' votes: after a crash it could lead in the same term again,
        // with other entries than those that a learner has.
        if self.writes.is_term_durable(hard_state.term) {
            self.effects.send.extend(at_once);
        } else {
            held.extend(at_once);
        }
        let snapshot = self.incoming_snapshot(ready.snapshot());
        // Raft reads the log in memory, so that has to be up to date before the disk is.
        if let Some(snapshot) = &snapshot {
            self.node.mut_store().restore(snapshot.clone());
        }
        let entries = ready.take_entries();
        self.node.mut_store().append(&entries);
        let entries = entries.iter().map(convert::entry_from_raft).collect();
        let must_sync = ready.must_sync() || self.commits_members(ready);
        self.writes.add(ready.number(), must_sync, entries, snapshot, hard_state, held);
    }

    /// Whether a step commits a change of the members, which the disk does not know to be committed.
    ///
    /// Otherwise the commit index waits for the next entry. After a restart without it, a candidate would also need a
    /// majority of the former voters ([`super::electorate`]), who may be gone by then.
    fn commits_members(&self, ready: &Ready) -> bool {
        ready.committed_entries().iter().any(|entry| {
            entry.get_entry_type() != eraftpb::EntryType::EntryNormal
                && entry.index > self.writes.written_commit()
        })
    }

    /// Continues with what waited for writes that are durable now.
    fn finish_writes(&mut self) {
        while let Some(done) = self.writes.next_done() {
            if let Some(number) = done.ready {
                self.node.on_persist_ready(number);
            }
            if let Some(snapshot) = done.restored {
                self.restored(snapshot);
            }
            self.effects.snapshots.extend(done.snapshot_request);
            self.effects.send.extend(done.held);
        }
    }

    /// Continues from a leader's snapshot, which is durable.
    fn restored(&mut self, snapshot: Snapshot) {
        let (index, members) = (snapshot.meta.index, snapshot.meta.members.clone());
        self.node.advance_apply_to(index);
        self.delivered = index;
        self.members.restore(index, members.clone());
        // Raft goes by the snapshot already.
        self.counts_by_log = false;
        self.renew_step();
        self.requests.overtaken(index, &mut self.effects);
        if index > BOOTSTRAP_INDEX {
            self.effects.apply.push(Apply::Restore(snapshot));
        }
        self.effects.apply.push(Apply::Members(MembersChanged { index, members, proposal: None }));
    }

    fn outgoing(&self, messages: &[eraftpb::Message]) -> Vec<Message> {
        let snapshot = self.node.store().latest_snapshot();
        messages
            .iter()
            .filter_map(|message| convert::message_from_raft(message, snapshot))
            .map(read_attempts::restore_context)
            .map(|message| self.as_claim(message))
            .collect()
    }

    /// The snapshot that raft accepted, with its data.
    fn incoming_snapshot(&self, accepted: &eraftpb::Snapshot) -> Option<Snapshot> {
        let meta = accepted.get_metadata();
        self.incoming
            .iter()
            .rev()
            .find(|known| (known.meta.index, known.meta.term) == (meta.index, meta.term))
            .cloned()
    }

    /// Gives committed entries to the application, and puts membership changes into force.
    fn apply(&mut self, entries: Vec<eraftpb::Entry>) {
        let Some(last) = entries.last().map(|entry| entry.index) else {
            return;
        };
        for entry in entries {
            let proposal = self.requests.committed(entry.index, entry.term, &mut self.effects);
            match convert::entry_from_raft(&entry).kind {
                EntryKind::Members | EntryKind::TakeOver => self.apply_members(&entry, proposal),
                EntryKind::Command if entry.data.is_empty() => {}
                EntryKind::Command => {
                    self.delivered = entry.index;
                    let (index, term, data) = (entry.index, entry.term, entry.data);
                    let command = Committed { index, term, data, proposal };
                    self.effects.apply.push(Apply::Command(command));
                }
            }
        }
        // May begin the end of a joint configuration.
        self.node.advance_apply_to(last);
    }
}
