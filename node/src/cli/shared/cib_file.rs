//! Reads CIBs from files, standard input or arguments, and writes them to files.

mod instead;
mod plain;
mod stored;

use std::io::{self, IsTerminal as _, Read as _};
use std::os::fd::AsFd as _;
use std::path::{Path, PathBuf};
use std::{fmt, fs};

use lockstep_base::exit::Exit;
use lockstep_base::suffix::has_suffix;
use lockstep_engine::parse::{Document, Limits, ParseError};
use lockstep_engine::schema;

use super::failure::Failure;

pub(crate) use instead::{Instead, needs_cluster};
use plain::{plain, read_stream, unpacked};
pub(crate) use stored::CibFile;

/// Upper bound on a text whose size is not known before it is read. These commands run beside the services.
const MAX_STREAM: u64 = 320 << 20;

/// The source of a CIB.
#[derive(Clone, Debug)]
pub(crate) enum Source {
    File(PathBuf),
    StandardInput,
    /// The text itself, given as an argument.
    Text(String),
}

impl Source {
    /// A file; `-` stands for standard input.
    pub(crate) fn file(path: &Path) -> Self {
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
pub(crate) enum Unreadable {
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
pub(crate) fn read(source: &Source) -> Result<Document, Unreadable> {
    let bytes =
        bytes(source).map_err(|error| Unreadable::Io { name: source.to_string(), error })?;
    if bytes.is_empty() && matches!(source, Source::StandardInput) {
        return Err(Unreadable::EmptyInput);
    }
    Document::parse_owned(bytes, &Limits::default())
        .map_err(|error| Unreadable::NotXml { name: source.to_string(), error })
}

/// Refuses a document of another kind, of which a command would show an empty cluster.
pub(crate) fn only_cib(document: Document, path: &Path) -> Result<Document, Failure> {
    match document.name(document.root()) {
        "cib" => Ok(document),
        root => {
            let (path, what) = (path.display(), "this is not a CIB: its root element is");
            Err(Failure::new(Exit::BadData, format!("{path}: error: {what} <{root}>, not <cib>")))
        }
    }
}

/// The XML of a source, in UTF-8.
pub(crate) fn bytes(source: &Source) -> io::Result<Vec<u8>> {
    let bytes = raw_bytes(source)?;
    match source {
        Source::File(path) if has_suffix(path, "bz2") => plain(unpacked(&bytes, MAX_STREAM)?),
        _ => plain(bytes),
    }
}

/// The bytes of a source, as they are.
pub(crate) fn raw_bytes(source: &Source) -> io::Result<Vec<u8>> {
    match source {
        Source::File(path) => file_bytes(&fs::File::open(path)?),
        Source::StandardInput => standard_input(),
        Source::Text(text) => Ok(text.as_bytes().to_vec()),
    }
}

fn file_bytes(file: &fs::File) -> io::Result<Vec<u8>> {
    let metadata = file.metadata()?;
    if !metadata.is_file() {
        return read_stream(file, MAX_STREAM);
    }
    let limit = Limits::default().bytes as u64;
    if metadata.len() > limit {
        let text = format!("the file is larger than {} GiB, so it is not a CIB", limit >> 30);
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, text));
    }
    let mut bytes = Vec::new();
    bytes.try_reserve_exact(usize::try_from(metadata.len()).unwrap_or_default())?;
    file.take(limit).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Reads standard input. On a terminal, says that it waits.
fn standard_input() -> io::Result<Vec<u8>> {
    if io::stdin().is_terminal() {
        super::output::remark("reading from this terminal; Ctrl-D ends the input");
    }
    file_bytes(&io::stdin().as_fd().try_clone_to_owned()?.into())
}

/// Whether a command that got no file asks the running cluster: there is nothing to read from a
/// terminal.
pub(crate) fn asks_cluster_by_default() -> bool {
    io::stdin().is_terminal()
}

/// Reads a CIB, and upgrades it to the latest schema.
pub(crate) fn read_upgraded(file: &Path) -> Result<Document, Failure> {
    let mut cib = read(&Source::file(file)).map_err(|error| {
        let exit = match &error {
            Unreadable::Io { error, .. } if error.kind() != io::ErrorKind::InvalidData => {
                Exit::NoInput
            }
            _ => Exit::BadData,
        };
        Failure::new(exit, error)
    })?;
    // Handwritten CIBs may lack these counters.
    for counter in lockstep_engine::patch::COUNTERS {
        if cib.attr(cib.root(), counter).is_none() {
            cib.set_attr(cib.root(), counter, "0");
        }
    }
    schema::upgrade(&mut cib).map_err(|error| {
        let name = file.display();
        Failure::new(
            Exit::Config,
            format!("{name}: {error}; `lockstep config verify {name}` has details"),
        )
    })?;
    Ok(cib)
}
