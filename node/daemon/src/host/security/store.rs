//! Keeps a [`Keyring`] on the disk: each part in its own file, and all of them once more in a spare file.
//!
//! The spare is written first. So a reader, or the next process after a crash, completes a change of several files from
//! it, just as it repairs damage. Writers lock the folder, because a controller and its executor share it.

use std::fs::File;
use std::io::ErrorKind;
use std::sync::Arc;

use lockstep_consensus::tls::{Credentials, TlsError};

use super::SecurityError;
use super::files::Files;
use super::keyring::{Keyring, Part};

pub(super) const SPARE: &str = "spare";

/// What is on the disk.
struct Found {
    files: Keyring,
    /// Empty if it is missing or damaged.
    spare: Keyring,
}

impl Found {
    fn is_intact(&self) -> bool {
        self.files == self.spare
    }

    fn mended(&self) -> Option<Keyring> {
        self.files.mended(&self.spare)
    }
}

impl Files {
    /// The keyring as it is after a repair, which is left to [`Self::repair`].
    pub(super) fn keyring(&self) -> Result<Keyring, SecurityError> {
        let found = self.find()?;
        Ok(if found.is_intact() { found.files } else { found.mended().unwrap_or(found.files) })
    }

    /// Uses the files on another thread. A slow disk must not hold up the heartbeats of a connection.
    pub(crate) async fn aside<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> Result<T, SecurityError> + Send + 'static,
    ) -> Result<T, SecurityError> {
        let files = self.clone();
        let done = tokio::task::spawn_blocking(move || work(&files)).await;
        done.map_err(|error| self.io("", error.into()))?
    }

    /// Has `credentials` show and trust what is in the files now.
    pub(crate) async fn load_into(
        &self,
        credentials: &Arc<Credentials>,
    ) -> Result<(), SecurityError> {
        let credentials = credentials.clone();
        self.aside(move |files| {
            // Otherwise an earlier state, which another task has read, could replace a later one.
            let _lock = files.lock()?;
            credentials.replace(files.credentials()?);
            Ok(())
        })
        .await
    }

    /// Restores damaged and missing files, and copies replaced ones to the spare. Failures are logged.
    pub(crate) fn repair(&self) {
        let repair = || {
            if self.find()?.is_intact() {
                return Ok(());
            }
            let _lock = self.lock()?;
            let found = self.find()?;
            // The code that needs an unsound file names it.
            let Some(mended) = found.mended() else { return Ok(()) };
            self.store(&found, &mended)?;
            for part in Part::ALL.into_iter().filter(|it| found.files.get(*it) != mended.get(*it)) {
                let path = self.path(part.file());
                tracing::warn!(path = %path.display(), "repaired a damaged or missing file");
            }
            Ok::<_, SecurityError>(())
        };
        if let Err(error) = repair() {
            tracing::error!(%error, "cannot repair this node's keys");
        }
    }

    /// Changes several files at once. Refuses a change that would make sound files unsound.
    pub(super) fn update(&self, change: impl FnOnce(&mut Keyring)) -> Result<(), SecurityError> {
        let _lock = self.lock()?;
        let found = self.find()?;
        let mended = found.mended();
        let mut keyring = mended.clone().unwrap_or_else(|| found.files.clone());
        change(&mut keyring);
        if keyring.is_sound() {
            keyring.mend_extras(&Keyring::default());
            self.store(&found, &keyring)
        } else if mended.is_none() {
            self.store_parts(&found, &keyring)
        } else {
            let reason = "it does not fit this node's key and authority".to_owned();
            let error = TlsError::Pem { what: "usable certificate", reason };
            Err(self.unusable(Part::Node.file(), error))
        }
    }

    /// Takes all keys away: this machine is not a node any more.
    pub fn forget(&self) -> Result<(), SecurityError> {
        let _lock = match self.lock() {
            Err(SecurityError::NoNode { .. }) => return Ok(()),
            lock => lock?,
        };
        // First, or it would bring the others back after a crash.
        self.remove(SPARE)?;
        std::fs::remove_dir_all(self.folder()).map_err(|error| self.io(".", error))
    }

    fn find(&self) -> Result<Found, SecurityError> {
        let read = |name| match std::fs::read(self.path(name)) {
            Ok(bytes) => Ok(Some(String::from_utf8_lossy_owned(bytes))),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(self.io(name, error)),
        };
        let mut files = Keyring::default();
        for part in Part::ALL {
            files.set(part, read(part.file())?.as_deref());
        }
        // Last, so that it is at least as new as the files.
        let spare = read(SPARE)?.and_then(|text| Keyring::from_spare(&text));
        Ok(Found { files, spare: spare.unwrap_or_default() })
    }

    fn store(&self, found: &Found, keyring: &Keyring) -> Result<(), SecurityError> {
        if found.spare != *keyring {
            self.write(SPARE, &keyring.to_spare())?;
        }
        self.store_parts(found, keyring)
    }

    fn store_parts(&self, found: &Found, keyring: &Keyring) -> Result<(), SecurityError> {
        for part in Part::ALL.into_iter().filter(|it| found.files.get(*it) != keyring.get(*it)) {
            match keyring.get(part) {
                Some(text) => self.write(part.file(), text)?,
                None => self.remove(part.file())?,
            }
        }
        Ok(())
    }

    fn remove(&self, name: &str) -> Result<(), SecurityError> {
        match std::fs::remove_file(self.path(name)) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed.and_then(|()| File::open(self.folder())?.sync_all()),
        }
        .map_err(|error| self.io(name, error))
    }

    /// Keeps other writers out until the result is dropped.
    fn lock(&self) -> Result<File, SecurityError> {
        let folder = File::open(self.folder()).map_err(|error| match error.kind() {
            ErrorKind::NotFound => self.missing(Part::Node),
            _ => self.io("", error),
        })?;
        folder.lock().map_err(|error| self.io("", error))?;
        Ok(folder)
    }
}

#[cfg(test)]
mod tests;
