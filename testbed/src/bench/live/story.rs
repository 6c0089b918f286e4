//! Takes one cluster through the story, and measures each step.

use std::io;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use lockstep_node::agent::bundled::{Phase, Testimony};
use lockstep_node::http::client::Client;
use lockstep_node::http::types::{Events, Status};
use lockstep_node::local_cluster::LocalCluster;
use lockstep_node::lock;
use lockstep_node::process::Process;

use super::calls::Calls;
use super::usage::{own_memory, processor_time};
use super::{Size, cib};
use crate::bench::cluster::median;

/// Number of resources that are disabled, without and with `--wait`.
pub(super) const DISABLED: usize = 5;
/// Time limit for the whole story.
const PATIENCE: Duration = Duration::from_secs(900);
/// Pause between two questions whether the cluster has finished.
const PAUSE: Duration = Duration::from_millis(250);

/// Takes the name of a figure, and its value.
type Record<'r> = &'r mut dyn FnMut(&'static str, String);

pub(super) struct Story<'s> {
    cluster: &'s LocalCluster,
    program: &'s Path,
    size: Size,
    /// The index of the leader among the controllers.
    leader: usize,
}

impl<'s> Story<'s> {
    pub(super) fn new(cluster: &'s LocalCluster, program: &'s Path, size: Size) -> Self {
        Self { cluster, program, size, leader: 0 }
    }

    pub(super) async fn tell(mut self, rest: Duration, record: Record<'_>) -> io::Result<()> {
        let steps = async {
            let mut calls = Calls::open(&self.cluster.witness())?;
            self.await_workers().await?;
            self.start_all(&mut calls, record).await?;
            self.rest(rest, record).await?;
            self.disable(&mut calls, record).await?;
            self.lose_worker(&mut calls, record).await
        };
        let late = |_| io::Error::other(format!("not finished after {} s", PATIENCE.as_secs()));
        tokio::time::timeout(PATIENCE, steps).await.map_err(late)?
    }

    async fn await_workers(&mut self) -> io::Result<()> {
        loop {
            if let Ok(status) = self.status("").await {
                let online = status.nodes.iter().filter(|node| node.online).count();
                let leader = status.controller.leader.and_then(|id| self.cluster.position(id));
                if let Some(leader) = leader.filter(|_| online == self.size.workers) {
                    self.leader = leader;
                    return self.settle().await;
                }
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    async fn start_all(&self, calls: &mut Calls, record: Record<'_>) -> io::Result<()> {
        let leader = [self.leader_pid()?];
        let (began_us, used) = (self.now_us(), processor_time(&leader)?);
        self.lockstep(&["option", "set", "stop-all-resources=false"])?;
        let monitors = calls.next(self.size.resources, "monitor", Phase::End).await?;
        let used = processor_time(&leader)? - used;
        record("all started after", format!("{:.1} s", ms_until(began_us, &monitors) / 1e3));
        record("… processor time of the leader", format!("{:.2} s", used.as_secs_f64()));
        let actions = 2.0 * self.size.resources as f64;
        record("… for each action", format!("{:.2} ms", used.as_secs_f64() * 1e3 / actions));
        self.settle().await
    }

    async fn rest(&self, time: Duration, record: Record<'_>) -> io::Result<()> {
        let workers =
            (0..self.size.workers).map(|number| Ok(self.executor(&cib::worker(number))?.id));
        let workers: Vec<u32> = workers.collect::<io::Result<_>>()?;
        let leader = [self.leader_pid()?];
        let before = [processor_time(&leader)?, processor_time(&workers)?];
        tokio::time::sleep(time).await;
        let percent = |used: Duration| 100.0 * used.div_duration_f64(time);
        let of_leader = percent(processor_time(&leader)? - before[0]);
        let of_worker = percent(processor_time(&workers)? - before[1]) / workers.len() as f64;
        record("at rest: the leader, of one core", format!("{of_leader:.1} %"));
        record("… a worker", format!("{of_worker:.2} %"));
        record("… memory of a worker", format!("{:.1} MiB", own_memory(workers[0])?));
        Ok(())
    }

    async fn disable(&self, calls: &mut Calls, record: Record<'_>) -> io::Result<()> {
        let (mut until_stop, mut waited) = (Vec::new(), Vec::new());
        for number in 0..DISABLED {
            let began_us = self.now_us();
            self.lockstep(&["resource", "disable", &cib::resource(number)])?;
            until_stop.push(ms_until(began_us, &calls.next(1, "stop", Phase::Begin).await?));
            self.settle().await?;
        }
        record(
            "`resource disable` until the agent is called",
            format!("{:.0} ms", median(until_stop)?),
        );
        for number in DISABLED..2 * DISABLED {
            let began_us = self.now_us();
            self.lockstep(&["resource", "disable", "--wait", &cib::resource(number)])?;
            waited.push((self.now_us() - began_us) as f64 / 1e6);
        }
        record(
            "`resource disable --wait`, with 0.25 s for the agent",
            format!("{:.2} s", median(waited)?),
        );
        Ok(())
    }

    async fn lose_worker(&self, calls: &mut Calls, record: Record<'_>) -> io::Result<()> {
        // So that no order waits for an agent.
        self.lockstep(&["option", "set", "node-action-limit=1000"])?;
        self.settle().await?;
        let status = self.status("").await?;
        let active = || status.resources.iter().flat_map(|resource| &resource.active);
        let node = &active().next().ok_or_else(|| io::Error::other("nothing runs"))?.node;
        let services = active().filter(|active| active.node == *node).count();
        self.executor(node)?.kill();
        let mut after = status.controller.applied;
        loop {
            let path = format!("/v1/events?after={after}&wait_ms=10000");
            let news: Events = self.api().get(&path).await.map_err(io::Error::other)?;
            if news.events.iter().any(|event| event.kind == "node_lost") {
                break;
            }
            after = news.next;
        }
        let lost_us = self.now_us();
        let starts = calls.next(services, "start", Phase::Begin).await?;
        let took = format!("{:.0} ms ({services})", ms_until(lost_us, &starts));
        record("a worker is lost, until agents are called for all its resources", took);
        Ok(())
    }

    /// Waits until the cluster has nothing left to do.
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

    async fn status(&self, query: &str) -> io::Result<Status> {
        self.api().get(&format!("/v1/status{query}")).await.map_err(io::Error::other)
    }

    fn api(&self) -> Client {
        self.cluster.client(self.leader)
    }

    /// Runs a command as an operator would.
    fn lockstep(&self, arguments: &[&str]) -> io::Result<()> {
        let api = self.cluster.controllers[self.leader].api.to_string();
        let mut command = Command::new(self.program);
        let ended =
            command.args(arguments).env("LOCKSTEP_API", api).stdin(Stdio::null()).output()?;
        if ended.status.success() {
            return Ok(());
        }
        let why = String::from_utf8_lossy(&ended.stderr);
        Err(io::Error::other(format!("`{}` failed: {}", arguments.join(" "), why.trim())))
    }

    fn leader_pid(&self) -> io::Result<u32> {
        self.cluster.pid(self.leader).ok_or_else(|| io::Error::other("the leader has ended"))
    }

    fn executor(&self, node: &str) -> io::Result<Process> {
        let process = lock::holder(&self.cluster.executor_folder(node));
        process.ok_or_else(|| io::Error::other(format!("the executor of {node} has ended")))
    }

    fn now_us(&self) -> u64 {
        self.cluster.clock.unix_us()
    }
}

/// The time until the last of these calls, in milliseconds.
fn ms_until(began_us: u64, calls: &[Testimony]) -> f64 {
    let last_us = calls.iter().map(|call| call.at_us).max().unwrap_or(began_us);
    last_us.saturating_sub(began_us) as f64 / 1e3
}
