//! `corosync-keygen`: makes the secret that all machines of a cluster share.

use std::fs;
use std::path::{Path, PathBuf};

use clap::Parser;
use lockstep_base::exit::Exit;
use lockstep_consensus::durable::{self, Access};
use lockstep_daemon::host::security;

use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;

/// The largest key that Corosync accepts, in bytes.
const MAX: usize = 4096;

/// Generate an authentication key for Corosync
#[derive(Debug, Parser)]
#[command(name = "corosync-keygen", disable_version_flag = true)]
pub(in crate::cli::tools) struct Args {
    /// The file for the key
    #[arg(short = 'k', value_name = "FILE", default_value = "/etc/corosync/authkey")]
    file: PathBuf,
    /// Its size in bytes
    #[arg(short = 's', value_name = "BYTES", default_value_t = 256,
          value_parser = clap::value_parser!(u16).range(128..=4096))]
    size: u16,
    /// Ignored: the system's random numbers are always used
    #[arg(short = 'l')]
    less_secure: bool,
    /// Ignored: the system's random numbers are always used
    #[arg(short = 'r', value_name = "FILE")]
    random: Option<PathBuf>,
}

pub(in crate::cli::tools) fn run(arguments: &Args) -> Outcome {
    let Args { file, size, .. } = arguments;
    let failed = |error: &dyn std::fmt::Display| {
        Failure::new(Exit::CannotCreate, format!("{}: {error}", file.display()))
    };
    output::print("Corosync Cluster Engine Authentication key generator.\n")?;
    output::print(&format!(
        "Gathering {} bits for key from /dev/urandom.\n",
        u32::from(*size) * 8
    ))?;
    let key: [u8; MAX] = security::random().map_err(|error| failed(&error))?;
    if let Some(folder) = file.parent().filter(|folder| *folder != Path::new("")) {
        fs::create_dir_all(folder).map_err(|error| failed(&error))?;
    }
    output::print(&format!("Writing corosync key to {}.\n", file.display()))?;
    durable::replace(file, &key[..usize::from(*size)], Access::Private)
        .map_err(|error| failed(&error))
}

#[cfg(test)]
mod tests {
    use lockstep_daemon::host::founding::secret::SharedSecret;

    use super::*;

    #[test]
    fn the_key_is_a_secret_that_a_cluster_can_be_founded_with() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("corosync/authkey");
        let name = file.to_string_lossy().into_owned();
        run(&Args::parse_from(["corosync-keygen", "-l", "-k", &name])).expect("a key");
        let key = fs::read(&file).expect("the file");
        assert_eq!(key.len(), 256);
        assert!(SharedSecret::new(&key).is_ok());
        assert!(Args::try_parse_from(["corosync-keygen", "-s", "64"]).is_err());
    }
}
