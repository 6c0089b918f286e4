//! Migrations that end after the fencing of their target.
//!
//! A fencing only ends what has arrived before it. If the source's agent is still at work, the resource can reach the
//! target after its reboot, and before that node has joined and can be probed. So the resource begins nowhere else until
//! the target is back, or was fenced once more after the agent's end. Nor is the target forgotten before that.

use std::collections::BTreeSet;

use lockstep_engine::graph::GraphAction;

use super::Occupancy;
use crate::cluster::plan::action::{destination, fencing, is_on, is_switching_off, resource};
use crate::orders::tenure::Services;

impl<'c> Occupancy<'c> {
    /// The fenced node that may have received a resource of which this action would run another instance.
    pub(crate) fn receiver_against(self, action: &GraphAction) -> Option<&'c str> {
        destination(action)?;
        self.receiver_of(resource(action)?)
    }

    /// A fenced node that may have received this resource.
    pub(in crate::cluster) fn receiver_of(self, resource: &str) -> Option<&'c str> {
        self.receivers().find_map(|(target, name)| (name == resource).then_some(target))
    }

    /// The fenced nodes on which a resource may have arrived since, each with that resource.
    pub(in crate::cluster) fn receivers(self) -> impl Iterator<Item = (&'c str, &'c str)> {
        let sent = self.migrations.arrivals.keys();
        sent.map(|(target, name)| (&**target, &**name))
            .filter(|(it, _)| self.nodes.is_fenced_host(self.cib, it))
    }

    pub(in crate::cluster) fn arrivals_on(self, node: &'c str) -> impl Iterator<Item = &'c str> {
        self.ledger.arrivals_on(node).filter(move |_| self.nodes.may_be_on(self.cib, node))
    }

    /// The [strays](crate::cluster::migrations::strays) that a node has to stop before it joins.
    pub(crate) fn strays_on(self, node: &str) -> Services {
        self.migrations.strays_on(self.ledger, self.nodes, node)
    }

    /// Whether a node that is down or fenced has to stay in the configuration, because a resource may reach it.
    pub(super) fn may_receive(self, node: &str) -> bool {
        self.arrivals_on(node).next().is_some()
            || self.nodes.is_fenced_host(self.cib, node)
                && (self.receivers().any(|(target, _)| target == node)
                    || self.plans.being_sent_to(node).next().is_some())
    }

    /// The fencings for which a removal or some of these actions wait, and which are not among them.
    pub(in crate::cluster) fn fencings_of_receivers(
        self,
        actions: &[&GraphAction],
    ) -> Vec<GraphAction> {
        let is_awaited = |node: &str, name: &str| {
            self.nodes.is_removed(node)
                || actions.iter().any(|it| resource(it) == Some(name) && destination(it).is_some())
        };
        // An inquiry may find the resource on its source.
        let is_due = |name: &str| {
            !self.migrations.may_yet_arrive(self.cib, self.nodes, name)
                && !self.migrations.inquiries.contains_key(name)
        };
        let awaited =
            self.receivers().filter(|(node, name)| is_due(name) && is_awaited(node, name));
        let is_fenced = |node| actions.iter().any(|it| is_switching_off(it) && is_on(it, node));
        let missing = BTreeSet::from_iter(awaited.map(|(node, _)| node))
            .into_iter()
            .filter(|node| !is_fenced(node));
        missing.map(|node| fencing(self.cib, node)).collect()
    }
}
