//! `lockstep migrate`: a running cluster changes from Pacemaker to Lockstep, or back, and its
//! services notice nothing.
//!
//! While machines are moved, both systems are in maintenance: neither touches a service. On each
//! machine the new system first finds what runs there; only then the old one ends.

mod adoption;
mod back;
mod finish;
mod forth;
mod pacemaker;
mod packages;
mod review;
mod surroundings;
mod system;
mod units;

use crate::cli::shared::arguments::ConfigFile;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;
use crate::cli::shared::review::DryRun;

/// Move a running cluster from Pacemaker to Lockstep, or back, without stopping its services
///
/// Every step says what it does before it does it, and may be typed again. Until `finish` neither
/// system touches a service.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep migrate check         what would be otherwise? Changes nothing\n  \
    lockstep migrate begin         on the first machine\n  \
    lockstep migrate join -        on each other one, with a token of `lockstep cluster token`\n  \
    lockstep migrate finish        on any, when all are moved\n  \
    lockstep migrate back          on each machine: to Pacemaker again, then `finish`")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Say what Lockstep would do otherwise with this Pacemaker's cluster; changes nothing
    #[command(after_help = "Example: lockstep migrate check")]
    Check,
    /// Found the cluster on this machine, with Pacemaker's configuration, and end Pacemaker here
    #[command(after_help = "Example: lockstep migrate begin")]
    Begin {
        /// Also if `check` says that services would not run on undisturbed
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        dry_run: DryRun,
    },
    /// Have this machine join, and end Pacemaker here
    #[command(after_help = "Example: lockstep migrate join -")]
    Join {
        /// - to read a token of `lockstep cluster token` from the terminal or standard input; or the token itself
        token: String,
        #[command(flatten)]
        dry_run: DryRun,
    },
    /// Have services looked after again, by the system that runs on all machines now
    #[command(after_help = "Example: lockstep migrate finish")]
    Finish {
        /// Also if services are stopped, started or moved then
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        dry_run: DryRun,
    },
    /// Give this machine back to Pacemaker, with the configuration as it is now
    #[command(after_help = "Example: lockstep migrate back")]
    Back {
        /// Leave out what that Pacemaker cannot say
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        dry_run: DryRun,
    },
    /// Refuse the removal of agents that the cluster needs (apt calls this)
    #[command(hide = true, after_help = "Example: lockstep migrate guard-apt")]
    GuardApt,
}

pub(crate) fn run(arguments: &Args) -> Outcome {
    match &arguments.command {
        Command::Check => forth::check(),
        Command::Begin { force, dry_run } => forth::begin(*force, *dry_run),
        Command::Join { token, dry_run } => forth::join(token, *dry_run),
        Command::Finish { force, dry_run } => finish::finish(*force, *dry_run),
        Command::Back { force, dry_run } => back::back(*force, *dry_run),
        Command::GuardApt => packages::guard_apt(),
    }
}

/// Says what comes next, before it is done.
fn step(text: &str) -> Outcome {
    output::print(&format!("- {text}\n"))
}

/// Whether this machine belongs to a cluster of Lockstep's.
fn is_ours() -> bool {
    ConfigFile::default().config.exists()
}
