//! Runs clusters whose timers have the largest value, which operators write for "never".

use lockstep_daemon::host::config::{Config, Timers};

use crate::harness::machines::{Machines, Setup};

/// A heartbeat has to fit three times into an election, so these timers cannot have the largest value.
const BELOW_ELECTION: [&str; 2] = ["tick_ms", "heartbeat_ms"];

fn longest_timers() -> Timers {
    let mut timers = serde_json::to_value(Timers::default()).unwrap();
    for (name, ms) in timers.as_object_mut().unwrap() {
        if !BELOW_ELECTION.contains(&name.as_str()) {
            *ms = u64::MAX.into();
        }
    }
    serde_json::from_value(timers).unwrap()
}

/// `db` prefers the last node.
fn prepare(nodes: &[&str], timers: &Timers) -> Machines {
    let machines = Machines::prepare(&Setup::new(nodes, nodes.last().unwrap()));
    for node in nodes {
        // `Machines::configure` only reads numbers of 63 bits.
        let path = machines.path(node).join("lockstep.toml");
        let config = Config { timers: timers.clone(), ..Config::read(&path).unwrap() };
        std::fs::write(path, toml::to_string(&config).unwrap()).unwrap();
    }
    machines
}

#[test]
fn a_cluster_runs_with_timers_that_never_expire() {
    let mut machines = prepare(&["n1", "w1"], &longest_timers());
    machines.start_all();
    machines.until_db_runs_on(&["w1"]);
    machines.prints("lockstep drill", "if w1 dies");
    machines.kill("w1");
    machines.until_node("w1", |node| node.online && !node.connected);
    machines.prints("lockstep status", "The cluster waits for w1");
    machines.start("w1");
    machines.until_node("w1", |node| node.connected);
    for (node, remaining) in [("w1", &["n1"][..]), ("n1", &[])] {
        machines.signal(node, "TERM");
        assert_eq!(machines.exit_code(node), Some(0));
        assert_eq!(machines.db_hosts(), remaining);
        assert!(!machines.log(node).contains("panicked"), "{}", machines.log(node));
    }
}

#[test]
fn a_controller_runs_with_the_longest_tick() {
    let longest_ms = u64::MAX / 3;
    let timers = Timers { tick_ms: longest_ms, heartbeat_ms: longest_ms, ..longest_timers() };
    let mut machines = prepare(&["n1"], &timers);
    machines.start("n1");
    machines.until("lockstep status");
    assert!(!machines.log("n1").contains("panicked"), "{}", machines.log("n1"));
}

#[test]
fn a_heartbeat_of_more_ticks_than_raft_counts_is_refused() {
    let timers = Timers { heartbeat_ms: u64::MAX / 3, ..longest_timers() };
    let mut machines = prepare(&["n1"], &timers);
    machines.start("n1");
    assert_eq!(machines.exit_code("n1"), Some(78), "{}", machines.log("n1"));
}

#[test]
fn controllers_connect_with_the_longest_silence() {
    let mut machines =
        prepare(&["n1", "n2"], &Timers { silence_ms: u64::MAX, ..Timers::default() });
    machines.start_all();
    machines.until_db_runs_on(&["n2"]);
}
