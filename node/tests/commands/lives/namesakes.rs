//! Other machines that claim the name of a node.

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

fn assert_join_is_refused(machines: &Machines) {
    machines.ends(
        "lockstep cluster token --worker --config n1/lockstep.toml |
         lockstep cluster join - --node w1 --address 127.0.0.1:1 --data-dir $PWD/new --config $PWD/new.toml",
        77,
        "may still run",
    );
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
