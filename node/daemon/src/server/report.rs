//! Collects information for support: logs, configuration, past plans, agents' output, versions.
//!
//! The report covers this machine and those whose controllers answer. Secrets never leave their
//! machine.

mod disk;
mod gather;
mod machine;
pub mod wire;

use std::io;

use bincode::{Decode, Encode};

pub use disk::Left;
pub use gather::{Scope, gather};

/// Folder for files that all controllers share. The others belong to one machine.
pub const SHARED: &str = "cluster/";
/// Name of a part that is not a file of the report: notes about a machine's files, one per line.
pub const NOTES: &str = "notes";

/// A file of a report.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Part {
    /// Its path.
    pub name: String,
    /// What is in it.
    pub bytes: Vec<u8>,
}

impl Part {
    fn text(name: impl Into<String>, text: impl Into<String>) -> Self {
        Self { name: name.into(), bytes: text.into().into_bytes() }
    }

    /// Whether the name stays inside the report: other machines are not trusted with that.
    pub fn is_in_place(&self) -> bool {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        let mut steps = self.name.split('/');
        steps.all(|step| !step.is_empty() && !step.starts_with('.') && step.chars().all(is_plain))
    }
}

/// Answers a request to the API, or explains why not.
pub(crate) type Ask<'a> = dyn Fn(&str) -> Result<String, String> + 'a;
/// Receives parts; an error ends the report.
pub(crate) type Take<'a> = dyn FnMut(Part) -> io::Result<()> + 'a;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_stays_in_the_report() {
        for (name, is_in_place) in [
            ("executor.log", true),
            ("cluster/history/17.xml", true),
            ("/etc/passwd", false),
            ("../x", false),
            ("a/../../x", false),
            ("", false),
            ("a//b", false),
            (".ssh", false),
            ("a\nb", false),
        ] {
            assert_eq!(Part::text(name, "").is_in_place(), is_in_place, "{name:?}");
        }
    }
}
