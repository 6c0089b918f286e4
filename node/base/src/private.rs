//! Files and folders for what may contain passwords: a CIB, and everything that is made from one.

use std::fs::{OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;

use tempfile::TempDir;

/// Writes a file. A new one is for its owner alone; one that exists keeps its permissions.
pub fn write(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<()> {
    options().create(true).truncate(true).open(path)?.write_all(contents.as_ref())
}

/// Writes a file that must not exist yet, for its owner alone.
pub fn write_new(path: &Path, contents: &[u8]) -> io::Result<()> {
    options().create_new(true).open(path)?.write_all(contents)
}

fn options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.write(true).mode(0o600);
    options
}

/// A temporary folder that only its owner may enter, for files that other programs write.
pub fn folder() -> io::Result<TempDir> {
    tempfile::Builder::new()
        .prefix("lockstep-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir()
}
