//! `lockstep node` without a subcommand: runs this machine's controller.

use std::path::PathBuf;
use std::sync::Arc;

use lockstep_base::exit::Exit;
use lockstep_daemon::host::agent::BootHold;
use lockstep_daemon::host::founding::COROSYNC_CONF;
use lockstep_daemon::host::founding::admission::Elsewhere;
use lockstep_daemon::server::daemon::{self, DaemonError, ExecutorProgram, Log};
use lockstep_daemon::server::enrolment::corosync;
use lockstep_model::cluster::plan::policy::Policy;

use crate::cli::shared::arguments::ConfigFile;
use crate::cli::shared::confirm::has_terminal;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::logging::Logging;
use crate::cli::shared::process::{daemon_runtime, exit_with_stdin, run_to_end, signals};

// A doc comment would replace the description of the command.
#[derive(Debug, clap::Args)]
#[group(skip)]
pub(crate) struct Args {
    #[command(flatten)]
    file: ConfigFile,
    #[command(flatten)]
    logging: Logging,
    /// Found or join the cluster that this file describes if this machine has no configuration. pcs, crmsh and Ansible
    /// roles write it
    #[arg(long, value_name = "FILE", default_value = COROSYNC_CONF)]
    corosync_conf: PathBuf,
    /// Exit when standard input ends: for programs that run whole clusters and may be killed
    #[arg(long, hide = true)]
    exit_with_stdin: bool,
}

pub(crate) fn run(arguments: Args, policy: Arc<dyn Policy>) -> Outcome {
    if has_terminal() && std::env::args_os().count() == 2 {
        let message = format!(
            "`lockstep node list` shows the nodes.\nTo run a controller by hand: lockstep node --config {}",
            ConfigFile::DEFAULT
        );
        return Err(Failure::new(Exit::Usage, message));
    }
    arguments.logging.during(|| run_controller(&arguments, &policy))
}

/// Tells this program from others, whose engines may plan differently.
const BUILD: &str = concat!(env!("CARGO_PKG_VERSION"), "+", env!("LOCKSTEP_BUILT_FROM"));

fn run_controller(arguments: &Args, policy: &Arc<dyn Policy>) -> Outcome {
    if arguments.exit_with_stdin {
        exit_with_stdin();
    }
    corosync::ensure_member(&arguments.file.config, &arguments.corosync_conf)?;
    let executor = executor_program(arguments)?;
    let mut log = Log::Own;
    loop {
        let config = arguments.file.read()?;
        let ended = run_to_end(daemon_runtime(&config, arguments.exit_with_stdin)?, async {
            let stop = signals()?;
            let path = arguments.file.config.clone();
            let ended =
                daemon::run(config, path, executor.clone(), policy.clone(), BUILD, log, stop).await;
            Ok::<_, Failure>(ended)
        })?;
        let error = match ended {
            Ok(()) => return Ok(()),
            Err(DaemonError::ChangesLog(next)) => {
                log = next;
                continue;
            }
            Err(error) => error,
        };
        log = Log::Own;
        let (file, conf) = (&arguments.file.config, &arguments.corosync_conf);
        let is_member = match error {
            DaemonError::Elsewhere(Elsewhere::OtherGroup) => corosync::start_over(file, conf)?,
            // An operator who removes a running controller does not want it back at once.
            DaemonError::Elsewhere(Elsewhere::Joins)
            | DaemonError::Removed { while_running: false } => corosync::rejoin(file, conf)?,
            _ => false,
        };
        if !is_member {
            if matches!(error, DaemonError::Removed { .. }) {
                BootHold::end_on_this_machine();
            }
            return Err(Failure::new(error.exit(), error));
        }
    }
}

/// The command that starts the executor: this program with this configuration.
fn executor_program(arguments: &Args) -> Result<ExecutorProgram, Failure> {
    let program = std::env::current_exe().map_err(|error| {
        Failure::new(Exit::OsError, format!("cannot find this program: {error}"))
    })?;
    let config = std::path::absolute(&arguments.file.config)
        .map_err(|error| Failure::new(Exit::OsError, error))?;
    let mut all = vec!["executor".into(), "--config".into(), config.into_os_string()];
    all.extend(["--log".into(), arguments.logging.log.clone().into()]);
    if arguments.logging.log_json {
        all.push("--log-json".into());
    }
    if arguments.exit_with_stdin {
        all.push("--exit-with-stdin".into());
    }
    Ok(ExecutorProgram { program, arguments: all, inherit_stdin: arguments.exit_with_stdin })
}
