//! Writes an executor's journal and tenancy, and gives up waiting for a disk that hangs.
//!
//! Such a disk counts as one that refuses: the journal falls behind, services are still watched and stopped, and none is
//! started or migrated here. The write that hangs keeps the files to itself, so it cannot undo a later one.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use lockstep_model::executor::Executor;
use lockstep_model::executor::tenancy::{HeldConfirmation, Tenancy};
use lockstep_model::orders::{ConnectionId, FromExecutor};
use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout_at};

use super::journal::{Journal, JournalError, Record};
use super::scrub::Expected;
use super::tenancy_file::TenancyFile;

/// A journal longer than this is rewritten, in bytes.
const COMPACT_FROM: u64 = 16 << 20;
/// Pause before a failed write is tried again, and the number of such attempts before a start fails.
const RETRY: Duration = Duration::from_millis(200);
const RETRIES: u32 = 15;
/// Time for a write that an executor can do without.
const PATIENCE: Duration = Duration::from_secs(3);
/// Time for one that a start needs. That outlasts a backup's freeze, and ends before [`super::stall`] ends the executor.
const PATIENCE_OF_START: Duration = Duration::from_secs(25);
/// Time for one without which the executor has to end. Only [`super::stall`] limits that.
const WITHOUT_LIMIT: Duration = Duration::from_secs(u32::MAX as u64);

struct Files {
    journal: Journal,
    tenancy: TenancyFile,
}

/// All that an executor keeps on its disk.
pub(super) struct Store {
    folder: PathBuf,
    files: Arc<Mutex<Files>>,
    /// When the latest write has begun.
    began: Instant,
    /// Whether the latest write has failed or timed out. The journal cannot be asked while a write hangs.
    is_behind: bool,
    /// The tenancy that was last written.
    tenancy: Option<Tenancy>,
    /// Whether a later write has failed or hangs. It may have reached the disk all the same.
    is_tenancy_in_doubt: bool,
    confirmation: HeldConfirmation,
}

impl Store {
    pub(super) fn new(folder: PathBuf, journal: Journal, file: TenancyFile) -> Self {
        let tenancy = file.stored.clone();
        let files = Arc::new(Mutex::new(Files { journal, tenancy: file }));
        Self {
            folder,
            files,
            began: Instant::now(),
            is_behind: false,
            tenancy,
            is_tenancy_in_doubt: false,
            confirmation: HeldConfirmation::default(),
        }
    }

    /// Whether the disk lacks something that the core has.
    pub(super) fn is_behind(&self) -> bool {
        self.is_behind || self.is_tenancy_in_doubt
    }

    /// Holds back the messages that must wait for the disk.
    pub(super) fn screen(
        &mut self,
        messages: &mut Vec<(ConnectionId, FromExecutor)>,
        core: &Executor,
    ) {
        let stored = self.tenancy.as_ref().filter(|_| !self.is_tenancy_in_doubt);
        self.confirmation.screen(messages, core.tenancy(), stored);
    }

    /// Writes the records of a step, and whatever the disk has refused before. Returns why no service may start.
    ///
    /// # Errors
    /// If the executor cannot go on without the write.
    pub(super) async fn record(
        &mut self,
        records: &[Record],
        core: &Executor,
        starts: bool,
    ) -> Result<Option<JournalError>, JournalError> {
        let changed = core
            .tenancy()
            .filter(|own| self.is_tenancy_in_doubt || Some(*own) != self.tenancy.as_ref());
        let is_vital = changed.is_some_and(|own| !own.may_wait_for_disk(self.tenancy.as_ref()));
        let patience = match (is_vital, starts) {
            (true, _) => WITHOUT_LIMIT,
            (false, true) => PATIENCE_OF_START,
            (false, false) => PATIENCE,
        };
        let obstacle = self.write_journal(records, core, starts, patience).await.err();
        let Some(tenancy) = changed else { return Ok(obstacle) };
        let mut written = self.write_tenancy(tenancy, patience).await;
        if !is_vital {
            return Ok(obstacle.or(written.err()));
        }
        for _ in 0..RETRIES {
            if written.is_err() {
                sleep(RETRY).await;
                written = self.write_tenancy(tenancy, patience).await;
            }
        }
        written.map(|()| obstacle)
    }

    async fn write_journal(
        &mut self,
        records: &[Record],
        core: &Executor,
        starts: bool,
        patience: Duration,
    ) -> Result<(), JournalError> {
        let was_behind = self.is_behind;
        if records.is_empty() && !was_behind {
            return Ok(());
        }
        let mut retries = if starts && !was_behind { RETRIES } else { 0 };
        loop {
            let written = self.append(records, core, patience).await;
            self.is_behind = written.is_err();
            match &written {
                Err(_) if retries > 0 && self.files.try_lock().is_ok() => {
                    retries -= 1;
                    sleep(RETRY).await;
                    continue;
                }
                Err(error) if !was_behind => {
                    tracing::error!(%error, "cannot write the journal: no service starts here until it can");
                }
                Ok(()) if was_behind => tracing::info!("the journal can be written again"),
                _ => {}
            }
            return written;
        }
    }

    async fn append(
        &mut self,
        records: &[Record],
        core: &Executor,
        patience: Duration,
    ) -> Result<(), JournalError> {
        let until = Instant::now() + patience;
        let mut files = self.take_files(patience).await?;
        if self.is_behind {
            files.journal.fall_behind();
        }
        let is_behind = files.journal.is_behind();
        let is_long = !is_behind && files.journal.size() > COMPACT_FROM;
        let checkpoint = if is_behind || is_long { core.checkpoint() } else { Vec::new() };
        let records = records.to_vec();
        self.write(until, move || {
            files.journal.record(&records, || checkpoint.clone())?;
            // The long journal is as good, until there is room for the short one.
            if is_long && let Err(error) = files.journal.compact(&checkpoint) {
                tracing::warn!(%error, "cannot compact the journal");
            }
            Ok(())
        })
        .await
    }

    async fn write_tenancy(
        &mut self,
        tenancy: &Tenancy,
        patience: Duration,
    ) -> Result<(), JournalError> {
        let until = Instant::now() + patience;
        self.is_tenancy_in_doubt = true;
        let (mut files, copy) = (self.take_files(patience).await?, tenancy.clone());
        self.write(until, move || files.tenancy.store(Some(&copy))).await?;
        (self.tenancy, self.is_tenancy_in_doubt) = (Some(tenancy.clone()), false);
        Ok(())
    }

    /// Waits for an earlier write, unless that has used up this patience already.
    async fn take_files(&self, patience: Duration) -> Result<OwnedMutexGuard<Files>, JournalError> {
        if let Ok(files) = Arc::clone(&self.files).try_lock_owned() {
            return Ok(files);
        }
        let files = timeout_at(self.began + patience, Arc::clone(&self.files).lock_owned()).await;
        files.map_err(|_| self.no_answer())
    }

    async fn write(
        &mut self,
        until: Instant,
        work: impl FnOnce() -> Result<(), JournalError> + Send + 'static,
    ) -> Result<(), JournalError> {
        self.began = Instant::now();
        let written = timeout_at(until, spawn_blocking(work)).await.ok().and_then(Result::ok);
        written.unwrap_or_else(|| Err(self.no_answer()))
    }

    fn no_answer(&self) -> JournalError {
        let error = io::Error::new(io::ErrorKind::TimedOut, "the disk does not answer");
        JournalError::Io { path: self.folder.clone(), error }
    }

    /// Waits for a write that hangs. Until its end, no successor may open the files.
    pub(super) async fn close(&self) {
        drop(self.files.lock().await);
    }

    /// What the files should contain; `None` while a write hangs.
    pub(super) fn expected(&self) -> Option<Expected> {
        let files = self.files.try_lock().ok()?;
        Some(Expected { journal: files.journal.written(), tenancy: files.tenancy.stored.clone() })
    }

    /// Writes whatever is damaged again.
    pub(super) fn repair(&self, core: &Executor) -> Result<(), JournalError> {
        let Ok(mut files) = self.files.try_lock() else { return Ok(()) };
        if !files.journal.written().is_in(&self.folder) {
            files.journal.compact(&core.checkpoint())?;
            tracing::warn!("the journal was damaged, and is repaired: check this disk");
        }
        files.tenancy.repair(&self.folder)
    }
}

#[cfg(test)]
mod tests {
    use lockstep_model::executor::Identity;

    use super::super::journal::{Header, PrivateFolder};
    use super::*;

    #[tokio::test]
    async fn a_write_that_hangs_refuses_starts_until_the_journal_has_caught_up() {
        let folder = tempfile::tempdir().unwrap();
        let header = Header { cluster: "c".into(), node: "n1".into(), journal: 1 };
        let (journal, _) = Journal::open(PrivateFolder::new(folder.path()), header).unwrap();
        let mut store =
            Store::new(folder.path().into(), journal, TenancyFile::open(folder.path()).unwrap());
        let identity = Identity { node: "n1".into(), journal: 1, incarnation: 1 };
        let (core, ..) = Executor::recover(identity, vec![Record::Term(7)]);
        let has_term = || {
            let records = Journal::read(&folder.path().join("journal")).unwrap();
            records.iter().any(|record| matches!(record, Record::Term(7)))
        };

        let hanging = store.take_files(PATIENCE).await.unwrap();
        store.began -= PATIENCE_OF_START;
        let obstacle = store.record(&[Record::Term(7)], &core, true).await.unwrap();
        assert!(obstacle.is_some() && store.is_behind() && !has_term());

        drop(hanging);
        let obstacle = store.record(&[], &core, true).await.unwrap();
        assert!(obstacle.is_none() && !store.is_behind() && has_term());
    }
}
