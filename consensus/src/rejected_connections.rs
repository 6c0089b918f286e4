//! Counts rejected connections.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// A count of connections that were not let in.
#[derive(Debug, Default)]
pub struct RejectedConnections(Counter);

impl RejectedConnections {
    /// Counts one more.
    pub fn count(&self, from: &str, what: &str) {
        if let Some(times) = self.0.count() {
            tracing::warn!(from, what, times, "rejected a connection from outside the cluster");
        }
    }

    /// Number of such connections since the start.
    pub fn read(&self) -> u64 {
        self.0.read()
    }
}

/// Counts events, and says when one is to be told in the log: at a bearable rate.
#[derive(Debug, Default)]
pub struct Counter {
    count: AtomicU64,
    /// When its last line was written, and the count then.
    logged: Mutex<Option<(Instant, u64)>>,
}

/// One line per kind of event in this time; the line after says how many were left out.
const BURST: Duration = Duration::from_secs(10);

impl Counter {
    /// Counts one more. How many there were since the last line, if it is time for another one.
    pub fn count(&self) -> Option<u64> {
        let count = self.count.fetch_add(1, Ordering::Relaxed) + 1;
        let mut logged = self.logged.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        let since = match *logged {
            Some((last, _)) if now - last < BURST => return None,
            Some((_, then)) => count.saturating_sub(then),
            None => count,
        };
        *logged = Some((now, count));
        Some(since)
    }

    pub(crate) fn read(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }
}
