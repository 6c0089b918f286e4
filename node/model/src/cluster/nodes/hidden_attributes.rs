//! Values of node attributes that the engine does not see, or not yet.
//!
//! Agents can set private attributes (`attrd_updater --private`): databases compare their positions
//! in this way before a promotion, and a new plan for each value would keep interrupting that. They
//! can also delay a value (`--delay`): when a gateway fails, every node notices within seconds, and
//! a plan that only knows the first report would move services to the next node.
//!
//! These values are stored in the `node_state`, beside the transient attributes. They are deleted
//! when the node is lost or restarts.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places::{child_or_new, node_states, remove_children};

use crate::cluster::cib::Cib;
use crate::cluster::refusal::Refusal;
use crate::cluster::status::{self, attributes, find_state};
use crate::edit::nvpairs;

/// The element with the hidden values of one node.
pub(crate) const HIDDEN: &str = "attributes_held_back";

/// The latest value of a transient attribute, even if the engine does not see it yet.
pub fn latest<'c>(cib: &'c Document, node: &str, name: &str) -> Option<&'c str> {
    match hidden(cib, node, name) {
        Some(pair) => cib.attr(pair, "value"),
        None => attributes::transient(cib, node, name),
    }
}

/// The hidden values of an attribute, each with its node.
pub fn of_all_nodes<'c>(cib: &'c Document, name: &str) -> impl Iterator<Item = (&'c str, &'c str)> {
    status::states(cib).filter_map(move |(node, state)| {
        let pair = nvpairs::find(cib, cib.child(state, HIDDEN)?, name)?;
        Some((node, cib.attr(pair, "value")?))
    })
}

/// The elements with those values.
pub(crate) fn pairs_named(cib: &Document, name: &str) -> Vec<ElementId> {
    let lists = node_states(cib).filter_map(|state| cib.child(state, HIDDEN));
    lists.filter_map(|list| nvpairs::find(cib, list, name)).collect()
}

/// Attributes with a delayed value, and the delay in milliseconds.
pub fn delayed(cib: &Document) -> impl Iterator<Item = (&str, u64)> {
    let lists = node_states(cib).filter_map(|state| cib.child(state, HIDDEN));
    let pairs = lists.flat_map(|list| nvpairs::in_set(cib, list));
    pairs.filter_map(|pair| Some((cib.attr(pair, "name")?, cib.attr(pair, "delay")?.parse().ok()?)))
}

pub(in crate::cluster) fn hidden(cib: &Document, node: &str, name: &str) -> Option<ElementId> {
    nvpairs::find(cib, cib.child(find_state(cib, node)?, HIDDEN)?, name)
}

/// Deletes a node's hidden values.
pub(in crate::cluster) fn forget(cib: &mut Document, node: &str) {
    if let Some(state) = find_state(cib, node) {
        remove_children(cib, state, HIDDEN);
    }
}

/// Deletes the hidden values of an attribute, because there is a newer one.
pub fn forget_one(cib: &mut Document, node: &str, name: &str) {
    if let Some(pair) = hidden(cib, node, name) {
        cib.remove(pair);
    }
}

/// Hides a value from the engine: until it is released if there is a delay, otherwise
/// permanently.
pub(in crate::cluster) fn hold_attribute(
    cib: &mut Cib,
    node: &str,
    name: &str,
    value: Option<&str>,
    delay_ms: Option<u64>,
) -> Result<(), Refusal> {
    let state = find_state(cib, node);
    let Some(state) = state.filter(|_| status::node_id(cib, node).is_some()) else {
        return Err(Refusal::UnknownNode(node.to_owned()));
    };
    let is_back = delay_ms.is_some() && attributes::transient(cib, node, name) == value;
    if is_back || (delay_ms.is_none() && value.is_none()) {
        forget_one(&mut cib.xml, node, name);
        return Ok(());
    }
    let list = child_or_new(&mut cib.xml, state, HIDDEN);
    let pair = nvpairs::find_or_new(&mut cib.xml, list, name);
    let delay = delay_ms.map(|ms| ms.to_string());
    for (key, text) in [("value", value), ("delay", delay.as_deref())] {
        match (text, cib.find_name(key)) {
            (Some(text), _) => cib.xml.set_attr(pair, key, text),
            (None, Some(key)) => drop(cib.xml.remove_attr(pair, key)),
            (None, None) => {}
        }
    }
    Ok(())
}
