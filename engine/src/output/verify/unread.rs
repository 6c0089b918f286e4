//! Finds options that have no effect: values that nothing has read, misspelt names, and invalid values.
//!
//! Agents, scripts and people store data of their own beside the cluster's options. So an unknown name
//! is only a notice, unless it resembles a known one or is an option of something else.

mod known;

use std::collections::BTreeSet;

use super::{configured, of_owner, owner};
use crate::base::spelling::misspelt;
use crate::cib::diagnostic::{Diagnostic, Severity};
use crate::cib::parse::{Document, ElementId, names};
use crate::plan::config::{Fate, OptionOwner, OptionSpec, OptionValues, Reads};
use known::Place;

/// Settings of an operation that do not count as meta attributes.
const ONLY_ATTRIBUTES: [&str; 4] = ["enabled", "interval", "name", "role"];

/// Options that nothing reads, and values that count as something else.
pub(super) fn find(cib: &Document, reads: &Reads) -> Vec<Diagnostic> {
    let sources = configured(cib, names::EXPRESSION)
        .filter(|e| matches!(cib.attr(*e, "value-source"), Some("param" | "meta")));
    let in_rules: BTreeSet<&str> = sources.filter_map(|e| cib.attr_by(e, names::VALUE)).collect();
    let pairs = configured(cib, names::NVPAIR).filter_map(|element| {
        let name = cib.attr_by(element, names::NAME).filter(|name| !in_rules.contains(name))?;
        pair(cib, element, name, reads.fate(element))
    });
    pairs.collect()
}

/// Whether only clones read this option of a resource.
pub(super) fn is_clone_option(name: &str) -> bool {
    Place::Resource.option(name).is_some_and(|option| option.owner == OptionOwner::Clone)
}

/// Checks a name with its value.
fn pair(cib: &Document, pair: ElementId, name: &str, fate: Option<Fate>) -> Option<Diagnostic> {
    let value = cib.attr_by(pair, names::VALUE).unwrap_or_default();
    let owner = owner(cib, pair)?;
    let place = Place::of(cib.name(cib.parent(pair)?), cib.name(owner))?;
    let without_effect = |why: &str| {
        Diagnostic::warning(pair, format!("'{name}'{} has no effect: {why}", of_owner(cib, pair)))
    };
    let is_unread = fate == Some(Fate::Unread);
    if place == Place::Cluster && place.names().contains(&name) {
        // The resolve pass reports invalid values.
        return None;
    }
    if let Some(known) = place.option(name) {
        if let Some(lack) = only_for_agents(name).filter(|_| is_unread) {
            let of = of_owner(cib, pair);
            return Some(Diagnostic::warning(pair, format!("'{name}'{of} {lack}")));
        }
        if is_unread {
            return Some(without_effect(&where_it_counts(known, name, cib.name(owner))));
        }
        if place == Place::Operation && ONLY_ATTRIBUTES.contains(&name) {
            let is_repeated = cib.attr(owner, name).is_some();
            return (!is_repeated)
                .then(|| without_effect("set it as an attribute of the operation"));
        }
        let why = format!("{name}={value}{}: {}", of_owner(cib, pair), wrong_value(known, value)?);
        return Some(Diagnostic::warning(pair, why).at(names::VALUE));
    }
    if let Some(message) = super::obsolete_option(cib, pair) {
        return Some(Diagnostic::warning(pair, message).at(names::NAME));
    }
    let place = place.refined(cib.attr_by(owner, names::CLASS));
    if let Some(why) = place.owner_of(name) {
        return Some(without_effect(why).at(names::NAME));
    }
    if let Some(near) = misspelt(name, place.names(), place.allowed_slips(name)) {
        let found = without_effect(&format!("did you mean '{near}'?"));
        return (near != name).then(|| found.at(names::NAME));
    }
    match place {
        Place::Parameter if is_unread => {
            Some(without_effect("only OCF agents and fence devices have parameters"))
        }
        Place::Resource if fate.is_some_and(|fate| fate != Fate::Unread) => None,
        Place::Resource | Place::Cluster | Place::Alert => {
            let of = of_owner(cib, pair);
            let message =
                format!("'{name}'{of} is not an option: only an agent or a script can read it");
            Some(Diagnostic { severity: Severity::Notice, ..Diagnostic::warning(pair, message) })
        }
        _ => None,
    }
}

/// What an unread option fails to do, if the agent still gets it. So it changes actions, and is not without effect.
fn only_for_agents(name: &str) -> Option<&'static str> {
    match name {
        "remote-node" => Some("makes no guest node: set it on a primitive that is not cloned"),
        "notify" => Some("causes no notifications: set it on a clone"),
        _ => None,
    }
}

/// Where an option of resources counts that was not read on this kind of element.
fn where_it_counts(option: &OptionSpec, name: &str, element: &str) -> String {
    let why = match (option.owner, option.name) {
        (OptionOwner::Clone, _) if !matches!(element, "clone" | "bundle") => {
            "it is an option of clones"
        }
        (_, "promoted-max" | "promoted-node-max") if name != option.name => {
            return format!("it only counts with promotable=true, and without '{}'", option.name);
        }
        (_, "promoted-max" | "promoted-node-max") => "it only counts with promotable=true",
        (OptionOwner::Device, _) => "it is an option of fence devices",
        (_, "collocated") => "it is an option of groups",
        (_, "ordered") => "it is an option of groups and clones",
        (OptionOwner::Clone | OptionOwner::Collective, _) => "it is an option of clones",
        (_, "lockstep-health-check") => "it only counts for a primitive with a recurring monitor",
        _ if name.starts_with("lockstep-health-") => "it only counts with lockstep-health-check",
        (_, "allow-unhealthy-nodes") => "set it on the outermost group, clone or bundle",
        _ if name.starts_with("remote-") => {
            "it only counts on a primitive that has remote-node and is not cloned"
        }
        _ => "nothing reads it there",
    };
    why.to_owned()
}

/// What a value counts as that is not valid. None if it is valid, or reported by a planning pass.
fn wrong_value(option: &OptionSpec, value: &str) -> Option<String> {
    let is_default = ["#default", "default"].iter().any(|word| word.eq_ignore_ascii_case(value));
    if is_default || option.values.accept(value) {
        return None;
    }
    let instead = match option.values {
        OptionValues::Boolean => {
            let near = misspelt(value, ["true", "false"], 1);
            let near = near.map_or_else(String::new, |near| format!(" (did you mean '{near}'?)"));
            format!("neither true nor false, so it counts as false{near}")
        }
        OptionValues::Duration => "not a duration, for example 90s, so it is ignored".to_owned(),
        OptionValues::Integer => "not a number, so it counts as 0".to_owned(),
        _ => return None,
    };
    Some(format!("'{value}' is {instead}"))
}
