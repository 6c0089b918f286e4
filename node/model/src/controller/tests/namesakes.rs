//! Two machines that say that they are the same node.

use super::*;

/// A machine that says that it is n1, on a connection that leads nowhere.
fn second_n1(sim: &mut Sim, controller: usize) {
    let tenure = Tenure { machine: 9, boot: 9, number: 1 };
    let executor =
        Joined { node: "n1".into(), journal: 1, incarnation: 9, acknowledged: 0, tenure };
    let connection = SECOND_N1;
    sim.deliver(controller, Input::Joined { connection, executor });
}

const SECOND_N1: ConnectionId = ConnectionId(99_999);

#[test]
fn a_second_machine_with_the_name_of_a_node_does_not_take_its_place() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n1", &[])]]);
    second_n1(&mut sim, 0);
    sim.pass_time(2_000);
    assert_eq!(sim.seen_twice, ["n1"], "it is said once");
    assert_eq!(sim.leading().exclusions()["n1"], Exclusion::TwoMachines);
    let is_first = |sim: &Sim| {
        let record = &sim.leading().cluster().nodes()["n1"];
        record.online && record.incarnation == 1
    };
    assert!(is_first(&sim));
    assert_eq!(sim.running_orders(), ["1:1"]);
    // Nor does it while the first one is away for a moment.
    sim.disconnect(|controller, node| controller == 0 && node == "n1");
    sim.pass_time(500);
    assert!(is_first(&sim));
    sim.connect(0, "n1");
    sim.end("n1", "1:1", 0);
    assert!(is_first(&sim) && sim.planned() == 1);
    // Nor when that is lost: it may run on. The second one was dismissed, and is started again.
    sim.power_off("n1");
    sim.deliver(0, Input::Closed(SECOND_N1));
    second_n1(&mut sim, 0);
    sim.pass_time(1_500);
    assert!(!sim.leading().cluster().nodes()["n1"].online);
    assert_eq!(
        sim.leading().exclusions()["n1"],
        Exclusion::NameIsTaken,
        "only one is known to run"
    );
}

#[test]
fn a_new_leader_takes_no_result_from_a_copy_before_it_has_refused_that() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n1", &[]), step("b_start_0", "n1", &[])]]);
    sim.end("n1", "1:1", 0);
    sim.power_off("n1");
    sim.pass_time(1_500);
    let applied = |sim: &Sim| sim.leading().cluster().nodes()["n1"].applied;
    let before = applied(&sim);
    // The copy has the journal, and reports the second start as interrupted.
    sim.boot_copy("n1", 2);
    sim.log_is_slow = true;
    sim.elect(1);
    assert_eq!(sim.leading().exclusions()["n1"], Exclusion::NameIsTaken);
    assert_eq!(applied(&sim), before);
}

#[test]
fn a_second_machine_is_the_node_once_the_first_one_left_in_order() {
    let mut sim = Sim::running(&[&[]]);
    second_n1(&mut sim, 0);
    sim.pass_time(2_000);
    sim.power_off("n1");
    // The second one was dismissed, and is started again.
    sim.deliver(0, Input::Closed(SECOND_N1));
    sim.boot_copy("n1", 9);
    sim.propose(Command::NodeLost { node: "n1".into(), incarnation: 1, clean: true });
    sim.pass_time(100);
    let record = &sim.leading().cluster().nodes()["n1"];
    assert!(record.online && record.incarnation == 9);
}

#[test]
fn the_machine_that_the_log_knows_is_the_node_wherever_it_comes_second() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n1", &[])]]);
    sim.disconnect(|controller, node| controller == 1 && node == "n1");
    second_n1(&mut sim, 1);
    sim.connect(1, "n1");
    sim.pass_time(2_000);
    sim.elect(1);
    sim.pass_time(2_000);
    let record = &sim.leading().cluster().nodes()["n1"];
    assert!(record.online && record.incarnation == 1);
    sim.end("n1", "1:1", 0);
    assert!(sim.leading().cluster().transition().unwrap().is_over());
}

#[test]
fn without_fencing_a_node_that_has_lost_its_journal_is_probed_before_any_recovery() {
    use crate::controller::testing::loops::{CIB, runs_on, started};
    let mut sim = started(&CIB.replace("start-failure-is-fatal", "fencing-enabled"));
    sim.upgrade();
    sim.play_but("");
    sim.wipe("n3");
    sim.boot("n3", 2);
    sim.services.insert(("n3".into(), "web".into()));
    // A second start would panic.
    sim.play_but("");
    assert_eq!(runs_on(&sim, "web"), ["n3"]);
    assert!(sim.leading().cluster().nodes()["n3"].online);
}

#[test]
fn results_from_an_older_journal_count_although_their_numbers_were_used() {
    use crate::controller::testing::loops::{CIB, runs_on, started};
    let mut sim = started(&CIB.replace("start-failure-is-fatal", "fencing-enabled"));
    sim.upgrade();
    sim.play_but("");
    sim.restore_journal(2, 1);
    sim.boot("n3", 2);
    sim.play_but("");
    assert!(sim.leading().cluster().transition().unwrap().is_over());
    assert_eq!(sim.leading().under_way().count(), 0);
    assert_eq!(runs_on(&sim, "web"), ["n3"]);
}
