//! The executor's durable journal of orders and results.
//!
//! A file of frames: length, how much of the file was durable before, checksum, and one batch of
//! [`Record`]s. Where it matters a batch is made durable before anything is done because of it, so only
//! frames behind all that was durable can be incomplete, or missing before others: such a torn tail is
//! cut. Anything else that does not check is damage, and the executor does not start on it: a forgotten
//! order would be run twice. Once nothing runs on the machine, a damaged journal is put aside.
//!
//! Behind the last frame are zeros: room that was taken while there was some. So an executor whose disk
//! fills up can go on for some hundred orders, and among them are those that move services away.
//!
//! If the disk takes nothing at all, the journal [falls behind](Journal::record), and is replaced later. The executor
//! starts nothing meanwhile, so the file still lists all that may run. Its successor is a new process, which gets no
//! orders from a leader of a forgotten term.
//!
//! The folder is a parameter: the real one ([`PrivateFolder`]), or one in memory that treats its
//! user as badly as a disk may.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use bincode::{Decode, Encode};
use lockstep_base::codec;
use lockstep_consensus::log::folder::{
    Folder, FolderFile, persist_content, persist_names, reserve,
};
pub use lockstep_model::executor::Record;
pub use private::PrivateFolder;
use rustix::fs::{Advice, fadvise};

mod private;
#[cfg(test)]
mod tests;

/// First bytes of every journal; the last two are the format's version.
const MAGIC: [u8; 8] = *b"LSJRNL\x00\x02";

/// Length, durable bytes and checksum before each batch.
const FRAME_HEADER: usize = 4 + 8 + 8;

/// Number of bytes that are allocated ahead, whenever half of them are used. With less than a
/// quarter an executor does not start: it would be back only to fail again.
const AHEAD: u64 = 256 << 10;

/// More bytes than this are made durable even without a request.
const MOST_NOT_DURABLE: usize = 64 << 10;

/// The first frame of a journal, which identifies it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Header {
    /// The cluster that its orders came from.
    pub cluster: String,
    /// The node that they were for.
    pub node: String,
    /// A number that tells this journal from others of the node.
    pub journal: u64,
}

/// Why there is no journal.
#[derive(Debug, thiserror::Error)]
pub enum JournalError {
    /// Reading or writing failed.
    #[error("{path}: {error}", path = path.display())]
    Io { path: PathBuf, error: std::io::Error },
    /// The file is something else, or from a newer version.
    #[error("{path} is not a journal of this version of lockstep", path = path.display())]
    Foreign { path: PathBuf },
    /// It is a journal, but not this node's.
    #[error(
        "{path} belongs to node '{node}' of cluster '{cluster}': point `data_dir` at this node's own \
         folder, or move that one away",
        path = path.display()
    )]
    OfAnother {
        path: PathBuf,
        /// The node that it belongs to.
        node: String,
        /// The cluster of that node.
        cluster: String,
    },
    /// A frame before the last one does not check.
    #[error(
        "{path} is damaged at byte {offset}: orders may be forgotten and could be run twice. Restart \
         this machine: Lockstep then begins a new journal",
        path = path.display()
    )]
    Damaged {
        path: PathBuf,
        /// The damaged place, in bytes from the start of the file.
        offset: u64,
    },
}

/// Name of the journal in its folder.
const NAME: &str = "journal";
/// Name under which a new one is written before it takes the other's place.
const BESIDE: &str = "journal.new";

/// Name under which the latest damaged one is kept.
const ASIDE: &str = "journal.damaged";

/// An open journal.
#[derive(Debug)]
pub struct Journal<F: Folder = PrivateFolder> {
    folder: F,
    file: F::File,
    /// The offset for the next frame: the end of the part that is known to be whole.
    end: u64,
    /// End of the allocated space. Only zeros are between `end` and here, unless the file is torn.
    room: u64,
    /// Whether a failed write may have left something behind `end`.
    is_torn: bool,
    /// End of the part that is known to be on disk.
    durable: u64,
    /// The frames between `durable` and `end`.
    not_durable: Vec<u8>,
    /// Whether the disk failed to take what was written. The system then drops it, and says so once only: the next
    /// time all seems to be well.
    is_distrusted: bool,
    /// Whether a crash may bring back the file that this one replaced.
    unsynced_name: bool,
    /// Whether records are missing, because the disk has refused them.
    is_behind: bool,
    header: Header,
    /// The checksum of the bytes before `end`.
    written: blake3::Hasher,
}

impl Journal {
    /// Reads a journal that another process may be writing: for inspection.
    pub fn read(path: &Path) -> Result<Vec<Record>, JournalError> {
        let failed = |error| JournalError::Io { path: path.to_owned(), error };
        let bytes = std::fs::read(path).map_err(failed)?;
        Ok(parse(path, &bytes)?.records)
    }
}

impl<F: Folder> Journal<F> {
    /// Opens the journal in a node's folder, or makes it with the identity `fresh`, and reads what
    /// it holds.
    pub fn open(mut folder: F, fresh: Header) -> Result<(Self, Vec<Record>), JournalError> {
        let path = folder.path_of(NAME);
        let failed = |error| JournalError::Io { path: path.clone(), error };
        let bytes = match folder.read(NAME) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            Err(error) => return Err(failed(error)),
        };
        if bytes.len() < MAGIC.len() && MAGIC.starts_with(&bytes) {
            // New, or the very first write was torn: nothing was ever done because of it.
            let journal = Self::create(folder, fresh, &[])?;
            return Ok((journal, Vec::new()));
        }
        let contents = parse(&path, &bytes)?;
        let Some(header) = contents.header else {
            let journal = Self::create(folder, fresh, &[])?;
            return Ok((journal, Vec::new()));
        };
        if (&header.cluster, &header.node) != (&fresh.cluster, &fresh.node) {
            let Header { cluster, node, .. } = header;
            return Err(JournalError::OfAnother { path, node, cluster });
        }
        let file = folder.open(NAME).map_err(failed)?;
        let whole = contents.whole;
        let mut journal = Self {
            file,
            folder,
            end: whole,
            room: bytes.len() as u64,
            is_torn: bytes[whole as usize..].iter().any(|byte| *byte != 0),
            durable: whole,
            not_durable: Vec::new(),
            is_distrusted: false,
            unsynced_name: false,
            is_behind: false,
            header,
            written: hasher_of(&bytes[..whole as usize]),
        };
        // Bytes that a dead process wrote may not be on disk, also if its sync failed, and will be relied upon from
        // now on; the part that is cut must not come back behind the next write.
        journal
            .make_room(whole + AHEAD / 4)
            .and_then(|()| {
                persist_content(&mut journal.file, &bytes[..whole as usize], journal.room)
            })
            .and_then(|()| persist_names(&mut journal.folder, BESIDE))
            .map_err(failed)?;
        Ok((journal, contents.records))
    }

    /// Puts the journal aside if it is damaged. Only for a machine on which nothing runs that the journal knows.
    pub fn put_aside_if_damaged(folder: &mut F) -> Result<(), JournalError> {
        let path = folder.path_of(NAME);
        let bytes = folder.read(NAME).unwrap_or_default();
        if MAGIC.starts_with(&bytes) || parse(&path, &bytes).is_ok() {
            return Ok(());
        }
        tracing::warn!(path = %path.display(), "putting a damaged journal aside");
        folder.rename(NAME, ASIDE).map_err(|error| JournalError::Io { path, error })
    }

    /// The header, which identifies the journal.
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// Bytes that are in use.
    pub fn size(&self) -> u64 {
        self.end
    }

    /// Appends a batch; with `durable`, returns only when it is on disk. After an error the journal
    /// is as if the batch had not been written, and appending may be tried again.
    pub fn append(&mut self, records: &[Record], durable: bool) -> Result<(), JournalError> {
        if self.is_distrusted {
            self.write_anew()
                .map_err(|error| JournalError::Io { path: self.folder.path_of(NAME), error })?;
        }
        let frame = frame(&records.to_vec(), self.durable);
        // Else it would be kept here for as long as nothing urgent comes.
        let durable = durable || self.not_durable.len() > MOST_NOT_DURABLE;
        self.write_frame(&frame, durable)
            .map_err(|error| JournalError::Io { path: self.folder.path_of(NAME), error })?;
        self.end += frame.len() as u64;
        self.written.update(&frame);
        if durable {
            self.durable = self.end;
            self.not_durable.clear();
        } else {
            self.not_durable.extend(frame);
        }
        Ok(())
    }

    /// Appends the records of a step. After an error the journal is behind, until it has been replaced by a
    /// `checkpoint`, which includes these records. Each call tries that.
    pub fn record(
        &mut self,
        records: &[Record],
        checkpoint: impl FnOnce() -> Vec<Record>,
    ) -> Result<(), JournalError> {
        let written = if self.is_behind {
            // The append makes the name of the new file durable.
            self.compact(&checkpoint()).and_then(|()| self.append(&[], true))
        } else {
            self.append(records, records.iter().any(Record::is_urgent))
        };
        self.is_behind = written.is_err();
        written
    }

    /// Takes note of records that were not even offered to the disk.
    pub fn fall_behind(&mut self) {
        self.is_behind = true;
    }

    pub fn is_behind(&self) -> bool {
        self.is_behind
    }

    /// Writes what there is to a new file, and trusts that one.
    fn write_anew(&mut self) -> io::Result<()> {
        let mut bytes = self.folder.read(NAME)?;
        let durable = usize::try_from(self.durable).unwrap_or(usize::MAX);
        bytes.truncate(durable);
        bytes.extend(&self.not_durable);
        let written = write_new(&mut self.folder, &bytes);
        if written.is_err() {
            let _ = self.folder.remove(BESIDE);
        }
        self.take_up(written?);
        Ok(())
    }

    /// Goes on with a new file that has the journal's name.
    fn take_up(&mut self, (file, end, room): (F::File, u64, u64)) {
        (self.file, self.end, self.room, self.durable) = (file, end, room, end);
        self.not_durable.clear();
        (self.is_torn, self.is_distrusted) = (false, false);
        // An executor that continued with the old file would write what is never read: so if the name cannot be made durable, that
        // is for the next append that must be.
        self.unsynced_name = self.folder.sync().is_err();
    }

    fn write_frame(&mut self, frame: &[u8], durable: bool) -> io::Result<()> {
        self.make_room(self.end + frame.len() as u64)?;
        self.is_torn = true;
        self.file.write_at(self.end, frame)?;
        if durable {
            if self.unsynced_name {
                persist_names(&mut self.folder, BESIDE)?;
                self.unsynced_name = false;
            }
            self.file.sync().inspect_err(|_| self.is_distrusted = true)?;
        }
        self.is_torn = false;
        Ok(())
    }

    /// Sees to it that the file has room up to `end`, and to more than that if the disk has it.
    fn make_room(&mut self, end: u64) -> io::Result<()> {
        if self.is_torn {
            // Cuts what a torn or failed write left behind the last whole frame.
            self.file.set_len(self.end)?;
            self.room = self.end;
            self.is_torn = false;
        }
        if end + AHEAD / 2 <= self.room {
            return Ok(());
        }
        reserve(&mut self.file, &mut self.room, end, end + AHEAD)
    }

    /// Replaces the contents by these records, atomically. After an error the journal is as it was.
    pub fn compact(&mut self, records: &[Record]) -> Result<(), JournalError> {
        let bytes = whole(&self.header, records);
        let written = write_new(&mut self.folder, &bytes);
        let written = written.map_err(|error| {
            // Half of it would only take the room that is missing.
            let _ = self.folder.remove(BESIDE);
            JournalError::Io { path: self.folder.path_of(NAME), error }
        })?;
        self.take_up(written);
        self.written = hasher_of(&bytes);
        Ok(())
    }

    /// What the file has to begin with, until the next compaction.
    pub(super) fn written(&self) -> Written {
        Written { len: self.end, checksum: self.written.finalize() }
    }

    fn create(mut folder: F, header: Header, records: &[Record]) -> Result<Self, JournalError> {
        let bytes = whole(&header, records);
        let written =
            write_new(&mut folder, &bytes).and_then(|written| folder.sync().map(|()| written));
        let (file, end, room) =
            written.map_err(|error| JournalError::Io { path: folder.path_of(NAME), error })?;
        Ok(Self {
            folder,
            file,
            end,
            room,
            is_torn: false,
            durable: end,
            not_durable: Vec::new(),
            is_distrusted: false,
            unsynced_name: false,
            is_behind: false,
            header,
            written: hasher_of(&bytes),
        })
    }
}

/// The bytes that were written to a journal.
#[derive(Clone, Copy, Debug)]
pub(super) struct Written {
    len: u64,
    checksum: blake3::Hash,
}

impl Written {
    /// Whether the journal in a folder still has them. It may have grown meanwhile.
    pub(super) fn is_in(self, folder: &Path) -> bool {
        let read = || {
            let file = File::open(folder.join(NAME))?;
            // If this fails, the read only proves less.
            let _ = fadvise(&file, 0, None, Advice::DontNeed);
            let (mut rest, mut hasher) =
                (BufReader::new(file.take(self.len)), blake3::Hasher::new());
            while let part @ [_, ..] = rest.fill_buf()? {
                let len = part.len();
                hasher.update(part);
                rest.consume(len);
            }
            io::Result::Ok(hasher.finalize())
        };
        read().is_ok_and(|checksum| checksum == self.checksum)
    }
}

fn hasher_of(bytes: &[u8]) -> blake3::Hasher {
    let mut hasher = blake3::Hasher::new();
    hasher.update(bytes);
    hasher
}

/// The bytes of a journal with these records.
fn whole(header: &Header, records: &[Record]) -> Vec<u8> {
    let mut bytes = MAGIC.to_vec();
    bytes.extend(frame(header, 0));
    if !records.is_empty() {
        bytes.extend(frame(&records.to_vec(), 0));
    }
    bytes
}

/// Writes a whole journal, and replaces the existing one; durably once the folder
/// is synced. Returns where its last frame ends, and up to where there is room.
fn write_new<F: Folder>(folder: &mut F, bytes: &[u8]) -> io::Result<(F::File, u64, u64)> {
    let mut file = folder.create(BESIDE)?;
    file.write_at(0, bytes)?;
    let end = bytes.len() as u64;
    let mut room = end;
    reserve(&mut file, &mut room, end + AHEAD / 4, end + AHEAD)?;
    file.sync()?;
    folder.rename(BESIDE, NAME)?;
    Ok((file, end, room))
}

struct Contents {
    header: Option<Header>,
    records: Vec<Record>,
    /// Bytes up to the end of the last whole frame.
    whole: u64,
}

fn parse(path: &Path, bytes: &[u8]) -> Result<Contents, JournalError> {
    if !bytes.starts_with(&MAGIC) {
        return Err(JournalError::Foreign { path: path.to_owned() });
    }
    let damaged =
        |offset: usize| JournalError::Damaged { path: path.to_owned(), offset: offset as u64 };
    let mut contents = Contents { header: None, records: Vec::new(), whole: 0 };
    let mut at = MAGIC.len();
    contents.whole = at as u64;
    while at < bytes.len() {
        let Some(payload) = frame_at(bytes, at) else {
            // Only what was not durable may be torn; a whole frame behind it knows.
            return if was_durable(bytes, at) { Err(damaged(at)) } else { Ok(contents) };
        };
        let payload = payload.1;
        if contents.header.is_none() {
            contents.header = Some(codec::decode(payload).map_err(|_| damaged(at))?);
        } else {
            let batch: Vec<Record> = codec::decode(payload).map_err(|_| damaged(at))?;
            contents.records.extend(batch);
        }
        at += FRAME_HEADER + payload.len();
        contents.whole = at as u64;
    }
    Ok(contents)
}

/// The frame at `at`, if one is there and checks: how much was durable before it, and its payload.
fn frame_at(bytes: &[u8], at: usize) -> Option<(u64, &[u8])> {
    let header = bytes.get(at..at + FRAME_HEADER)?;
    let length = u32::from_le_bytes(header.get(..4)?.try_into().ok()?) as usize;
    let durable = u64::from_le_bytes(header.get(4..12)?.try_into().ok()?);
    let payload = bytes.get(at + FRAME_HEADER..)?.get(..length)?;
    let checks = length > 0 && header.get(12..)? == checksum(durable, payload);
    checks.then_some((durable, payload))
}

/// Whether a frame that checks, anywhere behind a damaged one, says that the damaged one was durable.
/// Eight bytes of checksum make a chance hit impossible for practical purposes; lengths that lead past
/// the end are skipped without hashing, so this is quick.
fn was_durable(bytes: &[u8], damaged: usize) -> bool {
    // No frame begins in the room behind all of them.
    let last = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0);
    let behind = (damaged + 1..=last).filter_map(|at| frame_at(bytes, at));
    behind.map(|(durable, _)| durable).any(|durable| durable > damaged as u64)
}

fn frame<T: Encode>(value: &T, durable: u64) -> Vec<u8> {
    let payload = codec::encode(value);
    let length = u32::try_from(payload.len()).unwrap_or_else(|_| unreachable!("batches are small"));
    let mut bytes = length.to_le_bytes().to_vec();
    bytes.extend(durable.to_le_bytes());
    bytes.extend(checksum(durable, &payload));
    bytes.extend(payload);
    bytes
}

fn checksum(durable: u64, payload: &[u8]) -> [u8; 8] {
    let mut hasher = blake3::Hasher::new();
    let hash = hasher.update(&durable.to_le_bytes()).update(payload).finalize();
    let mut short = [0; 8];
    short.copy_from_slice(&hash.as_bytes()[..8]);
    short
}
