//! Finds values that never count, because a set without a rule takes precedence and has the same name.

use std::collections::BTreeMap;

use crate::cib::diagnostic::Diagnostic;
use crate::cib::nvset::{BOOTSTRAP_OPTIONS, DEFAULT, NvSets};
use crate::cib::parse::{Document, ElementId, Name, names};
use crate::plan::Cluster;

pub(super) fn find(cib: &Document, cluster: &Cluster) -> Vec<Diagnostic> {
    let configuration = cib.child_by(cib.root(), names::CONFIGURATION);
    let mut found = Vec::new();
    for owner in configuration.into_iter().flat_map(|e| cib.descendants(e)) {
        for &kind in kinds_of_sets(cib.name(owner)) {
            if cib.children_by(owner, kind).nth(1).is_some() {
                let first = (kind == names::CLUSTER_PROPERTY_SET).then_some(BOOTSTRAP_OPTIONS);
                let sets = NvSets::read(cib, &cluster.config.ids, [owner], kind, first);
                found.extend(overridden(cib, &sets));
            }
        }
    }
    found
}

/// The kinds of sets below an element in which the first value for a name counts.
fn kinds_of_sets(element: &str) -> &'static [Name] {
    match element {
        "crm_config" => &[names::CLUSTER_PROPERTY_SET],
        "primitive" | "group" | "clone" | "bundle" | "rsc_defaults" | "op_defaults" => {
            &[names::META_ATTRIBUTES, names::INSTANCE_ATTRIBUTES]
        }
        _ => &[],
    }
}

fn overridden(cib: &Document, sets: &NvSets) -> Vec<Diagnostic> {
    let set_of = |pair| cib.parent(pair).and_then(|set| cib.id(set)).unwrap_or_default();
    let mut winners: BTreeMap<&str, (ElementId, &str)> = BTreeMap::new();
    let mut found = Vec::new();
    for (pair, has_rule) in sets.pairs() {
        let text = |name| cib.attr_by(pair, name);
        let (Some(name), Some(value)) = (text(names::NAME), text(names::VALUE)) else {
            continue;
        };
        match winners.get(name) {
            // The values are left out: they may be passwords.
            Some(&(winner, winning)) if winning != value => {
                let message = format!(
                    "'{name}' in set '{}' has no effect: set '{}' has another value for it, and \
                     always takes precedence (delete one of the two)",
                    set_of(pair),
                    set_of(winner)
                );
                found.push(Diagnostic::warning(pair, message));
            }
            None if !has_rule && value != DEFAULT => drop(winners.insert(name, (pair, value))),
            _ => {}
        }
    }
    found
}
