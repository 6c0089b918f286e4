//! Rebuilds the state from the log's records.

use super::snapshot::SnapshotRecord;
use super::{Batch, NewSnapshot};
use crate::codec::{self, CodecError, Decode, Encode};
use crate::types::{Entry, EntryKind, HardState};

/// A batch as it stands in a record; the snapshot's data is in its own file.
#[derive(Debug, Encode, Decode)]
struct Stored {
    snapshot: Option<StoredSnapshot>,
    entries: Vec<Entry>,
    hard_state: Option<HardState>,
}

/// The same, borrowed for writing: a reference is coded as what it refers to.
#[derive(Encode)]
struct StoredRef<'a> {
    snapshot: Option<StoredSnapshot>,
    entries: &'a [Entry],
    hard_state: Option<HardState>,
}

#[derive(Clone, Debug, Encode, Decode)]
struct StoredSnapshot {
    record: SnapshotRecord,
    keep_log: bool,
}

/// The record of some batches, whose snapshots are in the files that `snapshots` describes.
pub(super) fn record_of(batches: &[Batch], snapshots: &[Option<SnapshotRecord>]) -> Vec<u8> {
    let stored: Vec<StoredRef<'_>> = batches
        .iter()
        .zip(snapshots)
        .map(|(batch, record)| StoredRef {
            snapshot: stored_snapshot(record.as_ref(), batch.snapshot.as_ref()),
            entries: &batch.entries,
            hard_state: batch.hard_state,
        })
        .collect();
    let mut entries = batches.iter().flat_map(|batch| &batch.entries);
    if entries.any(|entry| entry.kind == EntryKind::TakeOver) {
        codec::encode_as(codec::WITH_TAKE_OVERS, &stored)
    } else {
        codec::encode(&stored)
    }
}

fn stored_snapshot(
    record: Option<&SnapshotRecord>,
    new: Option<&NewSnapshot>,
) -> Option<StoredSnapshot> {
    Some(StoredSnapshot { record: record?.clone(), keep_log: new?.keep_log })
}

/// The state that the records so far lead to.
#[derive(Clone, Debug, Default)]
pub(super) struct Replay {
    pub(super) hard_state: HardState,
    pub(super) snapshot: Option<SnapshotRecord>,
    /// Without a gap, from any index on: what is missing in front must be in the snapshot that
    /// a later record names.
    pub(super) entries: Vec<Entry>,
    has_hard_state: bool,
    /// The lowest index from which on the records have replaced the whole log.
    replaced_from: Option<u64>,
}

impl Replay {
    /// The record that repeats this state, but for the entries, at the head of a segment.
    pub(super) fn checkpoint(hard_state: HardState, snapshot: Option<&SnapshotRecord>) -> Vec<u8> {
        let snapshot =
            snapshot.map(|record| StoredSnapshot { record: record.clone(), keep_log: true });
        codec::encode(&vec![StoredRef { snapshot, entries: &[], hard_state: Some(hard_state) }])
    }

    /// A record that changes nothing.
    pub(super) fn nothing() -> Vec<u8> {
        codec::encode(&Vec::<StoredRef<'_>>::new())
    }

    /// Takes the next record in. Says the highest index of an entry in it, 0 for none.
    pub(super) fn apply(&mut self, payload: &[u8]) -> Result<u64, String> {
        let batches: Vec<Stored> =
            codec::decode(payload).map_err(|error: CodecError| error.to_string())?;
        let mut last_index = 0;
        for batch in batches {
            if let Some([a, b]) = batch.entries.array_windows().find(|[a, b]| !follows(a, b)) {
                return Err(format!("entries {} and {} do not follow", a.index, b.index));
            }
            last_index = last_index.max(batch.entries.last().map_or(0, |last| last.index));
            self.take(batch);
        }
        Ok(last_index)
    }

    /// Takes in a batch that was just written, with the description of its snapshot.
    pub(super) fn follow(&mut self, batch: &Batch, record: Option<&SnapshotRecord>) {
        let snapshot = stored_snapshot(record, batch.snapshot.as_ref());
        self.take(Stored {
            snapshot,
            entries: batch.entries.clone(),
            hard_state: batch.hard_state,
        });
    }

    fn take(&mut self, batch: Stored) {
        if let Some(StoredSnapshot { record, keep_log }) = batch.snapshot {
            let index = record.meta.index;
            if keep_log {
                self.entries.retain(|entry| entry.index > index);
            } else {
                self.entries.clear();
                self.replaced_from = Some(0);
            }
            self.snapshot = Some(record);
        }
        self.append(batch.entries);
        if let Some(hard_state) = batch.hard_state {
            (self.hard_state, self.has_hard_state) = (hard_state, true);
        }
    }

    /// Whether earlier records would change nothing: these have the hard state, a snapshot, and all that follows it.
    pub(super) fn is_complete(&self) -> bool {
        let covered = self.snapshot.as_ref().zip(self.replaced_from);
        self.has_hard_state && covered.is_some_and(|(it, from)| from <= it.meta.index + 1)
    }

    fn append(&mut self, new: Vec<Entry>) {
        let Some(first) = new.first() else {
            return;
        };
        self.replaced_from = Some(self.replaced_from.map_or(first.index, |it| it.min(first.index)));
        let start = self.entries.first().map_or(first.index, |entry| entry.index);
        let end = start + self.entries.len() as u64;
        if (start..=end).contains(&first.index) {
            self.entries.truncate((first.index - start) as usize);
        } else {
            self.entries.clear();
        }
        self.entries.extend(new);
    }

    /// Checks that the parts of the final state fit together.
    pub(super) fn finish(mut self) -> Result<Self, String> {
        let Some(snapshot) = &self.snapshot else {
            // A node that joins may have heard of a term, and cannot have a log, before it is
            // given a snapshot.
            let is_joining = self.entries.is_empty() && self.hard_state.commit == 0;
            return if is_joining {
                Ok(self)
            } else {
                Err("there is a log and no snapshot".into())
            };
        };
        let (index, term) = (snapshot.meta.index, snapshot.meta.term);
        self.entries.retain(|entry| entry.index > index);
        if let Some(first) = self.entries.first() {
            if first.index != index + 1 {
                return Err(format!("entries {} to {} are missing", index + 1, first.index - 1));
            }
            if first.term < term {
                return Err(format!("entry {} has a lower term than the snapshot", first.index));
            }
        }
        let (last_index, last_term) =
            self.entries.last().map_or((index, term), |entry| (entry.index, entry.term));
        if self.hard_state.commit > last_index {
            let commit = self.hard_state.commit;
            return Err(format!("{commit} was committed, and the log ends at {last_index}"));
        }
        if self.hard_state.term < last_term {
            let term = self.hard_state.term;
            return Err(format!("the term is {term}, and the log's last entry has {last_term}"));
        }
        self.hard_state.commit = self.hard_state.commit.max(index);
        Ok(self)
    }
}

fn follows(earlier: &Entry, later: &Entry) -> bool {
    later.index == earlier.index + 1 && later.term >= earlier.term
}
