//! Moves resources into groups and out of them.

use lockstep_engine::parse::{Document, ElementId};

use super::create::{CannotCreate, group_or_new};
use super::{delete, parent, resource, section_or_new};

#[cfg(test)]
mod tests;

/// The place of new members in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Position<'p> {
    /// After all others: it starts last.
    Last,
    /// Before this member.
    Before(&'p str),
    /// After this member.
    After(&'p str),
}

/// Why a group cannot be changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CannotGroup {
    /// The group cannot be created, or is something else.
    #[error(transparent)]
    NoGroup(#[from] CannotCreate),
    /// There is no such resource.
    #[error("there is no resource '{0}'; `lockstep resource list` shows all")]
    Unknown(String),
    /// Groups contain only primitives.
    #[error("{0} is a {1}: a group contains only single resources")]
    NotPrimitive(String, String),
    /// A clone or bundle needs its member.
    #[error("{0} is part of {1}, and cannot leave it")]
    Held(String, String),
    /// The resource is not in the group.
    #[error("{0} is not in group {1}")]
    NotInside(String, String),
}

/// Adds resources to a group, which is created if necessary. Returns the ids of what was deleted:
/// groups that became empty, and their constraints.
///
/// # Errors
/// If a resource cannot be in that group.
pub fn add(
    cib: &mut Document,
    group: &str,
    members: &[String],
    position: Position<'_>,
) -> Result<Vec<String>, CannotGroup> {
    // Everything is checked before anything is changed.
    for id in members {
        free_primitive(cib, id)?;
    }
    let resources = section_or_new(cib, "resources");
    let into = group_or_new(cib, resources, group)?;
    let next = next_member(cib, into, members, position)?;
    let mut deleted = Vec::new();
    for id in members {
        let member = free_primitive(cib, id)?;
        let left = parent(cib, member).filter(|left| *left != into);
        match next {
            Some(next) => cib.move_before(member, next),
            None => cib.move_to(member, into),
        }
        deleted.extend(left.into_iter().flat_map(|left| delete_if_empty(cib, left)));
    }
    Ok(deleted)
}

/// Takes resources out of a group. They stay in the configuration. Returns the ids of what was
/// deleted: the group if it became empty, and its constraints.
///
/// # Errors
/// If one of them is not in that group.
pub fn remove(
    cib: &mut Document,
    group: &str,
    members: &[String],
) -> Result<Vec<String>, CannotGroup> {
    let from = resource(cib, group).ok_or_else(|| CannotGroup::Unknown(group.to_owned()))?;
    let resources = section_or_new(cib, "resources");
    for id in members {
        let member = member(cib, from, id)?;
        cib.move_to(member, resources);
    }
    Ok(delete_if_empty(cib, from))
}

/// A primitive that no clone or bundle needs.
fn free_primitive(cib: &Document, id: &str) -> Result<ElementId, CannotGroup> {
    let found = resource(cib, id).ok_or_else(|| CannotGroup::Unknown(id.to_owned()))?;
    if cib.name(found) != "primitive" {
        return Err(CannotGroup::NotPrimitive(id.to_owned(), cib.name(found).to_owned()));
    }
    match parent(cib, found).filter(|around| cib.name(*around) != "group") {
        Some(around) => {
            let around = cib.id(around).unwrap_or_default().to_owned();
            Err(CannotGroup::Held(id.to_owned(), around))
        }
        None => Ok(found),
    }
}

fn member(cib: &Document, group: ElementId, id: &str) -> Result<ElementId, CannotGroup> {
    let found = cib.children_named(group, "primitive").find(|e| cib.id(*e) == Some(id));
    found.ok_or_else(|| {
        let group = cib.id(group).unwrap_or_default().to_owned();
        CannotGroup::NotInside(id.to_owned(), group)
    })
}

/// The member that comes after the new ones; `None` if they are the last.
fn next_member(
    cib: &Document,
    group: ElementId,
    new: &[String],
    position: Position<'_>,
) -> Result<Option<ElementId>, CannotGroup> {
    let is_new = |e: &ElementId| cib.id(*e).is_some_and(|id| new.iter().any(|new| new == id));
    let (beside, skipped) = match position {
        Position::Last => return Ok(None),
        Position::Before(beside) => (beside, 0),
        Position::After(beside) => (beside, 1),
    };
    let beside = member(cib, group, beside)?;
    let members = cib.children_named(group, "primitive");
    let mut rest = members.skip_while(|e| *e != beside).skip(skipped);
    Ok(rest.find(|e| !is_new(e)))
}

fn delete_if_empty(cib: &mut Document, group: ElementId) -> Vec<String> {
    if cib.child(group, "primitive").is_some() {
        return Vec::new();
    }
    let id = cib.id(group).unwrap_or_default().to_owned();
    std::iter::once(id).chain(delete(cib, group)).collect()
}
