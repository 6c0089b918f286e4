//! Makes this machine a node before its controller starts: founds a cluster, or joins one.
//!
//! [`Machine`] writes the certificate and the configuration file. Operators' commands call it directly. [`corosync`] calls
//! it for a machine that a `corosync.conf` describes.

mod addresses;
pub mod corosync;
pub mod data_owner;
mod machine;

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

pub use machine::{Enrolled, Machine, check_new_links, new_token};

use lockstep_base::exit::Exit;

use crate::host::config::ConfigError;
use crate::host::security::SecurityError;
use crate::host::security::join::JoinError;
use crate::server::daemon::IdentityError;

/// The configuration file, unless an option names another one.
pub const DEFAULT_CONFIG: &str = "/etc/lockstep/lockstep.toml";
/// The folder for all durable data, unless an option names another one.
pub const DEFAULT_DATA: &str = "/var/lib/lockstep";

/// Why a machine did not become a node.
#[derive(Debug, thiserror::Error)]
pub enum EnrolError {
    #[error(
        "'{0}' cannot be the name of a node: use --node with 1 to 128 characters and no spaces"
    )]
    NodeName(String),
    #[error("--name {0}: 1 to 128 characters and no spaces")]
    ClusterName(String),
    #[error("--address {0}: others cannot connect to that")]
    Address(SocketAddr),
    #[error("--api {0}: it must be on loopback")]
    Api(SocketAddr),
    #[error("{0}")]
    Link(String),
    #[error("{0}")]
    Token(String),
    #[error(
        "{} is there already: this machine is configured. Give --config another file, or move that one away",
        .0.display()
    )]
    Configured(PathBuf),
    #[error("node '{0}' has no controller: ask one")]
    NoController(String),
    #[error(
        "Corosync is installed on this machine. `lockstep migrate` takes over its cluster while services run"
    )]
    CorosyncInstalled,
    #[error(
        "the cluster was destroyed: {} and cib.xml are gone. Set up a new one, or restore these files. To continue \
         without them, delete {}",
        conf.display(), record.display()
    )]
    Destroyed { conf: PathBuf, record: PathBuf },
    #[error(
        "{} was replaced with a file that cannot be used: {refusal}. Correct it, or delete it to keep the cluster's \
         configuration",
        path.display()
    )]
    Restored { path: PathBuf, refusal: String },
    #[error(
        "{} identifies this machine as '{node}', but the data folder {} belongs to '{owner}'. If this machine is a \
         copy of '{owner}', move that folder away and start Lockstep again: the machine then joins as '{node}'. If it \
         is '{owner}' itself, correct its host name, its address or that file",
        conf.display(), data_dir.display()
    )]
    ForeignData { conf: PathBuf, node: String, data_dir: PathBuf, owner: String },
    /// `corosync.conf`, or a file that belongs to it, cannot be used. The text names the file and the remedy.
    #[error("{0}")]
    Description(String),
    #[error("{}: {error}", path.display())]
    Write { path: PathBuf, error: io::Error },
    #[error("cannot start threads: {0}")]
    Threads(io::Error),
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Security(#[from] SecurityError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Join(#[from] JoinError),
}

impl EnrolError {
    /// The exit code for this error.
    pub fn exit(&self) -> Exit {
        match self {
            Self::NodeName(_)
            | Self::ClusterName(_)
            | Self::Address(_)
            | Self::Api(_)
            | Self::Link(_)
            | Self::Token(_) => Exit::Usage,
            Self::Configured(_) => Exit::Exists,
            Self::NoController(_) | Self::CorosyncInstalled | Self::Description(_) => Exit::Config,
            Self::Write { .. } | Self::Identity(_) => Exit::CannotCreate,
            Self::Restored { .. } | Self::ForeignData { .. } => Exit::Config,
            // The unit does not start it again.
            Self::Destroyed { .. } => Exit::NoInput,
            Self::Threads(_) => Exit::OsError,
            Self::Config(error) => error.exit(),
            Self::Security(error) => error.exit(),
            Self::Join(error) => error.exit(),
        }
    }

    /// Adds the path to an error of writing.
    fn writing(path: &Path) -> impl Fn(io::Error) -> Self + Copy {
        move |error| Self::Write { path: path.to_owned(), error }
    }
}

/// Waits for an exchange with other machines.
fn block_on<T>(exchange: impl Future<Output = T>) -> Result<T, EnrolError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    Ok(runtime.map_err(EnrolError::Threads)?.block_on(exchange))
}
