//! Replaces single files atomically: after a power failure a file has its old content or its new
//! one.
//!
//! It works on the real disk. The log writes its own files through [`crate::log::folder`], so that
//! the simulator can simulate power failures.

use std::ffi::OsString;
use std::fs::{File, OpenOptions, remove_file, rename};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// The permissions of a file, as far as the process's umask allows them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// For the owner alone.
    Private,
    /// For all users, within the umask.
    Shared,
}

/// Writes a file whole, or leaves the one of that name as it is. Written beside it first, as
/// `NAME.new`.
///
/// # Errors
/// If it cannot be written, or not be made durable; then either content may be there. A process
/// that reads it later calls [`confirm`] first.
pub fn replace(path: &Path, content: &[u8], access: Access) -> io::Result<()> {
    let mut beside = OsString::from(path);
    beside.push(".new");
    // A crash may have left this file behind, made with other permissions.
    match remove_file(&beside) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mode = match access {
        Access::Private => 0o600,
        Access::Shared => 0o666,
    };
    let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(&beside)?;
    file.write_all(content)?;
    file.sync_all()?;
    rename(&beside, path)?;
    let folder = path.parent().filter(|path| !path.as_os_str().is_empty());
    File::open(folder.unwrap_or(Path::new(".")))?.sync_all()
}

/// Makes durable which files a folder has. To be called at the start of a process that relies on
/// files there.
///
/// An earlier process may have put a file in place and then failed to sync the folder. The system
/// reports that once; after that the file can be read, a sync has nothing to write, and a power
/// failure brings the old file back. So a name is changed before the folder is synced again.
///
/// # Errors
/// If the disk refuses it.
pub fn confirm(folder: &Path) -> io::Result<()> {
    let unused = folder.join("confirm.new");
    match File::create(&unused).and_then(|_| remove_file(&unused)) {
        // A full disk may have no room for one more name. It keeps those that it has.
        Err(error) if !is_full(&error) => Err(error),
        _ => File::open(folder)?.sync_all(),
    }
}

/// Whether the disk has no room.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_file_takes_the_place_of_another_and_of_what_a_crash_left() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("key");
        let mode = || path.metadata().expect("it is there").permissions().mode() & 0o777;
        replace(&path, b"old", Access::Shared).expect("there is room");
        std::fs::write(folder.path().join("key.new"), "half").expect("there is room");
        replace(&path, b"new", Access::Private).expect("there is room");
        assert_eq!(std::fs::read(&path).expect("it is there"), b"new");
        assert_eq!(mode(), 0o600);
        let names = std::fs::read_dir(folder.path()).expect("it is there");
        assert_eq!(names.count(), 1);
    }

    #[test]
    fn confirming_a_folder_leaves_its_files_as_they_are() {
        let folder = tempfile::tempdir().expect("a folder");
        replace(&folder.path().join("key"), b"1", Access::Private).expect("there is room");
        confirm(folder.path()).expect("it is ours");
        let names = std::fs::read_dir(folder.path()).expect("it is there");
        let names: Vec<_> = names.map(|entry| entry.expect("it is there").file_name()).collect();
        assert_eq!(names, ["key"]);
        confirm(&folder.path().join("missing")).expect_err("there is no such folder");
    }
}
