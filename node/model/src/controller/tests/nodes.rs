//! Nodes that join, leave, and are silent.

use super::*;

#[test]
fn a_node_that_is_away_too_long_is_lost_and_its_return_is_news() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n3", &[])], &[], &[]]);
    sim.power_off("n3");
    sim.pass_time(900);
    assert!(sim.leading().cluster().nodes()["n3"].online);
    sim.pass_time(200);
    assert!(!sim.leading().cluster().nodes()["n3"].online);
    assert_eq!(sim.planned(), 2, "what ran there is not waited for any more");
    sim.boot("n3", 2);
    assert!(sim.leading().cluster().nodes()["n3"].online);
    assert!(sim.planned() >= 3);
    let interrupted = sim.journal("n3").iter().filter(|r| matches!(r, Record::Ended(_))).count();
    assert_eq!(interrupted, 1, "the start that the restart interrupted is told");
}

/// A plan lost a node, and still has something to tell the others when the node is back with its
/// agent at work: what that does is not known.
#[test]
fn what_a_lost_node_has_under_way_is_awaited_also_while_its_plan_is_in_force() {
    let first = [
        step("a_start_0", "n3", &[]),
        step("a_stop_0", "n1", &[]),
        lasting(step("a_notify_0", "n1", &[0, 1])),
    ];
    let stop = [step("a_stop_0", "n1", &[])];
    let mut sim = Sim::running(&[&first, &[], &[], &stop, &stop]);
    sim.end("n1", "1:2", 0);
    sim.disconnect(|_, node| node == "n3");
    sim.pass_time(1_200);
    assert_eq!(sim.running_orders(), ["1:1", "1:3"], "n1 is told");
    (0..3).for_each(|controller| sim.connect(controller, "n3"));
    sim.end("n1", "1:3", 0);
    sim.pass_time(30_000);
    assert_eq!((sim.planned(), sim.running_orders()), (4, vec!["1:1".into()]), "a starts on n3");
    sim.end("n3", "1:1", 0);
    assert_eq!(sim.running_orders(), ["5:1"]);
}

/// Earlier orders are still under way there, and their graph may be gone: a plan that is made
/// meanwhile could start the same elsewhere.
#[test]
fn what_an_abandoned_plan_left_under_way_on_a_node_that_comes_back_is_awaited() {
    for plans_missed in [1, 2] {
        for led_by in [0, 1] {
            let (first, elsewhere) =
                ([step("a_start_0", "n3", &[])], [step("a_stop_0", "n1", &[])]);
            let mut graphs: Vec<&[Step]> = vec![&first];
            graphs.resize(1 + plans_missed as usize, &[]);
            graphs.extend([elsewhere.as_slice(); 2]);
            let mut sim = Sim::running(&graphs);
            sim.disconnect(|_, node| node == "n3");
            sim.pass_time(1_200);
            if plans_missed == 2 {
                sim.configure();
            }
            let before = sim.planned();
            assert_eq!(before, 1 + plans_missed, "it is lost");
            (0..3).for_each(|controller| sim.connect(controller, "n3"));
            assert!(sim.leading().cluster().nodes()["n3"].online);
            sim.elect(led_by);
            sim.pass_time(30_000);
            assert_eq!(sim.running_orders(), ["1:1"], "a is being started there");
            sim.end("n3", "1:1", 0);
            assert_eq!(sim.running_orders(), [format!("{}:1", sim.planned())]);
            sim.assert_equal_states();
        }
    }
}

#[test]
fn the_silence_of_others_while_a_controller_stood_still_is_not_theirs() {
    let mut sim = Sim::running(&[&[], &[], &[]]);
    sim.disconnect(|_, node| node == "n3");
    sim.pass_time(500);
    sim.stand_still(3_000);
    assert!(sim.leading().cluster().nodes()["n3"].online);
    sim.pass_time(900);
    assert!(sim.leading().cluster().nodes()["n3"].online);
    sim.pass_time(200);
    assert!(!sim.leading().cluster().nodes()["n3"].online);
}

/// Controller 1 starts while n3 goes, and leads at once: it never heard of n3's executor.
fn led_by_one_that_has_just_started(others_start_too: bool) -> Sim {
    let mut sim = Sim::running(&[&[], &[]]);
    let restarted = if others_start_too { 0..3 } else { 1..2 };
    restarted.clone().for_each(|at| sim.kill_controller(at));
    sim.wipe("n3");
    restarted.for_each(|at| sim.start_controller(at));
    if !others_start_too {
        let term = sim.term;
        sim.deliver(1, Input::Role { leads: false, term });
        sim.deliver(1, Input::Quorum { has: true });
        sim.kill_controller(0);
    }
    sim.elect(1);
    sim
}

#[test]
fn a_node_that_went_while_this_controller_started_is_not_waited_for_as_one_that_boots() {
    let mut sim = led_by_one_that_has_just_started(false);
    sim.pass_time(4_900);
    let online = |sim: &Sim| sim.leading().cluster().nodes()["n3"].online;
    assert!(online(&sim), "its executor may be about to connect");
    sim.pass_time(200);
    assert!(!online(&sim));
}

#[test]
fn machines_that_start_together_have_time_to() {
    let mut sim = led_by_one_that_has_just_started(true);
    sim.pass_time(19_900);
    let online = |sim: &Sim| sim.leading().cluster().nodes()["n3"].online;
    assert!(online(&sim));
    sim.pass_time(200);
    assert!(!online(&sim));
}

#[test]
fn a_node_that_is_away_for_good_is_lost_however_often_the_leader_stands_still() {
    let mut sim = Sim::running(&[&[], &[], &[]]);
    sim.disconnect(|_, node| node == "n3");
    for _ in 0..3 {
        sim.stand_still(600);
        sim.pass_time(700);
    }
    assert!(!sim.leading().cluster().nodes()["n3"].online);
}

#[test]
fn a_short_absence_is_not_a_loss_and_orders_are_sent_again() {
    let steps = [step("a_start_0", "n3", &[]), step("b_start_0", "n3", &[0])];
    let mut sim = Sim::running(&[&steps]);
    sim.disconnect(|_, node| node == "n3");
    sim.end("n3", "1:1", 0);
    sim.pass_time(500);
    for controller in 0..3 {
        sim.connect(controller, "n3");
    }
    assert_eq!(sim.running_orders(), ["1:2"]);
    sim.pass_time(5_000);
    assert_eq!(sim.planned(), 1);
    assert_eq!(sim.ran().len(), 2);
}

#[test]
fn a_node_that_leaves_in_order_is_not_lost() {
    let sim = Sim::running(&[&[cluster_step("do_shutdown", "n3", &[])], &[]]);
    let left = What::NodeLost { node: "n3".into(), clean: true };
    assert!(sim.events.contains(&left), "{:?}", sim.events);
    assert_eq!(sim.planned(), 1, "the plan knew");
}

#[test]
fn a_node_leaves_only_when_nothing_is_to_be_found_out_there_any_more() {
    // Cleaned up while it leaves: what runs there has to be found again, and stopped.
    let first = [step("a_monitor_0", "n3", &[]), cluster_step("do_shutdown", "n3", &[])];
    let mut sim = Sim::running(&[&first, &[]]);
    assert_eq!(sim.running_orders(), ["1:1"]);
    assert!(sim.leading().cluster().nodes()["n3"].online);
    sim.end("n3", "1:1", 0);
    assert!(!sim.leading().cluster().nodes()["n3"].online);
}

#[test]
fn an_executor_without_its_journal_is_another_machine() {
    let start = [step("a_start_0", "n1", &[])];
    let mut sim = Sim::running(&[&start, &[], &[], &start]);
    sim.wipe("n1");
    sim.boot("n1", 2);
    sim.pass_time(2_000);
    assert_eq!(sim.leading().exclusions(), [("n1".to_owned(), Exclusion::NameIsTaken)].into());
    sim.propose(Command::ConfirmFenced { node: "n1".into() });
    sim.pass_time(2_000);
    let order = sim.running_orders().remove(0);
    sim.end("n1", &order, 0);
    assert!(
        sim.leading().cluster().transition().unwrap().is_over(),
        "its reports are counted from 1 again"
    );
}

#[test]
fn what_executors_say_out_of_turn_is_harmless() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n1", &[])]]);
    let report = crate::orders::Report {
        sequence: 40,
        key: OrderKey { transition: 9, action: 9 },
        repeated: true,
        resource: "nobody".into(),
        task: "monitor".into(),
        interval_ms: 1,
        outcome: Outcome::new(ResultCode(1), Status::Done, ""),
    };
    let connection = sim.link_of(0, "n2");
    for message in [
        FromExecutor::Report(report),
        FromExecutor::Refused {
            key: OrderKey { transition: 9, action: 9 },
            refusal: crate::orders::OrderRefusal::Superseded { newest: 10 },
        },
    ] {
        sim.deliver(0, Input::Heard { connection, message });
    }
    sim.deliver(0, Input::Closed(ConnectionId(999)));
    sim.step_node("n1", ExecutorInput::Tick);
    assert_eq!(sim.planned(), 1);
    sim.assert_equal_states();
}

#[test]
fn a_removed_machine_is_not_fenced_when_the_configuration_lists_it_again() {
    use crate::controller::testing::loops::{CIB, fencings};

    let mut sim = Sim::with(vec![Arc::new(crate::policy::Engine) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.upgrade();
    sim.configure_as(CIB);
    ["n1", "n2", "n3"].into_iter().for_each(|node| sim.boot(node, 1));
    sim.play();
    sim.propose(Command::RemoveNode { node: "n3".into() });
    sim.play();
    assert!(!sim.leading().cluster().nodes().contains_key("n3"));
    sim.configure_as(CIB);
    sim.pass_time(60_000);
    sim.play();
    assert_eq!(fencings(&sim), 0);
}
