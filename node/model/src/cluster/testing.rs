//! Helpers for tests of the state machine and the controller: handmade graphs, a policy that
//! returns them, and replicas that apply the same entries.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use lockstep_engine::graph::{
    Graph, GraphAction, GraphActionKind, GraphAttributes, GraphPrimitive, NodeRef, Synapse,
};
use lockstep_engine::parse::{Document, Matches};
use lockstep_engine::places;
use lockstep_engine::time::Timestamp;

use super::command::{Command, NodeNews, Submission, VERSION};
use super::event::What;
use super::plan::action::{instance, interval_ms, is_switching_off};
use super::plan::policy::{ActionResult, Digest, Planned, Policy};
use super::plan::transition::Transition;
use super::store::{Committed, Entry, Record};
use super::{Cluster, Refusal, digest_of, status};
use crate::orders::tenure::{Services, Tenant, Tenure};
use crate::orders::{FENCE, OrderKey, Outcome, Report, ResultCode, Status};

pub const CIB: &str = r#"<cib validate-with="pacemaker-4.0" epoch="7" admin_epoch="2"><configuration>
    <crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources><primitive id="db" class="ocf" provider="lockstep" type="Dummy"/></resources>
    <constraints/></configuration><status><node_state id="1" uname="n1"/></status></cib>"#;

/// One synapse of a handmade graph.
#[derive(Clone, Debug)]
pub struct Step {
    pub key: &'static str,
    pub node: &'static str,
    pub inputs: Vec<u32>,
    pub expected: i32,
    pub kind: GraphActionKind,
    pub priority: i32,
}

/// `key` is `RESOURCE_TASK_INTERVAL`.
pub fn step(key: &'static str, node: &'static str, inputs: &[u32]) -> Step {
    let kind = GraphActionKind::Resource;
    Step { key, node, inputs: inputs.to_vec(), expected: 0, kind, priority: 0 }
}

/// A synapse with infinite priority, for example a notification that is sent even after an abort.
pub fn lasting(step: Step) -> Step {
    let priority = 1_000_000;
    Step { priority, ..step }
}

pub fn probe(key: &'static str, node: &'static str, inputs: &[u32]) -> Step {
    Step { expected: 7, ..step(key, node, inputs) }
}

pub fn pseudo(key: &'static str, inputs: &[u32]) -> Step {
    Step { kind: GraphActionKind::Pseudo, ..step(key, "", inputs) }
}

pub fn cluster_step(key: &'static str, node: &'static str, inputs: &[u32]) -> Step {
    Step { kind: GraphActionKind::Cluster, ..step(key, node, inputs) }
}

/// Synapse `n` gets action number `n + 1`.
pub fn graph(steps: &[Step]) -> Graph {
    let synapses = (1u32..).zip(steps).map(|(id, step)| {
        let (rest, interval) = step.key.rsplit_once('_').unwrap_or((step.key, "0"));
        let (resource, task) = match step.kind {
            GraphActionKind::Cluster => ("", step.key),
            _ => rest.rsplit_once('_').unwrap_or(("", rest)),
        };
        let attributes = [
            ("CRM_meta_interval", interval.to_owned()),
            ("CRM_meta_op_target_rc", step.expected.to_string()),
            ("CRM_meta_timeout", "20000".to_owned()),
        ];
        let primitive = GraphPrimitive {
            id: resource.to_owned(),
            long_id: None,
            class: "ocf".into(),
            provider: Some("lockstep".into()),
            agent: "Dummy".into(),
        };
        let node = NodeRef { name: step.node.to_owned(), uuid: step.node.to_owned() };
        let action = GraphAction {
            id,
            kind: step.kind,
            mode_cib: false,
            task: task.to_owned(),
            key: step.key.to_owned(),
            internal_key: None,
            node: (!step.node.is_empty()).then_some(node),
            router: None,
            shutdown_lock: None,
            primitive: (!resource.is_empty()).then_some(primitive),
            attributes: attributes.map(|(name, value)| (name.to_owned(), value)).to_vec(),
            params: Vec::new(),
            downed: Vec::new(),
            maintenance: Vec::new(),
        };
        let inputs = step.inputs.clone();
        Synapse { priority: step.priority, action, inputs, missing_inputs: Vec::new() }
    });
    let attributes =
        GraphAttributes { failed_start_offset: "INFINITY".into(), ..GraphAttributes::default() };
    Graph { attributes, synapses: synapses.collect() }
}

/// Returns graphs by transition number, and records the inputs.
#[derive(Default)]
pub struct Scripted {
    /// Transition `n` has the graph at `n - 1`; later plans are empty.
    pub graphs: Vec<Graph>,
    /// Whether its digests differ from those of others.
    pub diverges: bool,
    /// An error that it returns instead of plans.
    pub refuses: Option<String>,
    pub seen: Mutex<VecDeque<String>>,
}

impl Scripted {
    pub fn new(graphs: Vec<Graph>) -> Arc<Self> {
        Arc::new(Self { graphs, ..Self::default() })
    }
}

impl Policy for Scripted {
    fn plan(&self, cib: &Document, transition: u64, now: Timestamp) -> Result<Planned, String> {
        self.seen.lock().unwrap().push_back(cib.to_xml());
        if let Some(error) = &self.refuses {
            return Err(error.clone());
        }
        let graph = self.graphs.get(transition as usize - 1);
        let graph = graph.cloned().unwrap_or_default();
        let mut digest: Digest = digest_of(format!("{graph:?} {now:?}").as_bytes());
        digest[0] ^= u8::from(self.diverges);
        Ok(Planned { graph, digest })
    }

    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult) {
        let Some(primitive) = &action.primitive else {
            return;
        };
        let Some(state) = status::find_state(cib, &result.node) else {
            return;
        };
        let lrm = status::child_or_new(cib, state, "lrm");
        let resources = status::child_or_new(cib, lrm, "lrm_resources");
        let id = ("id", primitive.id.as_str());
        let history = places::child_with_or_new(cib, resources, "lrm_resource", id);
        cib.set_attr(history, "class", &primitive.class);
        cib.set_attr(history, "type", &primitive.agent);
        let entry = cib.append(history, "lrm_rsc_op");
        for (name, value) in [
            ("id", action.key.clone()),
            ("operation_key", action.key.clone()),
            ("operation", action.task.clone()),
            ("rc-code", result.rc.to_string()),
            ("op-status", result.op_status.to_string()),
            ("call-id", "1".into()),
            ("interval", action.key.rsplit('_').next().unwrap_or("0").to_owned()),
            ("transition-key", result.transition_key.clone()),
        ] {
            cib.set_attr(entry, name, &value);
        }
        for name in ["migrate_source", "migrate_target"] {
            if let Some(node) = super::plan::action::meta(action, name) {
                cib.set_attr(entry, name, node);
            }
        }
    }

    fn record_fencing(&self, cib: &mut Document, node: &str, _operation: &str) {
        status::node_is_expected_down(cib, node);
    }
}

/// The command that makes the next plan.
pub fn next_plan(cluster: &Cluster) -> Command {
    Command::Plan { transition: cluster.planned() + 1, utc_offset: 0 }
}

/// A node's executor joins, and has no confirmed reports yet.
pub fn node_up(node: &str, journal: u64, incarnation: u64) -> Command {
    let tenant = Tenant { journal, process: incarnation, tenure: Some(tenure_of(incarnation)) };
    let news = NodeNews::Hello { tenant, acknowledged: 0, services: Services::new() };
    Command::Life { node: node.to_owned(), news }
}

/// The tenure of an executor whose every process follows a boot.
pub fn tenure_of(incarnation: u64) -> Tenure {
    Tenure { machine: 0, boot: incarnation, number: incarnation }
}

/// Replicas of one log. The first one decides.
pub struct Rig {
    pub replicas: Vec<Cluster>,
    pub index: u64,
    /// Events caused by the last entry.
    pub events: Vec<What>,
}

impl Rig {
    pub fn new(policy: &Arc<Scripted>) -> Self {
        Self::of(vec![policy.clone(); 3])
    }

    pub fn of(policies: Vec<Arc<Scripted>>) -> Self {
        let replicas =
            policies.into_iter().map(|policy| Cluster::new("test", 3, policy).founded_at(VERSION));
        Self { replicas: replicas.collect(), index: 1, events: Vec::new() }
    }

    /// Replicas with a configuration, two nodes, and a leader.
    pub fn ready(policy: &Arc<Scripted>) -> Self {
        let mut rig = Self::new(policy);
        rig.apply(Command::Lead { controller: 1, term: 2 }).unwrap();
        rig.apply(Command::ReplaceConfig { expected: None, cib: CIB.into() }).unwrap();
        rig.up("n1", 10);
        rig.up("n2", 20);
        rig
    }

    pub fn apply(&mut self, command: Command) -> Result<(), Refusal> {
        self.index += 1;
        self.submit(Submission::new(1000 + self.index as i64, command))
    }

    /// Commits a decision at the present index.
    pub fn submit(&mut self, submission: Submission) -> Result<(), Refusal> {
        let (mut draft, mut entry) = (self.replicas[0].draft(), Entry::default());
        let outcome = entry.decide(&mut draft, submission).outcome;
        self.events.clear();
        for record in entry.seal(&self.replicas[0], &mut draft, &mut Matches::default()) {
            let drafts = [Some(&mut draft)].into_iter().chain(std::iter::repeat_with(|| None));
            for (replica, draft) in self.replicas.iter_mut().zip(drafts) {
                let record = Record::decode(&record.encode()).unwrap();
                if let Committed::Entry(entry) = replica.commit(self.index, record, draft).unwrap()
                {
                    self.events = entry.events.into_iter().map(|event| event.what).collect();
                }
            }
        }
        outcome
    }

    pub fn up(&mut self, node: &str, incarnation: u64) {
        self.apply(node_up(node, incarnation, incarnation)).unwrap();
    }

    pub fn plan(&mut self) {
        self.apply(next_plan(self.cluster())).unwrap();
    }

    pub fn report(&mut self, node: &str, key: (u64, u32), code: i32) -> Result<(), Refusal> {
        let record = &self.replicas[0].nodes()[node];
        let (journal, sequence) = (record.journal, record.applied + 1);
        let mut report = report(sequence, key, code);
        if let Some(action) = self.cluster().transition().and_then(|it| it.action_of(report.key)) {
            report.resource = instance(action).unwrap_or_default().to_owned();
            (report.task, report.interval_ms) = (action.task.clone(), interval_ms(action));
        }
        let saved = self.cluster().plans.action_of(report.key);
        if let Some(fencing) = saved.filter(|action| action.task == "stonith") {
            report.task = FENCE.into();
            if let Some(target) = fencing.node.as_ref().filter(|_| is_switching_off(fencing)) {
                report.resource = format!("switching off {}", target.name);
            }
        }
        self.apply(Command::Report { node: node.into(), journal, report })
    }

    pub fn cluster(&self) -> &Cluster {
        &self.replicas[0]
    }

    pub fn transition(&self) -> &Transition {
        self.cluster().transition().unwrap()
    }

    pub fn ready_actions(&self) -> Vec<u32> {
        let transition = self.transition();
        transition.ready().map(|synapse| transition.action(synapse).id).collect()
    }
}

pub fn report(sequence: u64, (transition, action): (u64, u32), code: i32) -> Report {
    let mut outcome = Outcome::new(ResultCode(code), Status::Done, "");
    outcome.began_at = 1234;
    Report {
        sequence,
        key: OrderKey { transition, action },
        repeated: false,
        resource: "db".into(),
        task: "start".into(),
        interval_ms: 0,
        outcome,
    }
}

pub fn monitor_report(sequence: u64, key: (u64, u32), code: i32) -> Report {
    Report {
        repeated: true,
        task: "monitor".into(),
        interval_ms: 10_000,
        ..report(sequence, key, code)
    }
}
