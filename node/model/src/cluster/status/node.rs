//! The state of a node (`node_state`): whether it is a member, and whether it should be.
//!
//! The format is that of Pacemaker since feature set 3.18: `in_ccm` and `crmd` contain the time
//! since which a node has been a member (0: it is not), `join` whether it takes part, and
//! `expected` whether it should. For remote nodes and guests, `in_ccm` says whether their
//! connection is started.

use lockstep_engine::parse::{Document, ElementId, names};
use lockstep_engine::places::{self, forget_life, remove_children};

use super::node_id;
use crate::edit::nvpairs;

/// The attribute of a node that has left in order, and has not joined since. The engine reads it, too.
const LEFT_IN_ORDER: &str = "lockstep-left-in-order";
/// The attribute of a remote node's state which says that its connection was deleted, and has not been stopped yet.
const DELETED: &str = "lockstep-connection-deleted";

/// The `crm-debug-origin` of a node that was not seen since a start after which the log may be old.
const UNSEEN: &str = "node_unseen";

/// Every `node_state`, with the name of its node.
pub(in crate::cluster) fn states(cib: &Document) -> impl Iterator<Item = (&str, ElementId)> {
    places::node_states(cib).filter_map(|state| Some((cib.attr_by(state, names::UNAME)?, state)))
}

/// Whether the node of a `node_state` is a member.
pub(in crate::cluster) fn is_member(cib: &Document, state: ElementId) -> bool {
    !matches!(cib.attr(state, "crmd"), None | Some("0"))
}

/// The names of all cluster nodes that are up.
pub fn members(cib: &Document) -> impl Iterator<Item = &str> {
    states(cib).filter(|(_, state)| is_member(cib, *state)).map(|(name, _)| name)
}

/// The `node_state` of a node, made if missing.
fn node_state(cib: &mut Document, id: &str, name: &str) -> ElementId {
    let status = places::section_or_new(cib, &["status"]);
    let state = places::child_with_or_new(cib, status, "node_state", ("id", id));
    cib.set_attr(state, "uname", name);
    state
}

/// The `node_state` of a node, by name.
pub fn find_state(cib: &Document, name: &str) -> Option<ElementId> {
    places::node_state(cib, name)
}

/// Deletes a node from the configuration and from the status.
pub fn unlist(cib: &mut Document, name: &str) {
    for element in find_state(cib, name).into_iter().chain(super::listed(cib, name)) {
        cib.remove(element);
    }
}

/// Gives every `node_state` the id that its node has in the configuration. The engine identifies
/// nodes by id, but only their names are permanent.
pub fn renumber_states(cib: &mut Document) {
    let states: Vec<ElementId> = places::node_states(cib).collect();
    for state in states {
        let name = cib.attr(state, "uname").unwrap_or_default().to_owned();
        let Some(id) = node_id(cib, &name) else {
            continue;
        };
        let old = cib.id(state).unwrap_or_default().to_owned();
        if old == id {
            continue;
        }
        renumber(cib, state, &old, &id);
    }
}

/// Removes the states of members that the configuration does not list. Another node may get such an id, and the node
/// itself another one when it joins again.
pub(in crate::cluster) fn forget_unlisted(cib: &mut Document) {
    let is_unlisted = |(name, state): &(&str, ElementId)| {
        cib.attr(*state, "remote_node") != Some("true") && places::node(cib, name).is_none()
    };
    let unlisted: Vec<ElementId> =
        states(cib).filter(is_unlisted).map(|(_, state)| state).collect();
    for state in unlisted {
        cib.remove(state);
    }
}

/// Gives a `node_state` another id.
fn renumber(cib: &mut Document, state: ElementId, old: &str, new: &str) {
    cib.set_attr(state, "id", new);
    for child in ["lrm", "transient_attributes"] {
        if let Some(child) = cib.child(state, child) {
            cib.set_attr(child, "id", new);
        }
    }
    if let Some(attributes) = cib.child(state, "transient_attributes") {
        renumber_pairs(cib, attributes, old, new);
    }
}

/// Turns the `node_state` of a member into that of a remote node. A machine can join before a configuration says that
/// it is a remote node. If it kept the id of a member, the engine would take it for another node.
pub(in crate::cluster) fn member_is_remote(cib: &mut Document, name: &str) {
    let is_member = |state: &ElementId| cib.attr(*state, "remote_node") != Some("true");
    let Some(state) = find_state(cib, name).filter(is_member) else {
        return;
    };
    let old = cib.id(state).unwrap_or_default().to_owned();
    renumber(cib, state, &old, name);
    for membership in ["in_ccm", "crmd", "join", "expected"] {
        if let Some(membership) = cib.find_name(membership) {
            cib.remove_attr(state, membership);
        }
    }
    cib.set_attr(state, "remote_node", "true");
}

/// Ids of transient attributes contain the node's id.
fn renumber_pairs(cib: &mut Document, attributes: ElementId, old: &str, new: &str) {
    let (old, new) = (format!("status-{old}"), format!("status-{new}"));
    let sets: Vec<ElementId> = cib.children_named(attributes, "instance_attributes").collect();
    for set in sets {
        let pairs = nvpairs::in_set(cib, set);
        let all: Vec<ElementId> = [set].into_iter().chain(pairs).collect();
        for element in all {
            let rest = cib.id(element).and_then(|id| id.strip_prefix(&old));
            if let Some(rest) = rest.map(str::to_owned) {
                cib.set_attr(element, "id", &format!("{new}{rest}"));
            }
        }
    }
}

/// Marks a node as a member since `since`. With `fresh`, deletes its history and transient
/// attributes, so that its resources are probed.
pub fn node_joined(cib: &mut Document, id: &str, name: &str, since: i64, fresh: bool) {
    let state = node_state(cib, id, name);
    let since = since.max(1).to_string();
    for (attribute, value) in [
        ("in_ccm", since.as_str()),
        ("crmd", since.as_str()),
        ("join", "member"),
        ("expected", "member"),
        ("crm-debug-origin", "node_up"),
    ] {
        cib.set_attr(state, attribute, value);
    }
    if let Some(left) = cib.find_name(LEFT_IN_ORDER) {
        cib.remove_attr(state, left);
    }
    if fresh {
        forget_life(cib, state);
    }
    let lrm = places::child_or_new(cib, state, "lrm");
    cib.set_attr(lrm, "id", id);
    places::child_or_new(cib, lrm, "lrm_resources");
}

/// The same as [`forget_node`], but these resources keep their histories.
pub(in crate::cluster) fn forget_node_but(cib: &mut Document, name: &str, kept: &[String]) {
    let Some(state) = find_state(cib, name).filter(|_| !kept.is_empty()) else {
        return forget_node(cib, name);
    };
    let others = super::histories(cib, state).filter(|(id, _)| kept.iter().all(|it| it != id));
    for history in Vec::from_iter(others.map(|(_, history)| history)) {
        cib.remove(history);
    }
    remove_children(cib, state, "transient_attributes");
}

/// Deletes the history and the transient attributes of a node, so that its resources are probed.
pub(in crate::cluster) fn forget_node(cib: &mut Document, name: &str) {
    if let Some(state) = find_state(cib, name) {
        forget_life(cib, state);
    }
}

/// Marks a node as gone. If it did not leave in order, it is still
/// expected, and the engine will fence it. Otherwise its history is deleted.
pub fn node_left(cib: &mut Document, id: &str, name: &str, clean: bool) {
    node_is_gone(cib, id, name, clean);
    if clean {
        let state = node_state(cib, id, name);
        remove_children(cib, state, "lrm");
    }
}

/// Shows that a fenced node is not a member. The engine says so in words, which [`is_member`] cannot read.
pub(in crate::cluster) fn end_membership(cib: &mut Document, name: &str) {
    if let Some(state) = find_state(cib, name) {
        cib.set_attr(state, "in_ccm", "0");
        cib.set_attr(state, "crmd", "0");
    }
}

/// Marks a node as gone, but keeps its history: some resources may still be running.
pub fn node_is_gone(cib: &mut Document, id: &str, name: &str, clean: bool) {
    let state = node_state(cib, id, name);
    for (attribute, value) in
        [("in_ccm", "0"), ("crmd", "0"), ("join", "down"), ("crm-debug-origin", "node_lost")]
    {
        cib.set_attr(state, attribute, value);
    }
    if clean {
        cib.set_attr(state, "expected", "down");
    }
    // Transient attributes end when the node leaves.
    remove_children(cib, state, "transient_attributes");
}

/// Records that a node has left in order, so that its history still says what runs there.
pub(in crate::cluster) fn mark_departure(cib: &mut Document, name: &str) {
    if let Some(state) = find_state(cib, name) {
        cib.set_attr(state, LEFT_IN_ORDER, "true");
    }
}

/// Shows an absent node as lost, whatever is known about its departure.
pub(in crate::cluster) fn doubt_departure(cib: &mut Document, name: &str) {
    let Some(id) = node_id(cib, name) else { return };
    node_is_gone(cib, &id, name, false);
    let state = node_state(cib, &id, name);
    cib.set_attr(state, "expected", "member");
    cib.set_attr(state, "crm-debug-origin", UNSEEN);
    if let Some(left) = cib.find_name(LEFT_IN_ORDER) {
        cib.remove_attr(state, left);
    }
}

/// Whether a node only counts as lost because the log may be old.
pub fn is_unseen(cib: &Document, name: &str) -> bool {
    let origin = find_state(cib, name).and_then(|state| cib.attr(state, "crm-debug-origin"));
    origin == Some(UNSEEN) && is_expected(cib, name)
}

/// Whether a node has left in order, and has not joined since.
pub fn has_left_in_order(cib: &Document, name: &str) -> bool {
    find_state(cib, name).is_some_and(|state| cib.attr(state, LEFT_IN_ORDER).is_some())
}

/// Why a node is offline, as commands tell it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Offline {
    /// Services may still run there.
    Lost,
    LeftInOrder,
    /// It was fenced, or has never joined.
    Fenced,
}

impl Offline {
    pub fn of(cib: &Document, node: &str) -> Self {
        // The state of a former remote node only says how its connection has ended.
        if is_expected(cib, node) || is_remote_state(cib, node) {
            Self::Lost
        } else if has_left_in_order(cib, node) {
            Self::LeftInOrder
        } else {
            Self::Fenced
        }
    }
}

/// Whether a node is expected: it did not leave in order, and has not been fenced since.
pub fn is_expected(cib: &Document, name: &str) -> bool {
    let expected = find_state(cib, name).and_then(|state| cib.attr(state, "expected"));
    expected == Some("member")
}

/// Whether a node is expected, and is not a member.
pub fn is_missing(cib: &Document, name: &str) -> bool {
    member_since(cib, name).is_none() && is_expected(cib, name)
}

/// Whether anything is known about what ran on a node. A node that left in order keeps its history;
/// fencing deletes it.
pub fn has_history(cib: &Document, name: &str) -> bool {
    find_state(cib, name).is_some_and(|state| cib.child(state, "lrm").is_some())
}

/// Since when a node has been a member, in seconds since the epoch; `None` if it is not.
pub fn member_since(cib: &Document, name: &str) -> Option<i64> {
    let since = cib.attr(find_state(cib, name)?, "crmd")?.parse().ok();
    since.filter(|since| *since > 0)
}

/// Marks a node that is about to leave on request.
pub fn node_is_expected_down(cib: &mut Document, name: &str) {
    if let Some(state) = find_state(cib, name) {
        cib.set_attr(state, "expected", "down");
    }
}

/// Takes back [`node_is_expected_down`].
pub(in crate::cluster) fn expect_again(cib: &mut Document, name: &str) {
    let state = find_state(cib, name).filter(|state| cib.attr(*state, "expected") == Some("down"));
    if let Some(state) = state {
        cib.set_attr(state, "expected", "member");
    }
}

/// The `node_state` of a remote node, created if necessary. Its id is the node's name.
fn remote_state(cib: &mut Document, name: &str) -> ElementId {
    find_state(cib, name).unwrap_or_else(|| node_state(cib, name, name))
}

/// Gives a remote node a state that says what it is, although its connection may never have started.
pub(in crate::cluster) fn show_as_remote(cib: &mut Document, name: &str) {
    let state = remote_state(cib, name);
    cib.set_attr(state, "remote_node", "true");
}

/// Whether a node's state is that of a remote node or guest.
pub(in crate::cluster) fn is_remote_state(cib: &Document, name: &str) -> bool {
    find_state(cib, name).is_some_and(|state| cib.attr(state, "remote_node") == Some("true"))
}

/// Whether the connection to a remote node was established, and was neither stopped nor fenced since.
pub fn has_connection(cib: &Document, name: &str) -> bool {
    let since = find_state(cib, name).and_then(|state| cib.attr(state, "in_ccm"));
    !matches!(since, None | Some("0" | "false"))
}

/// Marks the connection to a remote node as established. Returns whether it is a new one: then the
/// state of the node is unknown.
pub(in crate::cluster) fn connection_begins(cib: &mut Document, name: &str, since: i64) -> bool {
    let state = remote_state(cib, name);
    let went_on = has_connection(cib, name);
    if !went_on {
        forget_life(cib, state);
    }
    for (name, value) in [
        ("remote_node", "true"),
        ("in_ccm", since.max(1).to_string().as_str()),
        ("node_fenced", "0"),
        ("crm-debug-origin", "remote_node_up"),
    ] {
        cib.set_attr(state, name, value);
    }
    !went_on
}

/// Marks the connection to a remote node as gone. Its history is valid until there is another
/// connection.
pub(in crate::cluster) fn connection_ends(cib: &mut Document, name: &str) {
    let state = remote_state(cib, name);
    cib.set_attr(state, "in_ccm", "0");
    remove_children(cib, state, "transient_attributes");
    mark_deletion(cib, name, false);
}

/// Records whether the configuration lacks the established connection to a remote node.
pub(in crate::cluster) fn mark_deletion(cib: &mut Document, name: &str, is_deleted: bool) {
    let Some(state) = find_state(cib, name) else { return };
    if is_deleted && has_connection(cib, name) {
        cib.set_attr(state, DELETED, "true");
    } else if let Some(deleted) = cib.find_name(DELETED) {
        cib.remove_attr(state, deleted);
    }
}

/// The remote nodes whose connections were deleted, and have not been stopped yet.
pub(in crate::cluster) fn with_deleted_connection(cib: &Document) -> impl Iterator<Item = &str> {
    states(cib).filter(|(_, state)| cib.attr(*state, DELETED).is_some()).map(|(name, _)| name)
}

/// Records that a remote node was fenced at that time, or that a guest ended with its host
/// resource.
pub(in crate::cluster) fn remote_is_fenced(cib: &mut Document, name: &str, at: i64) {
    connection_ends(cib, name);
    let state = remote_state(cib, name);
    remove_children(cib, state, "lrm");
    cib.set_attr(state, "node_fenced", &at.max(1).to_string());
}
