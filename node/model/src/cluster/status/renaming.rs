//! Gives resources other names in a CIB: in its configuration, its histories and its attributes.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;

use super::{entries, histories, states};
use crate::cluster::refusal::Refusal;
use crate::edit::rename::{self, CannotRename, Names, agents_attributes, rename_pairs};

/// After a refusal, a part of the resources may have their new names.
pub fn rename(cib: &mut Document, names: &Names) -> Result<(), Refusal> {
    for (old, new) in names {
        let refused = |why| match why {
            CannotRename::Unknown => Refusal::UnknownResource(old.clone()),
            why => Refusal::NotRenamed { resource: old.clone(), why: why.to_string() },
        };
        // The order of the renames must not matter.
        if names.contains_key(new) {
            return Err(refused(CannotRename::Taken(new.clone())));
        }
        let all = states(cib).flat_map(|(_, state)| histories(cib, state));
        if all.filter_map(|(name, _)| name.split_once(':')).any(|(name, _)| name == old) {
            return Err(refused(CannotRename::Bound("a clone with numbered instances")));
        }
        rename::rename(cib, old, new).map_err(refused)?;
        for state in Vec::from_iter(states(cib).map(|(_, state)| state)) {
            rename_on_node(cib, state, [old, new]);
        }
    }
    Ok(())
}

fn rename_on_node(cib: &mut Document, state: ElementId, [old, new]: [&str; 2]) {
    let history = |name| histories(cib, state).find(|it| it.0 == name).map(|it| it.1);
    let (renamed, former) = (history(old), history(new));
    // A deleted resource may have had the name.
    let is_former = |e: &ElementId| {
        let failures = cib.attr(*e, "name").and_then(places::failures_of);
        failures.is_some_and(|(resource, _)| resource == new)
    };
    for e in Vec::from_iter(cib.descendants(state).filter(is_former).chain(former)) {
        cib.remove(e);
    }
    if let Some(history) = renamed {
        rename_history(cib, history, [old, new]);
    }
    let of_agent = agents_attributes(cib, [old, new]);
    rename_pairs(cib, state, |name| failure_attribute(name, [old, new]).or_else(|| of_agent(name)));
}

/// Recurring operations end with the old name. The next plan begins them again.
fn rename_history(cib: &mut Document, history: ElementId, [old, new]: [&str; 2]) {
    cib.set_attr(history, "id", new);
    let all = entries(cib, history);
    let all = all.map(|it| (it.element, it.interval_ms() != Some(0) && !it.has_failed()));
    for (entry, has_ended) in Vec::from_iter(all) {
        if has_ended {
            cib.remove(entry);
            continue;
        }
        for key in ["id", "operation_key"] {
            if let Some(end) = cib.attr(entry, key).and_then(|it| it.strip_prefix(old)) {
                let value = format!("{new}{end}");
                cib.set_attr(entry, key, &value);
            }
        }
    }
}

fn failure_attribute(name: &str, [old, new]: [&str; 2]) -> Option<String> {
    let (_, operation) = places::failures_of(name).filter(|(resource, _)| *resource == old)?;
    let end = operation.map(|it| format!("#{it}")).unwrap_or_default();
    Some(format!("{}{new}{end}", name.strip_suffix(&end)?.strip_suffix(old)?))
}
