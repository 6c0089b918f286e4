//! `lockstep drill`, `incident` and `shadow`, typed as operators type them.

mod files;
mod live;
mod shadow;

use std::path::Path;
use std::process::Command;

use crate::harness::command;

/// A command whose arguments are separated by spaces.
fn lockstep(folder: &Path, line: &str) -> Command {
    let mut command = command(&[]);
    command.args(line.split(' ')).current_dir(folder);
    command
}

/// Runs a command that must end with this code. Returns its standard error, followed by its output.
#[track_caller]
fn ends(code: i32, mut command: Command) -> String {
    let output = command.output().expect("the program runs");
    let text = String::from_utf8([output.stderr, output.stdout].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{command:?}: {text}");
    text
}

#[track_caller]
fn has(text: &str, part: &str) {
    assert!(text.contains(part), "'{part}' is not in:\n{text}");
}
