//! Reads an executor's files back while it runs.
//!
//! A running executor can write them again from its memory. Its successor could not start on them, and the node would
//! have to be fenced.

use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep_base::lock;
use lockstep_base::process::Process;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, sleep_until};

use super::journal::Written;

/// Pause between two readings.
const PAUSE: Duration = Duration::from_secs(30);

/// The readings of one folder. They run on another thread, because a disk may hang.
pub(super) struct Scrub {
    folder: PathBuf,
    due: Instant,
    reading: Option<JoinHandle<bool>>,
}

impl Scrub {
    pub(super) fn new(folder: PathBuf) -> Self {
        Self { folder, due: Instant::now() + PAUSE, reading: None }
    }

    /// Returns once a file looks damaged. A compaction during a reading looks the same. It may be cancelled at any time.
    pub(super) async fn suspect(&mut self, journal: impl Fn() -> Written) {
        loop {
            let Some(reading) = &mut self.reading else {
                sleep_until(self.due).await;
                let (folder, journal) = (self.folder.clone(), journal());
                self.reading = Some(spawn_blocking(move || is_sound(&folder, journal)));
                continue;
            };
            let is_sound = reading.await.unwrap_or(true);
            (self.reading, self.due) = (None, Instant::now() + PAUSE);
            if !is_sound {
                return;
            }
        }
    }
}

fn is_sound(folder: &Path, journal: Written) -> bool {
    lock::holder(folder) == Some(Process::own()) && journal.is_in(folder)
}
