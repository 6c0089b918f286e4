//! Creates, modifies, replaces and deletes elements of a CIB, like `cibadmin`.
//!
//! Each function takes an object, which is an element with its content, and a scope: the section
//! that contains the object, or the whole CIB. If the object is a whole `<cib>`, its section of
//! that name is used.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places::child_or_new;

use super::section_or_new;
use super::sum::expand;

#[cfg(test)]
mod tests;

/// Why a CIB was left unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotDone {
    /// An element with that name and id exists.
    #[error("File exists")]
    Exists,
    /// There is no element with that name and id.
    #[error("No such device or address")]
    Missing,
}

/// The section that a scope names; without a scope, the whole CIB.
pub fn find(cib: &Document, scope: Option<&str>) -> Option<ElementId> {
    let root = cib.root();
    match scope {
        None | Some("all" | "cib") => Some(root),
        Some(name @ ("configuration" | "status")) => cib.child(root, name),
        Some(name) => cib.child(cib.child(root, "configuration")?, name),
    }
}

fn find_or_new(cib: &mut Document, scope: Option<&str>) -> ElementId {
    let root = cib.root();
    match scope {
        None | Some("all" | "cib") => root,
        Some(name @ ("configuration" | "status")) => child_or_new(cib, root, name),
        Some(name) => section_or_new(cib, name),
    }
}

/// The given object.
fn given(object: &Document, scope: Option<&str>) -> Result<ElementId, NotDone> {
    match object.name(object.root()) {
        "cib" => find(object, scope).ok_or(NotDone::Missing),
        _ => Ok(object.root()),
    }
}

/// Adds an object, or the content of a section.
///
/// # Errors
/// If an element with that name and id exists.
pub fn create(cib: &mut Document, scope: Option<&str>, object: &Document) -> Result<(), NotDone> {
    let new = given(object, scope)?;
    if object.name(new) == "cib" {
        return modify(cib, scope, object, false);
    }
    let within = find_or_new(cib, scope);
    let all: Vec<ElementId> =
        if scope == Some(object.name(new)) { object.children(new).collect() } else { vec![new] };
    for new in all {
        if counterpart(cib, within, object, new).is_some() {
            return Err(NotDone::Exists);
        }
        cib.copy_from(object, new, within);
    }
    Ok(())
}

/// Merges an object's attributes and content into the element with that name and id.
///
/// # Errors
/// If there is no such element and `may_create` is not set.
pub fn modify(
    cib: &mut Document,
    scope: Option<&str>,
    object: &Document,
    may_create: bool,
) -> Result<(), NotDone> {
    let new = given(object, scope)?;
    let within = find_or_new(cib, scope);
    let same = |e: &ElementId| {
        cib.name(*e) == object.name(new) && (*e == cib.root() || cib.id(*e) == object.id(new))
    };
    match cib.subtree(within).find(same) {
        Some(found) => merge(cib, found, object, new),
        None if may_create => {
            cib.copy_from(object, new, within);
        }
        None => return Err(NotDone::Missing),
    }
    Ok(())
}

/// Replaces the element with the object's name and, if it has one, its id.
///
/// # Errors
/// If there is no such element.
pub fn replace(cib: &mut Document, scope: Option<&str>, object: &Document) -> Result<(), NotDone> {
    let new = given(object, scope)?;
    let name = object.name(new);
    if name == "cib" {
        *cib = object.clone();
        let root = cib.root();
        child_or_new(cib, root, "status");
        return Ok(());
    }
    let is_scope = scope == Some(name);
    let within = if is_scope {
        // Empty sections may be missing.
        return replace_at(cib, scope, object, new);
    } else {
        find(cib, scope).ok_or(NotDone::Missing)?
    };
    let id = object.id(new);
    let found = cib
        .descendants(within)
        .find(|e| cib.name(*e) == name && (id.is_none() || cib.id(*e) == id));
    exchange(cib, found.ok_or(NotDone::Missing)?, object, new);
    Ok(())
}

fn replace_at(
    cib: &mut Document,
    scope: Option<&str>,
    object: &Document,
    new: ElementId,
) -> Result<(), NotDone> {
    let old = find_or_new(cib, scope);
    exchange(cib, old, object, new);
    Ok(())
}

/// Replaces an element by one of another document.
pub fn exchange(cib: &mut Document, old: ElementId, object: &Document, new: ElementId) {
    let Some(parent) = cib.parent(old) else {
        return;
    };
    let copy = cib.copy_from(object, new, parent);
    cib.move_before(copy, old);
    cib.remove(old);
}

/// Deletes the first element that matches the object's name and all of its attributes; for a
/// section, one for each element in it. It is not an error if there is none.
///
/// # Errors
/// If the object is a whole CIB that lacks the section.
pub fn delete(cib: &mut Document, scope: Option<&str>, object: &Document) -> Result<(), NotDone> {
    let wanted = given(object, scope)?;
    let all: Vec<ElementId> = if scope == Some(object.name(wanted)) {
        object.children(wanted).collect()
    } else {
        vec![wanted]
    };
    for wanted in all {
        let Some(within) = find(cib, scope) else {
            return Ok(());
        };
        let same = |e: &ElementId| {
            let mut attributes = object.attrs(wanted);
            cib.name(*e) == object.name(wanted)
                && attributes.all(|(name, value)| cib.attr(*e, name) == Some(value))
        };
        let found = cib.descendants(within).find(same);
        if let Some(found) = found {
            cib.remove(found);
        }
    }
    Ok(())
}

/// Merges an object's attributes and content. Increments (`epoch="epoch++"`) apply to the old
/// values.
pub fn merge(cib: &mut Document, into: ElementId, object: &Document, from: ElementId) {
    let mut open = vec![(into, from)];
    while let Some((into, from)) = open.pop() {
        for (name, value) in object.attrs(from) {
            let value = match cib.attr(into, name) {
                present @ Some(_) => expand(present, name, value),
                None => value.to_owned(),
            };
            cib.set_attr(into, name, &value);
        }
        for child in object.children(from) {
            match counterpart(cib, into, object, child) {
                Some(found) => open.push((found, child)),
                None => {
                    cib.copy_from(object, child, into);
                }
            }
        }
    }
}

/// The child with the same name and, if it has one, the same id as an element of another document.
fn counterpart(
    cib: &Document,
    parent: ElementId,
    object: &Document,
    of: ElementId,
) -> Option<ElementId> {
    let id = object.id(of);
    let mut all = cib.children_named(parent, object.name(of));
    all.find(|e| id.is_none() || cib.id(*e) == id)
}
