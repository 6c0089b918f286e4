//! Plain constraints between resources and nodes.
//!
//! One function per kind of constraint. The ids are those that pcs uses. A new constraint replaces
//! one that differs only in its score or kind: both would count.

use std::collections::BTreeSet;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;
use lockstep_engine::schema::id_before_upgrade;

use super::id::as_id;
use super::place::Placed;
use super::section_or_new;

pub mod parts;
#[cfg(test)]
mod tests;

/// Gives a resource a score on a node.
pub fn locate(cib: &mut Document, resource: &str, node: &str, score: &str) -> String {
    let id = format!("location-{resource}-{node}-{score}");
    let attributes = [("rsc", resource), ("node", node), ("score", score)];
    add(cib, "rsc_location", &id, &attributes)
}

/// The same, but replaces the score of an existing plain constraint for that node.
pub fn relocate(cib: &mut Document, resource: &str, node: &str, score: &str) -> String {
    let is = |constraint: ElementId, name, value| cib.attr(constraint, name) == value;
    let plain = all(cib).find(|&constraint| {
        let about = [("rsc", Some(resource)), ("node", Some(node)), ("role", None)];
        about.into_iter().all(|(name, value)| is(constraint, name, value))
    });
    let Some(plain) = plain else {
        return locate(cib, resource, node, score);
    };
    cib.set_attr(plain, "score", score);
    cib.id(plain).unwrap_or_default().to_owned()
}

/// Places a resource on the node of another one or, with a negative score, on a different node.
///
/// With `promoted`, only the promoted instance of the other one counts.
pub fn colocate(
    cib: &mut Document,
    resource: &str,
    with: &str,
    promoted: bool,
    score: &str,
) -> String {
    let id = format!("colocation-{resource}-{with}-{score}");
    let role = promoted.then_some(("with-rsc-role", "Promoted"));
    let attributes = [("rsc", resource), ("with-rsc", with), ("score", score)];
    let attributes: Vec<_> = attributes.into_iter().chain(role).collect();
    add(cib, "rsc_colocation", &id, &attributes)
}

/// Starts a resource before another one, and stops it after that.
///
/// With `promoted`, the second one starts after the first is promoted, and stops before its
/// demotion.
pub fn order(cib: &mut Document, first: &str, then: &str, promoted: bool, kind: &str) -> String {
    let id = format!("order-{first}-{then}-{}", kind.to_ascii_lowercase());
    let actions = [("first-action", "promote"), ("then-action", "start")];
    let actions = actions.into_iter().filter(|_| promoted);
    let attributes = [("first", first), ("then", then), ("kind", kind)];
    let attributes: Vec<_> = attributes.into_iter().chain(actions).collect();
    add(cib, "rsc_order", &id, &attributes)
}

/// What a constraint says about its resources and nodes, apart from its strength.
pub fn subject(cib: &Document, constraint: ElementId) -> BTreeSet<(&str, &str)> {
    let attributes = cib.attrs(constraint);
    attributes.filter(|(name, _)| !["id", "score", "kind"].contains(name)).collect()
}

/// Adds a constraint. Replaces the one with that id, and those with the same subject.
fn add(cib: &mut Document, kind: &str, id: &str, attributes: &[(&str, &str)]) -> String {
    let id = as_id(id);
    let constraints = section_or_new(cib, "constraints");
    let constraint = places::child_with_or_new(cib, constraints, kind, ("id", &id));
    for (name, value) in attributes {
        cib.set_attr(constraint, name, value);
    }
    let new = subject(cib, constraint);
    let is_old = |e: &ElementId| {
        *e != constraint && cib.first_child(*e).is_none() && subject(cib, *e) == new
    };
    let old: Vec<_> = cib.children_named(constraints, kind).filter(is_old).collect();
    old.into_iter().for_each(|old| cib.remove(old));
    id
}

/// The clone or bundle that a resource is, or is a part of.
pub(crate) fn with_instances(cib: &Document, resource: ElementId) -> Option<ElementId> {
    super::with_parents(cib, resource)
        .find(|e| matches!(cib.name(*e), "clone" | "master" | "bundle"))
}

/// The clone or bundle around a resource, if there is one: a constraint applies to all of its instances.
pub fn outermost(cib: &Document, id: &str) -> String {
    let whole = super::resource(cib, id).and_then(|resource| with_instances(cib, resource));
    whole.and_then(|whole| cib.id(whole)).unwrap_or(id).to_owned()
}

/// Whether the engine understands a text as a score.
pub fn is_score(text: &str) -> bool {
    let digits = text.trim_start_matches(['+', '-']);
    // Higher numbers count as INFINITY.
    let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    let is_score = digits == "INFINITY" || is_number;
    is_score && text.len() - digits.len() <= 1
}

/// All constraints of a configuration.
pub fn all(cib: &Document) -> impl Iterator<Item = ElementId> {
    let section = super::section(cib, "constraints").into_iter();
    section.flat_map(|section| cib.children(section))
}

/// Ids of the constraints that name a resource.
pub fn naming(cib: &Document, id: &str) -> Vec<String> {
    const NAMES: [&str; 5] = ["rsc", "with-rsc", "first", "then", "id"];
    let names_it = |constraint: &ElementId| {
        cib.subtree(*constraint).any(|e| {
            let is_reference = cib.name(e) == "resource_ref";
            let mut named = NAMES.iter().filter(|name| is_reference == (**name == "id"));
            named.any(|name| cib.attr(e, name) == Some(id))
        })
    };
    all(cib).filter(names_it).filter_map(|e| cib.id(e).map(str::to_owned)).collect()
}

/// Removes a constraint, or the parts into which an upgrade of the schema has split it. Returns whether there was one.
pub fn remove(cib: &mut Document, id: &str) -> bool {
    let is_meant = |known: &str| known == id || id_before_upgrade(known) == id;
    let found: Vec<_> = all(cib).filter(|e| cib.id(*e).is_some_and(is_meant)).collect();
    found.iter().for_each(|constraint| cib.remove(*constraint));
    !found.is_empty()
}

/// Describes a constraint.
pub fn describe(cib: &Document, constraint: ElementId) -> String {
    let is = |name| cib.attr(constraint, name);
    if let Some(Placed { is_ban, resource, node, until: Some(end) }) = Placed::read(cib, constraint)
    {
        let sign = if is_ban { "-" } else { "" };
        return format!("{resource} on {node}: {sign}INFINITY until {end}");
    }
    let rules = cib.children_named(constraint, "rule").map(|rule| parts::rule(cib, rule));
    let score = Vec::from_iter(is("score").map(str::to_owned).into_iter().chain(rules)).join("; ");
    let score = if score.is_empty() { "0" } else { &score };
    let sets = parts::sets(cib, constraint);
    let resource = is("rsc").or_else(|| is("rsc-pattern")).unwrap_or(&sets);
    let strength = is("kind").or_else(|| is("score")).unwrap_or("Mandatory");
    match (cib.name(constraint), is("with-rsc"), is("node")) {
        ("rsc_location", _, Some(node)) => {
            format!("{resource} on {node}: {score}")
        }
        ("rsc_location", _, None) => format!("{resource}: {score}"),
        ("rsc_colocation", Some(with), _) => {
            let promoted = match is("with-rsc-role") {
                Some("Promoted" | "Master") => "promoted ",
                _ => "",
            };
            format!("{resource} with {promoted}{with}: {score}")
        }
        ("rsc_colocation", None, _) => format!("{sets} together: {score}"),
        ("rsc_ticket", ..) => {
            format!("{resource} needs ticket {}", is("ticket").unwrap_or("?"))
        }
        ("rsc_order", ..) if is("first").is_some() => format!(
            "{}{} before {}: {strength}",
            match is("first-action") {
                Some("promote") => "promoted ",
                _ => "",
            },
            is("first").unwrap_or("?"),
            is("then").unwrap_or("?"),
        ),
        _ => format!("{sets} in this order: {strength}"),
    }
}
