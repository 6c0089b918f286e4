//! `lockstep fence`: manages fence devices.

use super::Outcome;
use super::resource::{FenceArgs, make_fence_device};

/// Manage fence devices
#[derive(Debug, clap::Args)]
#[command(after_help = "To fence a node now: lockstep node fence n2")]
pub(super) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Add a fence device for one or more nodes
    #[command(after_help = "Example: lockstep fence create board1 fence_ipmilan n1 ip=10.0.1.1 \
                            username=admin password=secret lanplus=1\n\
                            With a shared disk: lockstep fence create sbd --disk /dev/disk/by-id/scsi-3600a")]
    Create(FenceArgs),
}

pub(super) fn run(arguments: &Args) -> Outcome {
    match &arguments.command {
        Command::Create(arguments) => make_fence_device(arguments),
    }
}
