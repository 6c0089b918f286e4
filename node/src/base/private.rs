//! Files and folders for what may contain passwords: a CIB, and everything that is made from one.

use std::fs::{OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;

use tempfile::TempDir;

/// Writes a file. A new one is for its owner alone; one that exists keeps its permissions.
pub(crate) fn write(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<()> {
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(true).mode(0o600);
    options.open(path)?.write_all(contents.as_ref())
}

/// A temporary folder that only its owner may enter, for files that other programs write.
pub(crate) fn folder() -> io::Result<TempDir> {
    tempfile::Builder::new()
        .prefix("lockstep-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir()
}
