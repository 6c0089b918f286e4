//! The command line: one module per command, and the table that dispatches to them.

mod agent;
mod check;
mod cib_file;
mod cluster;
mod config;
mod confirm;
mod constraint;
mod date;
mod demo;
mod drill;
mod executor;
mod explain;
mod fence;
#[cfg(fuzzing)]
pub mod fuzzing;
mod goal;
mod history;
mod incident;
mod live;
pub mod local_cluster;
mod login;
mod manual;
mod migrate;
mod mistyped;
mod node;
mod option;
mod output;
mod profile;
mod remoted;
mod report;
mod resource;
mod review;
mod revise;
mod shadow;
mod simulate;
mod status;
#[cfg(test)]
mod tests;
mod ticket;
mod tools;
mod unit;
mod verify;

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;

use clap::{Parser, Subcommand};
use lockstep_base::exit::Exit;
use lockstep_base::text::is_in_xml;
use lockstep_daemon::api::client::{Client, ClientError};
use lockstep_daemon::host::address;
use lockstep_daemon::server::enrolment::EnrolError;
use lockstep_model::cluster::plans::policy::Policy;
use lockstep_model::policy::Replanner;

use crate::cli::local_cluster::LocalClusterError;
use remoted::Called;

/// Keeps services running when machines fail. Compatible with Pacemaker's configuration and agents.
#[derive(Debug, Parser)]
#[command(name = "lockstep", version, arg_required_else_help = true)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

// Arguments are described only for the command that is called: there are many, and scripts start
// `simulate` for thousands of files.
#[derive(Debug, Subcommand)]
#[command(defer = true)]
enum Command {
    /// Run a whole cluster on this machine, to see how it works
    Demo(demo::Args),
    /// Create a cluster, add machines, and manage its controllers
    Cluster(cluster::Args),
    /// Move a running cluster from Pacemaker to Lockstep, or back, without stopping its services
    Migrate(migrate::Args),
    /// Show problems and remedies, nodes, resources and the current plan
    Status(status::Args),
    /// Show, edit, check, compare or replace the cluster's configuration
    Config(config::Args),
    /// Create, show, move, stop, start or clean up resources
    Resource(resource::Args),
    /// Manage rules about where resources run, with which others, and in which order
    Constraint(constraint::Args),
    /// Manage fence devices
    Fence(fence::Args),
    /// Show or change cluster options
    Option(option::Args),
    /// Show and manage nodes. Without a subcommand: run this machine's controller (systemd does that)
    ///
    /// On SIGTERM, the cluster first moves this node's resources elsewhere. A second signal stops the
    /// controller at once, and leaves services running.
    Node(node::Args),
    /// Show or change tickets, which decide what a site may run
    Ticket(ticket::Args),
    /// Show past plans and their reasons, and replay them
    History(history::Args),
    /// Ask the machines whether they could take over, without starting or stopping anything
    Check(check::Args),
    /// Predict what would happen if machines or services failed, and how long recovery would take
    Drill(drill::Args),
    /// Save an outage as a file, and replay it with other settings
    Incident(incident::Args),
    /// Compare Lockstep's decisions with those of a running cluster, without changing anything
    Shadow(shadow::Args),
    /// Create a login link for the web page
    Login(login::Args),
    /// Collect logs and configuration into one archive for support
    Report(report::Args),
    /// Run this machine's executor (systemd does that on workers)
    Executor(executor::Args),
    /// Show what the cluster would do, like crm_simulate
    Simulate(Box<simulate::Args>),
    /// Explain where a resource runs, why not elsewhere, and why an action happens
    Explain(explain::Args),
    /// Check a configuration for errors, like crm_verify
    Verify(verify::Args),
    /// List and describe agents, and run them by hand outside of any cluster
    Agent(agent::Args),
    /// Install drop-in replacements for Pacemaker's commands (crm_mon, cibadmin, …)
    Tools(tools::install::Args),
    /// Write man pages, and completions for bash, fish and zsh
    Manual(manual::Args),
}

/// An error that ends a command.
#[derive(Debug)]
pub(crate) struct Failure {
    /// The exit code.
    pub(crate) exit: Exit,
    /// The text for the user; empty if it was already printed.
    pub(crate) message: String,
}

impl Failure {
    pub(crate) fn new(exit: Exit, message: impl std::fmt::Display) -> Self {
        Self { exit, message: message.to_string() }
    }

    /// Whether the same request may succeed later, for example after a restart of the controller.
    fn may_pass(&self) -> bool {
        matches!(self.exit, Exit::Unavailable | Exit::Timeout | Exit::TryLater)
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        let hint = match error {
            ClientError::Unreachable { ref address, .. }
                if *address == Target::local().api.into() && !is_set_up() =>
            {
                "\nThis machine is not in a cluster yet: lockstep cluster create --help"
            }
            ClientError::Unreachable { .. } => {
                "\nStart it: systemctl start lockstep. Its log: journalctl -u lockstep\n\
                 Another controller can be asked with `--api`."
            }
            _ => "",
        };
        Self::new(error.exit(), format!("{error}{hint}"))
    }
}

/// Whether this machine has a configuration, as far as this user can tell.
fn is_set_up() -> bool {
    [ConfigFile::DEFAULT, lockstep_daemon::host::founding::COROSYNC_CONF]
        .iter()
        .any(|file| std::fs::exists(file).unwrap_or(true))
}

impl From<EnrolError> for Failure {
    fn from(error: EnrolError) -> Self {
        Self::new(error.exit(), error)
    }
}

impl From<LocalClusterError> for Failure {
    fn from(error: LocalClusterError) -> Self {
        Self::new(error.exit, error.message)
    }
}

/// The result of a command.
pub(crate) type Outcome = Result<(), Failure>;

// A doc comment on a flattened struct would replace the description of the command.
#[derive(Clone, Debug, PartialEq, Eq, clap::Args)]
struct Target {
    /// Address of the controller's API
    #[arg(
        long,
        value_name = "HOST[:PORT]",
        env = "LOCKSTEP_API",
        default_value_t = Target::local().api,
        value_parser = address::of_api
    )]
    api: SocketAddr,
}

impl Target {
    /// This machine's controller, at the default address.
    fn local() -> Self {
        Self { api: lockstep_daemon::host::config::default_api() }
    }

    fn client(&self) -> Client {
        Client::new(self.api).telling(output::remark).waiting_while(unit::is_active)
    }
}

// How to log.
#[derive(Clone, Debug, clap::Args)]
struct Logging {
    /// Log level, or levels by module
    #[arg(long, value_name = "FILTER", env = "LOCKSTEP_LOG", default_value = "info")]
    log: String,
    /// Log one JSON object per line
    #[arg(long)]
    log_json: bool,
}

impl Logging {
    fn start(&self) -> Outcome {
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

// The arguments that select the configuration file.
#[derive(Clone, Debug, clap::Args)]
struct ConfigFile {
    /// This machine's configuration file
    #[arg(
        long,
        value_name = "FILE",
        default_value = Self::DEFAULT
    )]
    config: PathBuf,
}

impl Default for ConfigFile {
    fn default() -> Self {
        let config = Self::DEFAULT.into();
        Self { config }
    }
}

impl ConfigFile {
    /// The path of the configuration file, unless `--config` is given.
    const DEFAULT: &str = lockstep_daemon::server::enrolment::DEFAULT_CONFIG;

    fn read(&self) -> Result<lockstep_daemon::host::config::Config, Failure> {
        lockstep_daemon::host::config::Config::read(&self.config)
            .map_err(|error| Failure::new(error.exit(), error))
    }
}

/// A runtime for a command that mostly waits.
fn runtime(threads: usize) -> Result<tokio::runtime::Runtime, Failure> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(threads)
        .enable_all()
        .build()
        .map_err(|error| Failure::new(Exit::OsError, format!("cannot start threads: {error}")))
}

/// Checks a command line, beginning with the program's name, without running it.
///
/// # Errors
/// Describes what is wrong. A request for help is returned as an error, too.
pub fn check<A>(arguments: impl IntoIterator<Item = A>) -> Result<(), clap::Error>
where
    A: Into<OsString> + Clone,
{
    Cli::try_parse_from(arguments).map(drop)
}

/// Runs the command that the arguments name.
pub fn main() -> ExitCode {
    main_with(Arc::new(Replanner::default()))
}

/// Like [`main`], but controllers plan with this policy. Tests of whole clusters wrap the engine.
pub fn main_with(policy: Arc<dyn Policy>) -> ExitCode {
    run(std::env::args_os().collect(), policy)
}

/// Refuses an argument that the configuration could only store in a changed form. Values may be secret, so it is not
/// quoted.
fn only_text(arguments: &[OsString]) -> Outcome {
    let Some(at) = arguments.iter().position(|one| !one.to_string_lossy().chars().all(is_in_xml))
    else {
        return Ok(());
    };
    let message =
        format!("argument {at} has a control character, which the configuration cannot store");
    Err(Failure::new(Exit::Usage, message))
}

fn run(arguments: Vec<OsString>, policy: Arc<dyn Policy>) -> ExitCode {
    if let Some(ended) = tools::run_as(&arguments) {
        return ended;
    }
    let arguments = match remoted::called_as(arguments) {
        Called::Plainly(arguments) => arguments,
        Called::First(program) => return remoted::attend(&program),
    };
    // Without a file, a controller may be asked, and the environment may say which.
    let command = match simulate::plain(&arguments).filter(simulate::Args::has_file) {
        Some(arguments) => Command::Simulate(Box::new(arguments)),
        None => {
            let parsed = Cli::try_parse_from(&arguments);
            match parsed.or_else(|error| mistyped::parse(&arguments, error)) {
                Ok(cli) => cli.command,
                Err(exit) => return exit.into(),
            }
        }
    };
    if let Err(Failure { exit, message }) = only_text(&arguments) {
        output::remark(&message);
        return exit.into();
    }
    let outcome = match command {
        Command::Demo(arguments) => demo::run(arguments),
        Command::Cluster(arguments) => cluster::run(arguments),
        Command::Migrate(arguments) => migrate::run(&arguments),
        Command::Status(arguments) => status::run(arguments),
        Command::Config(arguments) => config::run(arguments),
        Command::Resource(arguments) => resource::run(arguments),
        Command::Constraint(arguments) => constraint::run(arguments),
        Command::Fence(arguments) => fence::run(&arguments),
        Command::Option(arguments) => option::run(arguments),
        Command::Node(arguments) => node::run(arguments, policy),
        Command::Ticket(arguments) => ticket::run(arguments),
        Command::History(arguments) => history::run(arguments),
        Command::Check(arguments) => check::run(&arguments),
        Command::Drill(arguments) => drill::run(&arguments),
        Command::Incident(arguments) => incident::run(arguments),
        Command::Shadow(arguments) => shadow::run(&arguments),
        Command::Login(arguments) => login::run(&arguments),
        Command::Report(arguments) => report::run(&arguments),
        Command::Executor(arguments) => executor::run(arguments),
        Command::Simulate(arguments) => simulate::run(&arguments),
        Command::Explain(arguments) => explain::run(&arguments),
        Command::Verify(arguments) => verify::run(&arguments),
        Command::Agent(arguments) => return agent::run(arguments),
        Command::Tools(arguments) => tools::install::run(arguments),
        Command::Manual(arguments) => manual::run(&arguments),
    };
    match outcome {
        Ok(()) => Exit::Ok.into(),
        Err(Failure { exit, message }) => {
            if !message.is_empty() {
                output::remark(&message);
            }
            exit.into()
        }
    }
}
