//! Edits configurations for operators' commands.
//!
//! Edits are functions of a document. Callers apply the result to the cluster on the
//! condition that the configuration has not changed in the meantime. Ids and attributes are those
//! that Pacemaker 3.0's tools write, so that either program can undo the other's changes.

pub mod constrain;
pub mod create;
pub mod defaults;
pub mod difference;
pub mod foundations;
pub mod group;
pub mod hold;
pub mod id;
pub mod keep;
pub mod meta;
pub mod nvpairs;
pub mod object;
pub mod older;
pub mod operation;
pub mod option;
pub mod place;
pub mod protection;
pub mod rename;
pub mod runtime;
pub mod sum;
pub mod twins;
pub mod update;
pub mod utilization;

use std::collections::BTreeSet;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;

pub use nvpairs::{add_pair, new_set};

/// Names of elements that are resources.
const RESOURCES: [&str; 5] = ["primitive", "group", "clone", "master", "bundle"];

/// A section of the configuration, for example `resources`.
pub fn section(cib: &Document, name: &str) -> Option<ElementId> {
    places::section(cib, &["configuration", name])
}

/// A section of the configuration, created if necessary.
fn section_or_new(cib: &mut Document, name: &str) -> ElementId {
    places::section_or_new(cib, &["configuration", name])
}

/// Whether an element is a resource.
pub fn is_resource(cib: &Document, e: ElementId) -> bool {
    RESOURCES.contains(&cib.name(e))
}

/// The element of a configured resource.
pub fn resource(cib: &Document, id: &str) -> Option<ElementId> {
    resource_below(cib, section(cib, "resources")?, id)
}

/// Does not look into primitives, which have most of the elements.
fn resource_below(cib: &Document, parent: ElementId, id: &str) -> Option<ElementId> {
    cib.children(parent).find_map(|e| {
        if cib.id(e) == Some(id) && is_resource(cib, e) {
            return Some(e);
        }
        (cib.name(e) != "primitive").then(|| resource_below(cib, e, id))?
    })
}

/// The group, clone or bundle that contains a resource.
pub fn parent(cib: &Document, resource: ElementId) -> Option<ElementId> {
    cib.parent(resource).filter(|e| is_resource(cib, *e))
}

/// A resource, and the groups, clones and bundles around it, from the inside out.
pub fn with_parents(
    cib: &Document,
    resource: ElementId,
) -> impl Iterator<Item = ElementId> + Clone {
    std::iter::successors(Some(resource), |e| parent(cib, *e))
}

/// Removes a resource, with the constraints and list entries that name it, and its group or clone
/// if that becomes empty. Returns the ids of everything else that was removed.
pub fn delete(cib: &mut Document, resource: ElementId) -> Vec<String> {
    let mut outermost = resource;
    while let Some(above) = parent(cib, outermost) {
        let mut inside = cib.children(above).filter(|e| is_resource(cib, *e));
        if inside.any(|e| e != outermost) {
            break;
        }
        outermost = above;
    }
    let gone: BTreeSet<String> = cib
        .subtree(outermost)
        .filter(|e| is_resource(cib, *e))
        .filter_map(|e| cib.id(e).map(str::to_owned))
        .collect();
    let name = cib.id(resource).unwrap_or_default().to_owned();
    cib.remove(outermost);
    let is_about = |e: ElementId| {
        let attributes = ["rsc", "with-rsc", "first", "then"];
        let mut named = attributes.iter().filter_map(|name| cib.attr(e, name));
        named.any(|id| gone.contains(id))
    };
    let constraints: Vec<_> = constrain::all(cib).filter(|e| is_about(*e)).collect();
    let ids = constraints.iter().filter_map(|e| cib.id(*e));
    let mut told: Vec<String> = ids.map(str::to_owned).collect();
    for constraint in constraints {
        cib.remove(constraint);
    }
    remove_references(cib, &gone);
    told.extend(gone.into_iter().filter(|id| *id != name));
    told
}

/// Removes resources from sets of constraints, tags and the like. Lists that become empty are
/// removed, too.
fn remove_references(cib: &mut Document, gone: &BTreeSet<String>) {
    let lists = ["constraints", "tags"].into_iter();
    let lists: Vec<_> = lists.filter_map(|name| section(cib, name)).collect();
    let references = lists.into_iter().flat_map(|list| cib.descendants(list));
    let references: Vec<_> = references
        .filter(|e| ["resource_ref", "obj_ref"].contains(&cib.name(*e)))
        .filter(|e| cib.id(*e).is_some_and(|id| gone.contains(id)))
        .collect();
    for reference in references {
        let mut above = cib.parent(reference);
        cib.remove(reference);
        while let Some(list) = above.filter(|list| cib.first_child(*list).is_none()) {
            above = cib.parent(list).filter(|e| !["constraints", "tags"].contains(&cib.name(*e)));
            cib.remove(list);
        }
    }
}

/// Ids of the primitives in a resource; a primitive's own id.
pub fn primitives(cib: &Document, resource: ElementId) -> BTreeSet<&str> {
    let all = cib.subtree(resource);
    let primitives = all.filter(|e| cib.name(*e) == "primitive");
    primitives.filter_map(|e| cib.id(e)).collect()
}

/// Whether instances of a resource can be promoted.
pub fn is_promotable(cib: &Document, resource: ElementId) -> bool {
    let outermost = with_parents(cib, resource).last();
    let outermost = outermost.unwrap_or(resource);
    cib.name(outermost) == "master"
        || meta::get(cib, outermost, "promotable").is_some_and(is_true)
        || (cib.name(outermost) == "bundle"
            && cib.children(outermost).any(|e| {
                let replicas = |name| cib.attr(e, name).is_some_and(|text| text != "0");
                replicas("promoted-max") || replicas("masters")
            }))
}

/// Whether two elements have the same content. The order of attributes does not matter.
pub fn is_same(one: (&Document, ElementId), other: (&Document, ElementId)) -> bool {
    let [one, other] = [one, other].map(|(cib, top)| {
        cib.subtree_nodes(top)
            .map(move |e| (cib.name(e), BTreeSet::from_iter(cib.attrs(e)), cib.nodes(e).count()))
    });
    one.eq(other)
}

/// Whether a boolean value of the CIB is true.
pub fn is_true(text: &str) -> bool {
    lockstep_engine::value::boolean(text) == Some(true)
}
