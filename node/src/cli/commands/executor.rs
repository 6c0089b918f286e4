//! `lockstep executor`: runs this machine's executor.

use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_base::lock::LockError;
use lockstep_daemon::host::agent::{Services, Site, is_unit_restarting};
use lockstep_daemon::host::executor::journal::JournalError;
use lockstep_daemon::host::executor::shell::{self, ExecutorSettings, StartError, Stop};
use lockstep_daemon::host::executor::{log_file, react};
use lockstep_daemon::host::security::files::Files;
use lockstep_daemon::server::enrolment::data_owner;
use tokio::sync::{oneshot, watch};

use crate::cli::shared::arguments::ConfigFile;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::logging::Logging;
use crate::cli::shared::process::{daemon_runtime, exit_with_stdin, run_to_end, signals};

/// Run this machine's executor (systemd does that on workers).
///
/// Runs what a leader orders, and keeps running when controllers come and go. On a worker, SIGTERM first has the
/// cluster move all services to other nodes. They stay if systemd is restarting the unit, or after a second SIGTERM.
#[derive(Debug, clap::Args)]
#[command(long_about = None, after_help = "Example: lockstep executor --config /etc/lockstep/lockstep.toml")]
pub(crate) struct Args {
    #[command(flatten)]
    file: ConfigFile,
    #[command(flatten)]
    logging: Logging,
    /// Exit when standard input ends
    #[arg(long, hide = true)]
    exit_with_stdin: bool,
}

pub(crate) fn run(arguments: Args) -> Outcome {
    arguments.logging.during(|| run_executor(&arguments))
}

fn run_executor(arguments: &Args) -> Outcome {
    let config = arguments.file.read()?;
    data_owner::check(&arguments.file.config)?;
    let program = std::env::current_exe().map_err(|error| {
        Failure::new(Exit::OsError, format!("cannot find this program: {error}"))
    })?;
    // A controller moves the services of its own node.
    let is_worker = config.controller().is_none();
    let idle_limit = Duration::from_millis(config.timers.stop_ms);
    let settings = ExecutorSettings {
        cluster: config.cluster.clone(),
        folder: config.executor_dir(),
        controllers: config.controllers.iter().map(|c| c.address.to_string()).collect(),
        own_address: config.controller().map(|own| own.address),
        files: Files::of_config(&config),
        site: Site::of(&config, program),
        heartbeat: config.heartbeat(),
    };
    let runtime = daemon_runtime(&config, arguments.exit_with_stdin)?;
    if arguments.exit_with_stdin {
        exit_with_stdin();
    }
    run_to_end(runtime, async {
        let mut count = signals()?;
        tokio::spawn(log_file::keep_short(config.data_dir.clone()));
        let (stop, at_once) = watch::channel(false);
        let (finish, when_idle) = watch::channel(false);
        let (leave, asked_to_leave) = oneshot::channel();
        tokio::spawn(async move {
            // The sender of the signals is never dropped.
            let _ = count.wait_for(|count| *count > 0).await;
            if is_worker && !is_unit_restarting(&Services::default()).await {
                let _ = leave.send(idle_limit);
            } else {
                tracing::info!(
                    "ending after the actions under way (a second signal stops at once)"
                );
                finish.send_replace(true);
            }
            let _ = count.wait_for(|count| *count > 1).await;
            stop.send_replace(true);
            // Dropping it would look like a request.
            std::future::pending::<()>().await;
        });
        let ended = shell::run_until(settings, Stop { when_idle, at_once }, asked_to_leave).await;
        // A trial shares its machine with others.
        if let (Err(StartError::Fenced(reaction)), false) = (&ended, arguments.exit_with_stdin) {
            react(*reaction);
        }
        ended.map_err(|error| Failure::new(exit_of(&error), error))
    })
}

fn exit_of(error: &StartError) -> Exit {
    match error {
        StartError::Lock(LockError::Taken { .. }) => Exit::Exists,
        StartError::Lock(LockError::Io { .. }) => Exit::CannotCreate,
        StartError::Journal(JournalError::Io { .. }) => Exit::Io,
        StartError::Journal(JournalError::Damaged { .. }) => Exit::BadData,
        StartError::Journal(_) | StartError::Namesake => Exit::Config,
        StartError::Fenced(_) | StartError::Stuck { .. } => Exit::Fenced,
        StartError::NotStopped { .. } => Exit::Error,
        StartError::Security(error) => error.exit(),
        StartError::Thread(_) => Exit::OsError,
        // The unit does not start it again.
        StartError::Removed => Exit::NoInput,
    }
}
