//! The file in which an executor keeps its [`Tenancy`]. The controller of its machine reads it, too.

use std::io;
use std::path::{Path, PathBuf};

use lockstep_consensus::durable::{self, Access};
use lockstep_model::executor::tenancy::Tenancy;

use super::journal::JournalError;

const NAME: &str = "tenure.json";
/// The file that keeps room for the end of a tenure, and its size in bytes.
const RESERVE: &str = "tenure.reserve";
const RESERVE_BYTES: usize = 64 << 10;

/// The file, with what it contains.
pub(crate) struct TenancyFile {
    path: PathBuf,
    pub(crate) stored: Option<Tenancy>,
}

impl TenancyFile {
    /// Reads the file in an executor's folder. If it is missing or damaged, the leader says which tenure may begin.
    pub(crate) fn open(folder: &Path) -> Result<Self, JournalError> {
        let path = folder.join(NAME);
        let stored = match std::fs::read(&path) {
            Ok(bytes) => serde_json::from_slice(&bytes)
                .inspect_err(|error| tracing::warn!(path = %path.display(), %error, "ignoring a damaged file"))
                .ok(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(JournalError::Io { path, error }),
        };
        Ok(Self { path, stored })
    }

    /// Makes a tenancy durable, unless it is so already.
    pub(super) fn store(&mut self, tenancy: Option<&Tenancy>) -> Result<(), JournalError> {
        let Some(tenancy) = tenancy.filter(|_| tenancy != self.stored.as_ref()) else {
            return Ok(());
        };
        let write = || durable::replace(&self.path, &serde_json::to_vec(tenancy)?, Access::Private);
        // Whatever the error is, the file may have been replaced.
        self.stored = None;
        let written = write().or_else(|error| {
            if error.kind() != io::ErrorKind::StorageFull || tenancy.end.is_none() {
                return Err(error);
            }
            // Another attempt may follow, so a missing reserve is not an error.
            let _ = std::fs::remove_file(self.path.with_file_name(RESERVE));
            write()
        });
        written.map_err(|error| JournalError::Io { path: self.path.clone(), error })?;
        self.stored = Some(tenancy.clone());
        Ok(())
    }

    /// Sets room aside, so that a node with a full disk can still sign off instead of being fenced.
    pub(super) fn keep_room(&self) {
        let path = self.path.with_file_name(RESERVE);
        if !path.exists()
            && let Err(error) = durable::replace(&path, &vec![b' '; RESERVE_BYTES], Access::Private)
        {
            tracing::warn!(path = %path.display(), %error, "cannot set room aside for a sign-off");
        }
    }

    /// Writes the file again, if it has lost what it should contain.
    pub(super) fn repair(&self, folder: &Path) -> Result<(), JournalError> {
        Self::open(folder)?.store(self.stored.as_ref())
    }
}
