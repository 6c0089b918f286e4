//! Plans are carried out, and kept.

use crate::cluster::testing::node_up;
use std::sync::Arc;

use crate::cluster::command::{Command, Lifetime};
use crate::cluster::event::What;
use crate::cluster::testing::{Rig, Scripted, Step, graph, lasting, probe, pseudo, step};
use crate::cluster::{Cluster, Refusal};

#[test]
fn an_action_is_ready_when_its_inputs_are_done_and_pseudo_actions_need_nobody() {
    let steps = [
        probe("db_monitor_0", "n1", &[]),
        probe("db_monitor_0", "n2", &[]),
        pseudo("all_probed_0", &[0, 1]),
        step("db_start_0", "n1", &[2]),
    ];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&steps)]));
    rig.plan();
    assert_eq!(rig.ready_actions(), [1, 2]);
    rig.report("n2", (1, 2), 7).unwrap();
    assert_eq!(rig.ready_actions(), [1]);
    rig.report("n1", (1, 1), 7).unwrap();
    assert_eq!(rig.ready_actions(), [4], "the pseudo-action between is done");
    assert!(!rig.transition().is_over());
    rig.report("n1", (1, 4), 0).unwrap();
    assert!(rig.transition().is_over());
    assert!(rig.events.contains(&What::Completed { transition: 1 }));
    assert_eq!(rig.cluster().wanted(), None, "nothing is left to do");
}

/// A clone is started on two nodes, its instances are told so, and then it is monitored.
fn notified() -> Vec<Step> {
    vec![
        step("db_start_0", "n1", &[]),
        step("db_start_0", "n2", &[]),
        lasting(pseudo("clone_running_0", &[0, 1])),
        lasting(step("db_notify_0", "n1", &[2])),
        lasting(step("db_notify_0", "n2", &[2])),
        lasting(pseudo("clone_notified_0", &[3, 4])),
        step("db_monitor_10000", "n1", &[5]),
    ]
}

fn change_something(rig: &mut Rig, value: &str) {
    rig.apply(Command::SetAttribute {
        node: "n2".into(),
        name: "master-db".into(),
        value: Some(value.into()),
        lifetime: Lifetime::Transient,
    })
    .unwrap();
}

#[test]
fn an_aborted_plan_still_tells_what_it_did_and_begins_nothing() {
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&notified())]));
    rig.plan();
    change_something(&mut rig, "1");
    let due = |rig: &Rig| rig.transition().due().collect::<Vec<_>>();
    assert!(due(&rig).is_empty() && rig.transition().is_over());
    rig.report("n1", (1, 1), 0).unwrap();
    rig.report("n2", (1, 2), 0).unwrap();
    assert_eq!(due(&rig), [3, 4], "both are told that they were started");
    change_something(&mut rig, "2");
    let is_abort = |event: &What| matches!(event, What::Aborted { .. });
    assert!(!rig.events.iter().any(is_abort), "it was aborted before");
    rig.report("n1", (1, 4), 0).unwrap();
    assert!(!rig.transition().is_over());
    // A failed notification delays nothing.
    rig.report("n2", (1, 5), 1).unwrap();
    assert!(rig.transition().is_over(), "the monitor is the next plan's");
    let completed = |event: &What| matches!(event, What::Completed { .. });
    assert!(!rig.events.iter().any(completed));
}

#[test]
fn who_is_lost_is_told_nothing_and_the_others_are() {
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&notified())]));
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    rig.apply(Command::NodeLost { node: "n2".into(), incarnation: 20, clean: false }).unwrap();
    assert_eq!(rig.transition().due().collect::<Vec<_>>(), [3]);
    rig.report("n1", (1, 4), 0).unwrap();
    assert!(rig.transition().is_over());
    // A node that returns is not notified of earlier actions either.
    rig.apply(node_up("n2", 20, 21)).unwrap();
    assert!(rig.transition().is_over());
}

/// Otherwise the node that received a service would not learn which agent runs it.
#[test]
fn an_aborted_plan_ends_a_migration_that_it_began() {
    let mut migration = graph(&[
        step("db_migrate_to_0", "n1", &[]),
        step("db_migrate_from_0", "n2", &[0]),
        step("db_stop_0", "n1", &[1]),
    ]);
    let tasks = ["migrate_to", "migrate_from", "stop"];
    for (synapse, task) in migration.synapses.iter_mut().zip(tasks) {
        synapse.action.task = task.to_owned();
    }
    let mut rig = Rig::ready(&Scripted::new(vec![migration]));
    rig.plan();
    change_something(&mut rig, "1");
    assert!(rig.transition().is_over(), "what is under way is awaited");
    rig.report("n1", (1, 1), 0).unwrap();
    assert_eq!(rig.transition().due().collect::<Vec<_>>(), [1]);
    rig.report("n2", (1, 2), 0).unwrap();
    assert!(rig.transition().is_over(), "the rest is for the next plan");
}

#[test]
fn a_graph_without_actions_is_complete_at_once() {
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&[]), graph(&[pseudo("x_y_0", &[])])]));
    for transition in [1, 2] {
        rig.plan();
        assert!(rig.events.contains(&What::Completed { transition }));
    }
}

#[test]
fn a_second_plan_of_one_number_is_ignored() {
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&[step("db_start_0", "n1", &[])])]));
    rig.plan();
    let again = Command::Plan { transition: 1, utc_offset: 0 };
    assert_eq!(rig.apply(again), Err(Refusal::Superseded));
    assert_eq!(rig.cluster().planned(), 1);
}

#[test]
fn a_state_that_the_engine_refuses_is_an_event_and_not_an_end() {
    let policy = Scripted { refuses: Some("line 3: no such node".into()), ..Scripted::default() };
    let mut rig = Rig::ready(&Arc::new(policy));
    rig.plan();
    assert!(matches!(&rig.events[..], [What::NotPlanned { transition: 1, .. }]));
    assert_eq!(rig.cluster().wanted(), None, "until something changes");
}

#[test]
fn saved_plans_are_bounded_and_the_newest_stay() {
    let mut rig = Rig::ready(&Scripted::new(Vec::new()));
    for _ in 0..1100 {
        rig.plan();
    }
    assert!(rig.cluster().history().find(1100).is_some());
    assert!(rig.cluster().history().find(1).is_none());
    assert_eq!(rig.cluster().history().iter().count(), 1000);
}

#[test]
fn an_outage_outlasts_any_number_of_plans_without_actions() {
    let mut graphs = vec![graph(&[]); 9];
    graphs.push(graph(&[step("db_start_0", "n1", &[])]));
    let policy = Scripted::new(graphs);
    let mut rig = Rig::ready(&policy);
    for _ in 0..1100 {
        rig.plan();
    }
    let restored = Cluster::restore("test", &rig.cluster().snapshot(), policy).unwrap();
    assert_eq!(restored.history(), rig.cluster().history());
    let saved = Vec::from_iter(restored.history().records().map(|plan| plan.head.transition));
    assert_eq!((&saved[..4], saved.len()), (&[9, 10, 11, 104][..], 1000));
    let ended = (1..=1100).filter(|plan| restored.endings().find(*plan).is_some());
    assert_eq!(Vec::from_iter(ended), saved[..999]);
}

#[test]
fn changes_without_a_plan_leave_few_removed_elements_in_memory() {
    let mut rig = Rig::ready(&Scripted::new(Vec::new()));
    for number in 0..6000 {
        for value in [Some("1".to_owned()), None] {
            let (node, name) = ("n1".to_owned(), format!("once{number}"));
            rig.apply(Command::HoldAttribute { node, name, value, delay_ms: None }).unwrap();
        }
    }
    assert!(rig.cluster().cib().stale_bytes() <= 256 << 10);
}

#[test]
fn a_migration_without_its_first_half_moves_nothing_and_holds_up_nothing() {
    let mut half = graph(&[
        step("vm_start_0", "n2", &[]),
        step("vm_stop_0", "n1", &[0]),
        step("link_stop_0", "n1", &[0]),
    ]);
    half.synapses[0].action.task = "migrate_from".into();
    let mut rig = Rig::ready(&Scripted::new(vec![half]));
    rig.plan();
    let plan = rig.transition();
    assert_eq!(Vec::from_iter(plan.ready().map(|at| &plan.action(at).key)), ["link_stop_0"]);
}
