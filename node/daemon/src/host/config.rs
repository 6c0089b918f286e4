//! The configuration file of a node.
//!
//! It is written in TOML, and contains what may differ between the nodes of a cluster, and how to
//! reach the other nodes. The cluster's configuration is the replicated CIB.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

pub use crate::analysis::timers::Timers;
use lockstep_base::bounded;
use lockstep_base::exit::Exit;
use lockstep_engine::value::duration_ms;
use serde::{Deserialize, Serialize};

pub mod addresses;
pub mod network;
#[cfg(test)]
mod tests;

/// A node's configuration file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// Name of the cluster. Controllers of other clusters are refused.
    pub cluster: String,
    /// Name of this node, as in the CIB.
    pub node: String,
    /// The folder for all durable data.
    pub data_dir: PathBuf,
    /// The address of the local API; loopback only.
    #[serde(default = "default_api")]
    pub api: SocketAddr,
    /// Optional address for monitoring on other machines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<SocketAddr>,
    /// Optional address for browsers on other machines, which use HTTPS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub page: Option<SocketAddr>,
    /// The certificate for browsers, with its chain; by default the controller makes one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub page_certificate: Option<PathBuf>,
    /// Its key, if that is in another file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub page_key: Option<PathBuf>,
    /// Whether this node can run resources. A controller without an executor only votes and plans.
    #[serde(default = "yes")]
    pub executor: bool,
    /// Whether this controller is a witness: it votes and keeps the log, leads only if no other
    /// controller can, and runs nothing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub witness: bool,
    /// The initial CIB of a new cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_cib: Option<PathBuf>,
    /// A watchdog device (`/dev/watchdog`) by which this node fences itself if it has lost quorum
    /// and cannot stop its resources.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub watchdog: Option<PathBuf>,
    /// The address on which the controller listens, if other machines reach it at another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listen: Option<SocketAddr>,
    /// Controllers for the first contact: those with which the cluster was founded, or that existed
    /// when this node joined. After that, the node follows the cluster's own list, and the cluster
    /// follows the address that a controller has here for itself. A node that is not listed here
    /// only runs an executor.
    pub controllers: Vec<ControllerAddress>,
    /// Settings for running agents.
    #[serde(default)]
    pub agents: AgentSettings,
    /// Timers, which decide how soon something is noticed.
    #[serde(default)]
    pub timers: Timers,
}

/// A controller and its address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ControllerAddress {
    /// Id in the Raft group: from 1, and never used again for another machine.
    pub id: u64,
    /// Name of its node.
    pub node: String,
    /// The address for other controllers, executors and new machines.
    pub address: SocketAddr,
}

/// Settings for running agents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct AgentSettings {
    /// The folder in which OCF agents are installed.
    pub ocf_root: PathBuf,
    /// The folder for the state of bundled agents; by default below the data folder.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state_dir: Option<PathBuf>,
    /// The file in which bundled agents record what they do.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub witness: Option<PathBuf>,
    /// Whether bundled agents stand in for all resources: nothing real is started.
    pub stand_in: bool,
}

impl Default for AgentSettings {
    fn default() -> Self {
        Self { ocf_root: "/usr/lib/ocf".into(), state_dir: None, witness: None, stand_in: false }
    }
}

/// Whether a machine may choose this name for its node. Agents paste the names of nodes into commands and queries.
pub(crate) fn is_host_name(text: &str) -> bool {
    is_name(text)
        && !text.starts_with('-')
        && text.chars().all(|c| c.is_alphanumeric() || matches!(c, '-' | '_' | '.'))
}

/// Whether a text can be the name of a cluster or of a node.
pub fn is_name(text: &str) -> bool {
    !text.is_empty()
        && text.len() <= 128
        && !text.contains(|c: char| c.is_whitespace() || c.is_control())
}

fn yes() -> bool {
    true
}

pub fn default_api() -> SocketAddr {
    crate::api::socket::DEFAULT_ADDRESS
}

/// Why a configuration file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be read.
    #[error("cannot read the configuration file {path}: {error}", path = path.display())]
    Read { path: PathBuf, error: std::io::Error },
    /// Invalid TOML, or an unknown field; the text shows the place.
    #[error("error in the configuration file {path}:\n{error}{}", remedy(error), path = path.display())]
    Syntax { path: PathBuf, error: Box<toml::de::Error> },
    /// A value is not valid.
    #[error("error in the configuration file {path}: {problem}", path = path.display())]
    Meaning {
        path: PathBuf,
        /// The error and its remedy.
        problem: String,
    },
}

/// What to write instead. The parser's errors have no kinds, only a message.
fn remedy(error: &toml::de::Error) -> String {
    const TOP_KEYS: [&str; 13] = [
        "cluster",
        "node",
        "data_dir",
        "api",
        "metrics",
        "page",
        "page_certificate",
        "page_key",
        "executor",
        "witness",
        "first_cib",
        "watchdog",
        "listen",
    ];
    let message = error.message();
    let misplaced =
        TOP_KEYS.iter().find(|key| message.starts_with(&format!("unknown field `{key}`")));
    let duration_ms =
        message.split('"').nth(1).and_then(|text| text.parse().ok().or_else(|| duration_ms(text)));
    match (misplaced, duration_ms) {
        (Some(key), _) => format!("`{key}` has to be above the first section."),
        // The error quotes the line, and does not name the key.
        (_, Some(_)) if message.ends_with("expected u64") && !error.to_string().contains("_ms") => {
            "Write a number, without quotes.".to_owned()
        }
        (_, Some(ms)) if message.ends_with("expected u64") => {
            format!("Write milliseconds, without quotes: {ms}")
        }
        _ if message.contains("socket address") => {
            "Write an IP address and a port: \"10.77.0.1:4748\"".to_owned()
        }
        _ => String::new(),
    }
}

impl ConfigError {
    /// The exit code for this error.
    pub fn exit(&self) -> Exit {
        match self {
            Self::Read { .. } => Exit::NoInput,
            Self::Syntax { .. } | Self::Meaning { .. } => Exit::Config,
        }
    }
}

impl Config {
    /// Reads a file.
    pub fn read(path: &Path) -> Result<Self, ConfigError> {
        let text = bounded::text(path)
            .map_err(|error| ConfigError::Read { path: path.to_owned(), error })?;
        Self::parse(&text, path)
    }

    /// Parses the text of the file `path`.
    pub fn parse(text: &str, path: &Path) -> Result<Self, ConfigError> {
        let mut config: Self = toml::from_str(text)
            .map_err(|error| ConfigError::Syntax { path: path.to_owned(), error: error.into() })?;
        // Paths are relative to the configuration file, not to the current folder.
        let folder = std::path::absolute(path).ok();
        let folder = folder.as_deref().and_then(Path::parent).unwrap_or(Path::new("/"));
        config.resolve_paths(folder);
        match config.problem() {
            Some(problem) => Err(ConfigError::Meaning { path: path.to_owned(), problem }),
            None => Ok(config),
        }
    }

    fn resolve_paths(&mut self, folder: &Path) {
        let AgentSettings { ocf_root, state_dir, witness, .. } = &mut self.agents;
        let paths = [
            Some(&mut self.data_dir),
            Some(ocf_root),
            self.first_cib.as_mut(),
            self.watchdog.as_mut(),
            self.page_certificate.as_mut(),
            self.page_key.as_mut(),
        ];
        for path in paths.into_iter().chain([state_dir.as_mut(), witness.as_mut()]).flatten() {
            *path = folder.join(&path);
        }
    }

    fn problem(&self) -> Option<String> {
        let Timers { tick_ms, heartbeat_ms, election_ms, silence_ms, .. } = self.timers;
        let named = |what: &str, text: &str| {
            (!is_name(text))
                .then(|| format!("`{what}` must have 1 to 128 characters and no spaces"))
        };
        if let Some(problem) = named("cluster", &self.cluster).or(named("node", &self.node)) {
            return Some(problem);
        }
        if !self.api.ip().is_loopback() {
            let api = self.api;
            return Some(format!("`api` is {api}, but the API has no passwords: use 127.0.0.1"));
        }
        if self.page_key.is_some() && self.page_certificate.is_none() {
            return Some("`page_key` needs a `page_certificate`".into());
        }
        if self.controllers.is_empty() {
            return Some("`controllers` is empty: add at least this node".into());
        }
        let mut ids = BTreeSet::new();
        let mut nodes = BTreeSet::new();
        let mut addresses = BTreeSet::new();
        for controller in &self.controllers {
            let ControllerAddress { id, node, address } = controller;
            if *id == 0 || !ids.insert(id) {
                return Some(format!("controller id {id} is 0 or used twice: use numbers from 1"));
            }
            if !nodes.insert(node) {
                return Some(format!("node '{node}' has two controllers"));
            }
            if address.port() == 0 || address.ip().is_unspecified() {
                return Some(format!(
                    "other machines cannot connect to {address}: use this machine's own address"
                ));
            }
            if !addresses.insert(address) {
                return Some(format!("address {address} is used twice"));
            }
        }
        if tick_ms == 0 || heartbeat_ms < tick_ms || election_ms / 3 < heartbeat_ms {
            return Some(format!(
                "`timers` do not fit: tick_ms {tick_ms} ≤ heartbeat_ms {heartbeat_ms}, and \
                 election_ms {election_ms} at least three times heartbeat_ms"
            ));
        }
        (silence_ms < 50).then(|| "`timers.silence_ms` must be at least 50".into())
    }

    /// A timeout that is so short that it must have been meant in seconds.
    pub(crate) fn timer_in_seconds(&self) -> Option<String> {
        const SHORTEST_MS: u64 = 100;
        let Timers { node_lost_ms, quorum_lost_ms, join_wait_ms, patience_ms, stop_ms, .. } =
            self.timers;
        let timeouts = [
            ("node_lost_ms", node_lost_ms),
            ("quorum_lost_ms", quorum_lost_ms),
            ("join_wait_ms", join_wait_ms),
            ("patience_ms", patience_ms),
            ("stop_ms", stop_ms),
        ];
        let (name, ms) = timeouts.into_iter().find(|(_, ms)| (1..SHORTEST_MS).contains(ms))?;
        Some(format!("`timers.{name}` is in milliseconds: for {ms} s, write {ms}000"))
    }

    /// This node's controller, if it has one.
    pub fn controller(&self) -> Option<&ControllerAddress> {
        self.controllers.iter().find(|controller| controller.node == self.node)
    }

    /// The folder for the executor's persistent state.
    pub fn executor_dir(&self) -> PathBuf {
        self.data_dir.join("executor")
    }

    /// The folder for the controller's persistent state.
    pub fn controller_dir(&self) -> PathBuf {
        self.data_dir.join("controller")
    }

    /// The timers that detect a lost connection between executor and controller.
    pub fn heartbeat(&self) -> crate::host::fabric::Heartbeat {
        let silence = Duration::from_millis(self.timers.silence_ms);
        crate::host::fabric::Heartbeat { every: silence / 4, silence }
    }
}
