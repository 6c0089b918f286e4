//! A private copy of the replicated state, in which failures can be played.
//!
//! Losses and results go through the same code as entries of the log, so a sandbox abandons and repeats plans when the
//! real cluster would. It saves no inputs and computes no digests.

use std::collections::BTreeMap;
use std::sync::Arc;

use lockstep_engine::graph::Graph;
use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;

use super::command::{Command, Lifetime, NodeNews};
use super::event::What;
use super::nodes::NodeRecord;
use super::plans::action::is_on_connection;
use super::plans::policy::{Digest, Policy};
use super::plans::transition::Transition;
use super::refusal::Refusal;
use super::steps::results::Ordered;
use super::{Cluster, status};
use crate::orders::tenure::{Services, Tenant};
use crate::orders::{OrderKey, Outcome, Report};

/// Plans are numbered from here, so that they count as later than those in the CIB's histories.
const FIRST_PLAN: u64 = 1_000_000_000;

/// Applies an operator's command to a CIB that belongs to no cluster, at a time in seconds since the epoch.
pub fn carry_out(
    cib: &mut Document,
    command: Command,
    at: i64,
    policy: Arc<dyn Policy>,
) -> Result<Vec<What>, Refusal> {
    let mut cluster = Cluster::new("sandbox", 1, policy);
    (cluster.cib.xml, cluster.cib.is_configured, cluster.cib.time) = (cib.clone(), true, at);
    if matches!(command, Command::Cleanup { .. }) {
        // It spares the histories of lost nodes.
        let states = status::states(cib).map(|(node, state)| (node, status::is_member(cib, state)));
        cluster.nodes.records = records(cib, states);
        cluster.derive_lives();
    }
    let mut news = Vec::new();
    cluster.carry_out(command, &mut news)?;
    *cib = cluster.cib.xml;
    Ok(news)
}

/// The records of nodes, from each one's name and whether it is online.
fn records<'n>(
    cib: &Document,
    nodes: impl Iterator<Item = (&'n str, bool)>,
) -> BTreeMap<String, NodeRecord> {
    let record = |(name, online): (&str, bool)| {
        let id = status::node_id(cib, name).unwrap_or_else(|| name.to_owned());
        (name.to_owned(), NodeRecord { id, journal: 0, incarnation: 0, applied: 0, online })
    };
    nodes.map(record).collect()
}

/// A cluster that exists only in memory.
pub struct Sandbox(Cluster);

impl Sandbox {
    /// A cluster with this CIB and number of voting controllers. `nodes` has each node's name, and whether it is online.
    pub fn new<'n>(
        cib: Document,
        nodes: impl Iterator<Item = (&'n str, bool)>,
        voters: usize,
        policy: Arc<dyn Policy>,
    ) -> Self {
        let mut cluster = Cluster::new("sandbox", voters, policy);
        cluster.nodes.records = records(&cib, nodes);
        (cluster.cib.xml, cluster.cib.is_configured) = (cib, true);
        cluster.plans.planned = FIRST_PLAN;
        cluster.plans.wanted = Some("the sandbox is new".to_owned());
        cluster.nodes.find_remote_nodes(&mut cluster.cib);
        cluster.derive_lives();
        cluster.note_watchdogs();
        Self(cluster)
    }

    /// A copy without the plan in force.
    pub fn fork(&self) -> Self {
        let Self(from) = self;
        let mut cluster = Cluster::new(&from.name, from.voters, from.cib.policy.clone());
        cluster.cib.xml = from.cib.xml.clone();
        (cluster.cib.is_configured, cluster.cib.time) = (true, from.cib.time);
        cluster.nodes.records.clone_from(&from.nodes.records);
        cluster.nodes.lives.clone_from(&from.nodes.lives);
        cluster.nodes.remote.clone_from(&from.nodes.remote);
        cluster.plans.planned = from.plans.planned;
        cluster.plans.wanted.clone_from(&from.plans.wanted);
        Self(cluster)
    }

    pub fn cluster(&self) -> &Cluster {
        &self.0
    }

    pub fn is_online(&self, node: &str) -> bool {
        self.0.nodes.records.get(node).is_some_and(|record| record.online)
    }

    /// Sets the time of what follows, in seconds since the epoch.
    pub fn set_clock(&mut self, seconds: i64) {
        self.0.cib.time = seconds;
    }

    /// The input of the next plan.
    pub fn next_input(&mut self, now: Timestamp) -> &Document {
        self.0.avoid_sick_nodes(now);
        &self.0.cib
    }

    /// Asks for another plan if the last one has left work. That costs a plan, so it only happens on request.
    pub fn follow_up(&mut self) {
        self.0.follow_up_once_more();
    }

    /// Puts a plan in force.
    pub fn begin(&mut self, graph: Graph, now: Timestamp) {
        let Self(cluster) = self;
        cluster.plans.planned += 1;
        cluster.plans.wanted = None;
        cluster.plans.transition =
            Some(Transition::new(cluster.plans.planned, 0, now, graph, Digest::default()));
        cluster.advance(&mut Vec::new());
    }

    /// Ends an action of the plan in force.
    pub fn end(&mut self, synapse: u32, outcome: Outcome) {
        let Some(transition) = &self.0.plans.transition else {
            return;
        };
        let action = transition.action(synapse).clone();
        let key = OrderKey { transition: transition.number, action: action.id };
        let outcome = Outcome { began_at: self.0.cib.time, ..outcome };
        if is_on_connection(&action) {
            return self.apply(Command::Connection { key, outcome });
        }
        let ordered = Ordered { synapse, action, order: key };
        self.0.result(ordered.node(), &ordered, outcome, &mut Vec::new());
        if ordered.action.to_task() == Task::Shutdown {
            self.remove(ordered.node(), true);
        }
    }

    /// Replaces the configuration by that of another CIB.
    pub fn configure(&mut self, new: &Document) {
        // A refused one changes nothing, as in the log.
        let _ = self.try_to_configure(new);
    }

    pub fn try_to_configure(&mut self, new: &Document) -> Result<(), Refusal> {
        let command = Command::ReplaceConfig { expected: None, cib: new.to_xml().into_bytes() };
        self.0.carry_out(command, &mut Vec::new())
    }

    /// Starts a node.
    pub fn boot(&mut self, node: &str) {
        let tenant = Tenant { journal: 0, process: self.incarnation(node) + 1, tenure: None };
        let news = NodeNews::Hello { tenant, acknowledged: 0, services: Services::new() };
        self.apply(Command::Life { node: node.to_owned(), news });
    }

    /// Takes a node away without warning.
    pub fn lose(&mut self, node: &str) {
        self.remove(node, false);
    }

    /// Lets a node count as fenced.
    pub fn confirm_down(&mut self, node: &str) {
        if self.is_online(node) {
            self.lose(node);
        }
        self.apply(Command::ConfirmFenced { node: node.to_owned() });
    }

    fn remove(&mut self, node: &str, clean: bool) {
        let incarnation = self.incarnation(node);
        self.apply(Command::NodeLost { node: node.to_owned(), incarnation, clean });
        // The engine fences the leader's node last. But the leader that makes the next plan is a survivor.
        let (cib, nodes) = (&mut self.0.cib.xml, &self.0.nodes.records);
        let root = cib.root();
        let has_led =
            nodes.get(node).is_some_and(|lost| cib.attr(root, "dc-uuid") == Some(&lost.id));
        if has_led && let Some(survivor) = nodes.values().find(|record| record.online) {
            cib.set_attr(root, "dc-uuid", &survivor.id);
        }
    }

    /// Sets or removes a transient attribute.
    pub fn set_attribute(&mut self, node: &str, name: &str, value: Option<&str>) {
        self.apply(Command::SetAttribute {
            node: node.to_owned(),
            name: name.to_owned(),
            value: value.map(str::to_owned),
            lifetime: Lifetime::Transient,
        });
    }

    /// The interval of the most frequent monitor that watches a resource on a node, in milliseconds.
    pub fn monitor_interval_ms(&self, node: &str, resource: &str) -> Option<u64> {
        let history = status::resource_history(&self.0.cib, node, resource)?;
        status::entries(&self.0.cib, history)
            .filter(|entry| entry.task() == "monitor" && !entry.has_failed())
            .filter_map(|entry| entry.interval_ms().filter(|ms| *ms > 0))
            .min()
    }

    /// Has a recurring monitor report another result.
    pub fn observe(&mut self, node: &str, resource: &str, interval_ms: u64, outcome: Outcome) {
        let report = Report {
            sequence: 0,
            key: OrderKey { transition: self.0.plans.planned, action: 0 },
            repeated: true,
            resource: resource.to_owned(),
            task: "monitor".to_owned(),
            interval_ms,
            outcome: Outcome { began_at: self.0.cib.time, ..outcome },
        };
        self.0.observe(node, &report, &mut Vec::new());
    }

    fn incarnation(&self, node: &str) -> u64 {
        self.0.nodes.records.get(node).map_or(0, |record| record.incarnation)
    }

    fn apply(&mut self, command: Command) {
        // A refused command changes nothing, as in the log.
        let _ = self.0.carry_out(command, &mut Vec::new());
    }
}
