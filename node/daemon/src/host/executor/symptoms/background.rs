//! Runs a call that may hang with a disk, without piling up threads.

use std::time::Duration;

use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::timeout;

/// Time limit for a result.
const LIMIT: Duration = Duration::from_secs(1);

/// The call that has not ended in time, if any.
pub(super) struct Background<T>(Option<JoinHandle<T>>);

impl<T> Default for Background<T> {
    fn default() -> Self {
        Self(None)
    }
}

impl<T: Send + 'static> Background<T> {
    pub(super) fn is_busy(&self) -> bool {
        self.0.as_ref().is_some_and(|call| !call.is_finished())
    }

    /// `None` if this call or an earlier one hangs.
    pub(super) async fn run(&mut self, call: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        if self.is_busy() {
            return None;
        }
        timeout(LIMIT, self.0.insert(spawn_blocking(call))).await.ok()?.ok()
    }
}
