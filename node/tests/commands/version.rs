//! The version of the program, as operators and scripts read it.

use lockstep_model::cluster::command::VERSION as LEVEL;

use crate::harness::command;

fn printed(option: &str) -> String {
    let output = command(&[option]).output().expect("the program runs");
    String::from_utf8(output.stdout).expect("text")
}

#[test]
fn the_long_version_also_names_the_commit_and_the_level() {
    let (version, commit) = (env!("CARGO_PKG_VERSION"), env!("LOCKSTEP_BUILT_FROM"));
    assert!((1..=8).contains(&commit.len()), "{commit}");
    assert_eq!(printed("-V"), format!("lockstep {version}\n"));
    assert_eq!(
        printed("--version"),
        format!("lockstep {version} (commit {commit}, level {LEVEL})\n")
    );
}
