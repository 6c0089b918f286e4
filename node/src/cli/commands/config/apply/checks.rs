//! Finds the names and values in a manifest that the commands would refuse as arguments.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::Severity;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::spelling::misspelt;
use lockstep_model::edit::{self, nvpairs};
use lockstep_model::policy::{Note, misread_durations};

use crate::cli::commands::{option, resource};
use crate::cli::shared::gate::Proposal;
use crate::cli::shared::live::Live;
use crate::cli::shared::lookup;

/// The operations that the cluster asks for. Agents may have further ones.
const OPERATIONS: [&str; 10] = [
    "start",
    "stop",
    "monitor",
    "promote",
    "demote",
    "notify",
    "reload",
    "reload-agent",
    "migrate_to",
    "migrate_from",
];

/// The notes about a proposal that the configuration `before` does not have.
pub(super) fn new_mistakes(live: &Live, before: &Document, proposal: &Proposal<'_>) -> Vec<Note> {
    let known = BTreeSet::from_iter(mistakes(live, before).into_iter().map(|(.., text)| text));
    let new = mistakes(live, proposal.cib).into_iter().filter(|(.., text)| !known.contains(text));
    new.map(|(e, severity, text)| Note { severity, place: (proposal.origin)(e), text }).collect()
}

fn mistakes(live: &Live, cib: &Document) -> Vec<(ElementId, Severity, String)> {
    let all = Vec::from_iter(
        cib.child(cib.root(), "configuration").into_iter().flat_map(|e| cib.descendants(e)),
    );
    let can_be_named =
        |e: &&ElementId| edit::is_resource(cib, **e) || matches!(cib.name(**e), "template" | "tag");
    let mut resources =
        BTreeSet::from_iter(all.iter().filter(can_be_named).filter_map(|e| cib.id(*e)));
    let guests = all.iter().filter_map(|e| nvpairs::name_and_value(cib, *e));
    resources.extend(guests.filter(|(name, _)| *name == "remote-node").map(|(_, node)| node));
    let wrong = all.iter().filter_map(|&e| {
        let text = match cib.name(e) {
            "nvpair" => wrong_option(cib, e),
            "op" => wrong_operation(cib.attr(e, "name")?),
            kind if kind.starts_with("rsc_") => wrong_reference(live, cib, e, &resources),
            _ => None,
        };
        Some((e, text?))
    });
    let errors = wrong.chain(misread_durations(cib)).map(|(e, text)| (e, Severity::Error, text));
    let warnings = all.iter().filter_map(|&e| Some((e, Severity::Warning, unmonitored(cib, e)?)));
    errors.chain(warnings).collect()
}

fn wrong_option(cib: &Document, pair: ElementId) -> Option<String> {
    let (name, value) = nvpairs::name_and_value(cib, pair)?;
    let (set, owner) = cib.parent(pair).and_then(|set| Some((set, cib.parent(set)?)))?;
    let is_of_resources = edit::is_resource(cib, owner) || cib.name(owner) == "rsc_defaults";
    let checked = match cib.name(set) {
        "cluster_property_set" => option::check(name, value),
        "meta_attributes" if is_of_resources => {
            resource::check_options(&BTreeMap::from([(name.to_owned(), value.to_owned())]), false)
        }
        _ => Ok(()),
    };
    checked.err().map(|failure| failure.message)
}

fn wrong_operation(name: &str) -> Option<String> {
    let meant = misspelt(name, OPERATIONS, 1).filter(|meant| *meant != name)?;
    Some(format!("there is no operation '{name}': did you mean '{meant}'?"))
}

/// `resources` includes the names of remote nodes, which the list of nodes may lack.
fn wrong_reference(
    live: &Live,
    cib: &Document,
    e: ElementId,
    resources: &BTreeSet<&str>,
) -> Option<String> {
    let unknown = |attribute| cib.attr(e, attribute).filter(|name| !resources.contains(name));
    let failure = match ["rsc", "with-rsc", "first", "then"].into_iter().find_map(unknown) {
        Some(id) => lookup::find(cib, id).err(),
        None => lookup::find_node_or_member(live, cib, unknown("node")?).err(),
    };
    Some(format!("{}: {}", cib.id(e)?, failure?.message))
}

/// `op` lists all operations, so an operator who only wanted a longer timeout may lose the monitor.
fn unmonitored(cib: &Document, e: ElementId) -> Option<String> {
    let operations = cib.child(e, "operations").filter(|_| cib.attr(e, "type").is_some())?;
    let names = Vec::from_iter(cib.children(operations).filter_map(|op| cib.attr(op, "name")));
    let id = cib.id(e).filter(|_| !names.is_empty() && !names.contains(&"monitor"))?;
    Some(format!(
        "{id} has no monitor, so a failure goes unnoticed: add op.monitor.interval = \"10s\""
    ))
}
