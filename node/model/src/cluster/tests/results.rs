//! Meaning of the results of operations.

use lockstep_engine::graph::{Graph, GraphActionKind};

use crate::cluster::command::{Cleanup, Command};
use crate::cluster::event::What;
use crate::cluster::plan::transition::Progress;
use crate::cluster::testing::{
    CIB, Rig, Scripted, cluster_step, graph, monitor_report, node_up, probe, report, step,
};
use crate::cluster::{Refusal, attributes, status};
use crate::orders::{FENCE, OrderKey, REMAINS, Report};

#[test]
fn an_unexpected_result_aborts_the_transition_and_asks_for_a_plan() {
    let steps = [
        step("db_start_0", "n1", &[]),
        step("web_start_0", "n2", &[]),
        step("x_start_0", "n1", &[0]),
    ];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps)]));
    rig.plan();
    rig.report("n1", (1, 1), 1).unwrap();
    let told_at = (1000 + rig.index).to_string();
    assert!(rig.transition().is_over(), "x waits for a start that failed");
    assert_eq!(rig.transition().progress(0), Progress::Failed);
    assert!(rig.cluster().wanted().unwrap().contains("db_start_0"));
    let count = attributes::transient(rig.cluster().cib(), "n1", "fail-count-db#start_0");
    assert_eq!(count, Some("INFINITY"));
    let when = attributes::transient(rig.cluster().cib(), "n1", "last-failure-db#start_0");
    assert_eq!(when, Some(&*told_at), "whatever time it was on n1");
    // The result of an action that was under way is still recorded.
    rig.report("n2", (1, 2), 0).unwrap();
    assert!(status::resource_history(rig.cluster().cib(), "n2", "web").is_some());
}

/// The machine was reset while a service was stopped there. What runs there now is found out by probes.
#[test]
fn a_failure_before_a_node_started_again_is_no_reason_to_fence_it() {
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&[step("db_stop_0", "n2", &[])])]));
    rig.plan();
    rig.apply(node_up("n2", 20, 21)).unwrap();
    rig.report("n2", (1, 1), 1).unwrap();
    assert_eq!(status::resource_history(rig.cluster().cib(), "n2", "db"), None);
    assert!(attributes::transient_names(rig.cluster().cib(), "n2").is_empty());
}

#[test]
fn a_probe_that_finds_something_asks_for_a_plan_but_counts_no_failure() {
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&[probe("db_monitor_0", "n1", &[])])]));
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    assert!(rig.cluster().wanted().is_some());
    assert!(attributes::transient_names(rig.cluster().cib(), "n1").is_empty());
}

#[test]
fn a_report_counts_once_and_in_sequence() {
    let steps = [step("db_start_0", "n1", &[]), step("db_monitor_10000", "n1", &[0])];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps)]));
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    rig.report("n1", (1, 2), 0).unwrap();
    let send = |rig: &mut Rig, journal, report| {
        rig.apply(Command::Report { node: "n1".into(), journal, report })
    };
    let failure = |sequence| monitor_report(sequence, (1, 2), 7);
    assert_eq!(send(&mut rig, 10, failure(4)), Err(Refusal::Superseded), "3 is missing");
    assert_eq!(send(&mut rig, 99, failure(3)), Err(Refusal::Superseded), "not this journal");
    assert_eq!(send(&mut rig, 10, failure(3)), Ok(()));
    assert_eq!(send(&mut rig, 10, failure(3)), Err(Refusal::Superseded), "again");
    let count = attributes::transient(rig.cluster().cib(), "n1", "fail-count-db#monitor_10000");
    assert_eq!(count, Some("1"));
}

#[test]
fn a_failed_monitor_is_written_beside_its_operation_and_a_recovery_into_it() {
    let steps = [step("db_start_0", "n1", &[]), step("db_monitor_10000", "n1", &[0])];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps)]));
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    rig.report("n1", (1, 2), 0).unwrap();
    for (sequence, code, expected) in [
        (3, 7, [("db_monitor_10000", "0"), ("db_last_failure_0", "7")]),
        (4, 0, [("db_monitor_10000", "0"), ("db_last_failure_0", "7")]),
    ] {
        let report = monitor_report(sequence, (1, 2), code);
        rig.apply(Command::Report { node: "n1".into(), journal: 10, report }).unwrap();
        let cib = rig.cluster().cib();
        let history = status::resource_history(cib, "n1", "db").unwrap();
        for (id, code) in expected {
            let mut entries = cib.children_named(history, "lrm_rsc_op");
            let entry = entries.find(|e| cib.id(*e) == Some(id)).unwrap();
            assert_eq!(cib.attr(entry, "rc-code"), Some(code), "{id}");
            assert!(cib.attr(entry, "transition-key").unwrap().starts_with("2:1:0:"));
        }
        assert!(rig.cluster().wanted().is_some());
    }
}

/// OCF 1.1: 190 is a success of a service that may fail soon, 191 the same of a promoted instance.
#[test]
fn a_degraded_service_has_not_failed() {
    let steps = [step("db_start_0", "n1", &[]), step("db_monitor_10000", "n1", &[0])];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps)]));
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    rig.report("n1", (1, 2), 190).unwrap();
    assert_eq!(rig.transition().progress(1), Progress::Done);
    for (sequence, code) in [(3, 0), (4, 190)] {
        let report = monitor_report(sequence, (1, 2), code);
        rig.apply(Command::Report { node: "n1".into(), journal: 10, report }).unwrap();
    }
    let cib = rig.cluster().cib();
    let count = attributes::transient(cib, "n1", "fail-count-db#monitor_10000");
    assert_eq!(count, None);
}

#[test]
fn a_monitor_whose_failure_expired_is_not_known_any_more() {
    let steps = [step("db_start_0", "n1", &[]), step("db_monitor_10000", "n1", &[0])];
    let mut clearing = graph(&[step("db_monitor_10000", "n1", &[])]);
    let action = &mut clearing.synapses[0].action;
    action.kind = GraphActionKind::Cluster;
    action.task = "clear_failcount".into();
    let operation = ("CRM_meta_operation".into(), "monitor".into());
    action.attributes.push(operation);
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps), clearing]));
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    rig.report("n1", (1, 2), 0).unwrap();
    let report = monitor_report(3, (1, 2), 7);
    rig.apply(Command::Report { node: "n1".into(), journal: 10, report }).unwrap();
    rig.plan();
    let cib = rig.cluster().cib();
    let history = status::resource_history(cib, "n1", "db").unwrap();
    let left: Vec<_> =
        cib.children_named(history, "lrm_rsc_op").filter_map(|e| cib.id(e)).collect();
    assert_eq!(left, ["db_start_0"]);
    let count = attributes::transient(cib, "n1", "fail-count-db#monitor_10000");
    assert_eq!(count, None);
}

#[test]
fn an_expired_failure_is_probed_unless_the_same_plan_stops_the_resource_there() {
    // `first` ends on n1 with this code. The next plan clears its failures, and contains `next` on `node`.
    for (first, code, next, node, is_probed) in [
        ("db_stop_0", 1, "db_start_0", "n2", true),
        ("db_start_0", 1, "db_stop_0", "n2", true),
        ("db_start_0", 1, "db_stop_0", "n1", false),
        ("db_stop_0", 0, "db_start_0", "n2", false),
    ] {
        let case = format!("{first} with code {code}, then {next} on {node}");
        let first = step(first, "n1", &[]);
        let mut clearing = graph(&[first.clone(), step(next, node, &[])]);
        let action = &mut clearing.synapses[0].action;
        (action.kind, action.task) = (GraphActionKind::Cluster, "clear_failcount".into());
        let probing = graph(&[probe("db_monitor_0", "n1", &[])]);
        let mut rig = Rig::ready(&Scripted::new(vec![graph(&[first]), clearing, probing]));
        rig.plan();
        rig.report("n1", (1, 1), code).unwrap();
        rig.plan();
        let history = status::resource_history(rig.cluster().cib(), "n1", "db");
        assert_eq!(history.is_none(), is_probed, "{case}");
        assert_eq!(rig.transition().aborted.is_some(), is_probed, "{case}");
    }
}

/// The last task in the history of `db` on n1.
fn last_task(rig: &Rig) -> String {
    let cib = rig.cluster().cib();
    let history = status::resource_history(cib, "n1", "db").unwrap();
    let last = cib.children_named(history, "lrm_rsc_op").last().unwrap();
    cib.attr(last, "operation").unwrap().to_owned()
}

#[test]
fn a_reload_changes_no_role_whether_it_succeeds_or_not() {
    for code in [0, 1] {
        let steps = [
            step("db_start_0", "n1", &[]),
            step("db_reload-agent_0", "n1", &[0]),
            step("db_promote_0", "n1", &[1]),
            step("db_reload-agent_0", "n1", &[2]),
        ];
        let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps)]));
        rig.plan();
        for action in 1..=2 {
            rig.report("n1", (1, action), 0).unwrap();
        }
        assert_eq!(last_task(&rig), "reload-agent", "the engine calls it a start");
        rig.report("n1", (1, 3), 0).unwrap();
        rig.report("n1", (1, 4), code).unwrap();
        assert_eq!(last_task(&rig), "promote");
    }
}

/// It would count as started only, beside which another one may be promoted.
#[test]
fn a_reload_or_monitor_of_what_was_cleaned_up_meanwhile_says_nothing() {
    ["db_reload-agent_0", "db_monitor_10000"].into_iter().for_each(says_nothing_after_a_cleanup);
}

fn says_nothing_after_a_cleanup(action: &'static str) {
    let steps = [step("db_promote_0", "n1", &[]), step(action, "n1", &[0])];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps)]));
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    let what = Cleanup { resource: Some("db".to_owned()), everything: true, ..Cleanup::default() };
    rig.apply(Command::Cleanup { what }).unwrap();
    rig.report("n1", (1, 2), 0).unwrap();
    let history = status::resource_history(rig.cluster().cib(), "n1", "db");
    assert_eq!(history, None, "so it is probed");
}

/// A removed resource is not probed, so no late result may hide that it is running.
#[test]
fn what_is_removed_after_a_cleanup_is_stopped_whatever_result_came_between() {
    let actions = [
        "db_start_0",
        "db_promote_0",
        "db_demote_0",
        "db_reload_0",
        "db_reload-agent_0",
        "db_monitor_10000",
        "db_cancel_10000",
        "db_notify_0",
    ];
    for (action, code) in actions.into_iter().flat_map(|action| [(action, 0), (action, 1)]) {
        let mut rig =
            with_plans(vec![graph(&[step("db_start_0", "n1", &[]), step(action, "n1", &[0])])]);
        rig.plan();
        rig.report("n1", (1, 1), 0).unwrap();
        let what =
            Cleanup { resource: Some("db".to_owned()), everything: true, ..Cleanup::default() };
        rig.apply(Command::Cleanup { what }).unwrap();
        rig.report("n1", (1, 2), code).unwrap();
        let configured = r#"<primitive id="db" class="ocf" provider="lockstep" type="Dummy"/>"#;
        let cib = CIB.replace(configured, "").into();
        rig.apply(Command::ReplaceConfig { expected: None, cib }).unwrap();
        let cib = rig.cluster().cib();
        assert!(status::is_role_known(cib, "n1", "db"), "{action} ended with {code}");
    }
}

#[test]
fn a_result_of_a_forgotten_graph_makes_the_resource_probed() {
    let steps = [step("db_start_0", "n1", &[])];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps), graph(&[]), graph(&[])]));
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    rig.plan();
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    assert!(status::resource_history(rig.cluster().cib(), "n1", "db").is_none());
    assert!(rig.cluster().wanted().unwrap().contains("late"));
}

#[test]
fn the_last_result_of_a_given_up_action_is_recorded_late() {
    let steps = [step("db_start_0", "n1", &[])];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps), graph(&[])]));
    rig.plan();
    let key = OrderKey { transition: 1, action: 1 };
    let reason = String::from("no result in time");
    rig.apply(Command::GiveUp { key, reason: reason.clone() }).unwrap();
    assert_eq!(rig.apply(Command::GiveUp { key, reason }), Err(Refusal::Superseded));
    assert_eq!(rig.transition().count(Progress::Failed), 1);
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    assert!(rig.cluster().wanted().unwrap().contains("late"));
}

#[test]
fn what_remains_gets_a_history_and_a_plan() {
    let policy = Scripted::new(Vec::new());
    let mut rig = Rig::ready(&policy);
    let mut report = monitor_report(1, (1, 1), 0);
    (report.resource, report.task, report.interval_ms) = ("db".into(), REMAINS.into(), 0);
    report.outcome.output = r#"{"task":"start","parameters":[["ip","10.0.0.1"]],"agent":
            {"class":"ocf","provider":"heartbeat","kind":"IPaddr2"}}"#
        .into();
    let (node, journal) = ("n1".into(), 10);
    let command = Command::Report { node, journal, report };
    rig.apply(command).unwrap();
    let cib = rig.cluster().cib();
    let history = status::resource_history(cib, "n1", "db");
    assert!(history.is_some() && rig.cluster().wanted().is_some());
}

/// Replicas with a leader and two nodes, whose plans have these graphs.
pub(super) fn with_plans(graphs: Vec<Graph>) -> Rig {
    Rig::ready(&Scripted::new(graphs))
}

/// A plan that does this to n2.
fn fencing(action: &str) -> Graph {
    let mut graph = graph(&[cluster_step("stonith", "n2", &[])]);
    let attributes = &mut graph.synapses[0].action.attributes;
    attributes.push(("stonith_action".into(), action.into()));
    graph
}

#[test]
fn a_node_that_was_let_in_is_here_and_known_to_be() {
    let mut rig = with_plans(vec![fencing("on")]);
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    let cluster = rig.cluster();
    assert!(cluster.nodes()["n2"].online);
    assert!(cluster.wanted().is_none());
    let told = |name| attributes::transient(cluster.cib(), "n2", name);
    assert!(told("#node-unfenced").is_some());
}

#[test]
fn a_node_is_unfenced_again_after_a_second_executor_has_fenced_it_late() {
    let mut rig = with_plans(vec![fencing("off"), fencing("on"), graph(&[]), graph(&[])]);
    let is_unfenced =
        |rig: &Rig| attributes::transient(rig.cluster().cib(), "n2", "#node-unfenced").is_some();
    rig.plan();
    rig.report("n1", (1, 1), 1).unwrap();
    rig.plan();
    rig.report("n1", (2, 1), 0).unwrap();
    rig.plan();
    assert!(is_unfenced(&rig));
    let record = &rig.cluster().nodes()["n2"];
    let (task, resource) = (FENCE.into(), "switching off n2".into());
    let report = Report { task, resource, ..report(record.applied + 1, (1, 1), 0) };
    rig.apply(Command::Report { node: "n2".into(), journal: record.journal, report }).unwrap();
    assert!(!is_unfenced(&rig) && rig.cluster().wanted().is_some());
}

#[test]
fn a_late_failure_of_an_unfencing_does_not_hide_the_success_of_the_next_one() {
    let mut rig = with_plans(vec![fencing("on"), fencing("on")]);
    rig.plan();
    rig.plan();
    rig.report("n1", (2, 1), 0).unwrap();
    rig.report("n2", (1, 1), 1).unwrap();
    assert_eq!(rig.cluster().fencing_failures(), 0);
}

#[test]
fn fencing_that_fails_again_and_again_waits_for_something_to_happen() {
    let mut rig = with_plans(vec![fencing("off"); 30]);
    // Ten times by each of the others.
    let others = u64::try_from(rig.cluster().nodes().len()).unwrap() - 1;
    for number in 1..=10 * others {
        rig.plan();
        assert!(rig.cluster().wanted().is_none());
        rig.report("n1", (number, 1), 1).unwrap();
        let goes_on = rig.cluster().wanted().is_some();
        assert_eq!(goes_on, number < 10 * others, "{number}");
    }
    assert!(rig.transition().is_over());
}

/// A result of an old plan says that something was done to a service. Maybe no other operation asks
/// about it any more.
#[test]
fn what_an_old_plan_did_to_a_service_that_was_removed_does_not_hide_it() {
    let start = graph(&[step("db_start_0", "n1", &[])]);
    let mut rig = Rig::ready(&Scripted::new(vec![start, graph(&[]), graph(&[])]));
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    rig.apply(Command::ReplaceConfig {
        expected: None,
        cib: CIB
            .replace(r#"<primitive id="db" class="ocf" provider="lockstep" type="Dummy"/>"#, "")
            .into(),
    })
    .unwrap();
    rig.plan();
    rig.plan();
    rig.report("n1", (1, 9), 0).unwrap();
    let cib = rig.cluster().cib();
    let failed = cib.subtree(cib.root()).any(|entry| cib.attr(entry, "rc-code") == Some("1"));
    assert!(failed, "so that the engine has it stopped");
}

#[test]
fn a_plan_goes_on_after_a_failed_notification() {
    let start = step("db_start_0", "n1", &[]);
    let steps = [step("db_notify_0", "n1", &[2]), step("db_stop_0", "n1", &[0]), start];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps)]));
    rig.plan();
    rig.report("n1", (1, 3), 0).unwrap();
    rig.report("n1", (1, 1), 1).unwrap();
    assert!(matches!(rig.events[0], What::Done { expected: false, .. }), "it is logged");
    assert_eq!(rig.ready_actions(), [2]);
    assert_eq!(rig.cluster().wanted(), None);
    assert!(!rig.cluster().cib().to_xml().contains(r#"rc-code="1""#));
}

#[test]
fn a_notification_without_a_result_is_planned_again() {
    let steps = [step("db_notify_0", "n1", &[]), step("db_stop_0", "n1", &[0])];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps)]));
    rig.plan();
    let key = OrderKey { transition: 1, action: 1 };
    rig.apply(Command::GiveUp { key, reason: "no result".into() }).unwrap();
    assert!(rig.ready_actions().is_empty() && rig.cluster().wanted().is_some());
}

#[test]
fn a_plan_follows_the_deletion_of_a_history() {
    let steps = [step("db_delete_0", "n1", &[]), step("web_start_0", "n1", &[0])];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps)]));
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    assert_eq!(rig.transition().aborted, None);
    assert!(rig.cluster().wanted().is_some());
}

#[test]
fn a_resource_is_probed_between_the_deletion_of_its_history_and_its_start() {
    let steps = [step("db_delete_0", "n1", &[]), step("db_start_0", "n1", &[0])];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps)]));
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    assert!(rig.transition().is_over() && rig.cluster().wanted().is_some());
}
