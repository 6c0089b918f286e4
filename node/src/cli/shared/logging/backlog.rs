//! Keeps log lines in memory while their destination takes none.
//!
//! A file on a frozen disk, or the pipe to a journald that hangs, blocks its writer. If that were a thread that sends
//! heartbeats, a healthy node would be fenced. So one thread of its own does all writing.

use std::io::{self, Write};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;

/// Further lines are only counted while this many bytes wait.
const MAX_BYTES: usize = 4 << 20;

/// The lines that have not been written yet.
#[derive(Clone)]
pub(super) struct Backlog(Arc<Shared>);

struct Shared {
    state: Mutex<State>,
    changed: Condvar,
    /// The longest time for which an error waits for the destination.
    patience: Duration,
}

#[derive(Default)]
struct State {
    waiting: Vec<u8>,
    dropped: u64,
    /// Number of lines that were accepted, and of those that are written.
    accepted: u64,
    written: u64,
    /// Whether a wait has been in vain, and no write has ended since.
    is_stuck: bool,
}

/// The writer for one line.
pub(super) struct Line<'b> {
    backlog: &'b Backlog,
    /// Whether the line may explain the end of this process, or a reset of its machine.
    is_urgent: bool,
}

impl Backlog {
    /// Starts the thread that writes to `destination`.
    pub(super) fn before(
        destination: impl Write + Send + 'static,
        patience: Duration,
    ) -> io::Result<Self> {
        let shared = Shared { state: Mutex::default(), changed: Condvar::new(), patience };
        let backlog = Self(Arc::new(shared));
        let writer = backlog.clone();
        let thread = std::thread::Builder::new().name("lockstep-log".into());
        thread.spawn(move || writer.write_for_ever(destination))?;
        Ok(backlog)
    }

    /// Waits until all lines are written, but no longer than this.
    pub(super) fn flush(&self, limit: Duration) {
        let state = self.state();
        let accepted = state.accepted;
        let waited = self.0.changed.wait_timeout_while(state, limit, |it| it.written < accepted);
        let (mut state, wait) = waited.unwrap_or_else(PoisonError::into_inner);
        state.is_stuck |= wait.timed_out();
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn push(&self, line: &[u8]) {
        let mut state = self.state();
        if state.waiting.len() >= MAX_BYTES {
            state.dropped += 1;
            return;
        }
        state.waiting.extend(line);
        state.accepted += 1;
        self.0.changed.notify_all();
    }

    fn write_for_ever(&self, mut destination: impl Write) {
        loop {
            let waited = self.0.changed.wait_while(self.state(), |state| state.waiting.is_empty());
            let mut state = waited.unwrap_or_else(PoisonError::into_inner);
            let (lines, accepted) = (std::mem::take(&mut state.waiting), state.accepted);
            let dropped = std::mem::take(&mut state.dropped);
            drop(state);
            if dropped > 0 {
                // It follows the lines that were kept.
                tracing::warn!(dropped, "the log was blocked, and lacks some lines here");
            }
            // Other processes may share the destination, and only short writes are atomic.
            for line in lines.split_inclusive(|byte| *byte == b'\n') {
                // On a full disk, there is no place for the error.
                let _ = destination.write_all(line);
            }
            let mut state = self.state();
            (state.written, state.is_stuck) = (accepted, false);
            self.0.changed.notify_all();
        }
    }
}

impl<'b> MakeWriter<'b> for Backlog {
    type Writer = Line<'b>;

    fn make_writer(&'b self) -> Line<'b> {
        Line { backlog: self, is_urgent: false }
    }

    fn make_writer_for(&'b self, event: &Metadata<'_>) -> Line<'b> {
        Line { backlog: self, is_urgent: *event.level() == Level::ERROR }
    }
}

impl Write for Line<'_> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.backlog.push(line);
        if self.is_urgent && !self.backlog.state().is_stuck {
            self.backlog.flush(self.backlog.0.patience);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader};
    use std::os::unix::net::UnixStream;

    use super::*;

    #[test]
    fn a_blocked_destination_holds_up_no_thread_and_gets_the_first_lines_later() {
        let (destination, reader) = UnixStream::pair().unwrap();
        let backlog = Backlog::before(destination, Duration::from_millis(1)).unwrap();
        let line = |number: u64| format!("{number:01023}");
        for number in 0..3 * MAX_BYTES as u64 / 1024 {
            let mut urgent = Line { backlog: &backlog, is_urgent: true };
            urgent.write_all(format!("{}\n", line(number)).as_bytes()).unwrap();
        }
        let state = backlog.state();
        assert!(state.dropped > 0 && state.waiting.len() <= MAX_BYTES);
        drop(state);
        let read = BufReader::new(reader).lines().map(Result::unwrap);
        assert!(read.take(MAX_BYTES / 1024).eq((0..MAX_BYTES as u64 / 1024).map(line)));
    }

    #[test]
    fn an_error_is_written_with_all_earlier_lines_before_its_thread_goes_on() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let backlog = Backlog::before(file.reopen().unwrap(), Duration::from_secs(600)).unwrap();
        let logs = tracing_subscriber::fmt().with_writer(backlog).finish();
        tracing::subscriber::with_default(logs, || {
            tracing::info!("first");
            tracing::error!("last");
        });
        assert_eq!(std::fs::read_to_string(file.path()).unwrap().lines().count(), 2);
    }
}
