//! Node attributes.
//!
//! Permanent ones are stored with the node in the configuration, transient ones in its
//! `node_state`, until the node leaves or restarts.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places::{self, child_or_new, child_with_or_new};
use lockstep_engine::value::boolean;

use super::{ensure_remote_node, find_state, listed, node_id};
use crate::edit::id::{as_id, new_id};
use crate::edit::nvpairs::{self, Pairs};

/// The transient attribute that asks a node to shut down. Its value is the time of the request, in
/// seconds since the epoch.
pub const SHUTDOWN: &str = "shutdown";

/// The attribute by which an operator asks for the fencing of a node.
pub const TERMINATE: &str = "terminate";

/// The attributes for which the engine takes an absent node for safely down, and does not fence it.
const EXCUSES: [&str; 2] = [SHUTDOWN, TERMINATE];

/// The value with which neither of the [`EXCUSES`] is a request.
const NO_REQUEST: &str = "0";

/// The element with the transient attributes that a node had when it was lost. They affect no decision.
const BEFORE_LOSS: &str = "attributes_before_loss";

/// The mark of that element for [`keep_for_return`].
const UNTIL_BOOT: &str = "until-boot";

/// The time at which a node was asked to shut down, in seconds since the epoch.
pub fn shutdown_asked(cib: &Document, node: &str) -> Option<i64> {
    let asked = transient(cib, node, SHUTDOWN)?.parse().ok();
    asked.filter(|at| *at > 0)
}

/// Whether the fencing of a node was requested: by a boolean, or by the time of the request.
pub fn is_fencing_asked(cib: &Document, node: &str) -> bool {
    let asked = transient(cib, node, TERMINATE).or_else(|| permanent(cib, node, TERMINATE));
    asked.is_some_and(asks_for_fencing)
}

/// Whether this value of [`TERMINATE`] is a request.
pub(in crate::cluster) fn asks_for_fencing(value: &str) -> bool {
    boolean(value).unwrap_or_else(|| value.parse::<i64>().is_ok_and(|time| time > 0))
}

/// The value of a transient attribute.
pub fn transient<'c>(cib: &'c Document, node: &str, name: &str) -> Option<&'c str> {
    let mut pairs = transient_pairs(cib, node).into_iter();
    pairs.find(|pair| pair.0 == name).map(|pair| pair.1)
}

/// The value of a transient attribute; for a lost node, the last value.
pub fn of_last_life<'c>(cib: &'c Document, node: &str, name: &str) -> Option<&'c str> {
    let before = || cib.attr(aside(cib, node, name)?, "value");
    transient(cib, node, name).or_else(before)
}

/// The value of a permanent attribute.
pub fn permanent<'c>(cib: &'c Document, node: &str, name: &str) -> Option<&'c str> {
    let mut pairs = permanent_pairs(cib, node).into_iter();
    pairs.find(|pair| pair.0 == name).map(|pair| pair.1)
}

/// Names and values of all transient attributes of a node.
pub fn transient_pairs<'c>(cib: &'c Document, node: &str) -> Vec<(&'c str, &'c str)> {
    let attributes = find_state(cib, node).and_then(|e| cib.child(e, "transient_attributes"));
    attributes.map_or_else(Vec::new, |e| Pairs::parameters(e).values(cib))
}

/// Names of all transient attributes of a node.
pub fn transient_names(cib: &Document, node: &str) -> Vec<String> {
    let pairs = transient_pairs(cib, node).into_iter();
    pairs.map(|(name, _)| name.to_owned()).collect()
}

/// Names and values of all permanent attributes of a node.
pub fn permanent_pairs<'c>(cib: &'c Document, node: &str) -> Vec<(&'c str, &'c str)> {
    places::node(cib, node).map_or_else(Vec::new, |e| Pairs::parameters(e).values(cib))
}

/// Sets the transient attributes of a lost node aside: it may return without a restart.
pub(in crate::cluster) fn put_aside(cib: &mut Document, node: &str) {
    let pairs = transient_pairs(cib, node).into_iter();
    let pairs: Vec<_> = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    for (name, value) in pairs {
        set_aside(cib, node, &name, &value);
    }
}

/// Sets attributes aside that also apply in the node's next tenure, unless it boots first.
pub(in crate::cluster) fn keep_for_return(
    cib: &mut Document,
    node: &str,
    pairs: &[(String, String)],
) {
    pairs.iter().for_each(|(name, value)| set_aside(cib, node, name, value));
    if let Some(aside) = find_state(cib, node).and_then(|state| cib.child(state, BEFORE_LOSS)) {
        cib.set_attr(aside, UNTIL_BOOT, "true");
    }
}

/// Whether a node has attributes that were [kept for its return](keep_for_return).
pub(in crate::cluster) fn are_kept_for_return(cib: &Document, node: &str) -> bool {
    let aside = find_state(cib, node).and_then(|state| cib.child(state, BEFORE_LOSS));
    aside.is_some_and(|aside| cib.attr(aside, UNTIL_BOOT).is_some())
}

fn set_aside(cib: &mut Document, node: &str, name: &str, value: &str) {
    if let Some(state) = find_state(cib, node) {
        let aside = child_or_new(cib, state, BEFORE_LOSS);
        let pair = nvpairs::find_or_new(cib, aside, name);
        cib.set_attr(pair, "value", value);
    }
}

/// Hides the [`EXCUSES`] of a lost node from the engine. A transient value is set aside, and a permanent one is overridden.
pub(in crate::cluster) fn hide_excuses(cib: &mut Document, node: &str) {
    for name in EXCUSES {
        let shown = permanent(cib, node, name).map(|_| NO_REQUEST);
        if transient(cib, node, name) == shown {
            continue;
        }
        let hidden = of_last_life(cib, node, name).map(str::to_owned);
        set_transient(cib, node, name, shown);
        if let Some(value) = hidden {
            set_aside(cib, node, name, &value);
        }
    }
}

/// Lets the permanent [`EXCUSES`] of a node apply again.
pub(in crate::cluster) fn show_excuses(cib: &mut Document, node: &str) {
    for name in EXCUSES {
        if permanent(cib, node, name).is_some() && transient(cib, node, name) == Some(NO_REQUEST) {
            set_transient(cib, node, name, None);
        }
    }
}

fn aside(cib: &Document, node: &str, name: &str) -> Option<ElementId> {
    nvpairs::find(cib, cib.child(find_state(cib, node)?, BEFORE_LOSS)?, name)
}

/// Restores these attributes, except those that have been set since. Drops them if the node has
/// restarted.
pub(in crate::cluster) fn take_back(cib: &mut Document, node: &str, holds: bool) {
    let aside = find_state(cib, node).and_then(|state| cib.child(state, BEFORE_LOSS));
    let Some(aside) = aside else {
        return;
    };
    let pairs = nvpairs::in_set(cib, aside).filter_map(|pair| nvpairs::name_and_value(cib, pair));
    let pairs = pairs.filter(|_| holds).map(|(name, value)| (name.to_owned(), value.to_owned()));
    let pairs: Vec<(String, String)> = pairs.collect();
    cib.remove(aside);
    for (name, value) in pairs {
        set_transient(cib, node, &name, Some(&value));
    }
}

/// Sets or removes a transient attribute. Returns whether anything changed.
pub fn set_transient(cib: &mut Document, node: &str, name: &str, value: Option<&str>) -> bool {
    // The new value replaces the one that was set aside.
    if let Some(older) = aside(cib, node, name) {
        cib.remove(older);
    }
    if transient(cib, node, name) == value {
        return false;
    }
    let Some(state) = find_state(cib, node) else {
        return false;
    };
    let id = cib.id(state).unwrap_or_default().to_owned();
    let attributes = child_or_new(cib, state, "transient_attributes");
    cib.set_attr(attributes, "id", &id);
    set_pair(cib, attributes, &format!("status-{id}"), name, value, unchecked_id);
    true
}

/// Sets or removes a permanent attribute. Returns whether anything changed.
pub fn set_permanent(cib: &mut Document, node: &str, name: &str, value: Option<&str>) -> bool {
    let Some(id) = node_id(cib, node) else {
        return false;
    };
    if listed(cib, node).is_none() {
        ensure_remote_node(cib, node);
    }
    let nodes = places::section_or_new(cib, &["configuration", "nodes"]);
    let element = child_with_or_new(cib, nodes, "node", ("id", &id));
    let found = Pairs::parameters(element).named(cib, name).first().copied();
    match (found, value) {
        (None, None) => false,
        (Some(pair), value) if cib.attr(pair, "value") == value => false,
        (Some(pair), Some(value)) => {
            cib.set_attr(pair, "value", value);
            true
        }
        (Some(pair), None) => {
            cib.remove(pair);
            true
        }
        (None, value) => {
            set_pair(cib, element, &as_id(&format!("nodes-{id}")), name, value, new_id);
            true
        }
    }
}

/// Only replaces `#`. That is enough for the status, which no schema checks.
fn unchecked_id(_: &Document, wanted: &str) -> String {
    wanted.replace('#', ".")
}

fn set_pair(
    cib: &mut Document,
    parent: ElementId,
    set: &str,
    name: &str,
    value: Option<&str>,
    make_id: fn(&Document, &str) -> String,
) {
    let attributes = child_with_or_new(cib, parent, "instance_attributes", ("id", set));
    match (nvpairs::find(cib, attributes, name), value) {
        (Some(pair), Some(value)) => cib.set_attr(pair, "value", value),
        (Some(pair), None) => cib.remove(pair),
        (None, None) => {}
        (None, Some(value)) => {
            let id = make_id(cib, &format!("{set}-{name}"));
            nvpairs::add_pair(cib, attributes, &id, name, value);
        }
    }
}
