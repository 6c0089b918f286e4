//! Checks the settings of Corosync, Pacemaker and sbd against the list of those that Lockstep knows.
//!
//! [`keys`] has every key of these programs' files. A setting that is not supported, or not in that list, becomes a
//! [`Remark`], which the log, `lockstep status` and `corosync-cfgtool -R` show.

mod keys;
pub mod syntax;
pub mod sysconfig;
#[cfg(test)]
mod tests;

use std::path::Path;

use lockstep_engine::spelling::misspelt;

pub(crate) use keys::{COROSYNC, Votes};
use keys::{Group, Support};
use syntax::Entry;

pub use crate::analysis::assessment::{Remark, Weight};

/// Upper bound on the remarks about one file.
const MAX_REMARKS: usize = 20;

/// A setting that has no effect, or not the intended one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Ignored {
    line: usize,
    key: String,
    cause: Cause,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Cause {
    Unsupported {
        value: String,
        reason: &'static str,
    },
    /// The value is left out, because a misspelt key may hold a secret.
    Unknown {
        similar: Option<String>,
    },
    Misread {
        reason: &'static str,
    },
}

impl Ignored {
    /// Why a known setting is not supported.
    pub(crate) fn reason(&self) -> Option<&'static str> {
        match self.cause {
            Cause::Unsupported { reason, .. } => Some(reason),
            Cause::Unknown { .. } | Cause::Misread { .. } => None,
        }
    }

    pub(crate) fn remark(&self, file: &Path) -> Remark {
        let Self { line, key, cause } = self;
        let place = format!("line {line} of {}", file.display());
        match cause {
            Cause::Unsupported { value, reason } => Remark::warning(
                format!("The setting {key}={value} has no effect"),
                *reason,
                format!("change or remove {place}"),
            ),
            Cause::Unknown { similar } => Remark::warning(
                format!("The setting {key} has no effect"),
                similar.as_ref().map_or_else(
                    || "it is unknown".to_owned(),
                    |similar| format!("it is unknown, but {similar} exists"),
                ),
                format!("correct or remove {place}"),
            ),
            Cause::Misread { reason } => Remark::warning(
                format!("The setting {key} is not read as it was meant"),
                *reason,
                format!("correct {place}"),
            ),
        }
    }
}

/// The first entries of a file that have no effect.
pub(crate) fn ignored(table: &[Group], entries: &[Entry<'_>], votes: Votes) -> Vec<Ignored> {
    let judge = |Entry { line, key, value }: &Entry<'_>| {
        let cause = match table.iter().find(|group| group.has(key)).map(|group| group.support) {
            Some(Support::Followed(_) | Support::Harmless(_)) => return None,
            Some(Support::Unsupported(_, unless) | Support::Limited(_, unless))
                if unless.accepts(value, votes) =>
            {
                return None;
            }
            Some(Support::Unsupported(reason, _) | Support::Limited(reason, _)) => {
                Cause::Unsupported { value: syntax::abridged(value), reason }
            }
            None => Cause::Unknown { similar: similar(table, key) },
        };
        Some(Ignored { line: *line, key: syntax::abridged(key), cause })
    };
    entries.iter().filter_map(judge).take(MAX_REMARKS).collect()
}

/// The first entries of a `corosync.conf` whose values include quotes or a comment.
pub(crate) fn misread(entries: &[Entry<'_>]) -> Vec<Ignored> {
    let judge = |entry: &Entry<'_>| {
        let cause = Cause::Misread { reason: entry.surplus()? };
        Some(Ignored { line: entry.line, key: syntax::abridged(&entry.key), cause })
    };
    entries.iter().filter_map(judge).take(MAX_REMARKS).collect()
}

/// The known key that differs only in case or in one letter, or that has the same name in another section.
fn similar(table: &[Group], key: &str) -> Option<String> {
    let known: Vec<String> = table.iter().flat_map(Group::keys).collect();
    let elsewhere =
        || known.iter().find(|known| known.rsplit('.').next() == key.rsplit('.').next()).cloned();
    misspelt(key, known.iter().map(String::as_str), 1).map(str::to_owned).or_else(elsewhere)
}
