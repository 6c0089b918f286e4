//! Finds and follows the file in which a daemon keeps its process id.
//!
//! Only its parent learns how a process has ended. But a daemon that ends in order removes this file, and one that is
//! killed cannot. The file also names the daemon that takes its place.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use lockstep_base::process::Process;

/// The folder in which, or directly below which, most daemons keep the file.
const RUN: &str = "/run";
/// Upper bound on the entries that are looked at in one folder.
const MAX_ENTRIES: usize = 1_000;

/// The file that names a daemon: one of `paths`, or one in its working folder, or one in the usual places.
pub(super) fn of(daemon: Process, paths: &[PathBuf]) -> Option<PathBuf> {
    let working = fs::read_link(format!("/proc/{}/cwd", daemon.id)).ok();
    let below = entries(RUN.as_ref()).filter(|path| path.is_dir());
    let folders = working.into_iter().chain([RUN.into()]).chain(below);
    let found = folders.flat_map(|folder| entries(&folder));
    let found = found
        .filter(|path| path.extension().is_some_and(|it| it == "pid") || path.ends_with("pid"));
    paths.iter().cloned().chain(found).find(|path| named_by(path) == Some(daemon.id))
}

/// The process id in the first line of a file.
pub(super) fn named_by(path: &Path) -> Option<u32> {
    // A pipe or a device might never answer.
    let file = File::open(path.is_file().then_some(path)?).ok()?;
    let mut text = Vec::new();
    file.take(16).read_to_end(&mut text).ok()?;
    String::from_utf8_lossy(&text).lines().next()?.trim().parse().ok()
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.take(MAX_ENTRIES).map(|entry| entry.path())
}
