//! Validates CIBs against Pacemaker's schemas, and upgrades older ones.
//!
//! The engine reads schema 4.0. [`upgrade()`] brings older CIBs there as Pacemaker does: from
//! version to version, as long as the document is valid in each. Where a new major version no
//! longer supports something that the document uses, the document is rewritten.

mod grammar;
#[cfg(test)]
mod tests;
mod to_2_0;
mod to_3_0;
mod to_4_0;
mod upgrade;
mod validate;
mod version;

pub use to_4_0::id_before_upgrade;
pub use upgrade::{SchemaError, Upgrade, UpgradeNote, upgrade};
pub use validate::{Problem, Violation};
pub use version::Version;

use crate::cib::parse::{Document, names};

/// What replaces a cluster option that schema 3.0 has removed: a clause. None for other names.
#[must_use]
pub fn obsolete_option(name: &str) -> Option<String> {
    to_3_0::successor(name)
}

/// Checks that a document is valid in a schema version.
///
/// # Errors
/// The first violation.
pub fn validate(document: &Document, version: Version) -> Result<(), Box<Violation>> {
    validate::Validator::for_once(version).validate(document)?;
    Ok(())
}

/// Whether the engine reads a document as it is, whatever schema it names: it is valid in the latest schema, apart
/// from promotable clones with their older name.
#[must_use]
pub fn is_readable(document: &Document) -> bool {
    let masters: Vec<_> = document.descendants_by(document.root(), names::MASTER).collect();
    if masters.is_empty() {
        return validate(document, Version::LATEST).is_ok();
    }
    let mut renamed = document.clone();
    for master in masters {
        renamed.rename(master, "clone");
    }
    validate(&renamed, Version::LATEST).is_ok()
}
