//! The cluster that a local cluster runs: the built-in one, or one made from a user's CIB.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_base::{bounded, encoding};
use lockstep_daemon::host::config::Timers;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::places;
use lockstep_model::cluster::plan::policy::{Policy, Reached};
use lockstep_model::cluster::status;
use lockstep_model::policy::{self, Engine};

use super::LocalClusterError;

/// Placeholder for the folder in a CIB.
pub(super) const FOLDER: &str = "@FOLDER@";

/// Number of controllers.
const CONTROLLERS: usize = 3;
/// Maximum number of nodes: more would be too many processes for one machine.
pub const MAX_NODES: usize = 100;
/// Maximum size of a CIB with its status.
const MAX_CIB_MIB: u64 = 320;
/// With more nodes, their processes keep this machine so busy that one may be silent for seconds.
const BUSY_FROM: usize = 8;

/// Describes the cluster to run.
#[derive(Debug)]
pub struct LocalClusterConfig {
    pub name: String,
    pub cib: String,
    /// Nodes with a controller, and whether they have an executor, too.
    pub controllers: Vec<(String, bool)>,
    /// Nodes with an executor only.
    pub others: Vec<String>,
    /// Whether bundled agents stand in for every resource.
    pub stand_in: bool,
    /// The folder of the OCF agents, if not the system's.
    pub ocf_root: Option<PathBuf>,
    /// The timeouts of its processes.
    pub timers: Timers,
    /// The `lockstep` program to run; by default this one.
    pub program: Option<PathBuf>,
}

/// The built-in cluster: three nodes and eight services, with bundled agents.
#[must_use]
pub fn built_in() -> LocalClusterConfig {
    let nodes = ["n1", "n2", "n3"].map(str::to_owned);
    from_nodes(BUILT_IN.to_owned(), nodes.into())
}

/// Builds a cluster from a user's CIB: the same nodes, with bundled agents standing in for all
/// others.
///
/// # Errors
/// If the file cannot be read, is not a CIB, or has too many nodes for one machine.
pub fn from_file(path: &Path) -> Result<LocalClusterConfig, LocalClusterError> {
    let bytes = bounded::bytes(path, MAX_CIB_MIB).map_err(|error| {
        LocalClusterError::new(Exit::NoInput, format!("{}: {error}", path.display()))
    })?;
    let text = encoding::xml(&bytes).map_err(|error| {
        LocalClusterError::new(Exit::BadData, format!("{}: {error}", path.display()))
    })?;
    from_cib(path, text.as_bytes())
}

/// The same for a CIB that was made from a file.
pub(crate) fn from_cib(path: &Path, bytes: &[u8]) -> Result<LocalClusterConfig, LocalClusterError> {
    let named =
        |exit, text: String| LocalClusterError::new(exit, format!("{}: {text}", path.display()));
    let admitted = policy::admit(bytes, Clock::start().local()).map_err(|error| {
        let exit = if error.malformed { Exit::BadData } else { Exit::Config };
        let hint = error.hint.as_ref().map(|hint| format!("\n{hint}"));
        named(exit, format!("{error}{}", hint.unwrap_or_default()))
    })?;
    let mut cib = admitted.cib;
    let root = cib.root();
    // The history of the user's cluster does not apply here.
    places::remove_children(&mut cib, root, "status");
    let nodes = status::node_names(&cib);
    // Remote nodes and guests.
    let reached = Engine.remote_nodes(&cib);
    let count = nodes.len() + reached.len();
    if count > MAX_NODES {
        let text = format!("{count} nodes: the demo runs at most {MAX_NODES}");
        return Err(named(Exit::Config, text));
    }
    let mut cluster = from_nodes(cib.to_xml(), nodes);
    cluster.others.extend(reached.into_keys());
    cluster.stand_in = true;
    if count > BUSY_FROM {
        cluster.timers = Timers { silence_ms: 5_000, ..Timers::with_node_lost_ms(5_000) };
    }
    Ok(cluster)
}

/// The nodes that are virtual machines or containers, which the cluster itself starts.
pub(super) fn guests(cib: &str) -> BTreeSet<String> {
    let Ok(cib) = Document::parse(cib.as_bytes(), &Limits::default()) else {
        return BTreeSet::new();
    };
    let reached = Engine.remote_nodes(&cib).into_iter();
    reached.filter(|(_, reached)| *reached != Reached::Remote).map(|(node, _)| node).collect()
}

fn from_nodes(cib: String, nodes: Vec<String>) -> LocalClusterConfig {
    let mut nodes = nodes.into_iter();
    let mut controllers: Vec<_> = nodes.by_ref().take(CONTROLLERS).map(|n| (n, true)).collect();
    // A cluster of one or two nodes still has three controllers; the additional ones only vote and
    // plan.
    for number in controllers.len()..CONTROLLERS {
        controllers.push((format!("arbiter{}", number + 1), false));
    }
    LocalClusterConfig {
        name: "demo".to_owned(),
        cib,
        controllers,
        others: nodes.collect(),
        stand_in: false,
        ocf_root: None,
        timers: Timers::default(),
        program: None,
    }
}

/// A database with an address, two services on top of it, a web server that stays away from the
/// database, and two independent services. Starting and stopping takes a moment, so that people can
/// watch.
const BUILT_IN: &str = include_str!("cluster.xml");
