//! Splits `corosync.conf` and the sysconfig files into keys and values.

use std::io::{self, Read};
use std::path::Path;

/// Larger files are not settings.
const MAX_BYTES: usize = 1 << 20;
/// Upper bound on the names of all open sections together, as in Corosync. It also bounds their depth.
const MAX_PATH: usize = 255;
/// Upper bound on the characters of a file that a message quotes.
const MAX_QUOTED: usize = 80;

/// A key with its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry<'t> {
    /// The line, from 1.
    pub(crate) line: usize,
    /// The key after its sections: `totem.token`.
    pub key: String,
    pub value: &'t str,
}

impl Entry<'_> {
    /// Why a value in `corosync.conf` has more in it than its author meant. Corosync takes the whole rest of the line.
    pub(crate) fn surplus(&self) -> Option<&'static str> {
        if self.value.starts_with(['"', '\'']) {
            Some("the quotes count as a part of the value")
        } else if self.value.split_whitespace().any(|word| word.starts_with('#')) {
            Some("the comment counts as a part of the value, unless it has its own line")
        } else {
            None
        }
    }
}

/// The contents of a `corosync.conf`.
#[derive(Debug, Default)]
pub struct Sections<'t> {
    /// All settings outside of `nodelist.node`.
    pub entries: Vec<Entry<'t>>,
    /// The first line and the settings of each `nodelist.node`.
    pub(crate) nodes: Vec<(usize, Vec<Entry<'t>>)>,
    /// The number of the last line.
    pub(crate) end: usize,
}

/// An error in the file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {problem}")]
pub struct ConfError {
    /// The line, from 1.
    pub line: usize,
    /// The problem and its remedy.
    pub problem: String,
}

impl ConfError {
    pub(crate) fn new(line: usize, problem: impl Into<String>) -> Self {
        Self { line, problem: problem.into() }
    }
}

/// Reads a file of settings, up to a little more than the parsers accept. Comments may be in any encoding.
pub(crate) fn read(path: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    std::fs::File::open(path)?.take(MAX_BYTES as u64 + 1).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy_owned(bytes))
}

/// The beginning of a text from a file, for a message.
pub(crate) fn abridged(text: &str) -> String {
    text.chars().take(MAX_QUOTED).map(|c| if c.is_control() { ' ' } else { c }).collect()
}

/// The lines that are neither empty nor comments, with their numbers.
fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
    (1..).zip(lines).filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
}

/// Parses a `corosync.conf`.
pub fn sections(text: &str) -> Result<Sections<'_>, ConfError> {
    const NODE: &str = "nodelist.node.";
    if text.len() > MAX_BYTES {
        return Err(ConfError::new(1, "the file is larger than 1 MiB"));
    }
    if text.contains('\0') {
        return Err(ConfError::new(1, "the file has zero bytes, as in UTF-16: save it as UTF-8"));
    }
    if text.trim().contains('\r') && !text.trim().contains('\n') {
        return Err(ConfError::new(1, "the lines end with CR alone: save the file with LF"));
    }
    let mut found = Sections { end: text.lines().count().max(1), ..Sections::default() };
    let mut open: Vec<&str> = Vec::new();
    // The open sections, each with a dot after it.
    let mut path = String::new();
    for (line, text) in lines(text) {
        if let Some(name) = text.strip_suffix('{').map(str::trim) {
            open.push(name);
            path.extend([name, "."]);
            if path.len() > MAX_PATH {
                return Err(ConfError::new(
                    line,
                    "sections are nested too deeply: is a `}` missing?",
                ));
            }
            if path == NODE {
                found.nodes.push((line, Vec::new()));
            }
        } else if text == "}" {
            let name =
                open.pop().ok_or_else(|| ConfError::new(line, "this `}` closes no section"))?;
            path.truncate(path.len() - name.len() - 1);
        } else if let Some((key, value)) = text.split_once(':') {
            let entry = Entry { line, key: format!("{path}{}", key.trim()), value: value.trim() };
            match found.nodes.last_mut().filter(|_| path == NODE) {
                Some((_, entries)) => entries.push(entry),
                None => found.entries.push(entry),
            }
        } else {
            let problem =
                format!("'{}' is neither `section {{`, `key: value` nor `}}`", abridged(text));
            return Err(ConfError::new(line, problem));
        }
    }
    match open.last() {
        Some(name) => Err(ConfError::new(found.end, format!("the section `{name}` is not closed"))),
        None => Ok(found),
    }
}

/// Parses a sysconfig file. Other lines than assignments are skipped, as systemd skips them.
pub(crate) fn variables(text: &str) -> Vec<Entry<'_>> {
    let entries = lines(text).filter_map(|(line, text)| {
        let (key, value) = text.trim_prefix("export ").split_once('=')?;
        let value = value.trim().trim_matches(['"', '\'']);
        Some(Entry { line, key: key.trim().to_owned(), value })
    });
    entries.collect()
}
