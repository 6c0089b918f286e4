//! Machines that an operator says are down.

use lockstep_daemon::host::config::Timers;

use crate::harness::machines::{Machines, Setup, pair};

#[test]
fn a_machine_whose_controller_answers_cannot_be_confirmed_down() {
    let timers = Timers { silence_ms: 1_000, node_lost_ms: 5_000, ..Timers::default() };
    let mut machines =
        Machines::running(&Setup { timers, ..Setup::new(&["n1", "n2", "n3"], "n2") });
    let executor = machines.executor("n2");
    machines.ok(&format!("kill -STOP {}", executor.id));
    machines.until_fencing_fails("n2");
    machines.ends("lockstep node confirm-down n2 --force", 107, "its controller answers");
    assert_eq!(machines.db_hosts(), ["n2"]);

    machines.kill("n2");
    executor.kill();
    machines.until("rm -f n2/db.runs; lockstep node confirm-down n2 --force");
    machines.wait_until("db starts again", || !machines.db_hosts().is_empty());
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_confirmation_that_has_brought_no_quorum_expires() {
    let mut machines = Machines::running(&Setup::new(&["n1", "n2", "n3", "n4"], "n3"));
    for node in ["n3", "n4"] {
        machines.signal(node, "STOP");
        machines.executor(node).kill();
    }
    for node in ["n3", "n4"] {
        machines.kill(node);
    }
    machines.until("lockstep status | grep 'if n3 and n4 are certainly off'");
    machines.until("lockstep node confirm-down n3 --force 2>&1 | grep 'holds for 60 s'");

    // The machine may have booted since.
    machines.wire("n3");
    machines.wait_until("n3 is fenced after all", || machines.is_fenced("n3"));
}

#[test]
fn a_confirmation_ends_the_wait_for_a_device_once_the_machine_is_silent() {
    let mut setup = Setup::new(&["n1", "n2"], "n2");
    let end = "</instance_attributes>";
    let slow = pair("switch", "pcmk_delay_base", "3000s") + end;
    setup.resources = setup.resources.replace(end, &slow);
    let mut machines = Machines::running(&setup);
    machines.until("lockstep cluster members | grep 'n2 .* voter'");
    let executor = machines.executor("n2");
    machines.kill("n2");
    machines.until("lockstep status | grep 'is being fenced'");
    machines.ends("lockstep node confirm-down n2 --force", 107, "its executor answers");
    assert_eq!(machines.db_hosts(), ["n2"]);

    executor.kill();
    machines.until("rm -f n2/db.runs; lockstep node confirm-down n2 --force");
    machines.until_db_runs_on(&["n1"]);
}

#[test]
fn the_confirmation_of_one_stopped_machine_does_not_get_the_other_one_fenced() {
    let mut machines = Machines::running(&Setup::new(&["n1", "n2", "n3", "n4"], "n1"));
    for node in ["n3", "n4"] {
        machines.wire(node);
        machines.signal(node, "TERM");
        assert_eq!(machines.exit_code(node), Some(0));
    }
    machines.until("lockstep status | grep 'if n3 and n4 are certainly off'");
    machines.ok("lockstep node confirm-down n3 --force 2>&1 | grep 'holds for 60 s'");
    // Whichever of the two takes over has both confirmations.
    machines.until(&machines.at(1, "lockstep node confirm-down n4 --force"));
    machines.until_db_runs_on(&["n1"]);
    assert!(!machines.is_fenced("n4"));
}
