//! Finds the names and values in a manifest that the commands would refuse as arguments.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::Severity;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::spelling::misspelt;
use lockstep_model::edit::{self, nvpairs};
use lockstep_model::policy::Note;
use lockstep_model::policy::values::{WrongValue, wrong_values};

use crate::cli::commands::{option, resource};
use crate::cli::shared::live::Live;
use crate::cli::shared::lookup;
use lockstep_daemon::manifest::{Merged, OPERATIONS};

/// The notes about a manifest that the configuration `before` does not have. Without a cluster, the names of nodes and
/// the values of secrets are not known.
pub(super) fn new_mistakes(live: Option<&Live>, before: &Document, merged: &Merged) -> Vec<Note> {
    let secrets = &BTreeSet::from_iter(merged.secrets.iter().copied());
    let known =
        BTreeSet::from_iter(errors(live, before, secrets).into_iter().map(|(_, text)| text));
    let new =
        errors(live, &merged.cib, secrets).into_iter().filter(|(_, text)| !known.contains(text));
    new.map(|(e, text)| Note { severity: Severity::Error, place: merged.origin(e), text }).collect()
}

fn configured(cib: &Document) -> impl Iterator<Item = ElementId> {
    cib.child(cib.root(), "configuration").into_iter().flat_map(|e| cib.descendants(e))
}

fn errors(
    live: Option<&Live>,
    cib: &Document,
    secrets: &BTreeSet<ElementId>,
) -> Vec<(ElementId, String)> {
    let resources = BTreeMap::from_iter(configured(cib).filter_map(|e| match cib.name(e) {
        "nvpair" if cib.attr(e, "name") == Some("remote-node") => Some((cib.attr(e, "value")?, e)),
        kind if edit::is_resource(cib, e) || matches!(kind, "template" | "tag") => {
            Some((cib.id(e)?, e))
        }
        _ => None,
    }));
    let names = configured(cib).filter_map(|e| {
        let text = match cib.name(e) {
            "nvpair" if secrets.contains(&e) => wrong_option(cib, e),
            "nvpair" => wrong_option(cib, e).or_else(|| unexpanded(cib, e)),
            "op" => wrong_operation(cib.attr(e, "name")?),
            kind if kind.starts_with("rsc_") => wrong_reference(live, cib, e, &resources),
            _ => None,
        };
        Some((e, text?))
    });
    let values = wrong_values(cib).into_iter().filter_map(|wrong| {
        let WrongValue { element, setting, expected, text, .. } = wrong;
        if !secrets.contains(&element) {
            return Some((element, text));
        }
        live.map(|_| (element, format!("{setting}: the value from outside is not {expected}")))
    });
    names.chain(values).collect()
}

fn wrong_option(cib: &Document, pair: ElementId) -> Option<String> {
    let (name, value) = nvpairs::name_and_value(cib, pair)?;
    let (set, owner) = cib.parent(pair).and_then(|set| Some((set, cib.parent(set)?)))?;
    let is_of_resources = edit::is_resource(cib, owner) || cib.name(owner) == "rsc_defaults";
    let checked = match cib.name(set) {
        "cluster_property_set" => option::check_name(name),
        "meta_attributes" if is_of_resources => {
            resource::check_options(&BTreeMap::from([(name.to_owned(), value.to_owned())]), false)
        }
        _ => Ok(()),
    };
    checked.err().map(|failure| failure.message)
}

/// A manifest is not a template, so `${NAME}` would be the value itself.
fn unexpanded(cib: &Document, pair: ElementId) -> Option<String> {
    let (name, value) = nvpairs::name_and_value(cib, pair)?;
    let variable = value.strip_circumfix("${", '}')?;
    let is_name = variable.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    is_name.then(|| format!("'{value}' is not expanded: write {name}.env = \"{variable}\""))
}

fn wrong_operation(name: &str) -> Option<String> {
    let meant = misspelt(name, OPERATIONS, 1).filter(|meant| *meant != name)?;
    Some(format!("there is no operation '{name}': did you mean '{meant}'?"))
}

/// `resources` includes the names of remote nodes, which the list of nodes may lack.
fn wrong_reference(
    live: Option<&Live>,
    cib: &Document,
    e: ElementId,
    resources: &BTreeMap<&str, ElementId>,
) -> Option<String> {
    let wrong_resource = |id: &str| {
        let Some(&found) = resources.get(id) else {
            return lookup::find(cib, id).err().map(|failure| failure.message);
        };
        let clone = edit::with_parents(cib, found).skip(1).find(|e| cib.name(*e) == "clone")?;
        Some(format!("{id} is part of a clone: did you mean '{}'?", cib.id(clone)?))
    };
    let mut named =
        ["rsc", "with-rsc", "first", "then"].into_iter().filter_map(|it| cib.attr(e, it));
    let text = named.find_map(wrong_resource).or_else(|| {
        let node = cib.attr(e, "node").filter(|node| !resources.contains_key(node))?;
        Some(lookup::find_node_or_member(live?, cib, node).err()?.message)
    });
    Some(format!("{}: {}", cib.id(e)?, text?))
}
