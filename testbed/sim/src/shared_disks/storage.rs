//! Disks in memory, and the faults of each machine's path to them.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use lockstep_model::sbd::{Disk, Header, Sectors};
use serde::{Deserialize, Serialize};

use super::super::world::MachineId;

const SECTOR: usize = 512;
/// The time of an access without a fault, in virtual microseconds.
pub(super) const LATENCY_US: u64 = 2_000;

/// A fault between one machine and one disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum PathFault {
    /// Every access fails.
    Lost,
    /// Requests reach the disk when the fault ends.
    Hangs,
    /// Answers to polls take this many microseconds.
    AnswersLate(u64),
    /// Writes report success, and have no effect.
    DropsWrites,
}

#[derive(Default)]
pub(super) struct Storage {
    disks: Vec<Vec<u8>>,
    /// By machine and disk, each with the time at which it ends.
    faults: BTreeMap<(MachineId, usize), (PathFault, u64)>,
    /// Number of UUIDs so far.
    formatted: u128,
}

impl Storage {
    pub(super) fn new(count: usize) -> Self {
        let mut storage = Self { disks: vec![vec![0; 512 * SECTOR]; count], ..Self::default() };
        storage.all().for_each(|disk| storage.format(disk));
        storage
    }

    pub(super) fn all(&self) -> Range<usize> {
        0..self.disks.len()
    }

    pub(super) fn format(&mut self, disk: usize) {
        self.formatted += 1;
        let header = Header { uuid: self.formatted.to_be_bytes(), watchdog_s: 5, msgwait_s: 10 };
        Disk::create(self.access(disk, None), header).expect("memory does not fail");
    }

    pub(super) fn break_path(&mut self, path: (MachineId, usize), fault: PathFault, until: u64) {
        self.faults.insert(path, (fault, until));
    }

    pub(super) fn fault(&self, path: (MachineId, usize), now: u64) -> Option<PathFault> {
        self.faults.get(&path).filter(|(_, until)| now < *until).map(|(fault, _)| *fault)
    }

    /// A request that has hung reaches its disk a moment after the end of the fault.
    pub(super) fn has_fault(&self, now: u64) -> bool {
        self.faults.values().any(|(_, until)| now <= until.saturating_add(LATENCY_US))
    }

    /// The time that a request needs to reach its disk.
    pub(super) fn delay(&self, path: (MachineId, usize), now: u64) -> u64 {
        match self.faults.get(&path) {
            Some((PathFault::Hangs, until)) => until.saturating_sub(now) + LATENCY_US,
            _ => LATENCY_US,
        }
    }

    pub(super) fn access(&mut self, disk: usize, fault: Option<PathFault>) -> Access<'_> {
        Access { bytes: &mut self.disks[disk], fault }
    }
}

/// A disk as one machine sees it.
pub(super) struct Access<'s> {
    bytes: &'s mut [u8],
    fault: Option<PathFault>,
}

impl Sectors for Access<'_> {
    fn sector_size(&self) -> usize {
        SECTOR
    }

    fn read(&self, first: usize, count: usize) -> io::Result<Vec<u8>> {
        if self.fault == Some(PathFault::Lost) {
            return Err(io::Error::other("the path is lost"));
        }
        Ok(self.bytes[first * SECTOR..][..count * SECTOR].to_vec())
    }

    fn write(&mut self, first: usize, bytes: &[u8]) -> io::Result<()> {
        if self.fault != Some(PathFault::DropsWrites) {
            self.bytes[first * SECTOR..][..bytes.len()].copy_from_slice(bytes);
        }
        Ok(())
    }
}
