//! 3.10 → 4.0: removal of deprecated features.
//!
//! References between sets, rules and operations are resolved first, so that each element can be
//! converted separately. They are restored at the end where the copies still exist.

mod constraints;
mod options;
mod references;
mod resources;

use super::upgrade::{TooBig, UpgradeNote};
use crate::cib::parse::{Document, ElementId, Name, names};
use references::Copies;

/// Prefix of the ids of new elements.
const PREFIX: &str = "pcmk__3_10_upgrade-";

/// The id that a location constraint had before an upgrade split it into one for each of its rules.
/// Any other id is returned as it is.
#[must_use]
pub fn id_before_upgrade(id: &str) -> &str {
    let parts = id.strip_prefix(PREFIX).and_then(|rest| rest.rsplit_once('-'));
    parts.filter(|(_, number)| number.parse::<u32>().is_ok()).map_or(id, |(before, _)| before)
}

/// Rewrites a document that is valid in 3.10.
pub(super) fn rewrite(document: &mut Document, notes: &mut Vec<UpgradeNote>) -> Result<(), TooBig> {
    let copies = Copies::resolve(document)?;
    options::sort_sets(document);
    let mut changed = options::drop_and_rename(document, notes);
    options::keep_effective_pairs(document);
    changed |= resources::rename(document);
    changed |= constraints::split_by_rule(document);
    changed |= constraints::ban_ping_nodes(document);
    constraints::drop_lifetimes(document, &copies, notes);
    resources::drop_unsupported(document, notes);
    if changed {
        note_xpaths(document, notes);
    }
    copies.refer_again(document);
    references::repair_permissions(document);
    Ok(())
}

/// Warns that permissions with an XPath may match other elements now. As in Pacemaker, the warning
/// only appears if something was renamed or changed, not if something was removed.
fn note_xpaths(document: &Document, notes: &mut Vec<UpgradeNote>) {
    let mut permissions = all(document, names::ACL_PERMISSION).into_iter();
    let by_path = permissions.find(|&e| document.attr_by(e, names::XPATH).is_some());
    if let Some(permission) = by_path {
        let text = "CIB syntax changes may invalidate ACLs that use \"xpath\". It is strongly \
                    recommended to run \"cibadmin --upgrade\" and then examine the updated CIB \
                    carefully to ensure ACLs still match the desired intent.";
        notes.push(UpgradeNote::warning(document, permission, text.to_owned()));
    }
}

/// Every element with a name, in document order.
fn all(document: &Document, name: Name) -> Vec<ElementId> {
    document.descendants_by(document.root(), name).collect()
}

/// The parent's name.
fn parent_name(document: &Document, e: ElementId) -> Option<Name> {
    document.parent(e).map(|parent| document.name_of(parent))
}

fn id(document: &Document, e: ElementId) -> &str {
    document.attr_by(e, names::ID).unwrap_or_default()
}
