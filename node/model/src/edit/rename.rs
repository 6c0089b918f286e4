//! Gives resources other names in a configuration, with everything that refers to them.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::text::listed;
use lockstep_engine::constraint::matches_pattern;
use lockstep_engine::parse::{Document, ElementId, is_attribute_name};

use super::difference::DRBD_CONSTRAINT;
use super::id::new_id;
use super::nvpairs::Pairs;
use super::{hold, meta, resource, section, update, with_parents};
use crate::command_line::CommandLine;
use crate::known_agents::{self, Fact};
use crate::orders::SECRET;

/// The new names of resources, by their old ones.
pub type Names = BTreeMap<String, String>;

/// How the ids of moves and bans begin. The name of their resource follows.
const MOVES: [&str; 5] =
    ["cli-prefer-rule-", "cli-prefer-expr-", "cli-prefer-lifetime-end-", "cli-prefer-", "cli-ban-"];

/// Why a resource cannot get a name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CannotRename {
    #[error("there is no such resource")]
    Unknown,
    #[error(
        "'{0}' is not a valid name: begin with a letter, and use letters, digits, '-', '_' and '.'"
    )]
    BadName(String),
    #[error("the configuration already has the name '{0}'")]
    Taken(String),
    #[error("{0} depends on its name. Delete it, and create it under the new one")]
    Bound(&'static str),
    #[error("it is being restarted or deleted")]
    Held,
}

/// Renames one resource. A refusal changes nothing.
pub fn rename(cib: &mut Document, old: &str, new: &str) -> Result<(), CannotRename> {
    let renamed = check(cib, old, new)?;
    cib.set_attr(renamed, "id", new);
    let of_agent = agents_attributes(cib, [old, new]);
    for e in Vec::from_iter(configured(cib)) {
        let changes = cib.attrs(e).filter_map(|(name, value)| {
            let changed = match (cib.name(e), name) {
                ("expression", "attribute") => of_agent(value),
                _ => reference(cib, e, (name, value), [old, new]),
            };
            Some((name.to_owned(), changed?))
        });
        for (name, value) in Vec::from_iter(changes) {
            cib.set_attr(e, &name, &value);
        }
    }
    for part in ["crm_config", "nodes"].map(|name| section(cib, name)).into_iter().flatten() {
        rename_pairs(cib, part, &of_agent);
    }
    Ok(())
}

/// The clone of a primitive, with its new name, if the clone is named after the primitive.
pub fn of_clone(cib: &Document, old: &str, new: &str) -> Option<(String, String)> {
    let clone = cib.id(super::parent(cib, resource(cib, old)?)?)?;
    let end = clone.strip_prefix(old).filter(|end| *end == "-clone")?;
    Some((clone.to_owned(), format!("{new}{end}")))
}

/// A location constraint whose pattern matches only one of the two names. Patterns do not apply to parts of a resource.
pub fn divided_by_pattern<'c>(cib: &'c Document, old: &str, new: &str) -> Option<&'c str> {
    resource(cib, old).filter(|e| super::parent(cib, *e).is_none())?;
    let mut locations = cib.children_named(section(cib, "constraints")?, "rsc_location");
    let divides = |it: &str| matches_pattern(it, old) != matches_pattern(it, new);
    cib.id(locations.find(|e| cib.attr(*e, "rsc-pattern").is_some_and(divides))?)
}

/// Why the agent of a primitive needs the present name, although it may find the service under another one.
pub(crate) fn agents_objection(cib: &Document, id: &str, is_running: bool) -> Option<String> {
    let primitive = resource(cib, id)?;
    let kind = update::agent(cib, primitive).filter(|agent| agent.class == "ocf")?.kind;
    let holders = || with_parents(cib, primitive).chain(update::template(cib, primitive));
    let given = BTreeSet::from_iter(holders().flat_map(|e| update::given(cib, e)));
    let value_of = |name: &str| holders().find_map(|e| Pairs::parameters(e).get(cib, name));
    known_agents::facts_with(&kind, value_of).find_map(|fact| match fact {
        Fact::NamesData(names) => {
            let unset = names.iter().filter(|name| !given.contains(**name));
            let unset = Vec::from_iter(unset.map(|name| (*name).to_owned()));
            (!unset.is_empty()).then(|| {
                format!(
                    "{kind} derives {} from the name, so its data would get another identity. First set the values that \
                     are in use",
                    listed(&unset)
                )
            })
        }
        Fact::StateUnderName if is_running => {
            let disable = CommandLine::new("lockstep resource disable").arg(id).arg("--wait");
            Some(format!("{kind} needs the name while the service runs. Stop it first: {disable}"))
        }
        _ => None,
    })
}

/// Returns the new names of the attributes and options in which the agent of a renamed resource keeps its state.
pub(crate) fn agents_attributes<'n>(
    cib: &Document,
    [old, new]: [&'n str; 2],
) -> impl Fn(&str) -> Option<String> + use<'n> {
    let facts = update::agent_of(cib, new).map(|agent| known_agents::facts(&agent.kind));
    let own = facts.into_iter().flatten().flat_map(|fact| match fact {
        Fact::Attributes(ends) => *ends,
        _ => &[],
    });
    let ends = Vec::from_iter(own.copied().chain(known_agents::replication_suffixes()));
    move |name| {
        if name.strip_prefix("master-") == Some(old) {
            return Some(format!("master-{new}"));
        }
        Some(format!("{new}{}", name.strip_prefix(old).filter(|end| ends.contains(end))?))
    }
}

/// Gives the pairs below an element their new names. They replace siblings that have these names already.
pub(crate) fn rename_pairs(
    cib: &mut Document,
    top: ElementId,
    new_name: impl Fn(&str) -> Option<String>,
) {
    let pairs = cib.descendants(top).filter(|e| cib.name(*e) == "nvpair");
    let pairs = pairs.filter_map(|e| Some((e, cib.parent(e)?, new_name(cib.attr(e, "name")?)?)));
    for (pair, set, name) in Vec::from_iter(pairs) {
        let namesakes = cib.children(set).filter(|e| cib.attr(*e, "name") == Some(&name));
        Vec::from_iter(namesakes).into_iter().for_each(|e| cib.remove(e));
        cib.set_attr(pair, "name", &name);
        if let Some(id) = cib.id(pair).and(cib.id(set)).map(|set| format!("{set}-{name}")) {
            let id = new_id(cib, &id);
            cib.set_attr(pair, "id", &id);
        }
    }
}

fn configured(cib: &Document) -> impl Iterator<Item = ElementId> {
    cib.child(cib.root(), "configuration").into_iter().flat_map(|e| cib.descendants(e))
}

fn check(cib: &Document, old: &str, new: &str) -> Result<ElementId, CannotRename> {
    let renamed = resource(cib, old).ok_or(CannotRename::Unknown)?;
    // A colon would make it the instance of a clone.
    if !is_attribute_name(new) || new.contains(':') {
        return Err(CannotRename::BadName(new.to_owned()));
    }
    if configured(cib).any(|e| cib.id(e) == Some(new)) {
        return Err(CannotRename::Taken(new.to_owned()));
    }
    let around = || with_parents(cib, renamed);
    let is_held = |e| {
        let held = hold::read(cib, e).and_then(|(_, id)| resource(cib, id));
        held.is_some_and(|held| around().any(|e| e == held))
    };
    if configured(cib).any(is_held) {
        return Err(CannotRename::Held);
    }
    let is_primitive = cib.name(renamed) == "primitive";
    let is_connection = update::agent(cib, renamed).is_some_and(|agent| agent.kind == "remote");
    let mut holders = around().chain(update::template(cib, renamed));
    let bound = if around().any(|e| cib.name(e) == "bundle") {
        "a bundle"
    } else if update::is_fence_device(cib, renamed) {
        "a fence device"
    } else if is_connection || meta::get(cib, renamed, "remote-node").is_some() {
        "a remote node or guest"
    } else if is_primitive && holders.any(|e| has_secret(cib, e)) {
        "a resource with secrets of cibsecret"
    } else {
        return Ok(renamed);
    };
    Err(CannotRename::Bound(bound))
}

/// Each machine keeps the secrets in a folder with the name of their resource.
fn has_secret(cib: &Document, holder: ElementId) -> bool {
    let sets = cib.children_named(holder, "instance_attributes");
    sets.flat_map(|set| cib.children(set)).any(|pair| cib.attr(pair, "value") == Some(SECRET))
}

/// The new value of an attribute that refers to the resource.
fn reference(
    cib: &Document,
    e: ElementId,
    (name, value): (&str, &str),
    [old, new]: [&str; 2],
) -> Option<String> {
    let is_container = || {
        cib.attr(e, "name") == Some("container")
            && cib.parent(e).is_some_and(|set| cib.name(set) == "meta_attributes")
    };
    let whole = || (value == old).then(|| new.to_owned());
    match (cib.name(e), name) {
        (_, "rsc" | "with-rsc" | "first" | "then" | "reference") => whole(),
        ("resource_ref" | "obj_ref", "id") => whole(),
        ("nvpair", "value") if is_container() => whole(),
        // A permission that denies has to go on doing so.
        (_, "xpath") => Some(['"', '\''].into_iter().fold(value.to_owned(), |path, quote| {
            path.replace(&format!("{quote}{old}{quote}"), &format!("{quote}{new}{quote}"))
        })),
        (_, "id") => {
            let mut around = std::iter::successors(Some(e), |e| cib.parent(*e));
            let location = around.find(|e| cib.name(*e) == "rsc_location")?;
            // The location itself comes before its rule.
            cib.attr(location, "rsc").filter(|rsc| [old, new].contains(rsc))?;
            Some(new_id(cib, &id_in_location(value, [old, new])?))
        }
        _ => None,
    }
}

/// `resource clear` and DRBD's handlers find their constraints by ids that contain the name.
fn id_in_location(id: &str, [old, new]: [&str; 2]) -> Option<String> {
    if id.starts_with(DRBD_CONSTRAINT) {
        return Some(format!("{}{new}", id.strip_suffix(old)?));
    }
    MOVES.iter().find_map(|begin| {
        let end = id.strip_prefix(begin)?.strip_prefix(old)?;
        Some(format!("{begin}{new}{end}"))
    })
}
