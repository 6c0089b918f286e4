//! Connects the testbed to a controller's API, whose socket is in the file system of its host.

use std::io;
use std::path::{Path, PathBuf};

/// A link to the socket of one host; deleted when dropped.
#[derive(Debug)]
pub struct Door {
    path: PathBuf,
}

impl Door {
    /// Makes `path` lead to the socket that a process sees. The path stays the same after a boot.
    ///
    /// # Errors
    /// If the link cannot be made.
    pub fn open(path: &Path, pid: u32) -> io::Result<Self> {
        match std::fs::remove_file(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        std::os::unix::fs::symlink(format!("/proc/{pid}/root/run/lockstep/api.sock"), path)?;
        Ok(Self { path: path.to_owned() })
    }
}

impl Drop for Door {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.path);
    }
}
