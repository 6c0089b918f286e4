//! The durable state of a member: log, hard state and snapshots, durable together.
//!
//! [`Store`] is the promise: a write is whole and durable when `persist` returns, or it never
//! happened. [`LogStore`] keeps it, on any [`folder::Folder`]: the real one, or one in memory that
//! can lose what was not synced, tear what was being written, and run out of room.
//!
//! A data folder holds
//! - `identity`: format version, cluster, node ([`identity`]);
//! - `lock`: held while a process uses the folder ([`folder`]);
//! - `log-N`: segments of checksummed records; one record is one write and one fsync (`wal`, `segment`);
//! - `extent`: how far the log reaches at least (`extent`);
//! - `snapshot-INDEX-TERM`: the application's state, checksummed, in place before the record
//!   that names it (`snapshot`).
//!
//! On start the records are read back in order (`replay`). What a crash left half-written can
//! only be the last record, and is cut; anything else that does not check out is damage.
//! [`LogStore::open`] refuses it, naming the place. [`LogStore::open_mending`] saves what it can
//! (`salvage`), and leaves the rest to the group. [`Store::scrub`] finds and repairs damage while
//! the member runs.

mod extent;
pub mod faulty;
pub mod folder;
pub mod identity;
mod look;
pub mod memory;
mod replay;
mod salvage;
mod segment;
mod snapshot;
mod store;
mod wal;

use std::io;
use std::path::PathBuf;

use rustix::io::Errno;
use thiserror::Error;

pub use folder::DiskFolder;
pub use identity::Identity;
pub use look::look;
pub use store::LogStore;
pub use wal::LogSizes;

use crate::durable::is_full;
use crate::types::{Entry, HardState, Snapshot};

/// Something to be made durable: all of it, or nothing. The parts take effect in this order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Batch {
    /// A snapshot that takes the place of the log up to its index.
    pub snapshot: Option<NewSnapshot>,
    /// Entries without a gap. They replace those that are stored from the first index on.
    pub entries: Vec<Entry>,
    /// The hard state.
    pub hard_state: Option<HardState>,
}

impl Batch {
    /// Whether there is nothing to write.
    pub fn is_empty(&self) -> bool {
        self.snapshot.is_none() && self.entries.is_empty() && self.hard_state.is_none()
    }

    /// Rough size in bytes, the snapshot's data left out.
    pub fn size(&self) -> usize {
        const FIXED: usize = 32;
        FIXED + self.entries.iter().map(|entry| FIXED + entry.payload.len()).sum::<usize>()
    }
}

/// A snapshot to be stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewSnapshot {
    pub snapshot: Snapshot,
    /// Whether the entries after its index stay. They do for a snapshot that the application made
    /// here, and not for one that a leader sent because the log does not lead to it.
    pub keep_log: bool,
}

/// A member's durable state, as read at its start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovered {
    /// The last hard state.
    pub hard_state: HardState,
    /// The latest snapshot; `None` in a new folder, and as long as a joining node waits for one.
    pub snapshot: Option<Snapshot>,
    /// The entries after it, without a gap.
    pub entries: Vec<Entry>,
    /// The half-written record that was cut off the end of the log, if a crash left one.
    pub torn: Option<TornTail>,
}

/// An unfinished last write that a crash left, cut off the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TornTail {
    /// The segment file.
    pub file: PathBuf,
    /// Start of the unfinished record in the file, in bytes.
    pub offset: u64,
}

/// Durable storage of one member.
pub trait Store: Send + 'static {
    /// Makes all batches durable, in order, with one sync. After [`StoreError::Full`] nothing
    /// of them counts, and the same call may be made again. After any other error what is on
    /// disk is no longer known, and the store must not be used any more.
    fn persist(&mut self, batches: &[Batch]) -> Result<(), StoreError>;

    /// Reads everything back, and writes it again from memory if it is damaged. Errors mean what they mean for
    /// [`Self::persist`].
    fn scrub(&mut self) -> Result<Option<Damage>, StoreError> {
        Ok(None)
    }
}

/// Damage to a member's files, each with its place and kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Damage {
    /// The files are whole again, and nothing was lost.
    Repaired(String),
    /// The member may lack what it has acknowledged. It does not vote until a leader has sent it the log.
    Lost(String),
    /// The same, although the files are sound: the application wants the leader's log instead.
    GivenUp,
}

/// Why the data folder cannot be used, or not any more.
#[derive(Debug, Error)]
pub enum StoreError {
    /// Another cluster's data.
    #[error(
        "{path} belongs to cluster '{found}', not to '{expected}': give this node a folder of its own"
    )]
    OtherCluster {
        path: PathBuf,
        /// Name of the cluster that owns the folder.
        found: String,
        /// Name of this node's cluster.
        expected: String,
    },
    /// Another node's data.
    #[error(
        "{path} belongs to node {found}, this is node {expected}: two nodes must not share a folder or a copy of one"
    )]
    OtherNode {
        path: PathBuf,
        /// Id of the node that owns the folder.
        found: u64,
        /// Id of this node.
        expected: u64,
    },
    /// Written by a newer program.
    #[error(
        "{path} was written in format {found}, this program knows up to {supported}: upgrade this node"
    )]
    Newer {
        path: PathBuf,
        found: u32,
        /// The newest format that this program reads.
        supported: u32,
    },
    /// Written by a program that is too old.
    #[error(
        "{path} was written in format {found}, this program reads {supported} and nothing older: start the program that wrote it, or replace this node"
    )]
    Older {
        path: PathBuf,
        found: u32,
        /// The oldest format that this program reads.
        supported: u32,
    },
    /// A folder with something else in it.
    #[error(
        "{path} is not empty and not a data folder of this program (no 'identity'): use an empty one"
    )]
    NotOurs { path: PathBuf },
    /// Another process uses the folder.
    #[error("{path} is in use by another process: is this node running already?")]
    Locked { path: PathBuf },
    /// Stored bytes changed or went missing.
    #[error(
        "{file} is damaged at byte {offset}: {what}. What this node acknowledged may be lost: replace the node, or restore its folder, before it takes part again"
    )]
    Damaged {
        file: PathBuf,
        /// The damaged place, in bytes from the start of the file.
        offset: u64,
        what: String,
    },
    /// No room, or no free file descriptor. Nothing was lost, and the write may be tried again.
    #[error("cannot write {path} for now: {source}")]
    Full {
        /// The file that was being written.
        path: PathBuf,
        source: io::Error,
    },
    /// The disk failed.
    #[error("cannot {what} {path}: {source}")]
    Io {
        /// A verb for the message: `read`, `write`.
        what: &'static str,
        path: PathBuf,
        source: io::Error,
    },
}

impl StoreError {
    /// Sorts an error of the system: a shortage (which passes) or a broken disk (which does not).
    fn io(what: &'static str, path: PathBuf, source: io::Error) -> Self {
        if is_full(&source) || lacks_descriptors(&source) {
            return StoreError::Full { path, source };
        }
        StoreError::Io { what, path, source }
    }

    /// Whether stored bytes have changed, are missing, or cannot be read any more.
    fn is_damage(&self) -> bool {
        match self {
            Self::Io { what: "read", source, .. } => {
                Errno::from_io_error(source) == Some(Errno::IO)
            }
            error => matches!(error, Self::Damaged { .. }),
        }
    }

    /// Whether damage could have led to this error. Only sound records of this member prove that it has.
    fn may_be_damage(&self) -> bool {
        self.is_damage() || matches!(self, Self::Newer { .. } | Self::NotOurs { .. })
    }

    fn is_missing_file(&self) -> bool {
        matches!(self, Self::Io { what: "read", source, .. } if source.kind() == io::ErrorKind::NotFound)
    }

    /// The place and the kind of damage, without a remedy.
    fn finding(&self) -> String {
        match self {
            Self::Damaged { file, offset, what } => {
                format!("{}, byte {offset}: {what}", file.display())
            }
            Self::Newer { path, .. } => format!("{}: it names a wrong format", path.display()),
            Self::NotOurs { path } => format!("{}: the file 'identity' is missing", path.display()),
            error => error.to_string(),
        }
    }

    /// Whether the write may succeed later: there was no room, or no free file descriptor.
    pub fn is_full(&self) -> bool {
        matches!(self, StoreError::Full { .. })
    }

    /// Whether too many files were open. There may be room on the disk.
    pub fn is_short_of_descriptors(&self) -> bool {
        matches!(self, StoreError::Full { source, .. } if lacks_descriptors(source))
    }
}

/// Whether this process, or the whole system, has too many files open.
fn lacks_descriptors(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::MFILE | Errno::NFILE))
}

#[cfg(test)]
mod tests;
