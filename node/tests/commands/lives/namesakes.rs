//! Other machines that claim the name of a node.

use super::fenced::with_storage_fencing;
use crate::harness::machines::{Machines, Setup, read};

/// Makes another machine from an image of w1. No service runs there.
fn copy_w1(machines: &Machines, copy: &str) {
    machines.ok(&format!("cp -a w1 {copy} && rm -f {copy}/db.runs {copy}/executor.log"));
    machines.install(copy);
}

/// Starts a machine that claims to be the lost w1, and checks that the cluster still wants to fence the original.
fn assert_is_kept_out(machines: &mut Machines, machine: &str) {
    machines.until_node("w1", |node| !node.connected);
    machines.start(machine);
    machines.until_node("w1", |node| node.connected);
    // The leader handles this request after the machine's hello.
    machines.ends("lockstep node fence w1 --force --wait", 1, "w1 was not fenced");
    machines.prints("lockstep node list", "UNCLEAN");
    assert_eq!(machines.db_hosts(), ["w1"]);
}

const JOIN: &str = "lockstep cluster token --worker --config n1/lockstep.toml |
    lockstep cluster join - --node w1 --address 127.0.0.1:1 --data-dir $PWD/new --config $PWD/new.toml";

fn assert_join_is_refused(machines: &Machines) {
    machines.ends(JOIN, 77, "may still run");
    machines.ends(&JOIN.replace("--node w1", "--node W1"), 77, "only in case");
}

#[test]
fn another_machine_gets_the_name_of_a_node_only_when_that_node_is_down() {
    let mut machines = Machines::running(&Setup::new(&["n1", "w1"], "w1"));
    // All processes of a test share one host, so the copy gets its own identity through its file.
    copy_w1(&machines, "copy");
    let path = machines.path("copy/executor/tenure.json");
    let mut tenancy: serde_json::Value = serde_json::from_str(&read(&path)).unwrap();
    tenancy["tenure"]["machine"] = 1.into();
    std::fs::write(path, tenancy.to_string()).unwrap();
    // A new installation has the node's certificate, but a journal of its own.
    copy_w1(&machines, "fresh");
    machines.ok("rm -r fresh/executor");

    let calls = machines.calls();
    machines.start("copy");
    assert_eq!(machines.exit_code("copy"), Some(78), "{}", machines.log("copy"));
    assert_eq!(machines.calls(), calls);

    machines.kill("w1");
    machines.until_fencing_fails("w1");
    assert_join_is_refused(&machines);
    assert_is_kept_out(&mut machines, "copy");
    machines.kill("copy");
    assert_is_kept_out(&mut machines, "fresh");

    machines.ok("rm w1/db.runs; lockstep node confirm-down w1 --force");
    machines.until_db_runs_on(&["fresh"]);
}

#[test]
fn the_removal_of_a_lost_node_does_not_free_its_name() {
    let mut machines = Machines::running(&Setup::new(&["n1", "w1"], "w1"));
    machines.until_db_runs_on(&["w1"]);
    machines.kill("w1");
    machines.until_fencing_fails("w1");
    machines.ok("lockstep cluster remove w1");
    assert_join_is_refused(&machines);
    assert_eq!(machines.db_hosts(), ["w1"]);
}

/// w1 is silent, and has lost its storage. `db` still runs there.
fn cut_off_w1() -> Machines {
    let mut machines = with_storage_fencing("w1");
    machines.until_db_runs_on(&["w1"]);
    machines.ok("lockstep constraint location db n1 --score 5");
    machines.kill("w1");
    machines.until_db_runs_on(&["n1", "w1"]);
    machines
}

#[test]
fn another_machine_is_not_unfenced_while_the_first_one_may_run() {
    let mut machines = cut_off_w1();
    copy_w1(&machines, "fresh");
    machines.ok("rm -r fresh/executor");
    machines.start("fresh");
    machines.until("lockstep status | grep 'Another machine wants to be w1'");
    assert!(machines.is_fenced("w1"));
    machines.ok("rm w1/db.runs; lockstep node confirm-down w1 --force");
    machines.until_node("w1", |node| node.online);
}

#[test]
fn the_removal_of_a_node_that_was_only_cut_off_does_not_free_its_name() {
    let machines = cut_off_w1();
    assert_join_is_refused(&machines);
    machines.ok("lockstep cluster remove w1");
    assert_join_is_refused(&machines);
    machines.ok("lockstep node confirm-down w1 --force");
    machines.ok(JOIN);
}

#[test]
fn a_controller_on_another_machine_gives_no_quorum_until_a_majority_or_an_operator_lets_it() {
    let mut machines = Machines::running(&Setup::new(&["n1", "n2", "n3"], "n1"));
    machines.until("cp n3/machine machine");
    for is_vouched_for in [false, true] {
        machines.kill("n2");
        machines.kill("n3");
        machines.ok("echo 1 1 >n3/machine");
        machines.start("n3");
        machines.until(&machines.at(2, "lockstep status 2>&1 | grep 'may be a copy of n3'"));
        machines.until("lockstep status 2>&1 | tr -s '\\n ' ' ' | grep 'NO QUORUM.*may be a copy'");
        if is_vouched_for {
            machines.kill("n3");
            machines.ok("rm n3/machine");
        }
        machines.start(if is_vouched_for { "n3" } else { "n2" });
        machines.until(&machines.at(2, "lockstep node attribute set n1 rack 1"));
        machines.until("cmp n3/machine machine");
    }
}
