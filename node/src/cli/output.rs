//! Prints answers: JSON, aligned tables, text. A closed pipe ends the command quietly.

use std::io::{self, IsTerminal, Write};
use std::path::Path;

use serde::Serialize;

use super::{Failure, Outcome};
use crate::base::exit::Exit;
use crate::base::text::for_terminal;

/// Prints a value as JSON.
pub(crate) fn json(value: &impl Serialize) -> Result<(), Failure> {
    let text = serde_json::to_string_pretty(value);
    let text = text.map_err(|error| Failure::new(Exit::Software, error))?;
    print(&(text + "\n"))
}

/// Aligns the columns of a table, without trailing spaces.
pub(crate) fn table(rows: &[Vec<String>]) -> String {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let width = |at: usize| {
        let cells = rows.iter().filter_map(|row| row.get(at));
        cells.map(|cell| cell.chars().count()).max().unwrap_or(0)
    };
    let widths: Vec<_> = (0..columns).map(width).collect();
    let mut text = String::new();
    for row in rows {
        let cells = row.iter().zip(&widths);
        let line: String = cells.map(|(cell, width)| format!("{cell:width$}  ")).collect();
        text += line.trim_end();
        text.push('\n');
    }
    text
}

/// Prints to standard output, without characters that a terminal would obey.
pub(crate) fn print(text: &str) -> Result<(), Failure> {
    if text.starts_with(['<', '{', '[']) {
        print_data(text)
    } else {
        print_raw(&for_terminal(text))
    }
}

/// Prints an answer that a program may read. The program gets all characters that a CIB can contain as they are.
fn print_data(text: &str) -> Result<(), Failure> {
    if io::stdout().is_terminal() || text.contains('\x1b') {
        print_raw(&for_terminal(text))
    } else {
        print_raw(text)
    }
}

/// Prints exactly this. If the reader has closed the pipe (`| head`), the command ends with code 0 and prints nothing.
pub(crate) fn print_raw(text: &str) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Ok(()) => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Err(Failure::new(Exit::Ok, "")),
        Err(error) => Err(Failure::new(Exit::Io, format!("cannot write the output: {error}"))),
    }
}

/// Prints a remark to standard error, because programs may read standard output.
pub(super) fn remark(text: &str) {
    // If standard error is closed, the answer itself is still valid.
    let _ = writeln!(io::stderr(), "lockstep: {}", for_terminal(text));
}

/// Shows how far a long command is, in one line on a terminal. An empty text erases the line.
pub(super) fn progress(text: &str) {
    if io::IsTerminal::is_terminal(&io::stderr()) {
        let _ = write!(io::stderr(), "{text:<40}\r");
    }
}

/// Writes an answer to a file, or to standard output if there is no file or it is `-`.
pub(super) fn print_to(file: Option<&Path>, text: &str) -> Outcome {
    match file {
        Some(path) if path.as_os_str() != "-" => super::cib_file::write(path, text),
        _ => print_data(text),
    }
}

/// The command line, as typed.
pub(super) fn request() -> String {
    let arguments: Vec<String> =
        std::env::args_os().map(|argument| argument.to_string_lossy().into_owned()).collect();
    arguments.join(" ")
}
