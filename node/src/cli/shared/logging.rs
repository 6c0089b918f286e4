//! The log of a controller or an executor.

use lockstep_base::exit::Exit;

use super::failure::{Failure, Outcome};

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
    pub(crate) fn start(&self) -> Outcome {
        let filter = tracing_subscriber::EnvFilter::try_new(&self.log)
            .map_err(|error| Failure::new(Exit::Usage, format!("--log {}: {error}", self.log)))?;
        let logs = tracing_subscriber::fmt()
            .with_env_filter(filter)
            .with_writer(std::io::stderr)
            .with_ansi(false)
            .with_target(false)
            // Otherwise it reports failed writes on standard error, and panics when that fails,
            // too: on a full disk, every thread that logs would die.
            .log_internal_errors(false);
        let started = if self.log_json { logs.json().try_init() } else { logs.try_init() };
        started.map_err(|error| Failure::new(Exit::Software, error))
    }
}
