//! The write-ahead log: [segments](super::segment) of records, each record one write and one sync.
//!
//! Zeros are written ahead in steps, so that a record's sync need not wait for the file system to note a new length.
//!
//! The bytes that are read back may be in the system's cache only, written by a process that died
//! before it could sync, or whose sync failed. A member acts on what it finds, so the newest
//! segment is written again and synced first. The older ones were durable before a newer one was
//! begun.

use std::collections::VecDeque;
use std::path::PathBuf;

use super::extent::Extent;
use super::folder::{Folder, FolderFile, persist_content, persist_names, reserve};
use super::identity::list;
use super::replay::Replay;
use super::segment::{
    Expected, Found, Head, PREFIX, Scan, damage, has_zero_sector, record_bytes, scan_segment,
    segment_header, segment_name,
};
use super::{StoreError, TornTail};

/// Sizes of a log. They may differ from run to run.
#[derive(Clone, Copy, Debug)]
pub struct LogSizes {
    /// A new segment is begun when one has reached this many bytes.
    pub segment_bytes: u64,
    /// Zeros are written ahead in steps of this many bytes.
    pub grow_bytes: u64,
}

impl Default for LogSizes {
    fn default() -> Self {
        // A segment is read into memory as a whole.
        LogSizes { segment_bytes: 4 << 20, grow_bytes: 1 << 20 }
    }
}

const TEMPORARY: &str = "log.new";

/// The open log of one folder.
#[derive(Debug)]
pub(super) struct Wal<F: Folder> {
    salt: u32,
    sizes: LogSizes,
    /// Segments that are full, oldest first.
    sealed: VecDeque<Sealed>,
    active: Active<F::File>,
    /// Sequence number of the next record.
    next_seq: u64,
    /// What the file `extent` says.
    noted: Option<Extent>,
}

#[derive(Debug)]
struct Sealed {
    number: u64,
    /// Highest index of an entry in it; 0 for none.
    last_index: u64,
}

#[derive(Debug)]
struct Active<File> {
    file: File,
    number: u64,
    last_index: u64,
    /// The place for the next record, in bytes from the start of the file.
    offset: u64,
    /// End of the space that is allocated and zeroed.
    allocated: u64,
}

/// A log as it was read.
pub(super) struct Scanned {
    sealed: VecDeque<Sealed>,
    newest: u64,
    scan: Scan,
    extent: Option<Extent>,
    /// Its oldest segment.
    pub(super) first: PathBuf,
    /// Highest index of an entry in the segments that are gone; 0 for none.
    pub(super) gone_through: u64,
}

/// The numbers of a folder's segments, in ascending order.
pub(super) fn segments<F: Folder>(folder: &F) -> Result<Vec<u64>, StoreError> {
    let mut numbers = Vec::new();
    for name in list(folder)? {
        if let Some(number) = name.strip_prefix(PREFIX) {
            let damaged = |_| damage(folder, &name, 0, "not a segment number in its name");
            numbers.push(number.parse::<u64>().map_err(damaged)?);
        }
    }
    numbers.sort_unstable();
    Ok(numbers)
}

impl Scanned {
    /// Reads all records back in order, giving each to `visit`, which says the highest entry
    /// index in it (0 for none). `None` if the folder has no log yet.
    pub(super) fn read<F: Folder>(
        folder: &F,
        salt: u32,
        mut visit: impl FnMut(Found<'_>) -> Result<u64, StoreError>,
    ) -> Result<Option<Self>, StoreError> {
        let (numbers, extent) = (segments(folder)?, Extent::read(folder, salt));
        if let Some(extent) = extent.filter(|extent| numbers.last() < Some(&extent.segment)) {
            return Err(damage(folder, &segment_name(extent.segment), 0, "the segment is missing"));
        }
        let Some((&newest, older)) = numbers.split_last() else {
            return Ok(None);
        };

        let mut sealed = VecDeque::new();
        let mut expected = None;
        let mut gone_through = None;
        for &number in older {
            let scan = scan_segment(folder, number, salt, expected, false, &mut visit)?;
            gone_through.get_or_insert(scan.older_index);
            sealed.push_back(Sealed { number, last_index: scan.last_index });
            expected = Some(Expected { number: number + 1, seq: scan.next_seq });
        }
        let scan = scan_segment(folder, newest, salt, expected, true, &mut visit)?;
        if scan.is_cut(newest, extent) {
            let what = "the segment is shorter than it was";
            return Err(damage(folder, &segment_name(newest), scan.bytes.len(), what));
        }
        Ok(Some(Self {
            first: folder.path_of(&segment_name(numbers[0])),
            gone_through: gone_through.unwrap_or(scan.older_index),
            sealed,
            newest,
            scan,
            extent,
        }))
    }

    fn oldest(&self) -> u64 {
        self.sealed.front().map_or(self.newest, |oldest| oldest.number)
    }

    /// The half-written record at the end, if a crash left one.
    pub(super) fn torn<F: Folder>(&self, folder: &F) -> Option<TornTail> {
        let file = folder.path_of(&segment_name(self.newest));
        self.scan.torn.then_some(TornTail { file, offset: self.scan.end })
    }
}

impl<F: Folder> Wal<F> {
    /// Continues a log behind its last whole record.
    pub(super) fn resume(
        folder: &mut F,
        salt: u32,
        sizes: LogSizes,
        Scanned { sealed, newest, scan, extent, .. }: Scanned,
    ) -> Result<Self, StoreError> {
        if list(folder)?.iter().any(|name| name == TEMPORARY) {
            // A segment that was never put in place.
            remove(folder, TEMPORARY)?;
        }
        let name = segment_name(newest);
        let mut file = folder
            .open(&name)
            .map_err(|source| StoreError::io("open", folder.path_of(&name), source))?;
        // What is torn is gone for good before anything is written behind it.
        let allocated = if scan.torn { scan.end } else { scan.bytes.len() as u64 };
        let noted = extent.filter(|extent| extent.segment < newest || extent.len <= allocated);
        if noted != extent {
            Extent::remove(folder)?;
        }
        persist_content(&mut file, &scan.bytes[..scan.end as usize], allocated)
            .and_then(|()| persist_names(folder, TEMPORARY))
            .map_err(|source| StoreError::io("write", folder.path_of(&name), source))?;
        let active = Active {
            file,
            number: newest,
            last_index: scan.last_index,
            offset: scan.end,
            allocated,
        };
        let mut wal = Wal { salt, sizes, sealed, active, next_seq: scan.next_seq, noted };
        wal.note_extent(folder)?;
        Ok(wal)
    }

    /// Replaces whatever log a folder has by one record. `last_index` is the highest index of an entry in it.
    pub(super) fn replace(
        folder: &mut F,
        salt: u32,
        sizes: LogSizes,
        record: &[u8],
        last_index: u64,
    ) -> Result<Self, StoreError> {
        let mut old = list(folder)?;
        old.retain(|name| name.starts_with(PREFIX));
        let numbers = old.iter().filter_map(|name| name[PREFIX.len()..].parse::<u64>().ok());
        let newest = numbers.chain(Extent::read(folder, salt).map(|extent| extent.segment)).max();
        // The gap in the numbers keeps the old segments from being read with the new one, if a crash leaves them.
        let head = Head { number: newest.unwrap_or(0).saturating_add(2), seq: 1, older_index: 0 };
        let active = Active { last_index, ..begin_segment(folder, salt, sizes, head, record)? };
        let mut wal =
            Wal { salt, sizes, sealed: VecDeque::new(), active, next_seq: 2, noted: None };
        old.iter().try_for_each(|name| remove(folder, name))?;
        folder.sync().map_err(|source| StoreError::io("sync", folder.path().to_owned(), source))?;
        wal.note_extent(folder)?;
        Ok(wal)
    }

    /// Checks that the log, as it was just read, begins and ends where this process has left it. Brings `extent` up to date.
    pub(super) fn compare(
        &mut self,
        folder: &mut F,
        read: Option<Scanned>,
    ) -> Result<(), StoreError> {
        let end = (self.active.number, self.next_seq, false);
        let Some(read) = read.filter(|it| (it.newest, it.scan.next_seq, it.scan.torn) == end)
        else {
            let (name, offset) = (segment_name(self.active.number), self.active.offset as usize);
            return Err(damage(folder, &name, offset, "the log does not end as it was written"));
        };
        if let Some(oldest) = self.sealed.front().filter(|oldest| read.oldest() > oldest.number) {
            return Err(damage(folder, &segment_name(oldest.number), 0, "the segment is missing"));
        }
        self.noted = read.extent;
        // A file that has lost some of its zeros grows again.
        self.active.allocated = self.active.allocated.min(read.scan.bytes.len() as u64);
        self.note_extent(folder)
    }

    /// Records how far the log reaches, if that has changed. On a full disk, the smaller claim stays.
    fn note_extent(&mut self, folder: &mut F) -> Result<(), StoreError> {
        let extent = Extent { segment: self.active.number, len: self.active.allocated };
        if self.noted != Some(extent) {
            match extent.write(folder, self.salt) {
                Ok(()) => self.noted = Some(extent),
                Err(error) if error.is_full() => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Begins the log of a new folder.
    pub(super) fn create(
        folder: &mut F,
        salt: u32,
        sizes: LogSizes,
        checkpoint: &[u8],
    ) -> Result<Self, StoreError> {
        let first = Head { number: 1, seq: 1, older_index: 0 };
        let active = begin_segment(folder, salt, sizes, first, checkpoint)?;
        Ok(Wal { salt, sizes, sealed: VecDeque::new(), active, next_seq: 2, noted: None })
    }

    /// Whether the next record should begin a new segment.
    pub(super) fn is_segment_full(&self) -> bool {
        self.active.offset >= self.sizes.segment_bytes
    }

    /// Begins a new segment with `checkpoint`: a record of everything in force.
    pub(super) fn rotate(&mut self, folder: &mut F, checkpoint: &[u8]) -> Result<(), StoreError> {
        let sealed = self.sealed.iter().map(|sealed| sealed.last_index);
        let head = Head {
            number: self.active.number + 1,
            seq: self.next_seq,
            older_index: sealed.fold(self.active.last_index, u64::max),
        };
        let next = begin_segment(folder, self.salt, self.sizes, head, checkpoint)?;
        let full = std::mem::replace(&mut self.active, next);
        self.sealed.push_back(Sealed { number: full.number, last_index: full.last_index });
        self.next_seq += 1;
        Ok(())
    }

    /// Appends one record and makes it durable. `last_index` is the highest index of an entry
    /// in it (0 for none).
    pub(super) fn append(
        &mut self,
        folder: &mut F,
        payload: &[u8],
        last_index: u64,
    ) -> Result<(), StoreError> {
        let mut records = vec![record_bytes(self.salt, self.next_seq, payload)];
        if has_zero_sector(&records[0], self.active.offset as usize) {
            records.push(record_bytes(self.salt, self.next_seq + 1, &Replay::nothing()));
        }
        let active = &mut self.active;
        let end = active.write(&records, self.sizes).map_err(|source| {
            StoreError::io("write", folder.path_of(&segment_name(active.number)), source)
        })?;
        active.offset = end;
        active.last_index = active.last_index.max(last_index);
        self.next_seq += records.len() as u64;
        self.note_extent(folder)
    }

    /// Removes the segments that hold nothing after `index`.
    pub(super) fn drop_through(&mut self, folder: &mut F, index: u64) -> Result<(), StoreError> {
        while let Some(oldest) = self.sealed.front().filter(|oldest| oldest.last_index <= index) {
            let name = segment_name(oldest.number);
            match folder.remove(&name) {
                // An earlier attempt may have failed after this step.
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                    return Err(StoreError::io("remove", folder.path_of(&name), error));
                }
                _ => {}
            }
            // One after the other, also after a crash: a gap would look like damage.
            folder
                .sync()
                .map_err(|source| StoreError::io("sync", folder.path().to_owned(), source))?;
            self.sealed.pop_front();
        }
        Ok(())
    }
}

impl<File: FolderFile> Active<File> {
    /// Writes records behind the last one, each durable before the next. Returns where they end.
    fn write(&mut self, records: &[Vec<u8>], sizes: LogSizes) -> std::io::Result<u64> {
        let mut offset = self.offset;
        for record in records {
            let end = offset + record.len() as u64;
            grow(&mut self.file, &mut self.allocated, end, sizes)?;
            self.file.write_at(offset, record)?;
            self.file.sync()?;
            offset = end;
        }
        Ok(offset)
    }
}

fn remove<F: Folder>(folder: &mut F, name: &str) -> Result<(), StoreError> {
    folder.remove(name).map_err(|source| StoreError::io("remove", folder.path_of(name), source))
}

/// Extends the file with zeros until `end` fits, and by more if the disk has it. If there is no
/// room, it is as before.
fn grow<File: FolderFile>(
    file: &mut File,
    allocated: &mut u64,
    end: u64,
    sizes: LogSizes,
) -> std::io::Result<()> {
    if end <= *allocated {
        return Ok(());
    }
    let target = end.next_multiple_of(sizes.grow_bytes.max(1));
    reserve(file, allocated, end, target)
}

/// Writes a segment with its first record under a temporary name, then puts it in place.
fn begin_segment<F: Folder>(
    folder: &mut F,
    salt: u32,
    sizes: LogSizes,
    head: Head,
    checkpoint: &[u8],
) -> Result<Active<F::File>, StoreError> {
    let name = segment_name(head.number);
    let mut bytes = segment_header(salt, head);
    bytes.extend_from_slice(&record_bytes(salt, head.seq, checkpoint));
    let offset = bytes.len() as u64;
    let mut attempt = || {
        let mut file = folder.create(TEMPORARY)?;
        let mut allocated = 0;
        grow(&mut file, &mut allocated, offset, sizes)?;
        file.write_at(0, &bytes)?;
        file.sync()?;
        folder.rename(TEMPORARY, &name)?;
        folder.sync()?;
        Ok((file, allocated))
    };
    match attempt() {
        Ok((file, allocated)) => {
            Ok(Active { file, number: head.number, last_index: 0, offset, allocated })
        }
        Err(source) => {
            let _ = folder.remove(TEMPORARY);
            Err(StoreError::io("write", folder.path_of(&name), source))
        }
    }
}
