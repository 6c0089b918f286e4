//! Locks a folder, so that only one process uses it.

use std::fs::{File, Metadata, OpenOptions, TryLockError};
use std::io::ErrorKind;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use crate::process::Process;

const NAME: &str = "lock";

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
///
/// The folder itself is locked, because a file can be deleted. So is its file `lock`, which version 0.1.0 goes by, and
/// which names the [`holder`].
#[derive(Debug)]
pub struct FolderLock {
    path: PathBuf,
    file: File,
    folder: File,
}

impl FolderLock {
    /// Creates the folder if necessary, and locks it.
    pub fn take(folder: &Path) -> Result<Self, LockError> {
        let path = folder.to_owned();
        let folder = lock_folder(&path)?;
        Ok(Self { file: lock_file(&path)?, folder, path })
    }

    /// Makes the file again, if it was deleted or changed. Fails if the folder is gone: it may have been moved on purpose,
    /// and another one at its place is not this process's.
    pub fn repair(&mut self) -> Result<(), LockError> {
        if !is_at(&self.folder, &self.path) {
            return Err(LockError::Io {
                path: self.path.clone(),
                error: ErrorKind::NotFound.into(),
            });
        }
        if is_at(&self.file, &self.path.join(NAME)) {
            name_holder(&self.file);
        } else {
            self.file = lock_file(&self.path)?;
        }
        Ok(())
    }
}

fn lock_folder(path: &Path) -> Result<File, LockError> {
    let opened = std::fs::create_dir_all(path).and_then(|()| File::open(path));
    let folder = opened.map_err(|error| LockError::Io { path: path.to_owned(), error })?;
    match lock(&folder, path) {
        // Some file systems only lock files.
        Ok(()) | Err(LockError::Io { .. }) => Ok(folder),
        Err(taken) => Err(taken),
    }
}

fn lock_file(folder: &Path) -> Result<File, LockError> {
    let opened =
        OpenOptions::new().create(true).truncate(false).write(true).open(folder.join(NAME));
    let file = opened.map_err(|error| LockError::Io { path: folder.to_owned(), error })?;
    lock(&file, folder)?;
    name_holder(&file);
    Ok(file)
}

fn lock(file: &File, folder: &Path) -> Result<(), LockError> {
    file.try_lock().map_err(|error| match error {
        TryLockError::WouldBlock => LockError::Taken { path: folder.to_owned() },
        TryLockError::Error(error) => LockError::Io { path: folder.to_owned(), error },
    })
}

/// Only informs other processes. The lock works without it, also on a full disk.
fn name_holder(file: &File) {
    let line = format!("{}\n", Process::own());
    let _ = file.set_len(0).and_then(|()| file.write_all_at(line.as_bytes(), 0));
}

/// Whether a path still leads to an open file.
fn is_at(file: &File, path: &Path) -> bool {
    let id = |found: Metadata| (found.dev(), found.ino());
    file.metadata().is_ok_and(|open| path.metadata().is_ok_and(|named| id(named) == id(open)))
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
    let text = std::fs::read_to_string(folder.join(NAME)).ok()?;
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

    #[test]
    fn a_folder_stays_locked_without_its_file_and_gets_it_back() {
        let home = tempfile::tempdir().unwrap();
        let (folder, file) = (home.path().join("data"), home.path().join("data/lock"));
        let mut lock = FolderLock::take(&folder).unwrap();
        let is_taken = || matches!(FolderLock::take(&folder), Err(LockError::Taken { .. }));
        let mut is_repaired =
            || lock.repair().is_ok() && is_taken() && holder(&folder) == Some(Process::own());

        std::fs::remove_file(&file).unwrap();
        assert!(is_taken() && is_repaired());
        std::fs::write(&file, "something else, and longer than the name of a process").unwrap();
        assert!(is_taken() && is_repaired());
        std::fs::remove_dir_all(&folder).unwrap();
        std::fs::create_dir(&folder).unwrap();
        assert!(!is_repaired() && !is_taken());
    }
}
