//! Imports the data of the releases 0.1. No other module knows their snapshots and commands.
//!
//! Their logs have requests, and not outcomes. So the [tail] behind a [snapshot](layouts) is applied with today's
//! steps, under the old rules for what users have stored. The [end](handover) doubts everything else.
//!
//! Controllers have made their snapshots at different indexes, so their results could differ. Only a leader converts
//! its [`OldLog`], and proposes the result in parts. [`Import`] puts these together on each controller. If the leader
//! ends halfway, the next one begins again.
//!
//! Old layouts and commands share the types of their fields with today's. Copy such a type here before it changes.

mod commands;
mod early;
mod handover;
mod layouts;
mod log_age;
mod tail;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

use bincode::{Decode, Encode};
use lockstep_base::codec::{self, CodecError};

use self::tail::{Replay, Step};
use super::command::ControllerId;
use super::event::Event;
use super::plan::policy::{Digest, Policy};
use super::store::snapshot::SnapshotError;
use super::{Cluster, digest_of};

pub use commands::is_old_entry;
pub use layouts::is_old_snapshot;

/// The beginning of a part: the first version that 0.1 does not know, and a byte with which no entry goes on.
const PART: [u8; 3] = [8, 0, 255];
/// The size of a part, far below the group's limit for an entry.
const PART_BYTES: usize = if cfg!(test) { 4 << 10 } else { 1 << 20 };

/// Why old data cannot be imported.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    #[error("entry {index} of the log cannot be read: {error}")]
    Entry { index: u64, error: CodecError },
    #[error("entry {0} of the log follows data of 0.1 that was never imported")]
    Skipped(u64),
    #[error("the conversion has failed: please report it")]
    Failed,
}

/// An old snapshot, and the log behind it.
#[derive(Clone, Debug, Default)]
pub struct OldLog {
    /// Empty for a group that has never made one.
    snapshot: Vec<u8>,
    tail: Vec<(u64, Step<Vec<u8>>)>,
    /// The index of the last old command, or of the snapshot; 0 without old data.
    end: u64,
}

/// A piece of an imported snapshot.
#[derive(Debug, Encode, Decode)]
struct Part {
    /// The end of the old log from which the snapshot was made.
    covers: u64,
    /// The digest of the whole snapshot.
    digest: Digest,
    offset: u64,
    bytes: Vec<u8>,
}

impl OldLog {
    /// The state at the end of this log, for readers only: it still trusts what the log says about services.
    pub fn replay(&self, name: &str, policy: Arc<dyn Policy>) -> Result<Cluster, ImportError> {
        Ok(Replay::of(self, name, policy)?.cluster)
    }

    /// The events of the tail, which a restart of 0.1 would have shown.
    pub fn events(&self, name: &str, policy: Arc<dyn Policy>) -> Result<Vec<Event>, ImportError> {
        Ok(Replay::of(self, name, policy)?.events)
    }

    /// The entries that replace this log. The caller has been following it since `watched_since`, in seconds since the epoch.
    pub fn import(
        &self,
        name: &str,
        watched_since: i64,
        policy: Arc<dyn Policy>,
    ) -> Result<Vec<Vec<u8>>, ImportError> {
        let snapshot = Replay::of(self, name, policy)?.hand_over(watched_since).freeze().compress();
        let (covers, digest) = (self.end, digest_of(&snapshot));
        let parts =
            (0..).step_by(PART_BYTES).zip(snapshot.chunks(PART_BYTES)).map(|(offset, bytes)| {
                let part = Part { covers, digest, offset, bytes: bytes.to_vec() };
                [&PART, &codec::encode(&part)[..]].concat()
            });
        Ok(parts.collect())
    }
}

/// What becomes of a snapshot or an entry.
#[derive(Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It has today's format.
    Pass,
    /// The state does not get it.
    Hold,
    /// It completes this snapshot, which replaces the state.
    Imported(Vec<u8>),
}

/// Follows a log from its snapshot on, and holds everything back that comes before the imported state.
#[derive(Debug, Default)]
pub struct Import {
    old: OldLog,
    /// The parts of the latest attempt so far.
    received: Vec<u8>,
    is_over: bool,
}

impl Import {
    /// Whether the log has reached a state of today's format.
    pub fn is_over(&self) -> bool {
        self.is_over
    }

    pub fn holds_old_data(&self) -> bool {
        !self.is_over && self.old.end > 0
    }

    /// The old data, until the first new entry or snapshot.
    pub fn old_log(&self) -> &OldLog {
        &self.old
    }

    /// Takes a snapshot. That of a new group is empty.
    pub fn restore(&mut self, index: u64, snapshot: &[u8]) -> Verdict {
        if is_old_snapshot(snapshot) {
            self.old = OldLog { snapshot: snapshot.to_vec(), tail: Vec::new(), end: index };
            return Verdict::Hold;
        }
        if !snapshot.is_empty() {
            self.end();
        }
        Verdict::Pass
    }

    pub fn set_voters(&mut self, index: u64, voters: &BTreeSet<ControllerId>) {
        if !self.is_over {
            self.old.tail.push((index, Step::Voters(voters.clone())));
        }
    }

    /// Takes the next committed entry.
    pub fn commit(&mut self, index: u64, entry: &[u8]) -> Result<Verdict, ImportError> {
        match entry.strip_prefix(&PART) {
            // A controller of 0.1 can be elected before it meets the import, and two leaders can have finished one.
            part if self.is_over && (part.is_some() || is_old_entry(entry)) => Ok(Verdict::Hold),
            Some(part) => {
                let part =
                    codec::decode(part).map_err(|error| ImportError::Entry { index, error })?;
                Ok(self.add(part))
            }
            None if is_old_entry(entry) => {
                self.old.tail.push((index, Step::Entry(entry.to_vec())));
                self.old.end = index;
                Ok(Verdict::Hold)
            }
            None if self.holds_old_data() => Err(ImportError::Skipped(index)),
            None => {
                self.end();
                Ok(Verdict::Pass)
            }
        }
    }

    fn add(&mut self, part: Part) -> Verdict {
        if part.offset == 0 {
            self.received.clear();
        }
        // Its leader had not seen the whole old log, or another attempt has begun since.
        if part.covers < self.old.end || part.offset != self.received.len() as u64 {
            return Verdict::Hold;
        }
        self.received.extend(part.bytes);
        if digest_of(&self.received) != part.digest {
            return Verdict::Hold;
        }
        self.is_over = true;
        Verdict::Imported(std::mem::take(&mut self.received))
    }

    fn end(&mut self) {
        *self = Self { is_over: true, ..Self::default() };
    }
}
