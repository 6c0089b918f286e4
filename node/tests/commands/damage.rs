//! Files of a data folder that are damaged while Lockstep is stopped, or while it runs.

use std::fs;
use std::path::{Path, PathBuf};

use crate::harness::machines::{Machines, Setup};

const NODES: [&str; 3] = ["n1", "n2", "n3"];

fn flip(path: &Path) {
    let mut bytes = fs::read(path).unwrap();
    if let Some(used) = bytes.iter().rposition(|byte| *byte != 0) {
        bytes[used / 2] ^= 4;
    }
    fs::write(path, bytes).unwrap();
}

fn cut(path: &Path) {
    let bytes = fs::read(path).unwrap();
    let used = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0);
    fs::write(path, &bytes[..used / 2]).unwrap();
}

fn delete(path: &Path) {
    fs::remove_file(path).unwrap();
}

/// The files in which n3 keeps data, in a fixed order.
fn files(machines: &Machines) -> Vec<PathBuf> {
    let found = machines.ok(
        "find n3 -type f ! -path 'n3/ocf/*' ! -name 'lockstep.toml' ! -name '*.log' ! -name '*.damaged' | sort",
    );
    found.lines().map(|line| machines.path(line)).collect()
}

fn stop(machines: &mut Machines, node: &str) {
    machines.signal(node, "TERM");
    assert_eq!(machines.exit_code(node), Some(0), "{}", machines.log(node));
}

/// Waits until n3 runs services and votes.
fn start_and_await(machines: &mut Machines) {
    machines.start("n3");
    machines.until_db_runs_on(&["n3"]);
    machines.until(&machines.at(2, "lockstep status | grep 'All is well'"));
}

/// Starts n3, which has to know all earlier changes and take another. Then stops it again.
fn return_and_change(machines: &mut Machines, number: usize) {
    start_and_await(machines);
    machines.ok(&machines.at(2, &format!("lockstep node attribute set n1 change-{number} 1")));
    machines.ok(&machines.at(
        2,
        &format!("lockstep config show | grep -c 'name=\"change-' | grep -x {}", number + 1),
    ));
    stop(machines, "n3");
}

#[test]
fn a_machine_returns_after_a_flipped_bit_in_its_log() {
    let mut machines = Machines::running(&Setup::new(&NODES, "n3"));
    stop(&mut machines, "n3");
    flip(&log_of(&machines, "n3"));
    return_and_change(&mut machines, 0);
}

fn every_file_heals(damage: fn(&Path)) {
    let mut machines = Machines::running(&Setup::new(&NODES, "n3"));
    stop(&mut machines, "n3");
    let count = files(&machines).len();
    assert!(count > 8, "{:?}", files(&machines));
    for number in 0..count {
        let all = files(&machines);
        let file = &all[number.min(all.len() - 1)];
        println!("{}", file.display());
        damage(file);
        return_and_change(&mut machines, number);
    }
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_machine_returns_after_a_flipped_bit_in_any_file() {
    every_file_heals(flip);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_machine_returns_after_any_file_was_cut() {
    every_file_heals(cut);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_machine_returns_after_any_file_was_deleted() {
    every_file_heals(delete);
}

fn log_of(machines: &Machines, node: &str) -> PathBuf {
    machines.path(machines.ok(&format!("ls {node}/controller/log-*")).trim())
}

#[test]
fn a_controller_repairs_its_log_from_memory_before_it_stops() {
    let mut machines = Machines::running(&Setup::new(&["n1"], "n1"));
    delete(&log_of(&machines, "n1"));
    machines.ok("lockstep node attribute set n1 after-the-damage 1");
    stop(&mut machines, "n1");
    machines.start("n1");
    machines.until("lockstep config show | grep after-the-damage");
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_running_controller_repairs_its_log() {
    let machines = Machines::running(&Setup::new(&["n1"], "n1"));
    delete(&log_of(&machines, "n1"));
    machines.until("lockstep status | grep 'A damaged log was repaired'");
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_running_executor_repairs_its_files_so_that_its_successor_is_not_fenced() {
    let machines = Machines::running(&Setup::new(&NODES, "n3"));
    let executors = NODES.map(|node| machines.executor(node));
    machines.ok("cp n1/executor/tenure.json tenure.json && cp n2/executor/lock lock");
    // One file on each node, so that no repair is owed to another damage.
    cut(&machines.path("n1/executor/tenure.json"));
    delete(&machines.path("n2/executor/lock"));
    flip(&machines.path("n3/executor/journal"));
    machines.until("cmp n1/executor/tenure.json tenure.json && cmp n2/executor/lock lock");
    machines.until("grep 'journal was damaged, and is repaired' n3/executor.log");
    assert_eq!(NODES.map(|node| machines.executor(node)), executors);
    let calls = machines.calls();
    for (node, executor) in NODES.into_iter().zip(executors) {
        executor.kill();
        machines.until(&format!("grep -c 'executor started' {node}/executor.log | grep -x 2"));
    }
    machines.until("lockstep status | grep 'All is well'");
    machines.settle();
    assert!(!NODES.iter().any(|node| machines.is_fenced(node)));
    assert_eq!(machines.calls(), calls);
}

#[test]
fn a_running_executor_repairs_what_agents_need_to_ask() {
    let machines = Machines::running(&Setup::new(&["n1"], "n1"));
    machines.ok("rm -r n1/executor/tools n1/executor/agents.sock");
    machines.until("LOCKSTEP_SOCKET=n1/executor/agents.sock n1/executor/tools/crm_node --list");
    machines.ok("test -S n1/executor/agents.sock");
}

#[test]
fn the_status_names_a_controller_that_has_lost_all_its_keys() {
    let machines = Machines::running(&Setup::new(&["n1"], "n1"));
    fs::remove_dir_all(machines.path("n1/tls")).unwrap();
    machines.until("lockstep status | grep 'n1 has lost its keys'");
}

#[test]
fn without_a_sound_majority_the_status_names_the_command_that_helps() {
    let mut machines = Machines::running(&Setup::new(&NODES, "n1"));
    machines.ok("lockstep node attribute set n1 before-the-damage 1");
    for node in ["n2", "n3"] {
        machines.kill(node);
        cut(&log_of(&machines, node));
    }
    machines.start("n2");
    machines.start("n3");
    for controller in [1, 0] {
        let line =
            "lockstep status 2>&1 | tr -s '\\n ' ' ' | grep 'log.* is damaged.*take-over --force'";
        machines.until(&machines.at(controller, line));
    }
    for line in ["lockstep config show", "cibadmin --query", "lockstep resource list"] {
        let output = machines.run(&machines.at(1, line));
        assert!(!output.status.success() && output.stdout.is_empty(), "{line}: {output:?}");
    }

    machines.kill("n2");
    machines.kill("n3");
    machines.until("lockstep cluster take-over --force");
    machines.ok("lockstep node attribute set n1 after-the-damage 1");
    machines.prints("lockstep config show", "before-the-damage");
}
