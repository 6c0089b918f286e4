//! Runs a whole cluster on this machine, for the demo and for tests.
//!
//! Controllers and executors are real processes on loopback, with all of their files in one folder.
//!
//! Every process reads the same pipe, whose other end only this process holds. When it closes,
//! after Ctrl-C or SIGKILL, all of them exit. A killed controller leaves its node's executor
//! running, as on a real machine.

pub mod cluster;
pub mod evidence;
pub mod exclusive;
mod files;
pub mod ports;
mod process;
mod workers;

use std::io::PipeWriter;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Child;
use std::time::Duration;

use cluster::LocalClusterConfig;
use files::NodeFiles;
use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_base::lock::{self, FolderLock};
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::socket;
use lockstep_daemon::host::agent::power::POWERED_OFF;
use lockstep_daemon::host::config::ControllerAddress;
pub use process::Ending;

use process::{Launcher, Process};
use workers::Worker;

/// The commands of `lockstep` that these processes run. A program other than `lockstep` that starts
/// a cluster passes them to [`crate::cli::main`], so that it tests its own build.
pub const COMMANDS: [&str; 3] = ["node", "executor", "agent"];

/// An error of a local cluster.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct LocalClusterError {
    /// The exit code for it.
    pub exit: Exit,
    /// What failed, and where.
    pub message: String,
}

impl LocalClusterError {
    fn new(exit: Exit, message: impl std::fmt::Display) -> Self {
        let message = message.to_string();
        Self { exit, message }
    }
}

/// A controller's process.
#[derive(Debug)]
pub struct Controller {
    pub id: u64,
    /// The name of its node.
    pub node: String,
    /// The address of its API.
    pub api: SocketAddr,
    process: Process,
}

impl Drop for Controller {
    /// The socket is outside of the cluster's folder, and its name is not used again.
    fn drop(&mut self) {
        for path in socket::paths(self.api) {
            let _ = std::fs::remove_file(path);
        }
    }
}

/// A whole cluster on this machine.
#[derive(Debug)]
pub struct LocalCluster {
    /// The folder for all files.
    pub folder: PathBuf,
    /// All controllers. Other functions refer to them by index.
    pub controllers: Vec<Controller>,
    /// Measures time since the start.
    pub clock: Clock,
    /// Whether bundled agents stand in for every resource.
    pub stand_in: bool,
    workers: Vec<Worker>,
    /// Nodes with an executor. Those that are resources themselves may be off.
    pub nodes: Vec<String>,
    lifeline: Option<PipeWriter>,
    launcher: Launcher,
}

impl LocalCluster {
    /// Writes all files to a folder, which should be empty, and starts everything. Unless the
    /// cluster names another program, the processes run this one, which therefore must support
    /// `lockstep`'s commands.
    ///
    /// # Errors
    /// If a file cannot be written, there are no free ports, or a process cannot be started.
    pub fn start(folder: &Path, cluster: &LocalClusterConfig) -> Result<Self, LocalClusterError> {
        let failed = |error: std::io::Error| {
            LocalClusterError::new(Exit::CannotCreate, format!("{}: {error}", folder.display()))
        };
        let clock = Clock::start();
        let mut ports = ports::free(2 * cluster.controllers.len()).ok_or_else(|| {
            LocalClusterError::new(Exit::OsError, "there are no free ports on loopback")
        })?;
        let mut port = || SocketAddr::from((Ipv4Addr::LOCALHOST, ports.pop().unwrap_or_default()));
        let controllers: Vec<_> = (1..)
            .zip(&cluster.controllers)
            .map(|(id, (node, _))| ControllerAddress { id, node: node.clone(), address: port() })
            .collect();
        let apis: Vec<_> = cluster.controllers.iter().map(|_| port()).collect();
        let files = NodeFiles::begin(folder, cluster, &controllers, clock.unix_s());
        let files = files.map_err(failed)?;
        let (lifeline_end, lifeline) = std::io::pipe().map_err(failed)?;
        let mut local = Self {
            folder: folder.to_owned(),
            controllers: Vec::new(),
            clock,
            stand_in: cluster.stand_in,
            workers: Vec::new(),
            nodes: Vec::new(),
            lifeline: Some(lifeline),
            launcher: Launcher { program: program(cluster)?, lifeline_end },
        };
        let described = controllers.iter().zip(&apis).zip(&cluster.controllers);
        for ((address, api), (node, executor)) in described {
            let process = files.process("node", node, *api, *executor).map_err(failed)?;
            let node = node.clone();
            if *executor {
                local.nodes.push(node.clone());
            }
            local.controllers.push(Controller { id: address.id, node, api: *api, process });
        }
        // A worker has no API; the address is not used.
        let nowhere = SocketAddr::from((Ipv4Addr::LOCALHOST, 1));
        let guests = cluster::guests(&cluster.cib);
        for node in &cluster.others {
            let process = files.process("executor", node, nowhere, true).map_err(failed)?;
            if guests.contains(node) {
                // The resource that is this machine switches it on.
                std::fs::write(folder.join(node).join(POWERED_OFF), "").map_err(failed)?;
            }
            local.workers.push(Worker::new(node.clone(), process));
            local.nodes.push(node.clone());
        }
        for at in 0..local.controllers.len() {
            local.start_controller(at)?;
        }
        local.tend_workers()?;
        Ok(local)
    }

    /// Starts a controller that is not running.
    ///
    /// # Errors
    /// If the process cannot be started.
    pub fn start_controller(&mut self, at: usize) -> Result<(), LocalClusterError> {
        self.launcher.start(&mut self.controllers[at].process)
    }

    /// A controller's API.
    pub fn client(&self, at: usize) -> Client {
        Client::new(self.controllers[at].api)
    }

    /// The index in `controllers` of the controller with this id.
    pub fn position(&self, id: u64) -> Option<usize> {
        self.controllers.iter().position(|controller| controller.id == id)
    }

    /// Whether a node's power switch is off.
    pub fn is_off(&self, node: &str) -> bool {
        is_off(&self.folder, node)
    }

    /// Process id of a running controller.
    pub fn pid(&self, at: usize) -> Option<u32> {
        self.controllers[at].process.child.as_ref().map(Child::id)
    }

    /// Whether a controller is running, as far as is known.
    pub fn runs(&self, at: usize) -> bool {
        self.controllers[at].process.child.is_some()
    }

    /// Kills a controller with SIGKILL. Returns when the process is gone; the node's executor
    /// continues.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn kill(&mut self, at: usize) -> Result<(), LocalClusterError> {
        let Some(mut child) = self.controllers[at].process.child.take() else {
            return Ok(());
        };
        child
            .kill()
            .and_then(|()| child.wait())
            .map(|_| ())
            .map_err(|error| LocalClusterError::new(Exit::OsError, format!("cannot kill: {error}")))
    }

    /// Cuts a node's power: kills its controller and its executor. The services of its bundled
    /// agents only count as ended once it is fenced.
    pub fn power_off(&mut self, node: &str) -> Result<(), LocalClusterError> {
        if let Some(at) = self.controllers.iter().position(|c| c.node == node) {
            self.kill(at)?;
        }
        if let Some(executor) = lock::holder(&self.executor_folder(node)) {
            executor.kill();
        }
        Ok(())
    }

    /// Controllers that ended by themselves since the last call, and how.
    pub fn ended(&mut self) -> Vec<(usize, Ending)> {
        let controllers = self.controllers.iter_mut().enumerate();
        controllers.filter_map(|(at, one)| Some((at, one.process.ended()?))).collect()
    }

    /// The end of a controller's log, to explain why it ended.
    pub fn log_end(&self, at: usize) -> String {
        let text = std::fs::read(&self.controllers[at].process.log).unwrap_or_default();
        let text = String::from_utf8_lossy(&text);
        let lines: Vec<_> = text.lines().rev().take(5).collect();
        lines.into_iter().rev().collect::<Vec<_>>().join("\n")
    }

    /// The folder of a node's executor.
    pub fn executor_folder(&self, node: &str) -> PathBuf {
        self.folder.join(node).join("executor")
    }

    /// The folder in which a node's bundled agents keep their state.
    pub fn agents_folder(&self, node: &str) -> PathBuf {
        self.folder.join(node).join("agents")
    }

    /// The file in which agents record what they do.
    pub fn witness(&self) -> PathBuf {
        self.folder.join("witness.jsonl")
    }

    /// Stops everything, and waits until all processes have ended.
    pub async fn stop(mut self) {
        self.lifeline = None;
        for at in 0..self.controllers.len() {
            // It would end by itself, but whatever it still does is of no use.
            let _ = self.kill(at);
        }
        for worker in &mut self.workers {
            worker.wait();
        }
        let all_gone = async {
            for node in &self.nodes {
                while FolderLock::take(&self.executor_folder(node)).is_err() {
                    tokio::time::sleep(Duration::from_millis(5)).await;
                }
            }
        };
        let _ = tokio::time::timeout(Duration::from_secs(5), all_gone).await;
    }
}

fn is_off(folder: &Path, node: &str) -> bool {
    folder.join(node).join(POWERED_OFF).exists()
}

/// The program that the processes run.
fn program(cluster: &LocalClusterConfig) -> Result<PathBuf, LocalClusterError> {
    if let Some(program) = &cluster.program {
        return Ok(program.clone());
    }
    std::env::current_exe().map_err(|error| {
        LocalClusterError::new(Exit::OsError, format!("cannot find this program: {error}"))
    })
}
