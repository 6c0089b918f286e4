//! The command line: one module per command, and the table that dispatches to them.

mod commands;
#[cfg(fuzzing)]
pub mod fuzzing;
pub mod local_cluster;
mod mistyped;
mod overview;
mod remoted;
mod shared;
#[cfg(test)]
mod tests;
mod tools;

use std::ffi::OsString;
use std::process::ExitCode;
use std::sync::{Arc, LazyLock};

use clap::{CommandFactory, Parser, Subcommand};
use lockstep_base::exit::Exit;
use lockstep_model::cluster::command::VERSION as LEVEL;
use lockstep_model::cluster::plan::policy::Policy;
use lockstep_model::policy::Replanner;

use commands::{
    agent, check, cluster, config, constraint, demo, drill, executor, explain, fence, history,
    incident, login, manual, migrate, node, option, report, resource, shadow, simulate, status,
    ticket, verify,
};
use remoted::Called;
use shared::arguments::only_text;
use shared::failure::Failure;
use shared::output;

/// Keeps services running when machines fail. Compatible with Pacemaker's configuration and agents.
#[derive(Debug, Parser)]
#[command(name = "lockstep", version, long_version = long_version(), arg_required_else_help = true)]
#[command(help_template = overview::template(&Command::augment_subcommands(clap::Command::new(""))))]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

/// The text of `--version` after the program's name. Other machines and scripts read its first word.
fn long_version() -> &'static str {
    static TEXT: LazyLock<String> = LazyLock::new(|| {
        let (version, commit) = (env!("CARGO_PKG_VERSION"), env!("LOCKSTEP_BUILT_FROM"));
        format!("{version} (commit {commit}, level {LEVEL})")
    });
    &TEXT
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
        Command::Manual(arguments) => manual::run(&arguments, Cli::command()),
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
