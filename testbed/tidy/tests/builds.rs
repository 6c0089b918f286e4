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

/// The crates of a selection that the tests of the workspace do not build with the same features.
fn built_twice(selection: &[&str]) -> Vec<String> {
    crates(selection).difference(&crates(&["--workspace"])).cloned().collect()
}

#[test]
fn the_program_needs_no_other_features_than_the_tests() {
    let twice = built_twice(&["--package", "lockstep-node", "--edges", "no-dev"]);
    assert!(
        twice.is_empty(),
        "ask for the features of the tests in the workspace's Cargo.toml: {twice:#?}"
    );
}

#[test]
fn the_simulator_needs_no_other_features_than_the_tests() {
    let twice = built_twice(&["--package", "lockstep-sim"]);
    assert!(twice.is_empty(), "give them their other features in testbed/sim: {twice:#?}");
}
