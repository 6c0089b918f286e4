//! The disk of a machine: a folder in memory that loses what was not synced. Planted bugs make it lie about syncs, or
//! keep a process from writing again what it can read.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use lockstep_consensus::log::folder::{Folder, FolderFile};
use lockstep_consensus::log::memory::{MemoryFile, MemoryFolder};
use lockstep_consensus::random::Random;

use super::bugs::Bug;

/// The effect of a planted bug on a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flaw {
    None,
    /// Syncs succeed and do nothing.
    SkipsSync,
    /// Bytes that a file has already are not written again, as by a recovery that trusts the cache.
    SkipsRewrites,
}

/// A folder of a simulated machine.
#[derive(Clone, Debug)]
pub(super) struct Disk {
    inner: MemoryFolder,
    flaw: Flaw,
    is_read_only: ReadOnly,
}

/// Shared by a disk and its open files.
#[derive(Clone, Debug, Default)]
struct ReadOnly(Arc<AtomicBool>);

impl ReadOnly {
    fn check(&self) -> io::Result<()> {
        if self.0.load(Relaxed) { Err(io::ErrorKind::ReadOnlyFilesystem.into()) } else { Ok(()) }
    }
}

/// An open file of a [`Disk`].
#[derive(Debug)]
pub(super) struct DiskFile {
    inner: MemoryFile,
    flaw: Flaw,
    is_read_only: ReadOnly,
    /// Where to read the file, if it was there before it was opened.
    opened: Option<(MemoryFolder, String)>,
}

impl Disk {
    /// The disk for a controller's log.
    pub(super) fn for_log(bug: Option<Bug>) -> Self {
        let flaw = match bug {
            Some(Bug::SkipFsync) => Flaw::SkipsSync,
            Some(Bug::TrustCache) => Flaw::SkipsRewrites,
            _ => Flaw::None,
        };
        Self { inner: MemoryFolder::new(), flaw, is_read_only: ReadOnly::default() }
    }

    /// The disk for an executor's journal.
    pub(super) fn for_journal(bug: Option<Bug>) -> Self {
        let trusts_cache = bug == Some(Bug::TrustCache);
        let flaw = if trusts_cache { Flaw::SkipsRewrites } else { Flaw::None };
        Self { inner: MemoryFolder::new(), flaw, is_read_only: ReadOnly::default() }
    }

    /// Another disk with the files that this one has now.
    pub(super) fn copy(&self) -> Self {
        let mut inner = MemoryFolder::new();
        let copied = self.inner.list_now().iter().try_for_each(|name| {
            let mut file = inner.create(name)?;
            file.write_at(0, &self.inner.read_now(name))?;
            file.sync()
        });
        copied.and_then(|()| inner.sync()).expect("a new folder has no faults");
        Self { inner, flaw: self.flaw, is_read_only: ReadOnly::default() }
    }

    /// The machine loses its power.
    pub(super) fn lose_power(&mut self, random: &mut Random) {
        self.inner = self.inner.crash(random);
    }

    /// The process that used it is gone, the machine is not.
    pub(super) fn lose_process(&mut self) {
        self.inner = self.inner.restart();
    }

    /// Damages one of the files. Returns a description, if there is a file.
    pub(super) fn damage(&self, random: &mut Random) -> Option<String> {
        self.inner.damage_any(random)
    }

    /// Leaves room for only this many more bytes; `None` for no limit.
    pub(super) fn set_room(&self, bytes: Option<u64>) {
        self.inner.set_capacity(bytes.map(|bytes| self.inner.used() + bytes));
    }

    pub(super) fn set_read_only(&self, is_read_only: bool) {
        self.is_read_only.0.store(is_read_only, Relaxed);
    }

    /// Lets the next sync fail, after which the system takes what it should have written for written.
    pub(super) fn fail_next_sync(&self) {
        self.inner.fail_next_sync();
    }

    pub(super) fn spare_next_sync(&self) {
        self.inner.spare_next_sync();
    }

    /// Lets the process die in the middle of its next write, after this many changes.
    pub(super) fn die_after(&self, changes: u64) {
        self.inner.die_after(changes);
    }
}

impl Folder for Disk {
    type File = DiskFile;

    fn list(&self) -> io::Result<Vec<String>> {
        self.inner.list()
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        self.inner.read(name)
    }

    fn create(&mut self, name: &str) -> io::Result<DiskFile> {
        self.is_read_only.check()?;
        let (flaw, is_read_only) = (self.flaw, self.is_read_only.clone());
        Ok(DiskFile { inner: self.inner.create(name)?, flaw, is_read_only, opened: None })
    }

    fn open(&mut self, name: &str) -> io::Result<DiskFile> {
        let opened = Some((self.inner.clone(), name.to_owned()));
        let (flaw, is_read_only) = (self.flaw, self.is_read_only.clone());
        Ok(DiskFile { inner: self.inner.open(name)?, flaw, is_read_only, opened })
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.inner.rename(from, to)
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.inner.remove(name)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.inner.sync()
    }

    fn path(&self) -> &Path {
        self.inner.path()
    }
}

impl DiskFile {
    /// Whether the file can be read to have these bytes.
    fn has(&self, offset: usize, bytes: &[u8]) -> bool {
        self.opened.as_ref().is_some_and(|(folder, name)| {
            folder.read_now(name).get(offset..offset + bytes.len()) == Some(bytes)
        })
    }
}

impl FolderFile for DiskFile {
    fn write_at(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.is_read_only.check()?;
        if self.flaw == Flaw::SkipsRewrites && self.has(offset as usize, bytes) {
            return Ok(());
        }
        self.inner.write_at(offset, bytes)
    }

    fn set_len(&mut self, len: u64) -> io::Result<()> {
        self.is_read_only.check()?;
        self.inner.set_len(len)
    }

    fn sync(&mut self) -> io::Result<()> {
        if self.flaw == Flaw::SkipsSync {
            return Ok(());
        }
        self.inner.sync()
    }
}
