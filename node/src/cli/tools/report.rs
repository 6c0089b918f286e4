//! `crm_report`: writes a file for the support, like `lockstep report`.

use std::path::PathBuf;

use clap::Parser;

use super::call::Common;
use super::place::Access;
use crate::cli::commands::report;
use crate::cli::shared::arguments::ConfigFile;
use crate::cli::shared::failure::Outcome;

/// Write logs, configuration and history of all nodes into DEST.tar.gz
///
/// All that there is, of all nodes: what would restrict that is taken and changes nothing.
#[derive(Debug, Parser)]
#[command(name = "crm_report", version, disable_version_flag = true)]
pub(super) struct Args {
    #[command(flatten)]
    common: Common,
    #[command(flatten)]
    access: Access,
    /// The beginning of the time that is of interest
    #[arg(short, long, value_name = "TIME")]
    from: Option<String>,
    /// Its end
    #[arg(short, long, value_name = "TIME")]
    to: Option<String>,
    /// The nodes that are of interest
    #[arg(short, long, alias = "node", value_name = "NODES")]
    nodes: Option<String>,
    /// User that logs in on other nodes: not needed
    #[arg(short, long, value_name = "USER")]
    user: Option<String>,
    /// What is secret besides passwords: that is known
    #[arg(short = 'p', long, value_name = "PATTERN")]
    sanitize: Option<String>,
    /// The file, without its ending
    #[arg(long = "dest", value_name = "DEST")]
    named: Option<PathBuf>,
    /// The same
    dest: Option<PathBuf>,
}

pub(super) fn run(arguments: Args) -> Outcome {
    arguments.access.demand_all_rights()?;
    let dest = arguments.named.or(arguments.dest);
    let file = dest.map(|mut dest| {
        dest.as_mut_os_string().push(".tar.gz");
        dest
    });
    report::write(&ConfigFile::default(), file.as_deref())
}
