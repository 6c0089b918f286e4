//! The marks of half-broken nodes.
//!
//! The leader marks such a node. Each plan then gives it the strongest restriction that costs no service: a machine that
//! loses packets is better than none. Restrictions are transient attributes, so all tools see what the engine sees.

use std::collections::BTreeSet;

use lockstep_engine::assign::{LAST_CHOICE, RELIEVED};
use lockstep_engine::parse::Document;

use crate::cluster::status::{self, attributes};

/// The transient attribute with the leader's mark.
pub const UNSTEADY: &str = "#unsteady";

/// The leader's mark for a node whose disk pauses, whose large packets are lost, or which has begun to drop out.
pub const IMPAIRED: &str = "#impaired";

/// The transient attribute of a node whose executor cannot write to its disk.
pub const UNWRITABLE: &str = "#unwritable";

/// The transient attribute of a worker whose disk does not answer, or of a host whose hypervisor does not. That is mostly
/// over soon, so the node is not emptied.
pub const STALLED: &str = "#stalled";

/// The value of [`STALLED`] if the hypervisor is the cause.
pub const BY_HYPERVISOR: &str = "hypervisor";

pub(in crate::cluster) const HINDRANCES: [&str; 3] = [UNWRITABLE, STALLED, IMPAIRED];

/// The transient attribute that says that [`STANDBY`] is the cluster's, and not an operator's.
pub(in crate::cluster) const EMPTIED: &str = "#emptied";

pub(in crate::cluster) const STANDBY: &str = "standby";

/// The copy of [`UNSTEADY`] in a `node_state`. A fencing ends transient attributes, and repairs no cable.
const REMEMBERED: &str = "lockstep-unsteady";

/// The nodes that have the mark.
pub fn marked(cib: &Document) -> impl Iterator<Item = &str> {
    with_attribute(cib, UNSTEADY)
}

/// The nodes that are away, and get the mark again when they return.
pub fn marked_and_away(cib: &Document) -> impl Iterator<Item = &str> {
    remembered(cib).filter(|node| !status::has_connection(cib, node))
}

pub(in crate::cluster) fn remembered(cib: &Document) -> impl Iterator<Item = &str> {
    status::states(cib).filter_map(|(node, state)| cib.attr(state, REMEMBERED).map(|_| node))
}

/// The nodes that have the mark [`IMPAIRED`].
pub fn impaired(cib: &Document) -> impl Iterator<Item = &str> {
    with_attribute(cib, IMPAIRED)
}

/// The mark that a node has because of its executor's disk, or its hypervisor.
pub fn disk_mark(cib: &Document, node: &str) -> Option<&'static str> {
    [UNWRITABLE, STALLED].into_iter().find(|mark| attributes::transient(cib, node, mark).is_some())
}

/// Whether an order to a node may have to wait for its disk or its network.
pub(crate) fn may_delay_orders(cib: &Document, node: &str) -> bool {
    [STALLED, IMPAIRED].into_iter().any(|mark| attributes::transient(cib, node, mark).is_some())
}

/// Whether a node is in standby because it keeps dropping out, or because of its disk.
pub fn is_emptied(cib: &Document, node: &str) -> bool {
    attributes::transient(cib, node, EMPTIED).is_some()
}

pub(in crate::cluster) fn with_attribute<'c>(
    cib: &'c Document,
    name: &'c str,
) -> impl Iterator<Item = &'c str> {
    let lists = status::states(cib)
        .filter_map(|(node, state)| Some((node, cib.child(state, "transient_attributes")?)));
    let has_it = move |list| cib.descendants(list).any(|pair| cib.attr(pair, "name") == Some(name));
    lists.filter(move |(_, list)| has_it(*list)).map(|(node, _)| node)
}

/// Whether a node keeps dropping out, and only keeps instances of clones and what cannot move.
pub fn is_relieved(cib: &Document, node: &str) -> bool {
    attributes::transient(cib, node, LAST_CHOICE) == Some(RELIEVED)
}

/// The nodes on which a start may hang or fail.
pub(crate) fn hindered(cib: &Document) -> BTreeSet<&str> {
    HINDRANCES.into_iter().flat_map(|mark| with_attribute(cib, mark)).collect()
}

/// Says whether a node gets the mark again when it returns.
pub(in crate::cluster) fn remember(cib: &mut Document, node: &str, is_unsteady: bool) {
    let Some(state) = status::find_state(cib, node) else { return };
    if is_unsteady {
        cib.set_attr(state, REMEMBERED, "true");
    } else if let Some(name) = cib.find_name(REMEMBERED) {
        cib.remove_attr(state, name);
    }
}
