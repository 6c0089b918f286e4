//! Ends an executor that is blocked by a disk which neither writes nor fails.
//!
//! [`super::store`] prevents that for most writes. The others may wait for minutes.
//! Other threads serve the connections, so the
//! controllers would take the executor for alive, and neither use its node nor fence it. Therefore a
//! thread looks whether the executor's loop still comes round, and ends the process if not: the node is lost.
//!
//! Ending all of it is what keeps the journal's promise. Nothing can happen because of a write that
//! succeeds too late, and the kernel keeps the folder's lock until the last write is over.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread;
use std::time::Duration;

use lockstep_base::process::Process;

/// Pause between two looks of the thread.
const LOOK: Duration = Duration::from_secs(1);
/// Number of looks in a row that may find the same round under way: for longer than storage needs
/// to change over to another path. Looks are counted, not seconds: a process that was stopped had
/// no time.
const LOOKS: u32 = 30;
/// Time for the process to write its last words, which may have to go to the same disk.
const LAST_WORDS: Duration = Duration::from_secs(1);

/// The rounds of a loop, watched by a thread until this is dropped.
pub(super) struct Rounds {
    /// Begins and ends, so that it is odd during a round.
    count: Arc<AtomicU64>,
    _watched: Sender<()>,
}

impl Rounds {
    /// Starts the thread.
    pub(super) fn watched() -> std::io::Result<Self> {
        let count = Arc::new(AtomicU64::new(0));
        let (watched, over) = channel();
        let rounds = Self { count: count.clone(), _watched: watched };
        let watch = move || {
            let mut watcher = Watcher::default();
            while over.recv_timeout(LOOK) == Err(RecvTimeoutError::Timeout) {
                if watcher.finds_a_stall(count.load(Ordering::Relaxed)) {
                    end_process();
                }
            }
        };
        thread::Builder::new().name("lockstep-stall".into()).spawn(watch)?;
        Ok(rounds)
    }

    /// A round lasts until what this returns is dropped.
    pub(super) fn begin(&self) -> Round<'_> {
        self.count.fetch_add(1, Ordering::Relaxed);
        Round(&self.count)
    }
}

/// A round that is under way.
pub(super) struct Round<'r>(&'r AtomicU64);

impl Drop for Round<'_> {
    fn drop(&mut self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

/// The progress that was seen the last times the thread looked.
#[derive(Default)]
struct Watcher {
    count: u64,
    looks: u32,
}

impl Watcher {
    /// Takes a look, and says whether one round takes too long.
    fn finds_a_stall(&mut self, count: u64) -> bool {
        let is_same_round = count == self.count && count % 2 == 1;
        self.looks = if is_same_round { self.looks + 1 } else { 0 };
        self.count = count;
        self.looks >= LOOKS
    }
}

fn end_process() {
    let (tell, told) = channel();
    thread::spawn(move || {
        tracing::error!(
            "the disk has not answered for {} s: this executor ends, and its node is lost until it does",
            LOOKS * LOOK.as_secs() as u32
        );
        let _ = tell.send(());
    });
    let _ = told.recv_timeout(LAST_WORDS);
    // Anything milder waits for threads, or writes.
    Process::own().kill();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_round_that_does_not_end_is_a_stall() {
        let rounds = Rounds::watched().expect("a thread");
        let mut watcher = Watcher::default();
        let mut look = || watcher.finds_a_stall(rounds.count.load(Ordering::Relaxed));
        // It waits for work.
        assert!((0..2 * LOOKS).all(|_| !look()));
        // It has work at every look, but not the same.
        for _ in 0..2 * LOOKS {
            let _round = rounds.begin();
            assert!(!look());
        }
        assert!(!look());
        let round = rounds.begin();
        assert!((0..LOOKS).all(|_| !look()));
        assert!(look());
        drop(round);
        assert!(!look());
    }
}
