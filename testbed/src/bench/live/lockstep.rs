//! A Lockstep cluster to measure: three controllers and the workers, as processes on this machine.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use lockstep_base::lock;
use lockstep_base::process::Process;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::Status;
use lockstep_daemon::host::config::Timers;
use lockstep_node::cli::local_cluster::LocalCluster;
use lockstep_node::cli::local_cluster::cluster::LocalClusterConfig;

use super::subject::{PAUSE, Subject};
use super::{Size, cib};

/// Drills would be most of the work of a cluster at rest.
const OPTIONS: [(&str, &str); 2] = [("fencing-enabled", "false"), ("drill-policy", "off")];

pub(super) struct Lockstep {
    cluster: LocalCluster,
    program: PathBuf,
    workers: usize,
    /// The index of the leader among the controllers.
    leader: usize,
}

impl Lockstep {
    /// Starts three controllers without executors, and the workers.
    pub(super) fn start(
        folder: &Path,
        size: Size,
        program: &Path,
        silence_ms: u64,
    ) -> io::Result<Self> {
        let program = std::path::absolute(program)?;
        let defaults = Timers::default();
        let config = LocalClusterConfig {
            name: "bench".to_owned(),
            cib: cib::cib(size, "pacemaker-4.0", &OPTIONS),
            controllers: ["c1", "c2", "c3"].map(|name| (name.to_owned(), false)).into(),
            others: (0..size.workers).map(cib::worker).collect(),
            stand_in: true,
            ocf_root: None,
            timers: Timers {
                silence_ms,
                election_ms: silence_ms.max(defaults.election_ms),
                ..defaults
            },
            program: Some(program.clone()),
        };
        let cluster = LocalCluster::start(folder, &config).map_err(io::Error::other)?;
        Ok(Self { cluster, program, workers: size.workers, leader: 0 })
    }

    pub(super) async fn stop(self) {
        self.cluster.stop().await;
    }

    async fn status(&self, query: &str) -> io::Result<Status> {
        self.api().get(&format!("/v1/status{query}")).await.map_err(io::Error::other)
    }

    fn api(&self) -> Client {
        self.cluster.client(self.leader)
    }

    fn run(&self, arguments: &[&str]) -> io::Result<()> {
        let api = self.cluster.controllers[self.leader].api.to_string();
        let mut command = Command::new(&self.program);
        let ended =
            command.args(arguments).env("LOCKSTEP_API", api).stdin(Stdio::null()).output()?;
        if ended.status.success() {
            return Ok(());
        }
        let why = String::from_utf8_lossy(&ended.stderr);
        Err(io::Error::other(format!("`{}` failed: {}", arguments.join(" "), why.trim())))
    }

    fn executor(&self, node: &str) -> io::Result<Process> {
        let process = lock::holder(&self.cluster.executor_folder(node));
        process.ok_or_else(|| io::Error::other(format!("the executor of {node} has ended")))
    }
}

impl Subject for Lockstep {
    fn witness(&self) -> PathBuf {
        self.cluster.witness()
    }

    async fn await_workers(&mut self) -> io::Result<()> {
        loop {
            if let Ok(status) = self.status("").await {
                let online = status.nodes.iter().filter(|node| node.online).count();
                let leader = status.controller.leader.and_then(|id| self.cluster.position(id));
                if let Some(leader) = leader.filter(|_| online == self.workers) {
                    self.leader = leader;
                    return Ok(());
                }
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    async fn settle(&self) -> io::Result<()> {
        loop {
            tokio::time::sleep(PAUSE).await;
            let status = self.status("?brief=true").await?;
            if status.wanted.is_none()
                && status.plan.as_ref().is_some_and(|plan| plan.state == "complete")
            {
                return Ok(());
            }
        }
    }

    fn set_option(&self, name: &str, value: &str) -> io::Result<()> {
        self.run(&["option", "set", &format!("{name}={value}")])
    }

    fn disable(&self, resource: &str) -> io::Result<()> {
        self.run(&["resource", "disable", resource])
    }

    fn disable_and_wait(&self, resource: &str) -> io::Result<()> {
        self.run(&["resource", "disable", "--wait", resource])
    }

    fn leader(&self) -> io::Result<Vec<u32>> {
        let process = self.cluster.pid(self.leader);
        Ok(vec![process.ok_or_else(|| io::Error::other("the leader has ended"))?])
    }

    fn workers(&self) -> io::Result<Vec<Vec<u32>>> {
        (0..self.workers).map(|number| Ok(vec![self.executor(&cib::worker(number))?.id])).collect()
    }

    async fn lose_worker(&self) -> io::Result<usize> {
        let status = self.status("").await?;
        let active = || status.resources.iter().flat_map(|resource| &resource.active);
        let node = &active().next().ok_or_else(|| io::Error::other("nothing runs"))?.node;
        let services = active().filter(|active| active.node == *node).count();
        self.executor(node)?.kill();
        let mut after = status.controller.applied;
        loop {
            let news = self.api().events(after, 10000).await.map_err(io::Error::other)?;
            if news.events.iter().any(|event| event.kind == "node_lost") {
                return Ok(services);
            }
            after = news.next;
        }
    }
}
