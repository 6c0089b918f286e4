//! Checks whether a data folder belongs to this node. Its first file says whose it is, and in which format.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use lockstep_consensus::durable::{self, Access};
use lockstep_consensus::log;
use lockstep_model::cluster::digest_of;
use serde::{Deserialize, Serialize};

use crate::host::config::Config;

/// Format of the data folder as a whole.
const FORMAT: u32 = 1;
/// Begins the first line, which has the checksum of the others.
const CHECKSUM: &str = "# checksum ";

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Identity {
    format: u32,
    cluster: String,
    node: String,
    controller: u64,
    /// Whether this controller joined a group that there was: then it never makes one, even if it
    /// has lost what it knew of it.
    #[serde(default)]
    joined: bool,
}

/// Why a data folder is not used.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// It belongs to another node.
    #[error(
        "{path} says that this folder belongs to node '{node}' (controller {controller}) of cluster \
         '{cluster}': point `data_dir` at this node's own folder, or move that one away",
        path = path.display()
    )]
    OfAnother {
        /// The file that says so.
        path: PathBuf,
        /// The cluster that it belongs to.
        cluster: String,
        /// The node that it belongs to.
        node: String,
        /// The controller's number there.
        controller: u64,
    },
    /// It was written by a newer version.
    #[error(
        "{path} was written by a newer version of lockstep (or is damaged): start that version, or \
         move the folder away\n{reason}",
        path = path.display()
    )]
    Newer { path: PathBuf, reason: String },
    /// It cannot be read or written.
    #[error("cannot use {path}: {error}", path = path.display())]
    Io { path: PathBuf, error: std::io::Error },
}

/// Claims a new folder for a controller that joined a group that there is.
pub fn claim_new(data_dir: &Path, cluster: &str, node: &str, id: u64) -> Result<(), IdentityError> {
    let path = data_dir.join("identity.toml");
    let identity = Identity {
        format: FORMAT,
        cluster: cluster.to_owned(),
        node: node.to_owned(),
        controller: id,
        joined: true,
    };
    let written = std::fs::create_dir_all(data_dir).and_then(|()| write(&path, &identity));
    written.map_err(|error| IdentityError::Io { path, error })
}

/// Checks whose folder it is; a new one becomes ours. Whether it is that of a controller that joined
/// a group that there was.
pub fn check(config: &Config, controller: u64) -> Result<bool, IdentityError> {
    let path = config.data_dir.join("identity.toml");
    let ours = Identity {
        format: FORMAT,
        cluster: config.cluster.clone(),
        node: config.node.clone(),
        controller,
        joined: false,
    };
    let io = |error| IdentityError::Io { path: path.clone(), error };
    let bytes = match durable::confirm(&config.data_dir).and_then(|()| std::fs::read(&path)) {
        Ok(bytes) => Some(bytes),
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        Err(error) => return Err(io(error)),
    };
    let text = bytes.as_deref().map(String::from_utf8_lossy);
    let found = text.as_deref().map(parse);
    let found = match found {
        Some(Ok(found)) => found,
        // The log names its owner, too. A controller with a log founds no group.
        None | Some(Err(_)) if has_own_log(config, controller) => {
            tracing::warn!(path = %path.display(), "writing a missing or damaged file again");
            return write(&path, &Identity { joined: true, ..ours }).map(|()| true).map_err(io);
        }
        None => return write(&path, &ours).map(|()| false).map_err(io),
        Some(Err(reason)) => return Err(IdentityError::Newer { path, reason }),
    };
    if found.format != FORMAT {
        let reason = format!("its format is {}, this version knows {FORMAT}", found.format);
        return Err(IdentityError::Newer { path, reason });
    }
    let joined = found.joined;
    if found != (Identity { joined, ..ours }) {
        let Identity { cluster, node, controller, .. } = found;
        return Err(IdentityError::OfAnother { path, cluster, node, controller });
    }
    if text.is_some_and(|text| !text.starts_with(CHECKSUM)) {
        // Without the checksum, the file is as good as it was.
        let _ = write(&path, &found);
    }
    Ok(joined)
}

fn has_own_log(config: &Config, node_id: u64) -> bool {
    let identity = log::Identity { cluster_id: config.cluster.clone(), node_id };
    log::look(&config.controller_dir(), &identity).is_ok_and(|log| log.snapshot.is_some())
}

/// Earlier versions wrote no checksum.
fn parse(text: &str) -> Result<Identity, String> {
    if let Some((sum, body)) = text.strip_prefix(CHECKSUM).and_then(|rest| rest.split_once('\n'))
        && sum != checksum(body)
    {
        return Err("its checksum does not match".to_owned());
    }
    toml::from_str(text).map_err(|error| error.to_string())
}

fn checksum(body: &str) -> String {
    hex::encode(&digest_of(body.as_bytes())[..4])
}

fn write(path: &Path, identity: &Identity) -> std::io::Result<()> {
    let body = toml::to_string(identity).map_err(std::io::Error::other)?;
    let text = format!("{CHECKSUM}{}\n{body}", checksum(&body));
    durable::replace(path, text.as_bytes(), Access::Shared)
}
