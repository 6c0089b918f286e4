//! Locks a folder, so that only one process uses it.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::path::{Path, PathBuf};

use rustix::fs::{FlockOperation, flock};

use crate::process::Process;

/// Why a folder cannot be locked.
#[derive(Debug, thiserror::Error)]
pub enum LockError {
    /// Another process uses it.
    #[error("{path} is in use by another process", path = path.display())]
    Taken { path: PathBuf },
    /// It cannot be created or written to.
    #[error("cannot use {path}: {error}", path = path.display())]
    Io { path: PathBuf, error: std::io::Error },
}

/// A locked folder. It is released when this is dropped, or when the process ends for any reason.
#[derive(Debug)]
pub struct FolderLock {
    file: File,
}

impl FolderLock {
    /// Creates the folder if necessary, and locks it.
    pub fn take(folder: &Path) -> Result<Self, LockError> {
        let path = folder.to_owned();
        let failed = |error| LockError::Io { path: path.clone(), error };
        std::fs::create_dir_all(folder).map_err(failed)?;
        let file = OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .open(folder.join("lock"))
            .map_err(failed)?;
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => {
                // Only informs other processes. The lock works without it, also on a full disk.
                let _ = file.set_len(0).and_then(|()| writeln!(&file, "{}", Process::own()));
                Ok(Self { file })
            }
            Err(rustix::io::Errno::WOULDBLOCK) => Err(LockError::Taken { path }),
            Err(error) => Err(failed(error.into())),
        }
    }
}

impl Drop for FolderLock {
    fn drop(&mut self) {
        // Before the lock is released, and only by its owner: other processes may have opened the
        // file to check it.
        let _ = self.file.set_len(0);
    }
}

/// The process that uses a folder, if it is alive.
pub fn holder(folder: &Path) -> Option<Process> {
    let text = std::fs::read_to_string(folder.join("lock")).ok()?;
    let process: Process = text.trim().parse().ok()?;
    process.is_alive().then_some(process)
}

#[cfg(test)]
mod tests {
    use super::{FolderLock, LockError, holder};
    use crate::process::Process;

    #[test]
    fn who_let_go_of_a_folder_does_not_have_it_any_more() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(holder(folder.path()), None);
        let lock = FolderLock::take(folder.path()).unwrap();
        assert_eq!(holder(folder.path()), Some(Process::own()));
        let second = FolderLock::take(folder.path());
        assert!(matches!(second, Err(LockError::Taken { .. })));
        // The failed attempt has changed nothing.
        assert_eq!(holder(folder.path()), Some(Process::own()));
        drop(lock);
        assert_eq!(holder(folder.path()), None);
        FolderLock::take(folder.path()).unwrap();
    }
}
