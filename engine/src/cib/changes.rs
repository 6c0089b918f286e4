//! Detects what has changed in a CIB since an earlier copy of it.
//!
//! Most events in a cluster change only its status. The planner uses this to find out whether the
//! configuration that it has read is still valid. It compares the elements that were
//! edited.

use std::collections::BTreeSet;

use super::parse::{Document, ElementId, Name, names};
use super::places;

/// Attributes of the root that only count and date changes.
const COUNTERS: [Name; 3] = [names::EPOCH, names::NUM_UPDATES, names::CIB_LAST_WRITTEN];

/// The elements that a status section usually has. Any other element may affect the configuration.
const OBSERVED: [Name; 10] = [
    names::NODE_STATE,
    names::TRANSIENT_ATTRIBUTES,
    names::INSTANCE_ATTRIBUTES,
    names::NVPAIR,
    names::TICKETS,
    names::TICKET_STATE,
    names::LRM,
    names::LRM_RESOURCES,
    names::LRM_RESOURCE,
    names::LRM_RSC_OP,
];

/// The changes in the status section of a document, and in the target roles of its resources.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Changes {
    /// Whether elements with ids were added or removed, apart from operation histories. If so, an
    /// [`super::parse::IdIndex`] is outdated.
    pub(crate) ids: bool,
    /// Operation histories (`lrm_resource`) that were added or changed.
    pub(crate) histories: BTreeSet<ElementId>,
    /// Operation histories that were removed.
    pub(crate) gone: Vec<ElementId>,
    /// Top-level resources in which a target role has changed. What was read from the configuration is outdated for
    /// them.
    pub(crate) retargeted: Vec<ElementId>,
}

/// The changes between two versions of a document; none if anything but target roles has changed in
/// the configuration, or may have. The earlier version must have a [usual status](has_usual_status).
pub(crate) fn since(before: &Document, now: &Document) -> Option<Changes> {
    if !now.is_related_to(before) {
        return None;
    }
    let root = now.root();
    let status = now.child_by(root, names::STATUS);
    let resources = places::section(now, &["configuration", "resources"]);
    let mut retargeted = Vec::new();
    let mut next = Some(root);
    while let Some(e) = next {
        if !now.has_same_place(before, e) {
            return None;
        }
        if now.is_untouched(before, e) {
            next = following(now, e, false);
            continue;
        }
        let is_resource = resources.is_some() && now.parent(e) == resources;
        if is_resource && !is_same_subtree(before, now, e) {
            retargeted.push(differs_in_target_roles(before, now, e).then_some(e)?);
        }
        let is_opaque = is_resource || Some(e) == status;
        let ignored = if e == root { &COUNTERS[..] } else { &[] };
        if !(is_opaque || now.has_same_children(before, e))
            || !now.has_same_attributes(before, e, ignored)
        {
            return None;
        }
        next = following(now, e, !is_opaque);
    }
    let Some(status) = status else {
        return Some(Changes { retargeted, ..Changes::default() });
    };
    let is_kept = |e: &ElementId| now.has_same_place(before, *e) && now.is_untouched(before, *e);
    let kept: BTreeSet<ElementId> = now.children(status).filter(is_kept).collect();
    let edited =
        |document: &Document| document.children(status).filter(|e| !kept.contains(e)).collect();
    let (old, new) = (observed(before, edited(before))?, observed(now, edited(now))?);
    let is_changed = |history: &ElementId| !is_same_history(before, now, *history);
    let gone = if old.histories == new.histories {
        Vec::new()
    } else {
        let there: BTreeSet<_> = new.histories.iter().collect();
        let mut old = old.histories;
        old.retain(|history| !there.contains(history));
        old
    };
    Some(Changes {
        gone,
        retargeted,
        ids: old.with_ids != new.with_ids,
        histories: new.histories.into_iter().filter(is_changed).collect(),
    })
}

fn is_same_subtree(before: &Document, now: &Document, top: ElementId) -> bool {
    now.subtree(top).all(|e| {
        now.has_same_place(before, e)
            && now.has_same_children(before, e)
            && now.has_same_attributes(before, e, &[])
    })
}

/// Whether a resource is the same apart from its target roles.
fn differs_in_target_roles(before: &Document, now: &Document, resource: ElementId) -> bool {
    let rest = |document: &Document| -> Vec<_> {
        let others = document.subtree(resource).filter(|e| !only_sets_target_role(document, *e));
        others.map(|e| (e, document.name_of(e), document.parent(e))).collect()
    };
    let kept = rest(now);
    kept == rest(before) && kept.iter().all(|(e, ..)| now.has_same_attributes(before, *e, &[]))
}

/// Whether an element is a `target-role`, or a set with nothing else.
fn only_sets_target_role(document: &Document, e: ElementId) -> bool {
    let is_plain = |e| document.attr_by(e, names::ID_REF).is_none();
    let is_set = |e| document.is(e, names::META_ATTRIBUTES) && is_plain(e);
    let is_role = |e| {
        document.is(e, names::NVPAIR)
            && document.attr_by(e, names::NAME) == Some("target-role")
            && is_plain(e)
    };
    if is_set(e) {
        document.children(e).all(is_role)
    } else {
        is_role(e) && document.parent(e).is_some_and(is_set)
    }
}

fn is_same_history(before: &Document, now: &Document, history: ElementId) -> bool {
    let is_same = |e| now.has_same_place(before, e) && now.has_same_attributes(before, e, &[]);
    let mut entries = now.children(history);
    if now.is_untouched(before, history) {
        return now.has_same_place(before, history);
    }
    is_same(history) && now.has_same_children(before, history) && entries.all(is_same)
}

/// The changes in the states of nodes, apart from histories.
#[derive(Default)]
pub(crate) struct NodeChanges {
    /// The states whose membership has changed.
    pub(crate) memberships: Vec<ElementId>,
    /// The names of the transient attributes that have changed on other nodes.
    pub(crate) attributes: BTreeSet<String>,
}

/// The changes in the states of nodes; none if states were added, removed or reordered.
pub(crate) fn of_nodes(before: &Document, now: &Document) -> Option<NodeChanges> {
    let known = parts_of_status(now);
    if parts_of_status(before) != known {
        return None;
    }
    let mut changed = NodeChanges::default();
    for state in known.into_iter().filter(|state| !now.is_untouched(before, *state)) {
        if !now.has_same_attributes(before, state, &[]) {
            changed.memberships.push(state);
            continue;
        }
        let (old, new) = (pairs(before, state), pairs(now, state));
        if old == new {
            continue;
        }
        let [old, new] = [old, new].map(BTreeSet::from_iter);
        let different: Vec<_> = old.symmetric_difference(&new).collect();
        if different.is_empty() {
            return None; // the order has changed, or a duplicate
        }
        changed.attributes.extend(different.into_iter().map(|(name, _)| (*name).to_owned()));
    }
    Some(changed)
}

/// Names and values in a section of the status, without operation histories.
pub(crate) fn pairs(document: &Document, section: ElementId) -> Vec<(&str, &str)> {
    let parts = document.children(section);
    let parts = parts.filter(|part| !document.is(*part, names::LRM));
    let pairs = parts.flat_map(|part| document.subtree(part));
    let pairs = pairs.filter(|pair| document.is(*pair, names::NVPAIR));
    let text = |pair, name| document.attr_by(pair, name).unwrap_or_default();
    pairs.map(|pair| (text(pair, names::NAME), text(pair, names::VALUE))).collect()
}

/// The next element in document order; `below`: including the children of `e`.
fn following(document: &Document, e: ElementId, below: bool) -> Option<ElementId> {
    if below && let Some(child) = document.first_child(e) {
        return Some(child);
    }
    let mut above = std::iter::successors(Some(e), |&e| document.parent(e));
    above.find_map(|e| document.next_sibling(e))
}

/// The elements of a status section.
#[derive(Default)]
struct Observed<'d> {
    /// Elements with ids, without operation histories.
    with_ids: Vec<(ElementId, Name, &'d str)>,
    histories: Vec<ElementId>,
}

/// Whether the status section has no elements that may affect the configuration. Advice does, but only [`since`] has
/// to care, when that is edited.
pub(crate) fn has_usual_status(document: &Document) -> bool {
    let mut parts = parts_of_status(document);
    parts.retain(|part| document.name(*part) != places::ADVICE);
    observed(document, parts).is_some()
}

fn parts_of_status(document: &Document) -> Vec<ElementId> {
    let status = document.child_by(document.root(), names::STATUS);
    status.into_iter().flat_map(|status| document.children(status)).collect()
}

/// Collects the elements of these parts of a status section; none if they have unusual ones.
fn observed(document: &Document, mut waiting: Vec<ElementId>) -> Option<Observed<'_>> {
    let mut found = Observed::default();
    while let Some(e) = waiting.pop() {
        let name = document.name_of(e);
        if !OBSERVED.contains(&name) || document.attr_by(e, names::ID_REF).is_some() {
            return None;
        }
        if name == names::LRM_RESOURCE {
            let mut entries = document.children(e);
            let usual = |e| document.is(e, names::LRM_RSC_OP) && document.first_child(e).is_none();
            if !entries.all(usual) {
                return None;
            }
            found.histories.push(e);
            continue;
        }
        let id = document.id(e);
        found.with_ids.extend(id.map(|id| (e, name, id)));
        waiting.extend(document.children(e));
    }
    Some(found)
}
