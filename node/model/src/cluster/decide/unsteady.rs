//! Restricts the [half-broken nodes](crate::cluster::nodes::unsteady) before each plan, as far as that costs no service.

use lockstep_engine::assign::{LAST_CHOICE, NOT_PACKED, RELIEVED};
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use crate::cluster::Cluster;
use crate::cluster::cib::Cib;
use crate::cluster::nodes::unsteady::{
    EMPTIED, STANDBY, UNSTEADY, UNWRITABLE, hindered, is_emptied, is_relieved, marked, remembered,
    with_attribute,
};
use crate::cluster::status::{self, attributes};
use crate::edit::is_true;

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

fn mark_returned_nodes(cib: &mut Document) {
    let returned = remembered(cib).filter(|node| status::has_connection(cib, node));
    for node in owned(returned) {
        attributes::set_transient(cib, &node, UNSTEADY, Some("true"));
    }
}

/// Ends the restrictions of the last plan. Returns the nodes that it had emptied.
pub(super) fn lift_restrictions(cib: &mut Cib) -> Vec<String> {
    let emptied = owned(with_attribute(cib, EMPTIED));
    for (name, earlier) in [(LAST_CHOICE, Restriction::LastChoice), (EMPTIED, Restriction::Standby)]
    {
        for node in owned(with_attribute(cib, name)) {
            earlier.set(&mut cib.xml, &node, false);
        }
    }
    mark_returned_nodes(&mut cib.xml);
    emptied
}

impl Cluster {
    /// Decides for the next plan how each marked node is restricted.
    pub(super) fn avoid_marked_nodes(&mut self, emptied: &[String], now: Timestamp) {
        // A bad disk does no harm to running services. Such nodes come first, so that no other one is emptied onto them.
        let idle = with_attribute(&self.cib, UNWRITABLE)
            .filter(|it| self.occupancy().is_idle(it) && self.may_empty(it));
        restrict(owned(idle), Restriction::IdleStandby, &mut self.cib, now);
        restrict(owned(hindered(&self.cib)), Restriction::NotPacked, &mut self.cib, now);
        let mut unsteady = owned(marked(&self.cib).filter(|it| self.may_empty(it)));
        // A replica that was stopped must not take the place of one that is up to date.
        unsteady.sort_by_key(|node| !emptied.contains(node));
        restrict(unsteady.clone(), Restriction::Standby, &mut self.cib, now);
        restrict(unsteady, Restriction::Relief, &mut self.cib, now);
        restrict(owned(marked(&self.cib)), Restriction::NotPacked, &mut self.cib, now);
    }

    /// Whether no operator has a hand on a node. An unmanaged service may need the other services there.
    fn may_empty(&self, node: &str) -> bool {
        attributes::transient(&self.cib, node, STANDBY).is_none()
            && !attributes::permanent(&self.cib, node, "maintenance").is_some_and(is_true)
            && self.occupancy().unmanaged_services(node).is_empty()
    }
}

/// Sets a restriction on each of these nodes in turn, unless it has a stronger one, or it would cost a service.
fn restrict(mut nodes: Vec<String>, restriction: Restriction, cib: &mut Cib, now: Timestamp) {
    nodes.retain(|node| !is_emptied(cib, node) && !is_relieved(cib, node));
    if nodes.is_empty() {
        return;
    }
    let possible = cib.prospects(now);
    for node in nodes {
        restriction.set(&mut cib.xml, &node, true);
        let left = cib.prospects(now);
        let disturbs = match restriction {
            // A primary that is only demoted may follow its successor at once, and discard what that has not received.
            Restriction::Relief => left.kept_primaries < possible.kept_primaries,
            Restriction::IdleStandby => left.kept < possible.kept,
            Restriction::Standby | Restriction::LastChoice | Restriction::NotPacked => false,
        };
        if disturbs || !left.are_as_good_as(&possible) {
            restriction.set(&mut cib.xml, &node, false);
        }
    }
}
