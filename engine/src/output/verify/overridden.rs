//! Finds values that never count, because another one always takes precedence.

use super::{configured, of_owner, owner};
use crate::cib::diagnostic::Diagnostic;
use crate::cib::nvset::{BOOTSTRAP_OPTIONS, NvSets};
use crate::cib::parse::{Document, ElementId, names};
use crate::plan::Cluster;
use crate::plan::config::{Fate, Level, Reads, option_spec};

/// Notes the precedence among the sets that do not belong to a resource.
pub(super) fn note_sections(cib: &Document, cluster: &Cluster, reads: &mut Reads) {
    let sections = [
        (names::CRM_CONFIG, names::CLUSTER_PROPERTY_SET, Some(BOOTSTRAP_OPTIONS)),
        (names::RSC_DEFAULTS, names::META_ATTRIBUTES, None),
        (names::OP_DEFAULTS, names::META_ATTRIBUTES, None),
        (names::OP, names::META_ATTRIBUTES, None),
        (names::OP, names::INSTANCE_ATTRIBUTES, None),
    ];
    for (section, kind, first) in sections {
        for element in configured(cib, section) {
            let sets = NvSets::read(cib, &cluster.config.ids, [element], kind, first);
            reads.note(cib, &[Level::Sets(sets.into())], |_| true);
        }
    }
}

/// The values are left out of the messages: they may be passwords.
pub(super) fn find(cib: &Document, reads: &Reads) -> Vec<Diagnostic> {
    let found = configured(cib, names::NVPAIR).filter_map(|pair| {
        let name = cib.attr_by(pair, names::NAME)?;
        let (place, winner) = match reads.fate(pair)? {
            Fate::Overridden(Some(by)) => other_pair(cib, pair, by),
            Fate::Overridden(None) => {
                let message = format!(
                    "'{name}'{} has no effect: the settings of its container decide that",
                    of_owner(cib, pair)
                );
                return Some(Diagnostic::warning(pair, message));
            }
            Fate::Read | Fate::Unread => (of_owner(cib, pair), other_spelling(cib, pair, name)?),
        };
        let message = format!(
            "'{name}'{place} has no effect: {winner} has another value for it, and always takes \
             precedence (delete one of the two)"
        );
        Some(Diagnostic::warning(pair, message))
    });
    found.collect()
}

/// The place of a pair, and that of the one that overrides it.
fn other_pair(cib: &Document, pair: ElementId, by: ElementId) -> (String, String) {
    let id = |element: Option<ElementId>| element.and_then(|e| cib.id(e)).unwrap_or_default();
    let in_set = format!(" in set '{}'", id(cib.parent(pair)));
    if cib.parent(pair) == cib.parent(by) {
        (in_set, format!("the earlier pair '{}'", id(Some(by))))
    } else if owner(cib, pair) == owner(cib, by) {
        (in_set, format!("set '{}'", id(cib.parent(by))))
    } else {
        (of_owner(cib, pair), format!("'{}'", id(owner(cib, by))))
    }
}

/// What sets the same in another way, and counts instead: an attribute of the operation, or an option's current name.
fn other_spelling(cib: &Document, pair: ElementId, name: &str) -> Option<String> {
    let (set, owner) = (cib.parent(pair)?, owner(cib, pair)?);
    let value = cib.attr_by(pair, names::VALUE);
    if cib.is(owner, names::OP) && cib.is(set, names::META_ATTRIBUTES) {
        let own = cib.attr(owner, name).filter(|own| Some(*own) != value);
        return own.map(|_| "the operation itself".to_owned());
    }
    let option = option_spec(name).filter(|option| option.name != name)?;
    let plain = cib.children_by(owner, names::CLUSTER_PROPERTY_SET);
    let plain = plain.filter(|set| cib.child_by(*set, names::RULE).is_none());
    let mut pairs = plain.flat_map(|set| cib.children_by(set, names::NVPAIR));
    let current = pairs.find(|other| cib.attr_by(*other, names::NAME) == Some(option.name))?;
    (cib.attr_by(current, names::VALUE) != value).then(|| format!("'{}'", option.name))
}
