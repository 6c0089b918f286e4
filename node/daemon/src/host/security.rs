//! Certificates and keys: which machines belong to the cluster, and how others join.
//!
//! The cluster has an authority of its own: a certificate that all nodes know, and a key. All
//! controllers have the key, as any of them may lead and so may do anything already; so any of them
//! can let a new machine in, and each renews its own certificate. A worker has its own certificate
//! only. Everything is in the data folder, so that a machine that lost its data has lost its
//! membership with it.
//!
//! | file | question |
//! |---|---|
//! | `files.rs` | which files are there, and who can read them |
//! | `keyring.rs`, `store.rs` | which of them are sound, and how is a damaged one restored |
//! | `token.rs` | what does an operator carry from the cluster to a new machine |
//! | `join.rs` | how does the new machine become a node |
//! | `guest.rs` | how does a container |
//! | `renew.rs` | when does a node get a new certificate |
//! | `expired.rs` | how does a worker whose certificate has expired |
//! | `rotation.rs` | how do the files change when the authority is replaced |
//! | `browsers.rs` | what does a browser get to see |

pub mod browsers;
pub(crate) mod expired;
pub mod files;
pub mod guest;
pub mod join;
mod keyring;
pub mod renew;
pub(crate) mod rotation;
mod store;
pub mod token;

use std::path::PathBuf;

use lockstep_base::clock::date_and_time;
use lockstep_base::exit::Exit;
use lockstep_consensus::tls::{self, Protocol, TlsError};
use lockstep_consensus::types::NodeId;

/// Controllers that pass something on.
pub const NODES: Protocol = Protocol { name: "lockstep-node", anonymous: false };
/// Executors.
pub(crate) const TENANTS: Protocol = Protocol { name: "lockstep-node-2", anonymous: false };

/// Machines that have a token and no certificate yet.
pub const JOINS: Protocol = Protocol { name: "lockstep-join", anonymous: true };

/// Why the files that make a machine a node cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SecurityError {
    /// This machine has no certificate: it is not a node.
    #[error(
        "there is no {path}: this machine is not a node of a cluster (yet). `lockstep cluster init` makes a \
         new cluster here, `lockstep cluster join -` joins one",
        path = path.display()
    )]
    NoNode {
        /// The missing file.
        path: PathBuf,
    },
    /// This node has no authority's key.
    #[error(
        "there is no {path}: only controllers can do this",
        path = path.display()
    )]
    NoAuthority {
        /// The missing file.
        path: PathBuf,
    },
    /// This machine is a node already.
    #[error(
        "{path} is there already: this machine belongs to a cluster. `lockstep cluster leave` leaves it",
        path = path.display()
    )]
    IsNode {
        /// The file that is there.
        path: PathBuf,
    },
    /// The files are damaged, or do not fit each other.
    #[error("{path}: {error}", path = path.display())]
    Unusable { path: PathBuf, error: TlsError },
    /// The files cannot be read or written.
    #[error("cannot use {path}: {error}", path = path.display())]
    Io { path: PathBuf, error: std::io::Error },
    /// The system has no randomness to give.
    #[error("the system gives no random numbers")]
    NoRandomness,
    /// This machine's clock shows a time, in seconds since the epoch, that cannot be right.
    #[error(
        "this machine's clock shows {}, and no certificate is valid at that time: set the clock",
        date_and_time(*.0)
    )]
    ClockNotSet(i64),
}

impl SecurityError {
    /// The exit code that says so.
    pub fn exit(&self) -> Exit {
        match self {
            Self::NoNode { .. } => Exit::Config,
            Self::NoAuthority { .. } => Exit::NoPermission,
            Self::IsNode { .. } => Exit::Exists,
            Self::Unusable { .. } => Exit::BadData,
            Self::Io { error, .. } if error.kind() == std::io::ErrorKind::PermissionDenied => {
                Exit::NoPermission
            }
            Self::Io { .. } => Exit::Io,
            Self::NoRandomness | Self::ClockNotSet(_) => Exit::OsError,
        }
    }
}

/// The name of a node in its certificate. It is a digest, because names of nodes may have
/// characters that names in certificates may not.
pub fn node_name(name: &str) -> String {
    let digest = hex::encode(&tls::sha256(name.as_bytes())[..16]);
    format!("node-{digest}.lockstep")
}

/// All that a certificate says of a node.
fn names_of(node: &str, id: Option<NodeId>) -> Vec<String> {
    let mut names = vec![node_name(node)];
    if let Some(id) = id {
        names.extend([tls::member_name(id), tls::ANY_MEMBER.to_owned()]);
    }
    names
}

/// Bytes that cannot be guessed.
pub fn random<const N: usize>() -> Result<[u8; N], SecurityError> {
    use ring::rand::SecureRandom;
    let mut bytes = [0; N];
    let filled = ring::rand::SystemRandom::new().fill(&mut bytes);
    filled.map_err(|_| SecurityError::NoRandomness)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests;
