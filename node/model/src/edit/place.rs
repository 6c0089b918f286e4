//! The constraints behind `move`, `ban` and `clear`.
//!
//! A ban is called `cli-ban-RESOURCE-on-NODE`, a preference `cli-prefer-RESOURCE`. With a lifetime,
//! they contain a rule instead of a score. A resource has at most one preference.

use std::cmp::Ordering;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::{Date, Timestamp};

use super::id::as_id;
use super::{section, section_or_new};

#[cfg(test)]
mod tests;

/// The beginning of the id of a ban that only lasts for the restart of an instance.
pub(super) const RESTART_BAN: &str = "cli-restart-";

/// Where an operator wants a resource to run, or not to run.
#[derive(Clone, Copy, Debug)]
pub struct Placement<'a> {
    pub resource: &'a str,
    /// The preferred or banned node.
    pub node: &'a str,
    /// Whether this concerns only the promoted role.
    pub promoted: bool,
    /// When this expires; `None` if it holds until it is cleared.
    pub until: Option<Date>,
}

/// A constraint that `move` or `ban` has made, as it stands in a CIB.
#[derive(Clone, Copy, Debug)]
pub struct Placed<'c> {
    pub is_ban: bool,
    pub resource: &'c str,
    pub(crate) node: &'c str,
    pub until: Option<&'c str>,
}

impl<'c> Placed<'c> {
    /// `None` for any other element.
    pub fn read(cib: &'c Document, location: ElementId) -> Option<Self> {
        let id = cib.id(location).filter(|_| cib.name(location) == "rsc_location")?;
        let is_ban = id.starts_with("cli-ban-");
        let (resource, node) = (cib.attr(location, "rsc")?, node_of(cib, location)?);
        let placed = Self { is_ban, resource, node, until: end_of(cib, location) };
        (is_ban || id.starts_with("cli-prefer-")).then_some(placed)
    }

    /// The node, and the end if there is one: `n1 until 2026-03-01 12:00:00Z`.
    pub fn place(self) -> String {
        self.until.map_or_else(|| self.node.to_owned(), |end| format!("{} until {end}", self.node))
    }
}

/// The ids of a constraint's elements.
struct Ids {
    location: String,
    rule: String,
    expression: String,
    lifetime: String,
}

impl Ids {
    fn ban(location: String) -> Self {
        Self {
            rule: format!("{location}-rule"),
            expression: format!("{location}-expr"),
            lifetime: format!("{location}-lifetime"),
            location,
        }
    }

    fn prefer(resource: &str) -> Self {
        Self {
            location: format!("cli-prefer-{resource}"),
            rule: format!("cli-prefer-rule-{resource}"),
            expression: format!("cli-prefer-expr-{resource}"),
            lifetime: format!("cli-prefer-lifetime-end-{resource}"),
        }
    }
}

/// Bans a resource from a node. Returns the constraint's id.
pub fn ban(cib: &mut Document, placement: &Placement<'_>) -> String {
    let ids = Ids::ban(as_id(&format!("cli-ban-{}-on-{}", placement.resource, placement.node)));
    add(cib, placement, &ids, "-INFINITY");
    ids.location
}

pub(super) fn restart_ban_id(resource: &str, node: &str) -> String {
    as_id(&format!("{RESTART_BAN}{resource}-on-{node}"))
}

/// Like [`ban`], but beside the operator's own bans.
pub(super) fn ban_for_restart(cib: &mut Document, placement: &Placement<'_>) {
    let ids = Ids::ban(restart_ban_id(placement.resource, placement.node));
    add(cib, placement, &ids, "-INFINITY");
}

/// Prefers a node for a resource, with the highest score. Returns the constraint's id.
pub fn prefer(cib: &mut Document, placement: &Placement<'_>) -> String {
    let ids = Ids::prefer(placement.resource);
    add(cib, placement, &ids, "INFINITY");
    ids.location
}

/// Like [`prefer`], after removing constraints that say otherwise.
pub fn move_to(cib: &mut Document, placement: &Placement<'_>) -> String {
    clear(cib, placement.resource, Some(placement.node));
    prefer(cib, placement)
}

/// Removes the preference of a resource that has to follow another one to a node, and its ban from that node.
pub(crate) fn make_way(cib: &mut Document, member: &str, node: &str) {
    let (found, preference) = (made_by_commands(cib, member), Ids::prefer(member).location);
    remove(cib, found, |cib, e| cib.id(e) == Some(&preference) || is_about(cib, e, node));
}

fn add(cib: &mut Document, placement: &Placement<'_>, ids: &Ids, score: &str) {
    let constraints = section_or_new(cib, "constraints");
    let old: Vec<_> =
        locations(cib).filter(|e| cib.id(*e) == Some(ids.location.as_str())).collect();
    for old in old {
        cib.remove(old);
    }
    let role = if placement.promoted { "Promoted" } else { "Started" };
    let location = cib.append(constraints, "rsc_location");
    let attributes = [("id", ids.location.as_str()), ("rsc", placement.resource), ("role", role)];
    set_all(cib, location, &attributes);
    let Some(until) = &placement.until else {
        set_all(cib, location, &[("node", placement.node), ("score", score)]);
        return;
    };
    let rule = cib.append(location, "rule");
    let attributes = [("id", ids.rule.as_str()), ("score", score), ("boolean-op", "and")];
    set_all(cib, rule, &attributes);
    let expression = cib.append(rule, "expression");
    let attributes = [
        ("id", ids.expression.as_str()),
        ("attribute", "#uname"),
        ("operation", "eq"),
        ("value", placement.node),
        ("type", "string"),
    ];
    set_all(cib, expression, &attributes);
    let lifetime = cib.append(rule, "date_expression");
    let end = until.to_string();
    let attributes = [("id", ids.lifetime.as_str()), ("operation", "lt"), ("end", end.as_str())];
    set_all(cib, lifetime, &attributes);
}

fn set_all(cib: &mut Document, e: ElementId, attributes: &[(&str, &str)]) {
    for (name, value) in attributes {
        cib.set_attr(e, name, value);
    }
}

fn locations(cib: &Document) -> impl Iterator<Item = ElementId> {
    let constraints = section(cib, "constraints");
    let all = constraints.into_iter().flat_map(|e| cib.descendants(e).collect::<Vec<_>>());
    all.filter(|e| cib.name(*e) == "rsc_location")
}

/// The node that one of these constraints names.
fn node_of(cib: &Document, location: ElementId) -> Option<&str> {
    cib.attr(location, "node").or_else(|| {
        let rule = cib.child(location, "rule")?;
        let mut expressions = cib.children_named(rule, "expression");
        let about = expressions.find(|e| cib.attr(*e, "attribute") == Some("#uname"))?;
        cib.attr(about, "value")
    })
}

fn is_about(cib: &Document, location: ElementId, node: &str) -> bool {
    node_of(cib, location).is_some_and(|named| named.eq_ignore_ascii_case(node))
}

/// The bans and preferences of a resource made by `move` and `ban`.
fn made_by_commands(cib: &Document, resource: &str) -> Vec<ElementId> {
    let is_ours = |e: &ElementId| {
        let id = cib.id(*e).unwrap_or_default();
        cib.attr(*e, "rsc") == Some(resource)
            && (id == format!("cli-prefer-{resource}")
                || id.starts_with(&format!("cli-ban-{resource}-on-")))
    };
    locations(cib).filter(is_ours).collect()
}

/// Removes the bans of a resource from a node and its preference for that node, or all of them if
/// no node is given. A move always removes the preference. Returns the ids.
pub fn clear(cib: &mut Document, resource: &str, node: Option<&str>) -> Vec<String> {
    let found = made_by_commands(cib, resource);
    remove(cib, found, |cib, e| node.is_none_or(|node| is_about(cib, e, node)))
}

/// Removes expired constraints. Returns the ids.
pub fn clear_expired(
    cib: &mut Document,
    resource: Option<&str>,
    node: Option<&str>,
    now: Timestamp,
) -> Vec<String> {
    let is_ours = |e: &ElementId| {
        let id = cib.id(*e).unwrap_or_default();
        let made = id.starts_with("cli-ban-") || id.starts_with("cli-prefer-");
        made && resource.is_none_or(|resource| cib.attr(*e, "rsc") == Some(resource))
    };
    let found = locations(cib).filter(is_ours).collect();
    remove(cib, found, |cib, e| {
        node.is_none_or(|node| is_about(cib, e, node)) && is_over(cib, e, now)
    })
}

fn end_of(cib: &Document, location: ElementId) -> Option<&str> {
    let rule = cib.child(location, "rule")?;
    cib.attr(cib.child(rule, "date_expression")?, "end")
}

fn is_over(cib: &Document, location: ElementId, now: Timestamp) -> bool {
    let end = end_of(cib, location).and_then(|text| Date::parse(text, now).ok());
    end.is_some_and(|end| Date::new(now).compare(&end) == Ordering::Greater)
}

fn remove(
    cib: &mut Document,
    from: Vec<ElementId>,
    wanted: impl Fn(&Document, ElementId) -> bool,
) -> Vec<String> {
    let found: Vec<_> = from.into_iter().filter(|e| wanted(cib, *e)).collect();
    let ids = found.iter().filter_map(|e| cib.id(*e).map(str::to_owned));
    let ids = ids.collect();
    for e in found {
        cib.remove(e);
    }
    ids
}
