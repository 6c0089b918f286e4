//! Prints answers: JSON, aligned tables, text. A closed pipe ends the command quietly.

use std::io::{self, IsTerminal, Write};
use std::path::Path;

use comfy_table::{ColumnConstraint, ContentArrangement, Table, presets};
use lockstep_base::exit::Exit;
use lockstep_base::suffix::has_suffix;
use lockstep_base::text::for_terminal;
use serde::Serialize;

use super::failure::{Failure, Outcome};

/// Prints a value as JSON.
pub(crate) fn json(value: &impl Serialize) -> Result<(), Failure> {
    let text = serde_json::to_string_pretty(value);
    let text = text.map_err(|error| Failure::new(Exit::Software, error))?;
    print(&(text + "\n"))
}

/// Aligns the columns of a table, without trailing spaces.
pub(crate) fn table(rows: &[Vec<String>]) -> String {
    table_within(rows, None)
}

/// The same. The last column is wrapped at `width`.
pub(crate) fn table_within(rows: &[Vec<String>], width: Option<usize>) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).add_rows(rows);
    let count = table.column_count();
    for (number, column) in (1..).zip(table.column_iter_mut()) {
        column.set_padding((0, 0));
        if number < count {
            column.set_padding((0, 2)).set_constraint(ColumnConstraint::ContentWidth);
        }
    }
    if let Some(width) = width.and_then(|width| width.try_into().ok()) {
        table.set_content_arrangement(ContentArrangement::Dynamic).set_width(width);
    }
    table.lines().map(|line| format!("{}\n", line.trim_end())).collect()
}

/// A title, indented lines and an empty line; nothing if there are no lines.
pub(crate) fn section(title: &str, lines: &str) -> String {
    let indented: String = lines.lines().map(|line| format!("  {line}\n")).collect();
    if lines.is_empty() { String::new() } else { format!("{title}\n{indented}\n") }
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
pub(crate) fn remark(text: &str) {
    // If standard error is closed, the answer itself is still valid.
    let _ = writeln!(io::stderr(), "lockstep: {}", for_terminal(text));
}

/// Shows how far a long command is, in one line on a terminal. An empty text erases the line.
pub(crate) fn progress(text: &str) {
    if io::IsTerminal::is_terminal(&io::stderr()) {
        let _ = write!(io::stderr(), "{text:<40}\r");
    }
}

/// Writes an answer to a file, or to standard output if there is no file or it is `-`.
pub(crate) fn print_to(file: Option<&Path>, text: &str) -> Outcome {
    match file {
        Some(path) if path.as_os_str() != "-" => write_file(path, text),
        _ => print_data(text),
    }
}

/// The command line, as typed.
pub(crate) fn request() -> String {
    let arguments: Vec<String> =
        std::env::args_os().map(|argument| argument.to_string_lossy().into_owned()).collect();
    arguments.join(" ")
}

/// Writes a CIB, or what was made from one, to a file.
pub(crate) fn write_file(path: &Path, text: &str) -> Result<(), Failure> {
    let written = if has_suffix(path, "bz2") {
        bzip2(text).and_then(|packed| lockstep_base::private::write(path, packed))
    } else {
        lockstep_base::private::write(path, text)
    };
    written.map_err(|error| Failure::new(Exit::Io, format!("{}: {error}", path.display())))
}

fn bzip2(text: &str) -> io::Result<Vec<u8>> {
    let mut packed = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::default());
    packed.write_all(text.as_bytes())?;
    packed.finish()
}
