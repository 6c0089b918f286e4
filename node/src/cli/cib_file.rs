//! Reads CIBs from files, standard input or arguments, and writes them to files.

mod plain;

use std::fmt;
use std::fs;
use std::io::{self, IsTerminal as _, Read as _};
use std::path::{Path, PathBuf};

use lockstep_engine::parse::{Document, Limits, ParseError};

use super::Failure;
use crate::base::exit::Exit;

pub(super) use plain::plain;

/// The source of a CIB.
#[derive(Clone, Debug)]
pub(super) enum Source {
    File(PathBuf),
    StandardInput,
    /// The text itself, given as an argument.
    Text(String),
}

impl Source {
    /// A file; `-` stands for standard input.
    pub(super) fn file(path: &Path) -> Self {
        if path.as_os_str() == "-" { Self::StandardInput } else { Self::File(path.to_owned()) }
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => path.display().fmt(f),
            Self::StandardInput => f.write_str("standard input"),
            Self::Text(_) => f.write_str("argument"),
        }
    }
}

/// Why a CIB could not be read. Shown as `PLACE: error: REASON`.
#[derive(Debug, thiserror::Error)]
pub(super) enum Unreadable {
    #[error("{name}: error: {error}")]
    Io { name: String, error: io::Error },
    #[error(
        "{name}:{}:{}: error: {} ({})",
        error.line(), error.column(), error.message(), error.hint()
    )]
    NotXml { name: String, error: ParseError },
    #[error("standard input: error: it is empty")]
    EmptyInput,
}

/// Reads a document.
pub(super) fn read(source: &Source) -> Result<Document, Unreadable> {
    let bytes =
        bytes(source).map_err(|error| Unreadable::Io { name: source.to_string(), error })?;
    if bytes.is_empty() && matches!(source, Source::StandardInput) {
        return Err(Unreadable::EmptyInput);
    }
    Document::parse_owned(bytes, &Limits::default())
        .map_err(|error| Unreadable::NotXml { name: source.to_string(), error })
}

fn bytes(source: &Source) -> io::Result<Vec<u8>> {
    // One byte more than the parser's limit, so that it reports the excess.
    let limit = Limits::default().bytes as u64 + 1;
    let mut bytes = Vec::new();
    match source {
        Source::File(path) => {
            let file = fs::File::open(path)?;
            let size = file.metadata()?.len().min(limit);
            bytes.reserve(usize::try_from(size).unwrap_or_default());
            file.take(limit).read_to_end(&mut bytes)?;
        }
        Source::StandardInput => bytes = standard_input(limit)?,
        Source::Text(text) => bytes.extend_from_slice(text.as_bytes()),
    }
    plain(bytes, limit)
}

/// Reads standard input up to a limit. On a terminal, says that it waits.
pub(super) fn standard_input(limit: u64) -> io::Result<Vec<u8>> {
    if io::stdin().is_terminal() {
        super::output::remark("reading from this terminal; Ctrl-D ends the input");
    }
    let mut bytes = Vec::new();
    io::stdin().lock().take(limit).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Whether a command that got no file asks the running cluster: there is nothing to read from a
/// terminal.
pub(super) fn asks_cluster_by_default() -> bool {
    io::stdin().is_terminal()
}

/// Writes a CIB, or what was made from one, to a file.
pub(super) fn write(path: &Path, text: &str) -> Result<(), Failure> {
    crate::base::private::write(path, text)
        .map_err(|error| Failure::new(Exit::Io, format!("{}: {error}", path.display())))
}
