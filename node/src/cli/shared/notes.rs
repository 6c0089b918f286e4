//! Prints what the cluster says about a configuration.

use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::NoteText;
use lockstep_model::policy::NotAdmitted;

use super::failure::Failure;
use super::output;

/// Explains why a configuration was refused, and where the problem is.
pub(crate) fn not_admitted(name: &str, refused: &NotAdmitted) -> Failure {
    let exit = if refused.malformed { Exit::BadData } else { Exit::Config };
    let hint = refused.hint.as_ref().map(|hint| format!("\n{hint}"));
    Failure::new(exit, format!("{name}: {refused}{}", hint.unwrap_or_default()))
}

/// Prints notes about an accepted configuration to standard error.
pub(crate) fn remark_in(name: &str, notes: &[NoteText]) {
    for note in notes.iter().filter(|note| note.severity != "notice") {
        eprint!("{}", line(name, note));
    }
}

pub(crate) fn line(name: &str, note: &NoteText) -> String {
    let place = match (note.line, note.column) {
        (Some(line), Some(column)) => format!(":{line}:{column}"),
        _ => String::new(),
    };
    format!("{name}{place}: {}: {}\n", note.severity, note.text)
}

/// Prints warnings and errors that a change has caused.
pub(crate) fn remark(notes: &[NoteText]) {
    for note in notes.iter().filter(|note| note.severity != "notice") {
        output::remark(&format!("{}: {}", note.severity, note.text));
    }
}
