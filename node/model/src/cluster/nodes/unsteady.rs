//! Keeps services away from half-broken nodes.
//!
//! The leader marks such a node. Each plan then gives it the strongest restriction that costs no service: a machine that
//! loses packets is better than none. Restrictions are transient attributes, so all tools see what the engine sees.

use std::collections::BTreeSet;

use lockstep_engine::assign::{LAST_CHOICE, NOT_PACKED, RELIEVED};
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use crate::cluster::command::{Cleanup, CleanupOperation};
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::status::{self, attributes};
use crate::cluster::{Cluster, base_name};
use crate::edit::is_true;
use crate::orders::UNRECORDED;

/// The transient attribute with the leader's mark.
pub const UNSTEADY: &str = "#unsteady";

/// The leader's mark for a node whose disk pauses, whose large packets are lost, or which has begun to drop out.
#[doc(hidden)]
pub const IMPAIRED: &str = "#impaired";

/// The transient attribute of a node whose executor cannot write to its disk.
#[doc(hidden)]
pub const UNWRITABLE: &str = "#unwritable";

/// The transient attribute of a worker whose disk does not answer, or of a host whose hypervisor does not. That is mostly
/// over soon, so the node is not emptied.
#[doc(hidden)]
pub const STALLED: &str = "#stalled";

/// The value of [`STALLED`] if the hypervisor is the cause.
#[doc(hidden)]
pub const BY_HYPERVISOR: &str = "hypervisor";

const HINDRANCES: [&str; 3] = [UNWRITABLE, STALLED, IMPAIRED];

/// The transient attribute that says that [`STANDBY`] is the cluster's, and not an operator's.
const EMPTIED: &str = "#emptied";

const STANDBY: &str = "standby";

/// The copy of [`UNSTEADY`] in a `node_state`. A fencing ends transient attributes, and repairs no cable.
const REMEMBERED: &str = "lockstep-unsteady";

/// The nodes that have the mark.
pub fn marked(cib: &Document) -> impl Iterator<Item = &str> {
    with_attribute(cib, UNSTEADY)
}

/// The nodes that are away, and get the mark again when they return.
#[doc(hidden)]
pub fn marked_and_away(cib: &Document) -> impl Iterator<Item = &str> {
    remembered(cib).filter(|node| !status::has_connection(cib, node))
}

fn remembered(cib: &Document) -> impl Iterator<Item = &str> {
    status::states(cib).filter_map(|(node, state)| cib.attr(state, REMEMBERED).map(|_| node))
}

/// The nodes that have the mark [`IMPAIRED`].
#[doc(hidden)]
pub fn impaired(cib: &Document) -> impl Iterator<Item = &str> {
    with_attribute(cib, IMPAIRED)
}

/// The mark that a node has because of its executor's disk, or its hypervisor.
#[doc(hidden)]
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

fn with_attribute<'c>(cib: &'c Document, name: &'c str) -> impl Iterator<Item = &'c str> {
    let lists = status::states(cib)
        .filter_map(|(node, state)| Some((node, cib.child(state, "transient_attributes")?)));
    let has_it = move |list| cib.descendants(list).any(|pair| cib.attr(pair, "name") == Some(name));
    lists.filter(move |(_, list)| has_it(*list)).map(|(node, _)| node)
}

/// Whether a node keeps dropping out, and only keeps instances of clones and what cannot move.
#[doc(hidden)]
pub fn is_relieved(cib: &Document, node: &str) -> bool {
    attributes::transient(cib, node, LAST_CHOICE) == Some(RELIEVED)
}

/// The nodes on which a start may hang or fail.
pub(crate) fn hindered(cib: &Document) -> BTreeSet<&str> {
    HINDRANCES.into_iter().flat_map(|mark| with_attribute(cib, mark)).collect()
}

#[derive(Clone, Copy)]
enum Restriction {
    Standby,
    /// The standby of a node without services. It is only a precaution, so it may move nothing between other nodes.
    IdleStandby,
    Relief,
    LastChoice,
    /// The last choice, also for `placement-strategy=fit`.
    NotPacked,
}

impl Restriction {
    fn set(self, cib: &mut Document, node: &str, holds: bool) {
        let (names, value): (&[&str], _) = match self {
            Self::Standby | Self::IdleStandby => (&[STANDBY, EMPTIED], "true"),
            Self::Relief => (&[LAST_CHOICE], RELIEVED),
            Self::LastChoice => (&[LAST_CHOICE], "true"),
            Self::NotPacked => (&[LAST_CHOICE], NOT_PACKED),
        };
        for name in names {
            attributes::set_transient(cib, node, name, holds.then_some(value));
        }
    }
}

fn owned<'n>(nodes: impl IntoIterator<Item = &'n str>) -> Vec<String> {
    nodes.into_iter().map(str::to_owned).collect()
}

/// Says whether a node gets the mark again when it returns.
pub(super) fn remember(cib: &mut Document, node: &str, is_unsteady: bool) {
    let Some(state) = status::find_state(cib, node) else { return };
    if is_unsteady {
        cib.set_attr(state, REMEMBERED, "true");
    } else if let Some(name) = cib.find_name(REMEMBERED) {
        cib.remove_attr(state, name);
    }
}

fn mark_returned_nodes(cib: &mut Document) {
    let returned = remembered(cib).filter(|node| status::has_connection(cib, node));
    for node in owned(returned) {
        attributes::set_transient(cib, &node, UNSTEADY, Some("true"));
    }
}

impl Cluster {
    /// Ends the restrictions of the last plan. Returns the nodes that it had emptied.
    pub(in crate::cluster) fn lift_restrictions(&mut self) -> Vec<String> {
        if !Feature::AvoidsUnsteadyNodes.is_in(self.versions.level()) {
            return Vec::new();
        }
        let emptied = owned(with_attribute(&self.cib, EMPTIED));
        for (name, earlier) in
            [(LAST_CHOICE, Restriction::LastChoice), (EMPTIED, Restriction::Standby)]
        {
            for node in owned(with_attribute(&self.cib, name)) {
                earlier.set(&mut self.cib, &node, false);
            }
        }
        mark_returned_nodes(&mut self.cib);
        emptied
    }

    /// Decides for the next plan how each marked node is restricted.
    pub(in crate::cluster) fn avoid_marked_nodes(&mut self, emptied: &[String], now: Timestamp) {
        if !Feature::AvoidsUnsteadyNodes.is_in(self.versions.level()) {
            return;
        }
        // A bad disk does no harm to running services. Such nodes come first, so that no other one is emptied onto them.
        let idle = with_attribute(&self.cib, UNWRITABLE)
            .filter(|it| self.is_idle(it) && self.may_empty(it));
        self.restrict(owned(idle), Restriction::IdleStandby, now);
        let last_choice = if Feature::PacksAroundBadNodes.is_in(self.versions.level()) {
            Restriction::NotPacked
        } else {
            Restriction::LastChoice
        };
        self.restrict(owned(hindered(&self.cib)), last_choice, now);
        let mut unsteady = owned(marked(&self.cib).filter(|it| self.may_empty(it)));
        // A replica that was stopped must not take the place of one that is up to date.
        unsteady.sort_by_key(|node| !emptied.contains(node));
        self.restrict(unsteady.clone(), Restriction::Standby, now);
        self.restrict(unsteady, Restriction::Relief, now);
        self.restrict(owned(marked(&self.cib)), last_choice, now);
    }

    /// Whether no operator has a hand on a node. An unmanaged service may need the other services there.
    fn may_empty(&self, node: &str) -> bool {
        attributes::transient(&self.cib, node, STANDBY).is_none()
            && !attributes::permanent(&self.cib, node, "maintenance").is_some_and(is_true)
            && self.unmanaged_services(node).is_empty()
    }

    /// Sets a restriction on each of these nodes in turn, unless it has a stronger one, or it would cost a service.
    fn restrict(&mut self, mut nodes: Vec<String>, restriction: Restriction, now: Timestamp) {
        nodes.retain(|node| !is_emptied(&self.cib, node) && !is_relieved(&self.cib, node));
        if nodes.is_empty() {
            return;
        }
        let possible = self.policy.prospects(&self.cib, now);
        for node in nodes {
            restriction.set(&mut self.cib, &node, true);
            let left = self.policy.prospects(&self.cib, now);
            let disturbs = match restriction {
                // A primary that is only demoted may follow its successor at once, and discard what that has not received.
                Restriction::Relief => left.kept_primaries < possible.kept_primaries,
                Restriction::IdleStandby => left.kept < possible.kept,
                Restriction::Standby | Restriction::LastChoice | Restriction::NotPacked => false,
            };
            if disturbs || !left.are_as_good_as(&possible) {
                restriction.set(&mut self.cib, &node, false);
            }
        }
    }

    /// Cleans up the starts and promotions that a node has refused because of its disk. Their agents have not failed.
    fn forgive_refusals(&mut self, node: &str, news: &mut Vec<What>) {
        let cib = &self.cib;
        let histories =
            status::find_state(cib, node).into_iter().flat_map(|it| status::histories(cib, it));
        let refused = histories.filter_map(|(resource, history)| {
            // A later failure says more, and may call for a fencing.
            let latest = status::entries(cib, history)
                .filter(|it| it.has_failed())
                .max_by_key(|it| it.call())?;
            cib.attr(latest.element, "exit-reason")?.starts_with(UNRECORDED).then(|| Cleanup {
                resource: Some(base_name(resource).to_owned()),
                node: Some(node.to_owned()),
                operation: Some(CleanupOperation {
                    task: latest.task().to_owned(),
                    interval_ms: 0,
                }),
                everything: false,
            })
        });
        for what in Vec::from_iter(refused) {
            // The resource may have been deleted meanwhile.
            let _ = self.cleanup(&what, news);
        }
    }

    /// Follows the change of a transient attribute. An operator who sets the standby of an emptied node takes it over.
    /// One who ends it also removes the mark.
    pub(in crate::cluster) fn update_marks(
        &mut self,
        node: &str,
        name: &str,
        value: Option<&str>,
        news: &mut Vec<What>,
    ) {
        if HINDRANCES.contains(&name) && value.is_none() && self.has_lives() {
            self.forgive_refusals(node, news);
        } else if name == UNSTEADY && Feature::AvoidsUnsteadyNodes.is_in(self.versions.level()) {
            remember(&mut self.cib, node, value.is_some());
        } else if name == STANDBY && self.has_lives() {
            attributes::set_transient(&mut self.cib, node, EMPTIED, None);
            if value.is_none() && remembered(&self.cib).any(|it| it == node) {
                attributes::set_transient(&mut self.cib, node, UNSTEADY, None);
                remember(&mut self.cib, node, false);
                status::bump(&mut self.cib, "num_updates");
                self.interrupt(&format!("{node} counts as steady"), news);
                news.push(What::Attribute {
                    node: node.into(),
                    name: UNSTEADY.into(),
                    value: None,
                });
            }
        }
    }
}
