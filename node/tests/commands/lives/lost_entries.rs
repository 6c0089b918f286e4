//! A take-over by force on a controller that has missed what the other controllers did with a worker.

use super::fenced::with_storage_fencing;
use crate::harness::machines::{DB, Machines, Setup, pair};

/// Lets n2 and n3 carry out a command while n1 is stopped, and then loses both for good. n1 goes on by force.
fn lose_effect_of(machines: &mut Machines, command: &str, db_hosts: &[&str]) {
    machines.until(&machines.at(1, command));
    machines.until_db_runs_on(db_hosts);
    machines.ok(&machines.at(1, "lockstep resource wait --timeout 120"));
    lose_n2_and_n3(machines);
    machines.start("n1");
    machines.until_node("w1", |node| node.connected);
    machines.until("lockstep cluster take-over --force");
}

fn lose_n2_and_n3(machines: &mut Machines) {
    for node in ["n2", "n3"] {
        machines.signal(node, "STOP");
        machines.executor(node).kill();
    }
    for node in ["n2", "n3"] {
        machines.kill(node);
    }
}

fn stop(machines: &mut Machines, node: &str) {
    machines.signal(node, "TERM");
    assert_eq!(machines.exit_code(node), Some(0), "{node}");
}

/// Fails unless each start of `db` follows the stop of the previous one.
#[track_caller]
fn assert_never_ran_twice(machines: &Machines) {
    let (calls, mut host) = (machines.calls(), None);
    for call in calls.lines() {
        match call.split_once(" db on ") {
            Some(("start", node)) => assert_eq!(host.replace(node), None, "{calls}"),
            Some(("stop", node)) => host = host.filter(|host| *host != node),
            _ => {}
        }
    }
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_service_that_a_lost_plan_has_started_is_stopped_before_it_starts_elsewhere() {
    for has_left in [false, true] {
        let mut machines = Machines::running(&Setup::new(&["n1", "n2", "n3", "w1"], "n1"));
        machines.ok("lockstep constraint location db n2 --score 5");
        if has_left {
            stop(&mut machines, "w1");
            machines.until_node("w1", |node| !node.online);
        }
        stop(&mut machines, "n1");
        if has_left {
            machines.start("w1");
        }
        lose_effect_of(&mut machines, "lockstep constraint location db w1 --score 50", &["w1"]);
        machines.until_db_runs_on(&["n1"]);
        assert_never_ran_twice(&machines);
    }
}

#[test]
fn the_cluster_waits_for_a_node_that_may_have_returned_in_lost_entries() {
    let mut setup = Setup::new(&["n1", "n2", "n3", "w1"], "n1");
    setup.timers.join_wait_ms = u64::from(u32::MAX);
    let mut machines = Machines::running(&setup);
    stop(&mut machines, "w1");
    machines.until_node("w1", |node| !node.online);
    stop(&mut machines, "n1");
    lose_n2_and_n3(&mut machines);
    machines.start("n1");
    machines.until("lockstep cluster take-over --force");
    machines.until("lockstep status | grep 'The cluster waits for w1'");
}

#[test]
fn a_service_that_a_lost_plan_has_stopped_starts_again() {
    let mut machines = Machines::running(&Setup::new(&["n1", "n2", "n3", "w1"], "w1"));
    machines.until_db_runs_on(&["w1"]);
    stop(&mut machines, "n1");
    lose_effect_of(&mut machines, "lockstep resource disable db", &[]);
    machines.until_db_runs_on(&["w1"]);
}

#[test]
fn a_service_that_runs_under_a_lost_name_does_not_start_a_second_time() {
    let mut setup = Setup::new(&["n1", "n2", "n3", "w1"], "n1");
    let mut machines = Machines::running(&setup);
    machines.ok("lockstep constraint location db n2 --score 5");
    stop(&mut machines, "n1");
    machines.until(&machines.at(1, "lockstep resource disable db"));
    machines.until_db_runs_on(&[]);
    let renamed = format!(
        r#"<primitive id="renamed" class="ocf" provider="test" type="service">
        <instance_attributes id="renamed-parameters">{}</instance_attributes></primitive>"#,
        pair("renamed", "file", "db")
    );
    setup.resources = setup.resources.replace(DB, &renamed);
    setup.constraints = r#"<rsc_location id="home" rsc="renamed" node="w1" score="10"/>"#.into();
    let cib = setup.cib().replace("@FOLDER@", machines.folder.path().to_str().unwrap());
    std::fs::write(machines.path("renamed.xml"), cib).unwrap();
    machines.ok(": >calls; touch w1/stop-hangs");
    lose_effect_of(&mut machines, "lockstep config replace renamed.xml --force", &["w1"]);
    machines.wait_until("w1 stops the service under both names", || {
        assert_eq!(machines.db_hosts(), ["w1"]);
        machines.calls().matches("stop db on w1").count() == 2
    });
    machines.ok("rm w1/stop-hangs");
    machines.until_db_runs_on(&["n1"]);
}

#[test]
fn the_command_names_the_machines_that_may_stay_on() {
    let mut machines = with_storage_fencing("w1");
    lose_n2_and_n3(&mut machines);
    machines.until("lockstep cluster take-over 2>&1 | grep 'Connected to it: n1, w1. Reboot each'");
}
