//! Machines that keep running although they are fenced.

use crate::harness::machines::{DB, Machines, Setup, device, pair, read};

/// A cluster whose device only takes a node's storage.
pub(super) fn with_storage_fencing(db_on: &str) -> Machines {
    let nodes = ["n1", "n2", "n3", "w1"];
    let storage = device(&nodes, &pair("switch", "provides", "unfencing"));
    let setup = Setup { resources: storage + DB, ..Setup::new(&nodes, db_on) };
    let mut machines = Machines::prepare(&setup);
    for node in nodes {
        machines.wire(node);
    }
    machines.start_all();
    machines
}

#[test]
fn a_machine_that_is_fenced_without_its_executor_does_not_return_with_its_service() {
    let mut machines = with_storage_fencing("n3");
    machines.until_db_runs_on(&["n3"]);
    machines.ok("lockstep resource update db --option resource-stickiness=100");
    machines.ok("lockstep constraint location db n1 --score 5");
    machines.settle();
    machines.ok(": >calls");
    machines.kill("n3");
    machines.executor("n3").kill();
    machines.until_db_runs_on(&["n1", "n3"]);
    assert!(machines.is_fenced("n3"));

    machines.start("n3");
    machines.wait_until("the node is unfenced", || !machines.is_fenced("n3"));
    assert_eq!(machines.calls(), "start db on n1\nstop db on n3 while fenced\n");
}

#[test]
fn a_service_that_was_migrated_to_a_fenced_machine_after_its_boot_is_stopped_before_the_unfencing()
{
    let mut machines = with_storage_fencing("n1");
    machines.until_db_runs_on(&["n1"]);
    machines.ok("lockstep resource update db --option allow-migrate=true --force");
    machines.ok("touch n1/migration-hangs; lockstep constraint location db w1 --score 20");
    machines.until("grep 'migrate db on n1' calls");
    machines.kill("w1");
    machines.wait_until("the target is fenced", || machines.is_fenced("w1"));
    // All processes of a test share one boot, so the file has to name an earlier one.
    let path = machines.path("w1/executor/tenure.json");
    let mut tenancy: serde_json::Value = serde_json::from_str(&read(&path)).unwrap();
    tenancy["tenure"]["boot"] = 1.into();
    std::fs::write(path, tenancy.to_string()).unwrap();

    machines.ok("lockstep resource update db --option resource-stickiness=100");
    machines.ok(": >calls; rm n1/migration-hangs");
    machines.until("grep 'start db on n1' calls");
    machines.until_db_runs_on(&["n1", "w1"]);
    machines.ok(": >calls");
    machines.start("w1");
    machines.wait_until("the node is unfenced", || !machines.is_fenced("w1"));
    assert_eq!(machines.calls(), "stop db on w1 while fenced\n");
}

#[test]
fn a_fenced_machine_stops_its_old_service_before_it_is_unfenced() {
    fence_and_unfence(&[("w1", false)]);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_fenced_machine_stops_its_old_service_before_it_is_unfenced() {
    fence_and_unfence(&[("w1", false), ("n2", false), ("n3", true)]);
}

fn fence_and_unfence(cases: &[(&str, bool)]) {
    let mut machines = with_storage_fencing("n1");
    // A controller that is down during the fencing misses it.
    for &(node, is_daemon_down) in cases {
        machines.ok(&format!("lockstep resource move db {node}"));
        machines.until_db_runs_on(&[node]);
        machines.ok("lockstep resource update db --option resource-stickiness=100");
        machines.ok("lockstep resource clear db");
        machines.settle();
        let executor = machines.executor(node);
        if is_daemon_down {
            machines.kill(node);
        }
        machines.ok(&format!(": >calls; lockstep node fence {node} --force --wait"));
        machines.until_db_runs_on(&["n1", node]);
        if !is_daemon_down {
            assert_eq!(machines.exit_code(node), Some(100), "{node}");
        }
        machines.wait_until("the executor ends", || !executor.is_running());
        assert!(machines.is_fenced(node));

        machines.start(node);
        machines.wait_until("the node is unfenced", || !machines.is_fenced(node));
        machines.settle();
        assert_eq!(machines.calls(), format!("start db on n1\nstop db on {node} while fenced\n"));
    }
}
