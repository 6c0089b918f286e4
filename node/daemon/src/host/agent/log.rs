//! Reads what agents log. `ocf_log` writes to the system's log, and also to the file that `HA_LOGFILE` names. Under
//! Pacemaker that is Pacemaker's own; here each resource has one, so that what is logged while an operation fails can
//! be told with the failure. A resource only has a file while it runs, so deleted resources leave none behind.

use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::process::Invocation;
use super::redaction::{MARGIN, redact};
use super::{Outcome, Site};

/// Time limit for opening or removing a file.
const PATIENCE: Duration = Duration::from_secs(1);
/// The threads that may wait for the disk at once.
static THREADS: Semaphore = Semaphore::const_new(4);

/// Size in bytes from which the file is started from scratch: the log of earlier operations is not needed.
const LONG: u64 = 64 << 10;
/// Number of bytes that are read of what one operation logged, from the end.
const READ: usize = 4 << 10;
/// End of the prefix that `ocf_log` puts before a message: name and process of the agent.
const SAYS: &str = "]:    ";
/// Prefix of what `ocf_exit_reason` logs, which is on standard error already.
const REASON: &str = "ERROR: ";

/// The part of a resource's log file that one operation writes.
pub(super) struct Log {
    pub(super) path: PathBuf,
    from: u64,
    /// Whether this operation has created the file.
    is_new: bool,
}

impl Log {
    /// Begins it for an operation. `None` where no file can be made: then only the system's log has what the agent logs.
    /// That is also so on a disk that pauses, which must hold up neither the executor nor the agent.
    pub(super) async fn begin(site: &Site, resource: &str) -> Option<Self> {
        let (logs, resource) = (site.callbacks.as_ref()?.logs.clone(), resource.to_owned());
        unless_stuck(move || Self::open(&logs, &resource)).await?
    }

    /// Gives the file of a resource its new name, so that the stop under that name removes it.
    pub(super) async fn rename(site: &Site, old: &str, new: &str) {
        let path = |resource| path_of(&site.callbacks.as_ref()?.logs, resource);
        if let Some((old, new)) = path(old).zip(path(new)) {
            unless_stuck(move || fs::rename(old, new)).await;
        }
    }

    fn open(logs: &Path, resource: &str) -> Option<Self> {
        let path = path_of(logs, resource)?;
        let folder = fs::DirBuilder::new().recursive(true).mode(0o700).create(logs);
        folder.ok()?;
        let is_new = !path.exists();
        let file = File::options().create(true).append(true).mode(0o600).open(&path);
        let file = file.ok()?;
        let mut from = file.metadata().ok()?.len();
        if from > LONG {
            file.set_len(0).ok()?;
            from = 0;
        }
        Some(Self { path, from, is_new })
    }

    /// Removes the file, unless the resource is running or has yet to be stopped.
    pub(super) async fn end(self, task: &str, outcome: &Outcome) {
        let has_found_service = task != "validate-all" && outcome.is_running();
        if task == "stop" || self.is_new && !has_found_service {
            unless_stuck(move || fs::remove_file(self.path)).await;
        }
    }

    /// The messages logged since, one a line, without those that are in `stderr` as well.
    pub(super) fn lines(&self, invocation: &Invocation, stderr: &[u8]) -> String {
        let stderr = String::from_utf8_lossy(stderr);
        let logged = redact(invocation, &self.read().unwrap_or_default(), READ);
        let logged = String::from_utf8_lossy(&logged);
        let said = logged.lines().map(|line| match line.split_once(SAYS) {
            Some((_, said)) => said,
            None => line,
        });
        let is_news = |said: &&str| {
            let reason = said.strip_prefix(REASON);
            !reason.is_some_and(|reason| stderr.contains(reason))
        };
        said.filter(is_news).map(|said| format!("{said}\n")).collect()
    }

    fn read(&self) -> std::io::Result<Vec<u8>> {
        let mut file = File::open(&self.path)?;
        let end = file.metadata()?.len();
        // Another operation of the resource may have started a new file.
        let from = if end < self.from { 0 } else { self.from };
        let limit = (READ + MARGIN) as u64;
        file.seek(SeekFrom::Start(from.max(end.saturating_sub(limit))))?;
        let mut bytes = Vec::new();
        file.take(limit).read_to_end(&mut bytes)?;
        Ok(bytes)
    }
}

/// The file of a resource, unless its name would lead out of the folder.
fn path_of(logs: &Path, resource: &str) -> Option<PathBuf> {
    let is_plain =
        !resource.is_empty() && !resource.starts_with('.') && !resource.contains(['/', '\0']);
    is_plain.then(|| logs.join(resource))
}

/// Does work with files on another thread, and gives up if that takes long.
async fn unless_stuck<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    let done = async {
        let thread = THREADS.acquire().await.ok()?;
        spawn_blocking(move || (work(), thread).0).await.ok()
    };
    timeout(PATIENCE, done).await.ok()?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_disk_that_pauses_holds_up_no_operation() {
        let (thaw, frozen) = std::sync::mpsc::channel::<()>();
        assert_eq!(unless_stuck(move || frozen.recv()).await, None);
        drop(thaw);
    }
}
