//! The log of a controller or an executor.

mod backlog;

use std::time::Duration;

use lockstep_base::exit::Exit;

use self::backlog::Backlog;
use super::failure::{Failure, Outcome};
use super::output;

/// The longest time for which an error waits for the log, and the same for the end of the process.
const PATIENCE: Duration = Duration::from_millis(100);
const LAST_WORDS: Duration = Duration::from_secs(2);

// How to log.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Logging {
    /// Log level, or levels by module
    #[arg(long, value_name = "FILTER", env = "LOCKSTEP_LOG", default_value = "info")]
    pub(crate) log: String,
    /// Log one JSON object per line
    #[arg(long)]
    pub(crate) log_json: bool,
}

impl Logging {
    /// Does a daemon's work with a log, and prints its failure. The process can end even if that blocks.
    pub(crate) fn during(&self, work: impl FnOnce() -> Outcome) -> Outcome {
        let backlog = self.start()?;
        let mut outcome = work();
        let message = outcome.as_mut().err().map(|failure| std::mem::take(&mut failure.message));
        let (done, is_done) = std::sync::mpsc::channel::<()>();
        std::thread::spawn(move || {
            backlog.flush(LAST_WORDS);
            message.iter().filter(|it| !it.is_empty()).for_each(|it| output::remark(it));
            drop(done);
        });
        let _ = is_done.recv_timeout(LAST_WORDS);
        outcome
    }

    fn start(&self) -> Result<Backlog, Failure> {
        let filter = tracing_subscriber::EnvFilter::try_new(with_daemon(&self.log))
            .map_err(|error| Failure::new(Exit::Usage, format!("--log {}: {error}", self.log)))?;
        let backlog = Backlog::before(std::io::stderr(), PATIENCE).map_err(|error| {
            Failure::new(Exit::OsError, format!("cannot start threads: {error}"))
        })?;
        let logs = tracing_subscriber::fmt()
            .with_env_filter(filter)
            .with_writer(backlog.clone())
            .with_ansi(false)
            .with_target(false);
        let started = if self.log_json { logs.json().try_init() } else { logs.try_init() };
        started.map(|()| backlog).map_err(|error| Failure::new(Exit::Software, error))
    }
}

/// Operators name the program's modules by its crate, `lockstep_node`. The modules that log are in `lockstep_daemon`.
fn with_daemon(filter: &str) -> String {
    let of_program = filter.split(',').filter_map(|part| part.strip_prefix("lockstep_node"));
    of_program.fold(filter.to_owned(), |all, rest| format!("{all},lockstep_daemon{rest}"))
}

#[cfg(test)]
mod tests {
    use super::with_daemon;

    #[test]
    fn a_level_for_the_program_covers_the_daemon() {
        assert_eq!(with_daemon("info,raft=warn"), "info,raft=warn");
        assert_eq!(
            with_daemon("warn,lockstep_node::host=debug"),
            "warn,lockstep_node::host=debug,lockstep_daemon::host=debug"
        );
    }
}
