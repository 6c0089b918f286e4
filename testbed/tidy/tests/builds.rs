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
