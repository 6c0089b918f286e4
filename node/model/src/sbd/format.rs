//! The layout of a disk: a header, followed by pairs of a slot and its mailbox. Each of them is one sector.

use std::io;
use std::ops::Range;

const MAGIC: &[u8] = b"SBD_SBD_";
const VERSION: u8 = 2;
/// The first minor version with a UUID.
const MINOR_VERSION: u8 = 1;
const SLOTS: u8 = 255;
/// Number of sectors that the layout takes.
const SECTORS: usize = 1 + 2 * SLOTS as usize;
/// Upper limit for the timeouts of a header, in seconds.
const MAX_TIMEOUT_S: u32 = 3_600;

// Places in the header. Its numbers have 32 bits, and are big-endian.
const VERSION_AT: usize = 8;
const SLOTS_AT: usize = 9;
const SECTOR_SIZE_AT: usize = 12;
const WATCHDOG_AT: usize = 16;
const ALLOCATE_AT: usize = 20;
const LOOP_AT: usize = 24;
const MSGWAIT_AT: usize = 28;
const MINOR_VERSION_AT: usize = 32;
const UUID_AT: Range<usize> = 33..49;
/// The place of the name in a slot or mailbox. Their first byte is a flag or the message.
const NAME_AT: Range<usize> = 1..64;

/// Storage without a cache. Calls may hang for minutes.
pub trait Sectors {
    /// The size of a sector in bytes; 512 at least.
    fn sector_size(&self) -> usize;

    /// Reads exactly `count` sectors.
    fn read(&self, first: usize, count: usize) -> io::Result<Vec<u8>>;

    /// Writes whole sectors.
    fn write(&mut self, first: usize, bytes: &[u8]) -> io::Result<()>;
}

/// Why a disk cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum DiskError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("it has no SBD header")]
    NoHeader,
    #[error("its SBD header has an unsupported {0}")]
    Unsupported(&'static str),
    #[error("all of its slots are in use")]
    Full,
    #[error("the name '{0}' does not fit into a slot: set a shorter one in pcmk_host_map")]
    BadName(String),
    #[error("it did not keep what was written")]
    NotKept,
    #[error("the target does not watch it")]
    NotWatched,
    #[error("the message was erased or replaced")]
    Erased,
}

/// The identity and the timeouts of a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    pub uuid: [u8; 16],
    /// The timeout for the nodes' watchdogs, in seconds.
    pub watchdog_s: u32,
    /// Minimum time that the sender of a message waits, in seconds.
    pub msgwait_s: u32,
}

/// A message to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Message {
    Clear = 0,
    Test = 1,
    Reset = 2,
    Off = 3,
    Exit = 4,
    Crashdump = 5,
    Unknown = 255,
}

impl Message {
    fn from_byte(byte: u8) -> Self {
        let known = [Self::Clear, Self::Test, Self::Reset, Self::Off, Self::Exit, Self::Crashdump];
        known.into_iter().find(|message| *message as u8 == byte).unwrap_or(Self::Unknown)
    }

    /// Whether it fences the node.
    pub fn is_pill(self) -> bool {
        matches!(self, Self::Reset | Self::Off | Self::Crashdump)
    }
}

/// The latest message to a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mailbox {
    pub message: Message,
    pub sender: String,
}

impl Mailbox {
    /// A mailbox without a message.
    pub fn empty() -> Self {
        Self { message: Message::Clear, sender: String::new() }
    }

    /// What a node leaves in place of a pill that it finds at its start. The sender may still be waiting, and has to
    /// tell this from a pill that was erased unread.
    pub(super) fn receipt() -> Self {
        Self { message: Message::Clear, sender: "(restarted)".to_owned() }
    }

    /// The mailbox as it is read back from a disk, which cuts long names.
    pub(super) fn as_stored(&self) -> Self {
        let sender: Vec<u8> = self.sender.bytes().take(NAME_AT.len()).collect();
        Self { message: self.message, sender: String::from_utf8_lossy_owned(sender) }
    }
}

/// A disk with a valid header.
#[derive(Debug)]
pub struct Disk<S> {
    sectors: S,
    header: Header,
    slots: u8,
}

impl<S: Sectors> Disk<S> {
    /// Reads the header.
    pub fn open(sectors: S) -> Result<Self, DiskError> {
        let bytes = sectors.read(0, 1)?;
        if !bytes.starts_with(MAGIC) {
            return Err(DiskError::NoHeader);
        }
        let number = |at: usize| u32::from_be_bytes(std::array::from_fn(|i| bytes[at + i]));
        let header = Header {
            uuid: std::array::from_fn(|i| bytes[UUID_AT][i]),
            watchdog_s: number(WATCHDOG_AT),
            msgwait_s: number(MSGWAIT_AT),
        };
        if bytes[VERSION_AT] != VERSION || bytes[MINOR_VERSION_AT] < MINOR_VERSION {
            return Err(DiskError::Unsupported("version"));
        }
        if number(SECTOR_SIZE_AT) as usize != sectors.sector_size() {
            return Err(DiskError::Unsupported("sector size"));
        }
        if header.watchdog_s.max(header.msgwait_s) > MAX_TIMEOUT_S {
            return Err(DiskError::Unsupported("timeout of more than an hour"));
        }
        Ok(Self { sectors, header, slots: bytes[SLOTS_AT] })
    }

    /// Whether [`Disk::create`] would overwrite nothing but zeros.
    pub fn is_blank(sectors: &S) -> io::Result<bool> {
        Ok(sectors.read(0, SECTORS)?.iter().all(|byte| *byte == 0))
    }

    /// Writes a header and empty slots.
    pub fn create(mut sectors: S, header: Header) -> Result<Self, DiskError> {
        let size = sectors.sector_size();
        let mut bytes = vec![0; SECTORS * size];
        bytes[..MAGIC.len()].copy_from_slice(MAGIC);
        bytes[VERSION_AT] = VERSION;
        bytes[SLOTS_AT] = SLOTS;
        bytes[MINOR_VERSION_AT] = MINOR_VERSION;
        bytes[UUID_AT].copy_from_slice(&header.uuid);
        for (at, number) in [
            (SECTOR_SIZE_AT, size as u32),
            (WATCHDOG_AT, header.watchdog_s),
            (MSGWAIT_AT, header.msgwait_s),
            // Only `sbd` reads these two. They have its defaults.
            (ALLOCATE_AT, 2),
            (LOOP_AT, 1),
        ] {
            bytes[at..at + 4].copy_from_slice(&number.to_be_bytes());
        }
        sectors.write(0, &bytes)?;
        Self::open(sectors)
    }

    /// The header as it was when the disk was opened.
    pub fn header(&self) -> Header {
        self.header
    }

    /// The index of the slot with this name.
    pub fn find(&self, name: &str) -> Result<Option<u8>, DiskError> {
        self.first_slot(|slot| is_slot_of(slot, name))
    }

    /// Takes the first free slot. Another node may take the same one at this moment.
    pub fn allocate(&mut self, name: &str) -> Result<(), DiskError> {
        if name.len() > NAME_AT.len() {
            return Err(DiskError::BadName(name.to_owned()));
        }
        let free = self.first_slot(|slot| slot[0] == 0)?.ok_or(DiskError::Full)?;
        let slot = self.record(1, name);
        Ok(self.sectors.write(sector_of(free), &slot)?)
    }

    /// Reads the mailbox of a slot; `None` if the slot has another name.
    pub fn mailbox(&self, index: u8, name: &str) -> Result<Option<Mailbox>, DiskError> {
        let bytes = self.sectors.read(sector_of(index), 2)?;
        let (slot, mailbox) = bytes.split_at(self.sectors.sector_size());
        Ok(is_slot_of(slot, name).then(|| Mailbox {
            message: Message::from_byte(mailbox[0]),
            sender: String::from_utf8_lossy(name_in(mailbox)).into_owned(),
        }))
    }

    /// Writes the mailbox of a slot, and reads it back.
    pub fn post(&mut self, index: u8, mailbox: &Mailbox) -> Result<(), DiskError> {
        let sector = sector_of(index) + 1;
        let bytes = self.record(mailbox.message as u8, &mailbox.sender);
        self.sectors.write(sector, &bytes)?;
        if self.sectors.read(sector, 1)? == bytes { Ok(()) } else { Err(DiskError::NotKept) }
    }

    fn first_slot(&self, is_wanted: impl Fn(&[u8]) -> bool) -> Result<Option<u8>, DiskError> {
        let table = self.sectors.read(sector_of(0), 2 * usize::from(self.slots))?;
        let mut slots = (0..self.slots).zip(table.chunks(2 * self.sectors.sector_size()));
        Ok(slots.find(|(_, slot)| is_wanted(slot)).map(|(index, _)| index))
    }

    /// The sector of a slot or mailbox. A long name is cut.
    fn record(&self, first: u8, name: &str) -> Vec<u8> {
        let mut bytes = vec![first];
        bytes.extend(name.bytes().take(NAME_AT.len()));
        bytes.resize(self.sectors.sector_size(), 0);
        bytes
    }
}

fn sector_of(slot: u8) -> usize {
    1 + 2 * usize::from(slot)
}

fn name_in(record: &[u8]) -> &[u8] {
    record[NAME_AT].split(|byte| *byte == 0).next().unwrap_or_default()
}

fn is_slot_of(slot: &[u8], name: &str) -> bool {
    slot[0] != 0 && name_in(slot).eq_ignore_ascii_case(name.as_bytes())
}
