//! Nodes that have left, according to a log that may be old.

use super::*;
use crate::cluster::command::Lifetime;
use crate::cluster::safety::life::Phase;
use crate::cluster::testing::report;
use crate::controller::testing::loops::{runs_on, upgraded};
use crate::orders::Report;
use crate::orders::tenure::Progress;

/// Longer than a starting cluster waits for a node, in milliseconds.
const JOIN_WAIT_MS: u64 = 22_000;

/// `db` runs on n1, n3 has left in order, and every fencing fails.
fn without_n3(option: &str) -> Sim {
    let mut sim = Sim::machines(3);
    sim.codes.insert("fence power", 1);
    let cib = format!(
        r#"<cib epoch="1" num_updates="0" admin_epoch="0" validate-with="pacemaker-4.0"><configuration><crm_config>
        <cluster_property_set id="o">{option}</cluster_property_set></crm_config>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
        <resources><primitive id="power" class="stonith" type="fence_x"><instance_attributes id="i">
        <nvpair id="l" name="pcmk_host_list" value="n1 n2 n3"/></instance_attributes></primitive>
        <primitive id="db" class="ocf" provider="p" type="T"/></resources>
        <constraints><rsc_location id="d" rsc="db" node="n1" score="100"/></constraints></configuration></cib>"#
    );
    sim.commit(Command::ReplaceConfig { expected: None, cib: cib.into() });
    sim.run(4_000);
    sim.stop_machine(2);
    sim.run(8_000);
    assert!(runs_db(&sim) && !sim.leading().cluster().may_run_services("n3"));
    sim
}

fn runs_db(sim: &Sim) -> bool {
    sim.services.iter().any(|(_, service)| service == "db")
}

fn reboot(sim: &mut Sim, machines: &[usize]) {
    sim.cut_power(machines);
    machines.iter().for_each(|at| sim.boot_machine(*at));
    sim.run(2_000);
}

fn go_on_by_force(sim: &mut Sim) {
    let (leader, index) = (sim.leader.unwrap(), sim.leading().cluster().index());
    sim.deliver(leader, Input::Forced { index });
    sim.elect(leader);
}

fn has_tried_fencing(sim: &Sim) -> bool {
    sim.leading().cluster().fencings().iter().any(|it| it.target == "n3" && !it.succeeded)
}

#[test]
fn nothing_starts_after_a_boot_of_all_voters_until_each_absent_node_is_fenced() {
    let mut sim = without_n3("");
    reboot(&mut sim, &[0, 1]);
    assert!(sim.leading().awaited_nodes(sim.now()).keys().eq(["n3"]));
    sim.run(JOIN_WAIT_MS);
    assert!(has_tried_fencing(&sim) && !runs_db(&sim));
    assert!(status::is_unseen(sim.leading().cluster().cib(), "n3"));
    sim.codes.remove("fence power");
    sim.run(70_000);
    assert!(sim.fenced == ["n3"] && runs_db(&sim));
}

#[test]
fn a_restart_of_all_voters_ends_the_trust_without_a_boot() {
    let mut sim = without_n3("");
    [0, 1].into_iter().for_each(|at| sim.crash(at));
    [0, 1].into_iter().for_each(|at| sim.boot_machine(at));
    sim.run(JOIN_WAIT_MS);
    assert!(has_tried_fencing(&sim));
}

#[test]
fn a_leader_that_has_run_on_vouches_for_the_log_when_all_executors_restart() {
    let mut sim = without_n3("");
    [0, 1].into_iter().for_each(|at| sim.kill_executor(at));
    [0, 1].into_iter().for_each(|at| sim.run_executor(at));
    sim.run(JOIN_WAIT_MS);
    assert!(runs_db(&sim) && !has_tried_fencing(&sim));
}

#[test]
fn a_node_that_joins_or_is_confirmed_ends_the_wait_at_any_time() {
    for (after_ms, joins) in [(0, true), (0, false), (JOIN_WAIT_MS, true), (JOIN_WAIT_MS, false)] {
        let mut sim = without_n3("");
        reboot(&mut sim, &[0, 1]);
        sim.run(after_ms);
        if joins {
            sim.boot_machine(2);
        } else {
            sim.commit(sim.leading().cluster().confirmation("n3".into()));
        }
        sim.run(4_000);
        assert!(runs_db(&sim), "after {after_ms} ms, joins: {joins}");
        assert_eq!(has_tried_fencing(&sim), after_ms > 0);
        assert_eq!(sim.leading().cluster().contradiction(), None);
    }
}

#[test]
fn an_absence_is_trusted_beside_a_voter_that_has_run_on_and_without_startup_fencing() {
    let off = r#"<nvpair id="s" name="startup-fencing" value="false"/>"#;
    for (option, machines) in [("", &[0][..]), ("", &[1]), (off, &[0, 1])] {
        let mut sim = without_n3(option);
        reboot(&mut sim, machines);
        sim.run(4_000);
        assert!(runs_db(&sim), "{option} {machines:?}");
        sim.run(JOIN_WAIT_MS);
        assert!(!has_tried_fencing(&sim), "{option} {machines:?}");
    }
}

#[test]
fn an_absent_node_is_fenced_even_if_it_is_removed_or_unlisted_during_the_wait() {
    for is_removed in [true, false] {
        let mut sim = without_n3("");
        let mut cib = sim.leading().cluster().cib().clone();
        crate::cluster::status::unlist(&mut cib, "n3");
        let unlisting = Command::ReplaceConfig { expected: None, cib: cib.to_xml().into() };
        reboot(&mut sim, &[0, 1]);
        sim.commit(if is_removed { Command::RemoveNode { node: "n3".into() } } else { unlisting });
        sim.run(JOIN_WAIT_MS);
        assert!(has_tried_fencing(&sim) && !runs_db(&sim), "removed: {is_removed}");
    }
}

#[test]
fn a_take_over_by_force_ends_the_trust_without_a_boot() {
    let mut sim = without_n3("");
    go_on_by_force(&mut sim);
    sim.run(JOIN_WAIT_MS);
    assert!(has_tried_fencing(&sim));
}

#[test]
fn a_new_epoch_probes_each_node_once_and_restarts_nothing() {
    let mut sim = without_n3("");
    sim.codes.remove("fence power");
    sim.forget_operations();
    go_on_by_force(&mut sim);
    sim.run(JOIN_WAIT_MS);
    sim.elect(sim.leader.unwrap());
    sim.run(JOIN_WAIT_MS);
    for at in [0, 1] {
        let mut calls = sim.operations(at);
        calls.retain(|it| it.ends_with(" db"));
        assert_eq!(calls, ["probe db"], "on {at}");
    }
    assert_eq!(sim.fenced, ["n3"]);
}

#[test]
fn only_a_voter_that_knows_lost_plans_has_absent_nodes_fenced() {
    for (node, is_voter) in [("n2", true), ("n4", false)] {
        let mut sim = without_n3("");
        sim.add_worker();
        sim.run(4_000);
        let (leader, cluster) = (sim.leader.unwrap(), sim.leading().cluster());
        let (plan, reported) = (cluster.planned() + 50, cluster.nodes()[node].applied);
        let progress = Progress { plan, reported, acknowledged: reported };
        let message = FromExecutor::Holds { services: Default::default(), progress };
        sim.deliver(leader, Input::Heard { connection: sim.link_of(leader, node), message });
        sim.run(JOIN_WAIT_MS);
        assert_eq!(has_tried_fencing(&sim), is_voter, "{node}");
    }
}

/// n2 is lost with `db`. Its fencing is under way: this is the executor, and the order.
fn fencing_n2() -> (Sim, String, String) {
    let cib = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
        <primitive id="power" class="stonith" type="fence_x"/>
        <primitive id="db" class="ocf" provider="p" type="T"/></resources><constraints>
        <rsc_location id="a" rsc="power" node="n1" score="100"/><rsc_location id="b" rsc="db" node="n2" score="100"/>
        </constraints></configuration><status/></cib>"#;
    let mut sim = upgraded(cib);
    sim.play_but("");
    sim.disconnect(|_, node| node == "n2");
    sim.pass_time(5_000);
    let (fencer, order) = sim.fencing_of("n2").expect("a fencing");
    (sim, fencer, order)
}

/// Lost entries may have the return of its target.
#[test]
fn a_fencing_from_before_a_take_over_by_force_does_not_count() {
    for is_after_next_plan in [false, true] {
        let (mut sim, fencer, order) = fencing_n2();
        sim.disconnect(|_, node| node == fencer);
        sim.end(&fencer, &order, 0);

        let plan = sim.leading().cluster().planned();
        go_on_by_force(&mut sim);
        if is_after_next_plan {
            sim.pass_time(5_000);
        }
        assert_eq!(sim.leading().cluster().planned() - plan, u64::from(is_after_next_plan));
        (0..3).for_each(|controller| sim.connect(controller, &fencer));
        let cluster = sim.leading().cluster();
        assert!(cluster.fencings().iter().any(|it| it.target == "n2" && it.succeeded));
        let phase = &cluster.life("n2").unwrap().phase;
        assert_eq!(*phase, Phase::Lost, "after the next plan: {is_after_next_plan}");

        for _ in 0..10 {
            sim.play_but("");
            sim.pass_time(1_000);
        }
        assert!(!sim.leading().cluster().may_run_services("n2"));
        assert!(runs_on(&sim, "db").iter().any(|node| node != "n2"));
    }
}

/// Whether both the plan and its leader wait for the result of an order.
fn is_awaited(sim: &Sim, order: &str) -> bool {
    let (leader, plan) = (sim.leading(), sim.leading().cluster().transition().unwrap());
    let mut keys = leader.leading.as_ref().unwrap().open_orders.keys().copied();
    let synapse = keys.find(|key| key.to_string() == order).and_then(|key| plan.find(key));
    plan.open_actions().any(|(open, _)| Some(open) == synapse)
}

/// n3 reports a success for an order of a lost plan, whose number the present plan has again.
fn report_lost_order(sim: &mut Sim, order: &str, task: &str, resource: &str) {
    let (plan, action) = order.split_once(':').unwrap();
    let record = &sim.leading().cluster().nodes()["n3"];
    let key = (plan.parse().unwrap(), action.parse().unwrap());
    let report = Report {
        task: task.into(),
        resource: resource.into(),
        ..report(record.applied + 1, key, 0)
    };
    sim.commit(Command::Report { node: "n3".into(), journal: record.journal, report });
}

#[test]
fn the_result_of_a_lost_order_does_not_end_a_fencing_with_the_same_key() {
    for (task, resource) in [("fence", "switching off n1"), ("fence", "power"), ("stop", "db")] {
        let (mut sim, fencer, order) = fencing_n2();
        let plan = sim.leading().cluster().planned();
        report_lost_order(&mut sim, &order, task, resource);
        sim.pass_time(1_000);
        assert!(sim.leading().cluster().planned() > plan, "{task}");
        assert!(sim.leading().cluster().may_run_services("n2"), "{task}");
        assert!(is_awaited(&sim, &order), "{task}");
        sim.end(&fencer, &order, 0);
        assert!(!sim.leading().cluster().may_run_services("n2"), "{task}");
    }
}

#[test]
fn the_result_of_a_lost_order_does_not_end_a_start_on_another_node() {
    let (mut sim, fencer, order) = fencing_n2();
    sim.commit(Command::SetAttribute {
        node: "n3".into(),
        name: "standby".into(),
        value: Some("on".into()),
        lifetime: Lifetime::Transient,
    });
    sim.end(&fencer, &order, 0);
    sim.pass_time(1_000);
    let (node, order, _) = sim.find_agent(|_, it| it.task == "start").expect("a start");
    assert_eq!(node, "n1");
    report_lost_order(&mut sim, &order, "start", "db");
    assert!(is_awaited(&sim, &order));
}
