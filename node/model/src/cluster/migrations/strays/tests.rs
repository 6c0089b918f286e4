//! Tests the return of a migration's target after its fencing, with the real engine.

use crate::cluster::migrations::senders::tests::{POWER, STORAGE, cib, migrating};
use crate::controller::testing::Sim;
use crate::controller::testing::loops::{is_online, runs_on};
use crate::orders::ResultCode;

/// n3 was lost during the migration, and the guest runs elsewhere.
fn recovered(device: &str) -> Sim {
    let mut sim = migrating(device);
    sim.power_off("n3");
    sim.play_but("migrate_to vm");
    sim.play_but("");
    assert_eq!(runs_on(&sim, "vm").len(), 1);
    sim
}

/// The same, but the guest has also reached n3, where it has no storage.
fn with_stray() -> Sim {
    let mut sim = recovered(STORAGE);
    sim.services.insert(("n3".into(), "vm".into()));
    sim
}

fn assert_stops_stray_and_joins(sim: &mut Sim, process: u64) {
    sim.play_but("stop vm");
    assert_eq!(sim.running_orders().len(), 1, "only the stop runs, and no unfencing");
    assert!(!is_online(sim, "n3"));
    sim.play();
    assert!(!runs_on(sim, "vm").contains(&"n3".to_owned()));
    sim.restart_executor("n3", process);
    sim.play_but("migrate_to vm");
    assert!(is_online(sim, "n3"));
    assert_eq!(runs_on(sim, "vm").len(), 1);
    assert!(sim.leading().cluster().migrations.strays.is_empty());
}

#[test]
fn a_guest_that_has_arrived_after_a_boot_is_stopped_before_the_unfencing() {
    let mut sim = with_stray();
    sim.boot("n3", 2);
    assert_stops_stray_and_joins(&mut sim, 3);
}

#[test]
fn so_is_one_that_has_arrived_after_its_executor_had_stopped_everything() {
    let mut sim = migrating(STORAGE);
    sim.power_off("n3");
    sim.play_but("migrate_to vm");
    sim.restart_executor("n3", 2);
    sim.play_but("migrate_to vm");
    sim.power_off("n3");
    sim.play_but("");
    sim.services.insert(("n3".into(), "vm".into()));
    sim.restart_executor("n3", 3);
    assert_stops_stray_and_joins(&mut sim, 4);
}

#[test]
fn so_is_one_on_a_new_machine_of_that_name() {
    let mut sim = with_stray();
    sim.wipe("n3");
    sim.boot("n3", 2);
    sim.propose(sim.leading().cluster().confirmation("n3".into()));
    assert_stops_stray_and_joins(&mut sim, 3);
}

#[test]
fn so_is_one_that_a_lost_source_has_sent_after_a_stop_on_its_target() {
    let mut sim = migrating(STORAGE);
    sim.power_off("n2");
    for _ in 0..100 {
        while sim.play_one_but("n2") {}
        sim.pass_time(100);
    }
    sim.power_off("n3");
    sim.play_but("");
    sim.boot("n2", 2);
    sim.play_but("");
    assert_eq!(runs_on(&sim, "vm").len(), 1);
    sim.services.insert(("n3".into(), "vm".into()));
    sim.boot("n3", 2);
    assert_stops_stray_and_joins(&mut sim, 3);
}

#[test]
fn an_open_migration_between_two_other_nodes_does_not_hide_it() {
    let mut sim = recovered(STORAGE);
    let source = runs_on(&sim, "vm").remove(0);
    let target = if source == "n1" { "n2" } else { "n1" };
    sim.configure_as(&cib(STORAGE, target));
    sim.play_but("migrate_to vm");
    assert!(sim.runs("migrate_to"));
    sim.power_off(&source);
    sim.play_but("");
    assert!(sim.fenced.contains(&source));
    sim.boot("n3", 2);
    sim.play_but("stop vm");
    assert!(sim.runs("stop") && !is_online(&sim, "n3"));
}

#[test]
fn the_next_leader_also_has_it_stopped() {
    let mut sim = with_stray();
    sim.elect(1);
    sim.boot("n3", 2);
    assert_stops_stray_and_joins(&mut sim, 3);
}

#[test]
fn a_guest_that_may_run_and_cannot_be_stopped_keeps_the_node_out_until_its_next_boot() {
    for probe in [0, 1] {
        let mut sim = with_stray();
        sim.codes.extend([("stop vm on n3", 1), ("probe vm on n3", probe)]);
        sim.boot("n3", 2);
        sim.play_but("");
        sim.restart_executor("n3", 3);
        sim.play_but("");
        assert!(!is_online(&sim, "n3"));
        sim.boot("n3", 4);
        sim.pass_time(100);
        assert!(is_online(&sim, "n3"));
    }
}

#[test]
fn a_failed_stop_does_not_keep_the_node_out_if_the_guest_has_not_arrived() {
    for probe in [ResultCode::NOT_RUNNING, ResultCode::NOT_INSTALLED] {
        let mut sim = recovered(STORAGE);
        sim.codes.extend([("stop vm on n3", 1), ("probe vm on n3", probe.0)]);
        sim.boot("n3", 2);
        sim.play_but("");
        sim.restart_executor("n3", 3);
        sim.pass_time(100);
        assert!(is_online(&sim, "n3"), "{probe:?}");
    }
}

#[test]
fn a_target_that_was_switched_off_joins_without_a_stop() {
    let mut sim = recovered(POWER);
    sim.boot("n3", 2);
    sim.pass_time(100);
    assert!(is_online(&sim, "n3"));
    assert!(!sim.runs("stop"));
}
