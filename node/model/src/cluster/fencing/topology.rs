//! Reads the section `fencing-topology`.

use std::collections::BTreeMap;

use lockstep_engine::parse::{Document, ElementId};
use regex::bytes::RegexBuilder;

use crate::cluster::attributes;
use crate::edit;

/// The nodes that a level is for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope<'c> {
    Name,
    Pattern(&'c str),
    Attribute(&'c str),
}

impl<'c> Scope<'c> {
    /// How a level selects a node, if it does.
    fn of(cib: &'c Document, level: ElementId, node: &str) -> Option<Self> {
        if let Some(name) = cib.attr(level, "target") {
            return name.eq_ignore_ascii_case(node).then_some(Self::Name);
        }
        if let Some(text) = cib.attr(level, "target-pattern") {
            // With Unicode, classes such as `\w` would need tables that this program lacks.
            let pattern = RegexBuilder::new(text).unicode(false).build().ok()?;
            return pattern.is_match(node.as_bytes()).then_some(Self::Pattern(text));
        }
        let name = cib.attr(level, "target-attribute")?;
        let has_value =
            attributes::permanent(cib, node, name)? == cib.attr(level, "target-value")?;
        has_value.then_some(Self::Attribute(name))
    }

    fn precedence(self) -> u8 {
        match self {
            Self::Name => 0,
            Self::Pattern(_) => 1,
            Self::Attribute(_) => 2,
        }
    }
}

/// The elements `fencing-level`.
pub(crate) fn all_levels(cib: &Document) -> impl Iterator<Item = ElementId> {
    let section = edit::section(cib, "fencing-topology").into_iter();
    section.flat_map(|all| cib.children_named(all, "fencing-level"))
}

pub(crate) fn selects(cib: &Document, level: ElementId, node: &str) -> bool {
    Scope::of(cib, level, node).is_some()
}

pub(crate) fn devices_of(cib: &Document, level: ElementId) -> impl Iterator<Item = &str> {
    let ids = cib.attr(level, "devices").unwrap_or_default().split(',');
    ids.map(str::trim).filter(|id| !id.is_empty())
}

/// The devices of each level for a node, by number: those for its name, or else for the first
/// pattern that its name matches, or else for the first attribute that it has.
pub(crate) fn topology<'c>(cib: &'c Document, target: &str) -> Option<BTreeMap<u32, Vec<&'c str>>> {
    let found =
        Vec::from_iter(all_levels(cib).filter_map(|it| Some((it, Scope::of(cib, it, target)?))));
    let chosen = found.iter().map(|(_, scope)| *scope).min_by_key(|scope| scope.precedence())?;
    let mut levels: BTreeMap<u32, Vec<&str>> = BTreeMap::new();
    for (level, _) in found.into_iter().filter(|(_, scope)| *scope == chosen) {
        if let Some(index @ 1..=9) = cib.attr(level, "index").and_then(|text| text.parse().ok()) {
            levels.entry(index).or_default().extend(devices_of(cib, level));
        }
    }
    Some(levels)
}
