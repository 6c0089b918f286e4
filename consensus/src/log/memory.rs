//! A simulated folder in memory. A crash loses what was not synced, sector by sector; there may be
//! no room; a sync may fail, and the system then forgets what it should have written.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::folder::{Folder, FolderFile};
use crate::random::Random;

const SECTOR_BYTES: usize = 512;

/// A folder in memory. Clones are the same folder, as seen by another process.
#[derive(Clone, Debug)]
pub struct MemoryFolder {
    path: PathBuf,
    state: Arc<Mutex<State>>,
    life: u64,
}

/// An open file of a [`MemoryFolder`]. Of no use after a crash.
#[derive(Debug)]
pub struct MemoryFile {
    state: Arc<Mutex<State>>,
    life: u64,
    inode: u64,
}

#[derive(Debug, Default)]
struct State {
    /// Counts crashes: files opened before the last one are no longer usable.
    life: u64,
    next_inode: u64,
    inodes: BTreeMap<u64, Inode>,
    names: BTreeMap<String, u64>,
    /// The names that a crash leaves, and what was done to them since, in order.
    durable_names: BTreeMap<String, u64>,
    unsynced_names: Vec<NameChange>,
    /// Whether a sync of the names failed, and none has changed since: the next one has nothing to
    /// write.
    names_look_clean: bool,
    /// Whether the next sync of a file fails.
    fails_next_sync: bool,
    /// Whether the next sync of the names fails.
    fails_next_names_sync: bool,
    capacity: Option<u64>,
    /// Number of further changes that are carried out before the process dies.
    changes_left: Option<u64>,
}

#[derive(Debug, Default)]
struct Inode {
    /// What every process reads: the cache.
    content: Vec<u8>,
    /// What a crash leaves for certain.
    durable: Vec<u8>,
    /// The changes that the next sync writes, in order.
    unsynced: Vec<Change>,
}

#[derive(Clone, Debug)]
enum Change {
    Write { offset: usize, bytes: Vec<u8> },
    SetLen(usize),
}

#[derive(Clone, Debug)]
enum NameChange {
    Set(String, u64),
    Rename(String, String),
    Remove(String),
}

impl NameChange {
    fn apply(&self, names: &mut BTreeMap<String, u64>) {
        match self {
            NameChange::Set(name, inode) => {
                names.insert(name.clone(), *inode);
            }
            NameChange::Rename(from, to) => {
                if let Some(inode) = names.remove(from) {
                    names.insert(to.clone(), inode);
                }
            }
            NameChange::Remove(name) => {
                names.remove(name);
            }
        }
    }
}

impl Default for MemoryFolder {
    fn default() -> Self {
        Self::new()
    }
}

impl MemoryFolder {
    /// An empty folder with room for everything.
    pub fn new() -> Self {
        MemoryFolder { path: PathBuf::from("/memory"), state: Arc::default(), life: 0 }
    }

    /// The machine goes down and comes back: what was synced is there; of the rest, any sectors
    /// and any first part of the renames are, as `random` has it. The folder as the next process
    /// finds it.
    pub fn crash(&self, random: &mut Random) -> MemoryFolder {
        let mut state = self.lock();
        state.life += 1;
        state.changes_left = None;
        if std::mem::take(&mut state.names_look_clean) {
            state.unsynced_names.clear();
        }
        (state.fails_next_sync, state.fails_next_names_sync) = (false, false);
        let survive = random.below(state.unsynced_names.len() as u64 + 1) as usize;
        let mut names = state.durable_names.clone();
        for change in &state.unsynced_names[..survive] {
            change.apply(&mut names);
        }
        for inode in state.inodes.values_mut() {
            inode.crash(random);
        }
        state.durable_names = names.clone();
        state.names = names;
        state.unsynced_names.clear();
        let life = state.life;
        drop(state);
        MemoryFolder { path: self.path.clone(), state: self.state.clone(), life }
    }

    /// The process ends and the machine stays up: nothing is lost. The folder as the next
    /// process finds it.
    pub fn restart(&self) -> MemoryFolder {
        let mut state = self.lock();
        state.life += 1;
        state.changes_left = None;
        (state.fails_next_sync, state.fails_next_names_sync) = (false, false);
        MemoryFolder { path: self.path.clone(), state: self.state.clone(), life: state.life }
    }

    /// Limits the size of all files together.
    pub fn set_capacity(&self, bytes: Option<u64>) {
        self.lock().capacity = bytes;
    }

    /// Lets the process die after this many further changes (writes, syncs, renames and so on).
    pub fn die_after(&self, changes: u64) {
        self.lock().changes_left = Some(changes);
    }

    /// Lets the next sync of a file fail, as when the disk refuses a write for a moment. What it
    /// should have written stays readable and counts as written: later syncs succeed without it,
    /// and a crash loses it. It is written only if the same bytes are changed again.
    pub fn fail_next_sync(&self) {
        self.lock().fails_next_sync = true;
    }

    /// Takes that back, if no sync has happened since.
    pub fn spare_next_sync(&self) {
        self.lock().fails_next_sync = false;
    }

    /// Like [`Self::fail_next_sync`], for names: they are written once another name has changed.
    pub fn fail_next_names_sync(&self) {
        self.lock().fails_next_names_sync = true;
    }

    /// The size of all files together, in bytes.
    pub fn used(&self) -> u64 {
        self.lock().used()
    }

    /// Names of all files, as anyone sees them now.
    pub fn list_now(&self) -> Vec<String> {
        self.lock().names.keys().cloned().collect()
    }

    /// Content of a file, as anyone sees it now; empty if there is none.
    pub fn read_now(&self, name: &str) -> Vec<u8> {
        let state = self.lock();
        let inode = state.names.get(name).and_then(|inode| state.inodes.get(inode));
        inode.map(|inode| inode.content.clone()).unwrap_or_default()
    }

    /// Flips bits of a stored byte. Whether there is such a byte.
    pub fn damage(&self, name: &str, offset: usize, flip: u8) -> bool {
        let mut state = self.lock();
        let Some(inode) = state.names.get(name).copied() else {
            return false;
        };
        let Some(inode) = state.inodes.get_mut(&inode) else {
            return false;
        };
        let hit = inode.content.get_mut(offset).map(|byte| *byte ^= flip).is_some();
        inode.unsynced.clear();
        inode.durable.clone_from(&inode.content);
        hit
    }

    /// Flips a bit of some file, cuts it, or deletes it, as `random` has it. Returns a description, if there is a file.
    pub fn damage_any(&self, random: &mut Random) -> Option<String> {
        let name = random.pick(&self.list_now())?.clone();
        let used = self.read_now(&name).iter().rposition(|byte| *byte != 0).unwrap_or(0) + 1;
        let at = random.below(used as u64) as usize;
        let mut state = self.lock();
        let number = *state.names.get(&name)?;
        let inode = state.inodes.get_mut(&number)?;
        let how = match random.below(4) {
            0 => {
                state.names.remove(&name);
                state.durable_names = state.names.clone();
                state.unsynced_names.clear();
                return Some(format!("{name} is deleted"));
            }
            1 => {
                inode.content.truncate(at);
                "cut"
            }
            _ => {
                *inode.content.get_mut(at)? ^= 1 << random.below(8);
                "flipped"
            }
        };
        inode.unsynced.clear();
        inode.durable.clone_from(&inode.content);
        Some(format!("{name} is {how} at byte {at}"))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    fn alive(&self) -> io::Result<MutexGuard<'_, State>> {
        alive(&self.state, self.life)
    }

    fn changing(&self) -> io::Result<MutexGuard<'_, State>> {
        changing(&self.state, self.life)
    }
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

fn alive(state: &Mutex<State>, life: u64) -> io::Result<MutexGuard<'_, State>> {
    let state = lock(state);
    if state.life == life && state.changes_left != Some(0) {
        Ok(state)
    } else {
        Err(io::Error::other("this process is dead"))
    }
}

fn refused() -> io::Error {
    io::Error::other("the disk refused a write")
}

/// The state for one more change.
fn changing(state: &Mutex<State>, life: u64) -> io::Result<MutexGuard<'_, State>> {
    let mut state = alive(state, life)?;
    state.changes_left = state.changes_left.map(|left| left - 1);
    Ok(state)
}

impl State {
    fn used(&self) -> u64 {
        self.names
            .values()
            .filter_map(|inode| self.inodes.get(inode))
            .map(|inode| inode.content.len() as u64)
            .sum()
    }

    fn change_name(&mut self, change: NameChange) {
        change.apply(&mut self.names);
        self.unsynced_names.push(change);
        self.names_look_clean = false;
    }

    fn find(&self, name: &str) -> io::Result<u64> {
        self.names.get(name).copied().ok_or_else(|| io::ErrorKind::NotFound.into())
    }
}

/// Like `Vec::resize`, which adds one byte at a time unless it is optimised. Files reserve hundreds of kilobytes.
fn set_len(content: &mut Vec<u8>, len: usize) {
    content.truncate(len);
    content.extend_from_slice(&vec![0; len - content.len()]);
}

fn write(content: &mut Vec<u8>, offset: usize, bytes: &[u8]) {
    if content.len() < offset {
        set_len(content, offset);
    }
    let (within, beyond) = bytes.split_at(bytes.len().min(content.len() - offset));
    content[offset..offset + within.len()].copy_from_slice(within);
    content.extend_from_slice(beyond);
}

impl Inode {
    fn change(&mut self, change: Change) {
        match &change {
            Change::Write { offset, bytes } => write(&mut self.content, *offset, bytes),
            Change::SetLen(len) => set_len(&mut self.content, *len),
        }
        self.unsynced.push(change);
    }

    fn sync(&mut self) {
        for change in std::mem::take(&mut self.unsynced) {
            self.write_back(change, |_| true);
        }
    }

    /// Of what the disk refuses, every second sector is written all the same.
    fn fail_sync(&mut self) {
        for change in std::mem::take(&mut self.unsynced) {
            self.write_back(change, |sector| sector.is_multiple_of(2));
        }
    }

    fn crash(&mut self, random: &mut Random) {
        let unsynced = std::mem::take(&mut self.unsynced);
        // Often nothing has left the cache yet.
        if !random.per_mille(250) {
            for change in unsynced {
                self.write_back(change, |_| random.per_mille(500));
            }
        }
        self.content.clone_from(&self.durable);
    }

    /// Brings a change to the disk, or those sectors of it that arrive.
    fn write_back(&mut self, change: Change, mut arrives: impl FnMut(usize) -> bool) {
        let (offset, bytes) = match change {
            Change::Write { offset, bytes } => (offset, bytes),
            Change::SetLen(len) if arrives(0) => return set_len(&mut self.durable, len),
            Change::SetLen(_) => return,
        };
        self.durable.reserve((offset + bytes.len()).saturating_sub(self.durable.len()));
        let mut at = 0;
        while at < bytes.len() {
            let sector = (offset + at) / SECTOR_BYTES;
            let end = ((sector + 1) * SECTOR_BYTES - offset).min(bytes.len());
            if arrives(sector) {
                write(&mut self.durable, offset + at, &bytes[at..end]);
            }
            at = end;
        }
    }
}

impl Folder for MemoryFolder {
    type File = MemoryFile;

    fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.alive()?.names.keys().cloned().collect())
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        let state = self.alive()?;
        let inode = state.find(name)?;
        Ok(state.inodes.get(&inode).map(|inode| inode.content.clone()).unwrap_or_default())
    }

    fn create(&mut self, name: &str) -> io::Result<MemoryFile> {
        let mut state = self.changing()?;
        let inode = state.next_inode;
        state.next_inode += 1;
        state.inodes.insert(inode, Inode::default());
        state.change_name(NameChange::Set(name.to_owned(), inode));
        Ok(MemoryFile { state: self.state.clone(), life: self.life, inode })
    }

    fn open(&mut self, name: &str) -> io::Result<MemoryFile> {
        let inode = self.alive()?.find(name)?;
        Ok(MemoryFile { state: self.state.clone(), life: self.life, inode })
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        let mut state = self.changing()?;
        state.find(from)?;
        state.change_name(NameChange::Rename(from.to_owned(), to.to_owned()));
        Ok(())
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        let mut state = self.changing()?;
        state.find(name)?;
        state.change_name(NameChange::Remove(name.to_owned()));
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        let mut state = self.changing()?;
        if std::mem::take(&mut state.fails_next_names_sync) {
            state.names_look_clean = true;
            return Err(refused());
        }
        if state.names_look_clean {
            return Ok(());
        }
        state.durable_names = state.names.clone();
        state.unsynced_names.clear();
        // Files to which no name leads any more are gone.
        let State { inodes, durable_names, .. } = &mut *state;
        let named: std::collections::BTreeSet<u64> = durable_names.values().copied().collect();
        inodes.retain(|inode, _| named.contains(inode));
        Ok(())
    }

    fn path(&self) -> &Path {
        &self.path
    }
}

impl FolderFile for MemoryFile {
    fn write_at(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let mut state = changing(&self.state, self.life)?;
        let (used, capacity) = (state.used(), state.capacity);
        let inode = state.inodes.entry(self.inode).or_default();
        let offset = offset as usize;
        let growth = (offset + bytes.len()).saturating_sub(inode.content.len()) as u64;
        let room = capacity.map_or(u64::MAX, |capacity| capacity.saturating_sub(used));
        // As on a real disk, the part that fits is written all the same.
        let missing = growth.saturating_sub(room).min(bytes.len() as u64) as usize;
        let fits = &bytes[..bytes.len() - missing];
        inode.change(Change::Write { offset, bytes: fits.to_vec() });
        if missing > 0 { Err(io::ErrorKind::StorageFull.into()) } else { Ok(()) }
    }

    fn set_len(&mut self, len: u64) -> io::Result<()> {
        let mut state = changing(&self.state, self.life)?;
        let inode = state.inodes.entry(self.inode).or_default();
        inode.change(Change::SetLen(len as usize));
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        let mut state = changing(&self.state, self.life)?;
        let fails = std::mem::take(&mut state.fails_next_sync);
        let inode = state.inodes.entry(self.inode).or_default();
        if fails {
            inode.fail_sync();
            return Err(refused());
        }
        inode.sync();
        Ok(())
    }
}
