//! A draft that is never proposed, for previews, drills and remedies.
//!
//! A sandbox decides nothing itself. It turns each event into the command that a leader would submit, and passes that to
//! [`Cluster::apply`]. So its plans have all corrections, and its starts need their claims.
//!
//! Clients and files only have a CIB, so the lives and the claims are derived from that. The other tables begin empty.

use std::collections::BTreeMap;
use std::sync::Arc;

use lockstep_engine::config::NodeKind;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::Document;
use lockstep_engine::state::State;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;

use super::command::{Command, Lifetime, NodeNews, Running, Submission};
use super::event::What;
use super::nodes::NodeRecord;
use super::plan::action::{instance, interval_ms, is_on_connection, is_switching_off};
use super::plan::policy::Policy;
use super::refusal::Refusal;
use super::{Cluster, Leadership, status};
use crate::orders::tenure::{Services, Tenant};
use crate::orders::{FENCE, OrderKey, Outcome, Report, SWITCHING_OFF};

/// A sandbox has one leader, one term, and one journal on each node.
const LEADERSHIP: Leadership = Leadership { controller: 0, term: 0 };
const JOURNAL: u64 = 0;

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
        (name.to_owned(), NodeRecord { id, journal: JOURNAL, incarnation: 0, applied: 0, online })
    };
    nodes.map(record).collect()
}

/// The CIB that a cluster would have after its configuration was replaced by that of `new`. The engine may refuse `cib`.
pub fn reconfigured(
    cib: &Document,
    new: &Document,
    policy: Arc<dyn Policy>,
) -> Result<Document, Refusal> {
    let names = status::node_names(cib);
    let nodes = names.iter().map(|name| (name.as_str(), status::member_since(cib, name).is_some()));
    let mut cluster = cluster_of(cib.clone(), nodes, 0, policy);
    cluster.carry_out(replacement(new), &mut Vec::new())?;
    Ok(cluster.cib.xml)
}

fn replacement(new: &Document) -> Command {
    Command::ReplaceConfig { expected: None, cib: new.to_xml().into_bytes() }
}

/// A cluster with this CIB and number of voting controllers. `nodes` has each node's name, and whether it is online.
fn cluster_of<'n>(
    cib: Document,
    nodes: impl Iterator<Item = (&'n str, bool)>,
    voters: usize,
    policy: Arc<dyn Policy>,
) -> Cluster {
    let mut cluster = Cluster::new("sandbox", voters, policy);
    cluster.nodes.records = records(&cib, nodes);
    (cluster.cib.xml, cluster.cib.is_configured) = (cib, true);
    cluster.plans.planned = FIRST_PLAN;
    cluster.nodes.find_remote_nodes(&mut cluster.cib);
    cluster.derive_lives();
    cluster.note_watchdogs();
    cluster
}

/// A cluster that exists only in memory.
#[derive(Clone)]
pub struct Sandbox {
    cluster: Cluster,
    utc_offset: i32,
}

impl Sandbox {
    /// A cluster with this CIB and number of voting controllers, whose first plan is due. `state` is the engine's view of
    /// the CIB.
    pub fn new(
        cib: Document,
        state: &State,
        now: Timestamp,
        voters: usize,
        policy: Arc<dyn Policy>,
    ) -> Self {
        // The executor of a remote node runs before its connection is started.
        let nodes = state.nodes.enumerate().map(|(id, node)| {
            (node.name.as_str(), state.node_states[id].online || node.kind != NodeKind::Cluster)
        });
        let mut cluster = cluster_of(cib, nodes, voters, policy);
        (cluster.leadership, cluster.cib.time) = (Some(LEADERSHIP), now.seconds);
        cluster.plans.wanted = Some("the sandbox is new".to_owned());
        cluster.derive_claims();
        Self { cluster, utc_offset: now.offset }
    }

    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    pub fn is_online(&self, node: &str) -> bool {
        self.cluster.nodes.is_online(node)
    }

    /// Sets the time of what follows, in seconds since the epoch.
    pub fn set_clock(&mut self, seconds: i64) {
        self.cluster.cib.time = seconds;
    }

    /// Makes the next plan, which takes these orders along. If the engine refuses its input, no plan is in force.
    pub fn plan(&mut self, under_way: impl IntoIterator<Item = OrderKey>) {
        let (transition, utc_offset) = (self.cluster.planned() + 1, self.utc_offset);
        let since = self.cluster.time();
        let under_way = Vec::from_iter(under_way.into_iter().map(|key| Running { key, since }));
        self.apply(if under_way.is_empty() {
            Command::Plan { transition, utc_offset }
        } else {
            Command::Overtake { transition, utc_offset, under_way }
        });
    }

    /// The engine's input for the next plan, with all corrections.
    pub fn into_next_input(mut self) -> Option<Document> {
        self.plan([]);
        self.cluster.plans.new_input
    }

    /// Reports the result of an order.
    pub fn end(&mut self, key: OrderKey, action: &GraphAction, outcome: Outcome) {
        let node = action.node.as_ref().map_or("", |node| &node.name);
        let resource = instance(action).unwrap_or_default();
        if is_on_connection(action) {
            // A change of the configuration has added this node.
            if self.cluster.is_remote(resource) && !self.cluster.nodes().contains_key(resource) {
                self.boot(resource);
            }
            return self.apply(Command::Connection { key, outcome });
        }
        let mut report = Report {
            sequence: 0,
            key,
            repeated: false,
            resource: resource.to_owned(),
            task: action.task.clone(),
            interval_ms: interval_ms(action),
            outcome,
        };
        if action.to_task() == Task::Fence {
            report.task = FENCE.to_owned();
        }
        if is_switching_off(action) {
            report.resource = format!("{SWITCHING_OFF}{node}");
        }
        // No step depends on the executor of a fencing, so its target stands in.
        self.report(node, report);
        if action.to_task() == Task::Shutdown {
            self.remove(node, true);
        }
    }

    /// Ends an order that no executor can carry out.
    pub fn give_up(&mut self, key: OrderKey, reason: &str) {
        self.apply(Command::GiveUp { key, reason: reason.to_owned() });
    }

    /// Replaces the configuration by that of another CIB.
    pub fn configure(&mut self, new: &Document) {
        self.apply(replacement(new));
    }

    /// Starts a node.
    pub fn boot(&mut self, node: &str) {
        let tenant = Tenant { journal: JOURNAL, process: self.incarnation(node) + 1, tenure: None };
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
        let (cib, nodes) = (&mut self.cluster.cib.xml, &self.cluster.nodes.records);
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
        let cib = self.cluster.cib();
        status::entries(cib, status::resource_history(cib, node, resource)?)
            .filter(|entry| entry.task() == "monitor" && !entry.has_failed())
            .filter_map(|entry| entry.interval_ms().filter(|ms| *ms > 0))
            .min()
    }

    /// Has a recurring monitor report another result.
    pub fn observe(&mut self, node: &str, resource: &str, interval_ms: u64, outcome: Outcome) {
        let report = Report {
            sequence: 0,
            key: OrderKey { transition: self.cluster.planned(), action: 0 },
            repeated: true,
            resource: resource.to_owned(),
            task: "monitor".to_owned(),
            interval_ms,
            outcome,
        };
        self.report(node, report);
    }

    /// Submits a report as the next one of a node's journal.
    fn report(&mut self, node: &str, report: Report) {
        let sequence = self.cluster.nodes().get(node).map_or(0, |record| record.applied) + 1;
        let report = Report { sequence, ..report };
        self.apply(Command::Report { node: node.to_owned(), journal: JOURNAL, report });
    }

    fn incarnation(&self, node: &str) -> u64 {
        self.cluster.nodes().get(node).map_or(0, |record| record.incarnation)
    }

    /// A refused command changes nothing, as on a leader.
    fn apply(&mut self, command: Command) {
        let (index, at) = (self.cluster.index() + 1, self.cluster.time());
        self.cluster.apply(index, Submission::new(at, command));
    }
}
