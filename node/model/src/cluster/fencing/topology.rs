//! Reads the section `fencing-topology`.

use std::collections::BTreeMap;

use lockstep_engine::parse::{Document, ElementId};
use regex::Regex;

use crate::cluster::attributes;
use crate::edit;

/// The devices of each level for a node, by number: those for its name, or else for the first
/// pattern that its name matches, or else for the first attribute that it has.
pub(crate) fn topology<'c>(cib: &'c Document, target: &str) -> Option<BTreeMap<u32, Vec<&'c str>>> {
    let all = edit::section(cib, "fencing-topology")?;
    let entries: Vec<ElementId> = cib.children_named(all, "fencing-level").collect();
    let by_name = |e: &ElementId| cib.attr(*e, "target") == Some(target);
    let by_pattern = |e: &ElementId| {
        let pattern = cib.attr(*e, "target-pattern").map(Regex::new);
        pattern.is_some_and(|pattern| pattern.is_ok_and(|pattern| pattern.is_match(target)))
    };
    let by_attribute = |e: &ElementId| {
        let name = cib.attr(*e, "target-attribute");
        let has = name.and_then(|name| attributes::permanent(cib, target, name));
        has.is_some() && has == cib.attr(*e, "target-value")
    };
    let mut first = entries.iter().find(|e| by_name(e));
    first = first.or_else(|| entries.iter().find(|e| by_pattern(e)));
    first = first.or_else(|| entries.iter().find(|e| by_attribute(e)));
    let chosen = *first?;
    let about = ["target", "target-pattern", "target-attribute", "target-value"];
    let same =
        |e: &ElementId| about.iter().all(|name| cib.attr(*e, name) == cib.attr(chosen, name));
    let mut levels: BTreeMap<u32, Vec<&str>> = BTreeMap::new();
    for entry in entries.iter().copied().filter(same) {
        let index = cib.attr(entry, "index").and_then(|text| text.parse().ok());
        let Some(index @ 1..=9) = index else { continue };
        let devices = cib.attr(entry, "devices").unwrap_or("").split(',');
        let devices = devices.map(str::trim).filter(|id| !id.is_empty());
        levels.entry(index).or_default().extend(devices);
    }
    Some(levels)
}
