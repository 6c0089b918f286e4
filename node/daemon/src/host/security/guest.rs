//! Makes a container a node.
//!
//! Like any machine that joins ([`super::join`]), but without a token. The executor of its host
//! makes a key and asks for a certificate, over the connection by which it is known, while a plan has it
//! start the container. It gets one for the node in that container, and for no other. All of it goes into a
//! folder that the container finds as its data folder.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use bincode::{Decode, Encode};
use lockstep_base::codec;
use lockstep_consensus::durable::{self, Access};
use lockstep_consensus::tls::{KeyPair, PublicKey};
use lockstep_consensus::types::NodeId;

use super::files::Files;
use super::join::{Doorkeeper, JoinError, Node, Welcome};
use crate::host::blocking::may_block;
use crate::host::config::{AgentSettings, Config};
use crate::host::fabric::peer_request::{GuestRequest, PeerRequest};
use crate::host::fabric::{Answer, Asked};

/// The node's folder as the container sees it.
pub const FOLDER: &str = "/var/lib/lockstep";
/// Its configuration file there.
pub const CONFIG: &str = "lockstep.toml";

/// A controller's answer.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
struct Admitted {
    node: String,
    welcome: Welcome,
}

impl Doorkeeper {
    /// Lets the node in a container in, and tells it all controllers. Callers have made sure that the client is
    /// to start that container.
    ///
    /// # Errors
    /// If the cluster's authority cannot be used.
    pub fn admit_guest(
        &self,
        request: &GuestRequest,
        node: &str,
        all: BTreeMap<NodeId, (String, String)>,
        now: i64,
    ) -> Result<Answer, String> {
        let authority = self.files.authority(&self.cluster);
        let authority = authority.map_err(|error| error.to_string())?;
        let key = PublicKey(request.key);
        let welcome = self.welcome(&authority, (node, None), &key, all, now)?;
        let admitted = Admitted { node: node.to_owned(), welcome };
        Ok(Answer { code: 200, body: codec::encode(&admitted) })
    }
}

/// Makes a folder with which a container is a node; what was there is gone. `ask` asks a controller, and says why
/// that refuses.
///
/// # Errors
/// If no controller lets the container in, or the folder cannot be written.
pub async fn furnish<A: Future<Output = Result<Vec<u8>, String>>>(
    folder: &Path,
    container: &str,
    ask: impl FnOnce(Asked) -> A,
) -> Result<(), JoinError> {
    let here = |error: &dyn std::fmt::Display| JoinError::Here(error.to_string());
    let key = KeyPair::generate().map_err(|error| here(&error))?;
    let request = GuestRequest { container: container.to_owned(), key: key.public().0 };
    let answer = ask(PeerRequest::Guest(request).encode()).await.map_err(JoinError::Refused)?;
    let Admitted { node, welcome } = codec::decode(&answer).map_err(|error| here(&error))?;
    may_block(|| {
        match std::fs::remove_dir_all(folder) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(here(&error)),
            _ => {}
        }
        let joined = welcome.move_in(&Files::of(folder), &key)?;
        let config = toml::to_string(&configuration(node, joined)).map_err(|error| here(&error))?;
        durable::replace(&folder.join(CONFIG), config.as_bytes(), Access::Private)
            .map_err(|error| here(&error))
    })
}

/// The folder of the container's executor, within the container's folder.
pub fn executor_folder(folder: &Path) -> PathBuf {
    folder.join("executor")
}

/// The configuration of the executor in a container.
fn configuration(node: String, joined: Node) -> Config {
    Config {
        cluster: joined.cluster,
        node,
        data_dir: FOLDER.into(),
        api: crate::host::config::default_api(),
        metrics: None,
        page: None,
        page_certificate: None,
        page_key: None,
        executor: true,
        witness: false,
        first_cib: None,
        watchdog: None,
        listen: None,
        controllers: joined.controllers,
        agents: AgentSettings::default(),
        timers: joined.timers,
    }
}
