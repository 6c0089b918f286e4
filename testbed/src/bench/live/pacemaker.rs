//! A Pacemaker cluster to measure: the installed Pacemaker and Corosync, on one [host](crate::live::hosts) for each worker.
//!
//! Every worker is a full member there, and one of them leads.

use std::io;
use std::path::{Path, PathBuf};

use lockstep_engine::parse::{Document, Limits};

use super::subject::{PAUSE, Subject};
use super::{Size, cib};
use crate::live::hosts::host::{Inside, Off, Unit};
use crate::live::hosts::{Machines, system, wire};
use crate::record::report::chronicle::Chronicle;

/// All hosts see the load of the one machine, so Pacemaker must not slow down for that.
const OPTIONS: [(&str, &str); 2] = [("stonith-enabled", "false"), ("load-threshold", "0%")];
/// A schema that Pacemaker 2 and 3 know.
const SCHEMA: &str = "pacemaker-3.0";
/// The names of the processes that are measured.
const DAEMONS: &str = "^(pacemaker|corosync)";
/// Ends when the log reports the loss of a node.
const AWAIT_LOSS: &str =
    "exec grep -q 'state is now lost' <(tail -n 0 -f /var/log/pacemaker/pacemaker.log 2>&-)";

pub(super) struct Pacemaker {
    machines: Machines,
    /// The number of the worker that leads. Its host has the next higher number.
    leader: usize,
}

/// The name and version of the installed Pacemaker.
///
/// # Errors
/// If this machine cannot run it.
pub(super) fn version() -> io::Result<String> {
    if let Some(why) = system::missing() {
        return Err(io::Error::other(format!("cannot measure Pacemaker: {why}")));
    }
    let said = system::run(&["pacemakerd", "--version"])?;
    Ok(said.lines().next().unwrap_or_default().to_owned())
}

impl Pacemaker {
    /// Starts all hosts. They are switched off when this is dropped.
    pub(super) fn start(
        folder: &Path,
        size: Size,
        program: &Path,
        silence_ms: u64,
    ) -> io::Result<Self> {
        let folder = std::path::absolute(folder)?;
        let machines =
            Machines::make(&folder, size.workers, 1, Some(program), &Chronicle::begin(false))?;
        let share = |name, text: &str| std::fs::write(machines.shared.join(name), text);
        share("corosync.conf", &corosync_conf(size.workers, silence_ms))?;
        share("cib.xml", &cib::cib(size, SCHEMA, &OPTIONS))?;
        share("pacemaker.sh", include_str!("pacemaker.sh"))?;
        for worker in 0..size.workers {
            let command = vec!["sh".into(), "/testbed/pacemaker.sh".into(), cib::worker(worker)];
            let mut host = machines.host(worker + 1);
            host.units.push(Unit { name: "pacemaker".into(), command });
            host.boot()?;
        }
        Ok(Self { machines, leader: 0 })
    }

    fn on(&self, worker: usize) -> io::Result<Inside> {
        self.machines.host(worker + 1).inside()
    }

    /// Runs a command on the leader.
    fn run(&self, words: &[&str]) -> io::Result<String> {
        self.on(self.leader)?.run(words)
    }

    /// An attribute of each node in the output of `crm_mon`, in the order of the workers.
    fn of_nodes(&self, attribute: &str) -> io::Result<Vec<String>> {
        let text = self.run(&["crm_mon", "--output-as=xml", "--exclude=all", "--include=nodes"])?;
        let status =
            Document::parse(text.as_bytes(), &Limits::default()).map_err(io::Error::other)?;
        let value = |worker| {
            let name = cib::worker(worker);
            let mut nodes = status.subtree(status.root()).filter(|e| status.name(*e) == "node");
            let node = nodes.find(|e| status.attr(*e, "name") == Some(&name));
            node.and_then(|e| status.attr(e, attribute)).unwrap_or_default().to_owned()
        };
        Ok((0..self.machines.count()).map(value).collect())
    }
}

impl Subject for Pacemaker {
    fn witness(&self) -> PathBuf {
        self.machines.shared.join("calls")
    }

    async fn await_workers(&mut self) -> io::Result<()> {
        while !self.of_nodes("online").is_ok_and(|all| all.iter().all(|online| online == "true")) {
            tokio::time::sleep(PAUSE).await;
        }
        let leader = self.of_nodes("is_dc")?.iter().position(|leads| leads == "true");
        self.leader = leader.ok_or_else(|| io::Error::other("Pacemaker has no leader"))?;
        Ok(())
    }

    async fn settle(&self) -> io::Result<()> {
        loop {
            tokio::time::sleep(PAUSE).await;
            let state = self.run(&["crmadmin", "--status", &cib::worker(self.leader)]);
            if state.is_ok_and(|state| state.contains("S_IDLE")) {
                return Ok(());
            }
        }
    }

    fn set_option(&self, name: &str, value: &str) -> io::Result<()> {
        self.run(&["crm_attribute", "--name", name, "--update", value]).map(drop)
    }

    fn disable(&self, resource: &str) -> io::Result<()> {
        self.run(&["crm_resource", "-r", resource, "--meta", "-p", "target-role", "-v", "Stopped"])
            .map(drop)
    }

    fn disable_and_wait(&self, resource: &str) -> io::Result<()> {
        self.disable(resource)?;
        self.run(&["crm_resource", "--wait"]).map(drop)
    }

    fn leader(&self) -> io::Result<Vec<u32>> {
        self.on(self.leader)?.daemons(DAEMONS)
    }

    fn workers(&self) -> io::Result<Vec<Vec<u32>>> {
        let others = (0..self.machines.count()).filter(|worker| *worker != self.leader);
        others.map(|worker| self.on(worker)?.daemons(DAEMONS)).collect()
    }

    async fn lose_worker(&self) -> io::Result<usize> {
        let victim = (self.leader + 1) % self.machines.count();
        let services =
            self.of_nodes("resources_running")?[victim].parse().map_err(io::Error::other)?;
        self.machines.host(victim + 1).power_off(Off::Gently)?;
        self.run(&["bash", "-c", AWAIT_LOSS])?;
        Ok(services)
    }
}

fn corosync_conf(workers: usize, token_ms: u64) -> String {
    let node = |worker| {
        let (name, id) = (cib::worker(worker), worker + 1);
        format!("node {{\n name: {name}\n nodeid: {id}\n ring0_addr: {}\n}}\n", wire::address(id))
    };
    let nodes: String = (0..workers).map(node).collect();
    format!(
        "totem {{\n version: 2\n cluster_name: bench\n token: {token_ms}\n}}\n\
         nodelist {{\n{nodes}}}\n\
         quorum {{\n provider: corosync_votequorum\n}}\n\
         system {{\n sched_rr: no\n move_to_root_cgroup: no\n priority: max\n}}\n"
    )
}
