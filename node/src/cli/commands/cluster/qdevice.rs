//! The commands that the units `corosync-qdevice` and `corosync-qnetd` run.

use std::path::PathBuf;

use lockstep_daemon::host::founding::conf::QNETD_PORT;
use lockstep_daemon::server::qdevice::{client, server};

use crate::cli::shared::arguments::ConfigFile;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::logging::Logging;
use crate::cli::shared::process::runtime;

/// Keep a witness on the quorum device of corosync.conf; run by the unit corosync-qdevice
#[derive(Debug, clap::Args)]
#[command(hide = true, after_help = "Example: lockstep cluster qdevice")]
pub(super) struct Qdevice {
    #[command(flatten)]
    file: ConfigFile,
    #[command(flatten)]
    logging: Logging,
}

pub(super) fn qdevice(Qdevice { file, logging }: &Qdevice) -> Outcome {
    logging.during(|| {
        runtime(1)?
            .block_on(client::run(&file.config))
            .map_err(|error| Failure::new(error.exit(), error))
    })
}

/// Run witnesses for clusters that have this machine as their quorum device; run by the unit corosync-qnetd
#[derive(Debug, clap::Args)]
#[command(hide = true, after_help = "Example: lockstep cluster qnetd")]
pub(super) struct Qnetd {
    /// Listen for clusters on this port
    #[arg(long, short, default_value_t = QNETD_PORT)]
    port: u16,
    /// Keep the data of all witnesses in this folder
    #[arg(long, value_name = "FOLDER", default_value = "/var/lib/lockstep-qnetd")]
    data_dir: PathBuf,
    #[command(flatten)]
    logging: Logging,
}

pub(super) fn qnetd(Qnetd { port, data_dir, logging }: &Qnetd) -> Outcome {
    logging.during(|| {
        runtime(1)?
            .block_on(server::run(*port, data_dir))
            .map_err(|error| Failure::new(error.exit(), error))
    })
}
