//! `lockstep shadow` over what Pacemaker 3.0.3 left in `pengine/`: the inputs of a cluster that started and lost a node,
//! and the graphs that its `crm_simulate` made of them.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};

use super::{ends, has, lockstep};
use crate::harness::program_path;

const SHADOW: &str = "shadow . --crm-simulate crm_simulate";

/// A folder with links to the recorded files.
fn pengine() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    for entry in
        fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/commands/drills/pengine"))
            .unwrap()
    {
        let entry = entry.unwrap();
        symlink(entry.path(), folder.path().join(entry.file_name())).unwrap();
    }
    folder
}

#[test]
fn the_decisions_of_a_real_pacemaker_are_repeated() {
    has(&ends(0, lockstep(pengine().path(), SHADOW)), "The same: 5, different: 0, not compared: 0");
}

#[test]
fn new_inputs_are_compared_until_a_signal_asks_for_the_report() {
    let folder = pengine();
    let file = |name: &str| folder.path().join(name);
    fs::write(file("pe-input-3.bz2"), "BZh damaged").unwrap();
    let mut shadow = lockstep(folder.path(), &format!("{SHADOW} --for 3min"))
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let (mut output, mut text) = (BufReader::new(shadow.stdout.take().unwrap()), String::new());
    output.read_line(&mut text).unwrap();

    // The series has started again. For this input, Pacemaker seems to do nothing about the lost node.
    fs::write(file("graph-pe-input-3.xml"), "<transition_graph/>").unwrap();
    fs::copy(file("pe-warn-0.bz2"), file("new")).unwrap();
    fs::rename(file("new"), file("pe-input-3.bz2")).unwrap();
    output.read_line(&mut text).unwrap();
    kill_process(Pid::from_child(&shadow), Signal::TERM).unwrap();
    output.read_to_string(&mut text).unwrap();
    assert_eq!(shadow.wait().unwrap().code(), Some(1));
    has(&text, "pe-input-3.bz2: not compared");
    has(&text, "only this program: stonith-");
    has(&text, "The same: 5, different: 1, not compared: 1");
}

#[test]
fn a_comparison_with_nothing_or_with_itself_is_refused() {
    let folder = pengine();
    fs::create_dir(folder.path().join("empty")).unwrap();
    has(
        &ends(66, lockstep(folder.path(), "shadow empty --crm-simulate crm_simulate")),
        "found no decisions",
    );
    symlink(program_path(), folder.path().join("own")).unwrap();
    has(&ends(5, lockstep(folder.path(), "shadow . --crm-simulate own")), "Lockstep's own tool");
}
