//! Checks that the README's two commands and the simulator share one build.

use std::collections::BTreeSet;
use std::process::Command;

/// The crates that Cargo builds for a selection, each with its features.
fn crates(selection: &[&str]) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--prefix", "none", "--format", "{p} {f}"])
        .args(selection)
        .output()
        .expect("Cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8_lossy(&output.stdout);
    text.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn the_program_needs_no_other_features_than_the_tests() {
    let program = crates(&["--package", "lockstep-node", "--edges", "no-dev"]);
    let tests = crates(&["--workspace"]);
    let built_twice = Vec::from_iter(program.difference(&tests));
    assert!(
        built_twice.is_empty(),
        "ask for the features of the tests in the workspace's Cargo.toml: {built_twice:#?}"
    );
}

#[test]
fn the_simulator_needs_no_other_features_than_the_tests() {
    let (simulator, tests) = (crates(&["--package", "lockstep-sim"]), crates(&["--workspace"]));
    let built_twice = Vec::from_iter(simulator.difference(&tests));
    assert!(
        built_twice.is_empty(),
        "give them their other features in testbed/sim: {built_twice:#?}"
    );
}
