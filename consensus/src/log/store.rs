//! The store: combines segments, snapshots and identity in a folder.

use super::folder::Folder;
use super::identity::{Identity, list};
use super::replay::{Replay, record_of};
use super::snapshot::{self, SnapshotRecord};
use super::wal::{LogSizes, Scanned, Wal};
use super::{Batch, Damage, NewSnapshot, Recovered, Store, StoreError, TornTail, salvage};
use crate::types::{HardState, Snapshot};

/// The durable storage of one member in one folder.
#[derive(Debug)]
pub struct LogStore<F: Folder> {
    folder: F,
    identity: Identity,
    sizes: LogSizes,
    /// `None` while the files are known to be damaged. The next write then replaces them.
    wal: Option<Wal<F>>,
    content: Content,
}

/// All that the files have to contain. It shares its bytes with the group's log in memory.
#[derive(Clone, Debug, Default)]
struct Content {
    log: Replay,
    snapshot: Option<Snapshot>,
}

impl<F: Folder> LogStore<F> {
    /// Opens the folder of the member `identity`, or makes it, and reads back what is stored.
    pub fn open(folder: F, identity: &Identity) -> Result<(Self, Recovered), StoreError> {
        Self::open_with(folder, identity, LogSizes::default())
    }

    /// [`LogStore::open`], with sizes of the caller's choice.
    pub fn open_with(
        folder: F,
        identity: &Identity,
        sizes: LogSizes,
    ) -> Result<(Self, Recovered), StoreError> {
        let mut store = Self::closed(folder, identity, sizes);
        let torn = store.load()?;
        let recovered = store.content.recovered(torn);
        Ok((store, recovered))
    }

    /// [`LogStore::open_with`], for a member that can get its log from its peers. Damage that has cost nothing is
    /// repaired. After other damage the member begins with [`HardState::LOST`], and the files stay as they are until
    /// its first write.
    pub fn open_mending(
        folder: F,
        identity: &Identity,
        sizes: LogSizes,
    ) -> Result<(Self, Recovered, Option<Damage>), StoreError> {
        let mut store = Self::closed(folder, identity, sizes);
        let (torn, damage) = match store.load() {
            Ok(torn) => (torn, None),
            Err(error) => (None, Some(store.mend(error)?)),
        };
        let recovered = store.content.recovered(torn);
        Ok((store, recovered, damage))
    }

    /// Begins with [`HardState::LOST`], whatever the files have. They stay as they are until the first write.
    pub fn open_to_replace(folder: F, identity: &Identity, sizes: LogSizes) -> (Self, Recovered) {
        let mut store = Self::closed(folder, identity, sizes);
        store.content.log.hard_state = HardState::LOST;
        let recovered = store.content.recovered(None);
        (store, recovered)
    }

    fn closed(folder: F, identity: &Identity, sizes: LogSizes) -> Self {
        Self { folder, identity: identity.clone(), sizes, wal: None, content: Content::default() }
    }

    /// Reads the files, and opens the log for writing.
    fn load(&mut self) -> Result<Option<TornTail>, StoreError> {
        self.identity.claim(&mut self.folder)?;
        let (salt, sizes) = (self.identity.salt(), self.sizes);
        let Some((scanned, content)) = read(&self.folder, salt)? else {
            let checkpoint = Replay::checkpoint(HardState::default(), None);
            self.wal = Some(Wal::create(&mut self.folder, salt, sizes, &checkpoint)?);
            return Ok(None);
        };
        let torn = scanned.torn(&self.folder);
        if let Some(torn) = &torn {
            tracing::warn!(
                file = %torn.file.display(),
                offset = torn.offset,
                "cut an unfinished write off the end of the log"
            );
        }
        self.wal = Some(Wal::resume(&mut self.folder, salt, sizes, scanned)?);
        snapshot::sweep(&mut self.folder, content.log.snapshot.as_ref());
        self.content = content;
        Ok(torn)
    }

    /// Saves what can be saved after `error`, or returns that error if it does not come from damage.
    fn mend(&mut self, error: StoreError) -> Result<Damage, StoreError> {
        if !error.may_be_damage() {
            return Err(error);
        }
        let salt = self.identity.salt();
        let log = salvage::read(&self.folder, salt);
        let has_lost_identity = || {
            matches!(error, StoreError::NotOurs { .. })
                && salvage::has_own_checksum(&self.folder, salt)
        };
        match log.and_then(|log| Content::with_snapshot(&self.folder, log).ok()) {
            Some(content) => {
                self.rewrite(content)?;
                Ok(Damage::Repaired(error.finding()))
            }
            None if error.is_damage() || has_lost_identity() => {
                self.content.log.hard_state = HardState::LOST;
                Ok(Damage::Lost(error.finding()))
            }
            None => Err(error),
        }
    }

    /// Replaces all files by new ones with this content. After a crash, either can be read back.
    fn rewrite(&mut self, content: Content) -> Result<(), StoreError> {
        self.wal = None;
        let Self { folder, identity, sizes, .. } = self;
        let batch = Batch {
            snapshot: content
                .snapshot
                .clone()
                .map(|snapshot| NewSnapshot { snapshot, keep_log: false }),
            entries: content.log.entries.clone(),
            hard_state: Some(content.log.hard_state),
        };
        let batches = [batch];
        let record = record_of(&batches, &write_snapshots(folder, &batches)?);
        let wal = Wal::replace(folder, identity.salt(), *sizes, &record, last_index(&batches))?;
        identity.write(folder)?;
        snapshot::sweep(folder, content.log.snapshot.as_ref());
        (self.wal, self.content) = (Some(wal), content);
        Ok(())
    }

    /// Reads all files again.
    fn verify(&mut self) -> Result<(), StoreError> {
        let Some(wal) = &mut self.wal else { return Ok(()) };
        self.folder.drop_cache();
        self.identity.check(&self.folder)?;
        // The checksums show that records are unchanged, so only one file is in memory at a time.
        let scanned = Scanned::read(&self.folder, self.identity.salt(), |_| Ok(0))?;
        wal.compare(&mut self.folder, scanned)?;
        self.content
            .log
            .snapshot
            .iter()
            .try_for_each(|it| snapshot::read(&self.folder, it).map(drop))
    }
}

impl<F: Folder> Store for LogStore<F> {
    fn persist(&mut self, batches: &[Batch]) -> Result<(), StoreError> {
        if batches.iter().all(Batch::is_empty) {
            return Ok(());
        }
        let Self { folder, wal: Some(wal), content, .. } = self else {
            let mut content = self.content.clone();
            let record =
                |batch: &Batch| Some(SnapshotRecord::of(&batch.snapshot.as_ref()?.snapshot));
            content.follow(batches, &Vec::from_iter(batches.iter().map(record)));
            return self.rewrite(content);
        };
        let records = write_snapshots(folder, batches)?;
        if wal.is_segment_full() {
            let checkpoint =
                Replay::checkpoint(content.log.hard_state, content.log.snapshot.as_ref());
            wal.rotate(folder, &checkpoint)?;
        }
        wal.append(folder, &record_of(batches, &records), last_index(batches))?;
        content.follow(batches, &records);
        if let Some(newest) = records.iter().flatten().next_back() {
            // Not having removed them costs room, and nothing else.
            if let Err(error) = wal.drop_through(folder, newest.meta.index) {
                tracing::warn!(%error, "cannot remove old log segments");
            }
            snapshot::sweep(folder, Some(newest));
        }
        Ok(())
    }

    fn scrub(&mut self) -> Result<Option<Damage>, StoreError> {
        match self.verify() {
            Ok(()) => Ok(None),
            Err(error) if error.may_be_damage() || error.is_missing_file() => {
                self.rewrite(self.content.clone())?;
                Ok(Some(Damage::Repaired(error.finding())))
            }
            Err(error) => Err(error),
        }
    }
}

impl Content {
    /// Reads the snapshot that a log names.
    fn with_snapshot<F: Folder>(folder: &F, log: Replay) -> Result<Self, StoreError> {
        let snapshot = log.snapshot.as_ref().map(|record| snapshot::read(folder, record));
        Ok(Self { snapshot: snapshot.transpose()?, log })
    }

    fn follow(&mut self, batches: &[Batch], records: &[Option<SnapshotRecord>]) {
        for (batch, record) in batches.iter().zip(records) {
            self.log.follow(batch, record.as_ref());
            if let Some(new) = &batch.snapshot {
                self.snapshot = Some(new.snapshot.clone());
            }
        }
    }

    fn recovered(&self, torn: Option<TornTail>) -> Recovered {
        let (hard_state, entries) = (self.log.hard_state, self.log.entries.clone());
        Recovered { hard_state, snapshot: self.snapshot.clone(), entries, torn }
    }
}

/// Reads and checks the log and its snapshot, and changes nothing. `None` if the folder is new.
fn read<F: Folder>(folder: &F, salt: u32) -> Result<Option<(Scanned, Content)>, StoreError> {
    let mut replay = Replay::default();
    let mut place = (folder.path().to_owned(), 0);
    let scanned = Scanned::read(folder, salt, |found| {
        place = (found.file.clone(), found.offset);
        replay.apply(found.payload).map_err(|what| StoreError::Damaged {
            file: found.file,
            offset: found.offset,
            what,
        })
    })?;
    let Some(scanned) = scanned else {
        // A log that was there has left snapshots behind; a folder without both is new.
        return match list(folder)?.iter().find(|name| name.starts_with("snapshot-")) {
            Some(name) => Err(StoreError::Damaged {
                file: folder.path_of(name),
                offset: 0,
                what: "there is a snapshot, and the log is missing".into(),
            }),
            None => Ok(None),
        };
    };
    let log = replay.finish().map_err(|what| StoreError::Damaged {
        file: place.0,
        offset: place.1,
        what,
    })?;
    // Segments go when a snapshot has all of their entries, and not before.
    let (covered, gone) =
        (log.snapshot.as_ref().map_or(0, |it| it.meta.index), scanned.gone_through);
    if gone > covered {
        let what = format!("older segments with entries up to {gone} are missing");
        return Err(StoreError::Damaged { file: scanned.first, offset: 0, what });
    }
    Ok(Some((scanned, Content::with_snapshot(folder, log)?)))
}

/// Writes the snapshot of each batch that has one, and returns their descriptions.
fn write_snapshots<F: Folder>(
    folder: &mut F,
    batches: &[Batch],
) -> Result<Vec<Option<SnapshotRecord>>, StoreError> {
    let new = batches.iter().map(|batch| batch.snapshot.as_ref());
    new.map(|new| new.map(|new| snapshot::write(folder, &new.snapshot)).transpose()).collect()
}

fn last_index(batches: &[Batch]) -> u64 {
    batches.iter().flat_map(|batch| &batch.entries).map(|entry| entry.index).max().unwrap_or(0)
}
