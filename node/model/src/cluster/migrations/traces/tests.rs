//! Tests migrations whose source or target is lost.

use std::sync::Arc;

use lockstep_engine::graph::Graph;

use super::*;
use crate::cluster::command::{Command, Submission, VERSION};
use crate::cluster::safety::ledger::Role;
use crate::cluster::testing::{Scripted, graph, next_plan, node_up, probe, step};
use crate::cluster::{Cluster, Refusal};
use crate::orders::{OrderKey, Outcome, Report, ResultCode, Status};

const CIB: &str = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>
    <primitive id="vm" class="ocf" provider="p" type="T"/></resources>
    <constraints/></configuration></cib>"#;

/// Two nodes, and a first plan that found `vm` on `n1` only, and has it sent to `n2`.
struct Rig {
    cluster: Cluster,
    index: u64,
    sequences: [u64; 2],
}

impl Rig {
    fn new() -> Self {
        Self::followed_by(graph(&[]))
    }

    /// The same, with this graph for the plan after the migration.
    fn followed_by(next: Graph) -> Self {
        let probes = graph(&[step("vm_monitor_0", "n1", &[]), probe("vm_monitor_0", "n2", &[])]);
        let mut migration = graph(&[
            step("vm_migrate_to_0", "n1", &[]),
            step("vm_migrate_from_0", "n2", &[0]),
            step("vm_stop_0", "n1", &[1]),
        ]);
        // A key alone does not tell where a name ends and a task with a '_' begins.
        let tasks = ["migrate_to", "migrate_from", "stop"];
        for (synapse, task) in migration.synapses.iter_mut().zip(tasks) {
            synapse.action.task = task.to_owned();
            if let Some(primitive) = &mut synapse.action.primitive {
                primitive.id = "vm".to_owned();
            }
            for (name, value) in [("source", "n1"), ("target", "n2")] {
                let pair = (format!("CRM_meta_migrate_{name}"), value.to_owned());
                synapse.action.attributes.push(pair);
            }
            synapse.action.attributes.sort();
        }
        let policy: Arc<Scripted> = Scripted::new(vec![probes, migration, next]);
        let mut rig = Self {
            cluster: Cluster::new("test", 1, policy).founded_at(VERSION),
            index: 0,
            sequences: [0, 0],
        };
        let cib = CIB.into();
        let expected = None;
        rig.apply(Command::ReplaceConfig { expected, cib }).unwrap();
        rig.up("n1", 1);
        rig.up("n2", 2);
        rig.plan();
        rig.ends("n1", 1, 0);
        rig.ends("n2", 2, 7);
        rig.plan();
        rig
    }

    fn apply(&mut self, command: Command) -> Result<(), Refusal> {
        self.index += 1;
        let entry = Submission::new(1000, command);
        self.cluster.apply(self.index, entry).outcome
    }

    fn up(&mut self, node: &str, incarnation: u64) {
        let journal = if node == "n1" { 1 } else { 2 };
        self.apply(node_up(node, journal, incarnation)).unwrap();
    }

    fn plan(&mut self) {
        self.apply(next_plan(&self.cluster)).unwrap();
    }

    /// An action of the plan in force ends.
    fn ends(&mut self, node: &str, action: u32, code: i32) {
        let at = usize::from(node == "n2");
        self.sequences[at] += 1;
        let transition = self.cluster.planned();
        let report = Report {
            sequence: self.sequences[at],
            key: OrderKey { transition, action },
            resource: "vm".into(),
            task: String::new(),
            interval_ms: 0,
            repeated: false,
            outcome: Outcome::new(ResultCode(code), Status::Done, ""),
        };
        let (node, journal) = (node.to_owned(), at as u64 + 1);
        self.apply(Command::Report { node, journal, report }).unwrap();
    }

    fn lose(&mut self, node: &str) {
        let incarnation = if node == "n1" { 1 } else { 2 };
        let node = node.to_owned();
        self.apply(Command::NodeLost { node, incarnation, clean: false }).unwrap();
    }

    fn is_known(&self, node: &str) -> bool {
        status::resource_history(&self.cluster.cib, node, "vm").is_some()
    }

    /// `rc-code` of the `migrate_to` on `n1`.
    fn sent(&self) -> Option<&str> {
        let history = status::resource_history(&self.cluster.cib, "n1", "vm")?;
        let (entry, ..) = sent_from(&self.cluster.cib, history)?;
        self.cluster.cib.attr(entry, "rc-code")
    }
}

#[test]
fn the_agent_of_a_migration_is_remembered_until_its_target_has_the_resource() {
    let mut rig = Rig::new();
    assert_eq!(rig.cluster.migrations.sent_as("n2", "vm"), None);
    rig.ends("n1", 1, 0);
    assert!(rig.cluster.migrations.sent_as("n2", "vm").is_some());
    rig.ends("n2", 2, 0);
    assert_eq!(rig.cluster.migrations.sent_as("n2", "vm"), None);
}

/// Only a probe asks with the parameters of the migration.
#[test]
fn the_agent_of_a_migration_outlasts_a_recurring_monitor_that_misses_the_resource() {
    for (key, is_kept) in [("vm_monitor_0", false), ("vm_monitor_2000", true)] {
        let mut rig = Rig::followed_by(graph(&[step(key, "n2", &[])]));
        rig.ends("n1", 1, 0);
        rig.ends("n2", 2, 7);
        rig.plan();
        rig.ends("n2", 1, 7);
        assert_eq!(rig.cluster.migrations.sent_as("n2", "vm").is_some(), is_kept, "{key}");
    }
}

#[test]
fn the_agent_of_a_migration_outlasts_a_failure_and_the_history_of_its_source() {
    let mut failed = Rig::new();
    failed.ends("n1", 1, 1);
    let mut restarted = Rig::new();
    restarted.up("n1", 3);
    for mut rig in [failed, restarted] {
        assert!(rig.cluster.migrations.sent_as("n2", "vm").is_some());
        rig.lose("n2");
        rig.apply(Command::ConfirmFenced { node: "n2".into() }).unwrap();
        assert_eq!(rig.cluster.migrations.sent_as("n2", "vm"), None);
    }
}

#[test]
fn a_target_that_leaves_only_keeps_its_claim_while_the_source_may_send() {
    for (is_called_off, claims) in [(false, 1), (true, 0)] {
        let mut rig = Rig::new();
        rig.cluster.claims.ledger.find("vm", "n1", Role::Active);
        rig.cluster.claims.ledger.doubt_node("n1");
        if is_called_off {
            rig.plan();
        }
        assert_eq!(rig.cluster.arrivals_on("n2").count(), 1);
        rig.apply(Command::NodeLost { node: "n2".into(), incarnation: 2, clean: true }).unwrap();
        assert_eq!(rig.cluster.arrivals_on("n2").count(), claims);
    }
}

#[test]
fn what_a_lost_node_was_sending_away_is_known_to_be_under_way() {
    let mut rig = Rig::new();
    assert_eq!(rig.sent(), None);
    rig.lose("n1");
    assert_eq!(rig.sent(), Some("193"));
}

#[test]
fn a_target_is_looked_at_again_once_nobody_knows_its_source_any_more() {
    for confirmed in [true, false] {
        let mut rig = Rig::new();
        rig.lose("n1");
        assert!(rig.is_known("n2"));
        if confirmed {
            rig.apply(Command::ConfirmFenced { node: "n1".into() }).unwrap();
        } else {
            rig.up("n1", 3);
        }
        assert!(!rig.is_known("n2"), "{confirmed}");
    }
}

#[test]
fn one_plan_follows_the_probe_of_an_unfinished_migrations_target() {
    for is_finished in [false, true] {
        let mut rig = Rig::followed_by(graph(&[probe("vm_monitor_0", "n2", &[])]));
        rig.ends("n1", 1, 0);
        if is_finished {
            rig.ends("n2", 2, 0);
            rig.ends("n1", 3, 0);
        }
        rig.up("n2", 3);
        rig.plan();
        rig.ends("n2", 1, 7);
        let reason = (!is_finished).then_some("the migration of vm to n2 is unfinished");
        assert_eq!(rig.cluster.wanted(), reason);
        rig.plan();
        assert_eq!(rig.cluster.wanted(), None);
    }
}

#[test]
fn a_target_that_told_since_is_believed() {
    let mut rig = Rig::new();
    rig.ends("n1", 1, 0);
    rig.ends("n2", 2, 0);
    rig.lose("n1");
    rig.up("n1", 3);
    assert!(rig.is_known("n2"));
}

#[test]
fn a_complete_migration_leaves_no_trace_where_it_began() {
    let mut rig = Rig::new();
    rig.ends("n1", 1, 0);
    rig.ends("n2", 2, 0);
    assert_eq!(rig.sent(), Some("0"));
    rig.ends("n1", 3, 0);
    assert_eq!(rig.sent(), None);
}

#[test]
fn a_source_that_is_stopped_for_another_reason_still_tells_where_it_sent_to() {
    let mut rig = Rig::new();
    rig.ends("n1", 1, 0);
    let (cib, transition) = (&mut rig.cluster.cib.xml, 7);
    forget_if_complete(cib, "n1", "vm", transition);
    assert_eq!(rig.sent(), Some("0"));
}

#[test]
fn where_a_resource_was_sent_from_is_told_until_it_is_known_to_have_arrived() {
    let mut rig = Rig::new();
    assert_eq!(origins(rig.cluster.cib()), Origins::new());
    rig.ends("n1", 1, 0);
    let place = ("vm".to_owned(), "n2".to_owned());
    let sent = Origins::from([(place, "n1".to_owned())]);
    assert_eq!(origins(rig.cluster.cib()), sent);
    rig.ends("n2", 2, 0);
    assert_eq!(origins(rig.cluster.cib()), Origins::new());
}

#[test]
fn a_resource_that_is_deleted_after_it_may_have_arrived_counts_as_running_on_the_target() {
    let mut rig = Rig::new();
    rig.up("n1", 3);
    let cib = CIB.replace(r#"<primitive id="vm" class="ocf" provider="p" type="T"/>"#, "").into();
    rig.apply(Command::ReplaceConfig { expected: None, cib }).unwrap();
    status::forget_resource(&mut rig.cluster.cib.xml, "n2", "vm");
    rig.plan();
    assert!(rig.is_known("n2"));
}
