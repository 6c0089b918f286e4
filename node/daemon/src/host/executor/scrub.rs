//! Reads an executor's files back while it runs.
//!
//! A running executor can write them again from its memory. Its successor could not start on them, and the node would
//! have to be fenced.

use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep_base::lock;
use lockstep_base::process::Process;
use lockstep_model::executor::tenancy::Tenancy;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, sleep_until};

use super::journal::Written;
use super::tenancy_file::TenancyFile;

/// Pause between two readings.
const PAUSE: Duration = Duration::from_secs(30);

/// What the files should contain.
pub(super) struct Expected {
    pub(super) journal: Written,
    pub(super) tenancy: Option<Tenancy>,
}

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

    /// Returns once a file looks damaged. A change during a reading looks the same. It may be cancelled at any time.
    pub(super) async fn suspect(&mut self, expected: impl Fn() -> Option<Expected>) {
        loop {
            let Some(reading) = &mut self.reading else {
                sleep_until(self.due).await;
                let (folder, expected) = (self.folder.clone(), expected());
                self.reading =
                    Some(spawn_blocking(move || expected.is_none_or(|it| is_sound(&folder, &it))));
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

fn is_sound(folder: &Path, expected: &Expected) -> bool {
    lock::holder(folder) == Some(Process::own())
        && expected.journal.is_in(folder)
        && TenancyFile::open(folder).is_ok_and(|file| file.stored == expected.tenancy)
}
