//! Holds: settings that keep a resource stopped during its restart, or before its deletion.
//!
//! A hold stands beside the operator's own `target-role`, so its release restores nothing. Its id tells the history and
//! `config revert` that it is not an operator's setting.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::Date;

use super::id::new_id;
use super::place::{self, Placement, RESTART_BAN};
use super::{add_pair, constrain, is_resource, meta, new_set, nvpairs, section};

const OPTIONS: &str = "meta_attributes";
const ROLE: &str = "target-role";

/// The reason for a hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    Restart,
    Deletion,
}

impl Purpose {
    const ALL: [Self; 2] = [Self::Restart, Self::Deletion];

    /// The part of a hold's id that follows the resource's id.
    fn mark(self) -> &'static str {
        match self {
            Self::Restart => "-restart",
            Self::Deletion => "-before-deletion",
        }
    }
}

/// Stops a resource, with those of its members whose own `target-role` would keep them running.
pub(crate) fn hold(cib: &mut Document, resource: ElementId, purpose: Purpose, until: Option<Date>) {
    release(cib, resource);
    let members = cib.descendants(resource).filter(|e| is_resource(cib, *e));
    let members: Vec<_> = members.filter(|e| meta::get(cib, *e, ROLE).is_some()).collect();
    for held in [resource].into_iter().chain(members) {
        add_set(cib, held, purpose, until);
    }
}

fn add_set(cib: &mut Document, resource: ElementId, purpose: Purpose, until: Option<Date>) {
    let id = new_id(cib, &format!("{}{}", cib.id(resource).unwrap_or_default(), purpose.mark()));
    let has_scores = cib.children_named(resource, OPTIONS).any(|e| cib.attr(e, "score").is_some());
    // Of the sets with the highest score, the last one counts. ACLs that allow a role may not allow a score.
    let set = new_set(cib, resource, OPTIONS);
    cib.set_attr(set, "id", &id);
    if has_scores {
        cib.set_attr(set, "score", "INFINITY");
    }
    if let Some(until) = until {
        let rule = cib.append(set, "rule");
        cib.set_attr(rule, "id", &format!("{id}-rule"));
        cib.set_attr(rule, "score", "INFINITY");
        let lifetime = cib.append(rule, "date_expression");
        cib.set_attr(lifetime, "id", &format!("{id}-lifetime"));
        cib.set_attr(lifetime, "operation", "lt");
        cib.set_attr(lifetime, "end", &until.to_string());
    }
    add_pair(cib, set, &format!("{id}-{ROLE}"), ROLE, "Stopped");
}

/// Stops the instance of a clone or bundle on one node, for a restart.
pub(crate) fn hold_instance(cib: &mut Document, resource: &str, node: &str, until: Option<Date>) {
    place::ban_for_restart(cib, &Placement { resource, node, promoted: false, until });
}

pub(crate) fn release_instance(cib: &mut Document, resource: &str, node: &str) {
    constrain::remove(cib, &place::restart_ban_id(resource, node));
}

/// Whether a resource has a hold of its own.
pub(crate) fn has_hold(cib: &Document, resource: ElementId) -> bool {
    cib.children(resource).any(|e| read(cib, e).is_some())
}

/// The holds of a resource, of its members, and of its instances.
pub(crate) fn holds_of(cib: &Document, resource: ElementId) -> Vec<ElementId> {
    let whole = constrain::with_instances(cib, resource).and_then(|whole| cib.id(whole));
    let bans = constrain::all(cib).filter(|e| whole.is_some() && cib.attr(*e, "rsc") == whole);
    cib.descendants(resource).chain(bans).filter(|e| read(cib, *e).is_some()).collect()
}

/// Removes the holds of a resource, of its members, and of its instances.
pub(crate) fn release(cib: &mut Document, resource: ElementId) {
    for hold in holds_of(cib, resource) {
        // An option that was set during the hold may have been added to its set.
        match nvpairs::find(cib, hold, ROLE) {
            Some(role) if nvpairs::in_set(cib, hold).count() > 1 => cib.remove(role),
            _ => cib.remove(hold),
        }
    }
}

/// Gives up the deletion of a resource. A command that is killed between its two steps leaves that hold behind.
pub fn release_before_deletion(cib: &mut Document, resource: ElementId) {
    let is_held = |e| read(cib, e).is_some_and(|(purpose, _)| purpose == Purpose::Deletion);
    if cib.children(resource).any(is_held) {
        release(cib, resource);
    }
}

/// Removes all holds. A copy of the configuration outlives the operations that they belong to.
pub fn release_all(cib: &mut Document) {
    let all = section(cib, "resources").into_iter().flat_map(|all| cib.children(all));
    for resource in Vec::from_iter(all) {
        release(cib, resource);
    }
}

/// The purpose of a hold, and the id of its resource. `None` for any other element.
pub(crate) fn read(cib: &Document, e: ElementId) -> Option<(Purpose, &str)> {
    let id = cib.id(e)?;
    match cib.name(e) {
        "rsc_location" if id.starts_with(RESTART_BAN) => {
            Some((Purpose::Restart, cib.attr(e, "rsc")?))
        }
        OPTIONS => {
            let resource = cib.id(cib.parent(e)?)?;
            let rest = id.strip_prefix(resource)?;
            let purpose = Purpose::ALL.into_iter().find(|one| rest.starts_with(one.mark()))?;
            let role = cib.id(nvpairs::find(cib, e, ROLE)?)?;
            (role == format!("{id}-{ROLE}")).then_some((purpose, resource))
        }
        // Earlier releases marked the resource's own option before a deletion.
        "nvpair" if id.ends_with(Purpose::Deletion.mark()) => {
            Some((Purpose::Deletion, cib.id(cib.parent(cib.parent(e)?)?)?))
        }
        _ => None,
    }
}

/// Whether an element is a hold, or its option.
pub fn is_part_of_hold(cib: &Document, e: ElementId) -> bool {
    let is_role = cib.name(e) == "nvpair" && cib.attr(e, "name") == Some(ROLE);
    let set = cib.parent(e).filter(|_| is_role);
    [e].into_iter().chain(set).any(|e| read(cib, e).is_some())
}

/// Whether XML may contain a hold. This is much quicker than parsing it.
pub(crate) fn may_be_in(xml: &str) -> bool {
    Purpose::ALL.iter().any(|purpose| xml.contains(purpose.mark()))
}
