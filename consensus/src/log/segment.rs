//! The format of the log's segments, and the reading of one.
//!
//! A segment is a file `log-N`: a header, then records back to back, then zeros up to its end. It begins with a record
//! that repeats what is in force, so older segments can go as soon as nothing of their entries is needed. Its header says
//! up to which entry they are, so that segments that went too early are missed.
//!
//! What does a record that does not check out mean? A write is synced before the next one begins,
//! so only the last record can be half-written, and the half that is missing was never
//! acknowledged: cut it. [`classify`] tells that case from damage: behind damage there is a later
//! record, or the bytes are all there and wrong. A disk writes sectors whole, and a sector that was
//! not written is still zero. So a record of which a sector is all zeros, as its last byte may be,
//! is not acknowledged before an empty record follows it.

use std::path::PathBuf;

use super::StoreError;
use super::extent::Extent;
use super::folder::Folder;

/// The unit that a disk writes whole or not at all.
const SECTOR_BYTES: usize = 512;

pub(super) const PREFIX: &str = "log-";

const SEGMENT_MAGIC: &[u8; 8] = b"LSLOG\x00\x00\x01";
const SEGMENT_HEADER: usize = 8 + 4 + 4 + 8 + 8 + 8 + 4;
/// The format of segments and of the records in them.
const SEGMENT_FORMAT: u32 = 1;

/// Begins each record. The last byte is the format.
const RECORD_MAGIC: [u8; 4] = *b"LSr\x01";
const RECORD_HEADER: usize = 4 + 4 + 8 + 4 + 4;

/// A record as it was read, with its place for messages.
pub(super) struct Found<'a> {
    pub(super) payload: &'a [u8],
    pub(super) file: PathBuf,
    pub(super) offset: u64,
}

pub(super) fn segment_name(number: u64) -> String {
    format!("{PREFIX}{number:020}")
}

pub(super) fn damage<F: Folder>(folder: &F, name: &str, offset: usize, what: &str) -> StoreError {
    let (file, offset) = (folder.path_of(name), offset as u64);
    StoreError::Damaged { file, offset, what: what.to_owned() }
}

/// The content of a segment's header.
#[derive(Clone, Copy)]
pub(super) struct Head {
    pub(super) number: u64,
    /// Sequence number of the first record.
    pub(super) seq: u64,
    /// Highest index of an entry in the segments before it; 0 for none.
    pub(super) older_index: u64,
}

pub(super) fn segment_header(salt: u32, head: Head) -> Vec<u8> {
    let mut header = Vec::with_capacity(SEGMENT_HEADER);
    header.extend_from_slice(SEGMENT_MAGIC);
    header.extend_from_slice(&SEGMENT_FORMAT.to_le_bytes());
    header.extend_from_slice(&salt.to_le_bytes());
    for field in [head.number, head.seq, head.older_index] {
        header.extend_from_slice(&field.to_le_bytes());
    }
    let sum = crc32fast::hash(&header);
    header.extend_from_slice(&sum.to_le_bytes());
    header
}

pub(super) fn record_bytes(salt: u32, seq: u64, payload: &[u8]) -> Vec<u8> {
    let mut record = Vec::with_capacity(RECORD_HEADER + payload.len());
    record.extend_from_slice(&RECORD_MAGIC);
    // Batches are bounded far below 4 GiB by the limits on commands and on what may wait.
    let len = u32::try_from(payload.len()).expect("a record is shorter than 4 GiB");
    record.extend_from_slice(&len.to_le_bytes());
    record.extend_from_slice(&seq.to_le_bytes());
    record.extend_from_slice(&crc32fast::hash(payload).to_le_bytes());
    let sum = header_sum(salt, &record);
    record.extend_from_slice(&sum.to_le_bytes());
    record.extend_from_slice(payload);
    record
}

fn header_sum(salt: u32, header: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(salt);
    hasher.update(header);
    hasher.finalize()
}

#[derive(Clone, Copy)]
struct RecordHeader {
    len: usize,
    seq: u64,
    payload_sum: u32,
}

/// The record header at the start of `bytes`, if a whole and valid one is there.
fn parse_record_header(salt: u32, bytes: &[u8]) -> Option<RecordHeader> {
    let header: &[u8; RECORD_HEADER] = bytes.first_chunk()?;
    let u32_at = |at: usize| {
        u32::from_le_bytes([header[at], header[at + 1], header[at + 2], header[at + 3]])
    };
    if record_format(salt, bytes) != Some(RECORD_MAGIC[3]) {
        return None;
    }
    let seq = u64::from(u32_at(8)) | u64::from(u32_at(12)) << 32;
    Some(RecordHeader { len: u32_at(4) as usize, seq, payload_sum: u32_at(16) })
}

/// The format of the record whose header is at the start of `bytes`, if the header checks out. All
/// formats keep magic and sum where they are, so that a program can tell another format from
/// damage.
fn record_format(salt: u32, bytes: &[u8]) -> Option<u8> {
    let header: &[u8; RECORD_HEADER] = bytes.first_chunk()?;
    let (body, sum) = header.split_last_chunk::<4>()?;
    let is_record = header[..3] == RECORD_MAGIC[..3];
    (is_record && u32::from_le_bytes(*sum) == header_sum(salt, body)).then_some(header[3])
}

fn other_format(path: PathBuf, found: u32) -> StoreError {
    let supported = SEGMENT_FORMAT;
    if found > supported {
        return StoreError::Newer { path, found, supported };
    }
    StoreError::Older { path, found, supported }
}

pub(super) struct Expected {
    pub(super) number: u64,
    pub(super) seq: u64,
}

pub(super) struct Scan {
    /// Highest index of an entry in the segments before it, from its header.
    pub(super) older_index: u64,
    pub(super) last_index: u64,
    pub(super) next_seq: u64,
    /// The whole file, as it was read.
    pub(super) bytes: Vec<u8>,
    /// End of the last good record.
    pub(super) end: u64,
    /// Whether a half-written record follows.
    pub(super) torn: bool,
}

/// Reads one segment. `expected` is what must follow the segment before it, if there is one.
pub(super) fn scan_segment<F: Folder>(
    folder: &F,
    number: u64,
    salt: u32,
    expected: Option<Expected>,
    is_newest: bool,
    visit: &mut impl FnMut(Found<'_>) -> Result<u64, StoreError>,
) -> Result<Scan, StoreError> {
    let name = segment_name(number);
    let damaged = |offset: usize, what: &str| Err(damage(folder, &name, offset, what));
    let bytes = folder
        .read(&name)
        .map_err(|source| StoreError::io("read", folder.path_of(&name), source))?;

    let other_format = |found| Err(other_format(folder.path_of(&name), found));
    let Some(header) = bytes.first_chunk::<SEGMENT_HEADER>() else {
        return damaged(bytes.len(), "the segment is cut off in its header");
    };
    let u64_at = |at: usize| {
        let bytes = header[at..].first_chunk().copied();
        u64::from_le_bytes(bytes.expect("both numbers are within the header"))
    };
    let head = Head { number, seq: u64_at(24), older_index: u64_at(32) };
    let sound = segment_header(salt, head);
    let format = u32::from_le_bytes([header[8], header[9], header[10], header[11]]);
    // If the checksum is that of this format, only the format's number is damaged.
    if &header[..8] == SEGMENT_MAGIC && format > SEGMENT_FORMAT && header[12..] != sound[12..] {
        return other_format(format);
    }
    // A segment is put in place only when its beginning is durable, so here nothing can be torn.
    if header[..] != sound[..] {
        return damaged(0, "the segment header does not check out");
    }
    if let Some(expected) = expected {
        if number != expected.number {
            return damaged(0, &format!("segment {} before it is missing", expected.number));
        }
        if head.seq != expected.seq {
            let what = format!("it begins with record {}, not {}", head.seq, expected.seq);
            return damaged(0, &what);
        }
    }

    let (mut at, mut seq) = (SEGMENT_HEADER, head.seq);
    let mut last_index = 0;
    let torn = loop {
        let rest = &bytes[at..];
        let header = parse_record_header(salt, rest).filter(|header| header.seq == seq);
        let payload = header.and_then(|header| {
            rest.get(RECORD_HEADER..RECORD_HEADER + header.len)
                .filter(|payload| crc32fast::hash(payload) == header.payload_sum)
        });
        match payload {
            Some(payload) => {
                let (file, offset) = (folder.path_of(&name), at as u64);
                last_index = last_index.max(visit(Found { payload, file, offset })?);
                at += RECORD_HEADER + payload.len();
                seq += 1;
            }
            None => match classify(salt, &bytes, at, seq, header) {
                Tail::OtherFormat(found) => return other_format(found),
                Tail::Clean | Tail::Torn if at == SEGMENT_HEADER => {
                    return damaged(at, "the segment's first record is missing");
                }
                Tail::Clean => break false,
                Tail::Torn if is_newest => break true,
                Tail::Torn => {
                    return damaged(at, "a record is incomplete, and newer segments follow");
                }
                Tail::Damaged(what) => return damaged(at, &what),
            },
        }
    };
    Ok(Scan {
        older_index: head.older_index,
        last_index,
        next_seq: seq,
        bytes,
        end: at as u64,
        torn,
    })
}

impl Scan {
    /// Whether this newest segment may have lost records at its end.
    pub(super) fn is_cut(&self, number: u64, extent: Option<Extent>) -> bool {
        is_cut(&self.bytes, self.end as usize, self.torn, number, extent)
    }
}

/// Whether the newest segment is shorter than it was, and lacks the zeros which prove that no record followed `end`.
fn is_cut(bytes: &[u8], end: usize, is_torn: bool, number: u64, extent: Option<Extent>) -> bool {
    let was_longer = |extent: Extent| extent.segment == number && (bytes.len() as u64) < extent.len;
    extent.is_some_and(was_longer) && (is_torn || bytes.len() < end + RECORD_HEADER)
}

/// A record that checks out, wherever it stands.
pub(super) struct Record<'a> {
    pub(super) seq: u64,
    pub(super) payload: &'a [u8],
    /// The offset behind it.
    end: usize,
}

/// All records of a segment that check out, whatever is between them.
pub(super) fn sound_records(salt: u32, bytes: &[u8]) -> Vec<Record<'_>> {
    let (mut records, mut at) = (Vec::new(), 0);
    while at < bytes.len() {
        let record = parse_record_header(salt, &bytes[at..]).and_then(|header| {
            let end = at + RECORD_HEADER + header.len;
            let payload = bytes.get(at + RECORD_HEADER..end)?;
            let is_sound = crc32fast::hash(payload) == header.payload_sum;
            is_sound.then_some(Record { seq: header.seq, payload, end })
        });
        at = record.as_ref().map_or(at + 1, |record| record.end);
        records.extend(record);
    }
    records
}

impl Record<'_> {
    /// Whether nothing was acknowledged after this record of the newest segment.
    pub(super) fn is_last(
        &self,
        salt: u32,
        bytes: &[u8],
        number: u64,
        extent: Option<Extent>,
    ) -> bool {
        let seq = self.seq + 1;
        let header = parse_record_header(salt, &bytes[self.end..]).filter(|it| it.seq == seq);
        let is_torn = match classify(salt, bytes, self.end, seq, header) {
            Tail::Clean => false,
            Tail::Torn => true,
            Tail::OtherFormat(_) | Tail::Damaged(_) => return false,
        };
        !is_cut(bytes, self.end, is_torn, number, extent)
    }
}

enum Tail {
    /// Nothing was ever written there.
    Clean,
    /// The last write did not get to its end.
    Torn,
    /// A good record, in another format than this program's.
    OtherFormat(u32),
    /// Something else, described.
    Damaged(String),
}

/// Why is there no good record number `seq` at `at`? `header` is its header if that is good.
fn classify(salt: u32, bytes: &[u8], at: usize, seq: u64, header: Option<RecordHeader>) -> Tail {
    let rest = &bytes[at..];
    let Some(first_nonzero) = rest.iter().position(|&byte| byte != 0) else {
        return Tail::Clean;
    };
    if let Some(format) = record_format(salt, rest).filter(|format| *format != RECORD_MAGIC[3]) {
        return Tail::OtherFormat(format.into());
    }

    let mut search = first_nonzero + usize::from(first_nonzero == 0);
    while let Some(found) = rest[search..].windows(4).position(|window| window == RECORD_MAGIC) {
        search += found;
        if let Some(later) = parse_record_header(salt, &rest[search..]).filter(|h| h.seq > seq) {
            return Tail::Damaged(format!(
                "record {seq} does not check out, and record {} follows at byte {}",
                later.seq,
                at + search
            ));
        }
        search += 1;
    }

    let written = RECORD_HEADER + header.map_or(0, |header| header.len);
    // Without a header the length is not known, but the sector in which the header ends was written
    // whole.
    let sector_end = (at + written).next_multiple_of(SECTOR_BYTES) - at;
    let seen = if header.is_some() { written } else { sector_end.min(rest.len()) };
    if rest.len() < written || has_zero_sector(&rest[..seen], at) {
        return Tail::Torn;
    }
    Tail::Damaged(match header {
        Some(_) => {
            format!("the checksum of record {seq} does not match, and all of it was written")
        }
        None => format!("the header of record {seq} does not check out"),
    })
}

/// Whether the part of `record` in any one sector is all zeros. `offset` is its place in the file.
pub(super) fn has_zero_sector(record: &[u8], offset: usize) -> bool {
    let first = (SECTOR_BYTES - offset % SECTOR_BYTES).min(record.len());
    let (first, others) = record.split_at(first);
    let is_zero = |part: &[u8]| part.iter().all(|&byte| byte == 0);
    is_zero(first) || others.chunks(SECTOR_BYTES).any(is_zero)
}
