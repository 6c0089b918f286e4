//! Migrations that end after the fencing of their target.
//!
//! A fencing only ends what has arrived before it. If the source's agent is still at work, the resource can reach the
//! target after its reboot, and before that node has joined and can be probed. So the resource begins nowhere else until
//! the target is back, or was fenced once more after the agent's end. Nor is the target forgotten before that.

use std::collections::BTreeSet;

use lockstep_engine::graph::GraphAction;

use super::self_fencing::is_switching_off;
use crate::cluster::Cluster;
use crate::cluster::life::Phase;
use crate::cluster::plans::action::{destination, fencing, is_on, resource};
use crate::cluster::plans::policy::Reached;

impl Cluster {
    /// The fenced node that may have received a resource of which this action would run another instance.
    pub(crate) fn receiver_against(&self, action: &GraphAction) -> Option<&str> {
        destination(action)?;
        self.receiver_of(resource(action)?)
    }

    /// A fenced node that may have received this resource.
    pub(in crate::cluster) fn receiver_of(&self, resource: &str) -> Option<&str> {
        self.receivers().find_map(|(target, name)| (name == resource).then_some(target))
    }

    /// The fenced nodes on which a resource may have arrived since, each with that resource.
    #[doc(hidden)]
    pub fn receivers(&self) -> impl Iterator<Item = (&str, &str)> {
        let sent = self.additions.arrivals.keys();
        sent.map(|(target, name)| (&**target, &**name)).filter(|(it, _)| self.is_fenced_host(it))
    }

    /// Whether a fenced node has to stay in the configuration, because a resource may reach it.
    pub(in crate::cluster) fn may_receive(&self, node: &str) -> bool {
        self.is_fenced_host(node)
            && (self.receivers().any(|(target, _)| target == node)
                || self.being_sent_to(node).next().is_some())
    }

    /// Whether a node is fenced, and may boot by itself. A guest does not.
    pub(in crate::cluster) fn is_fenced_host(&self, node: &str) -> bool {
        matches!(self.derived.remote_nodes.get(node), None | Some(Reached::Remote))
            && self.lives.get(node).is_some_and(|life| life.phase == Phase::Fenced)
            && self.is_fencing_enabled()
    }

    /// The fencings for which a removal or some of these actions wait, and which are not among them.
    pub(in crate::cluster) fn fencings_of_receivers(
        &self,
        actions: &[&GraphAction],
    ) -> Vec<GraphAction> {
        let is_awaited = |node: &str, name: &str| {
            self.is_removed(node)
                || actions.iter().any(|it| resource(it) == Some(name) && destination(it).is_some())
        };
        // An inquiry may find the resource on its source.
        let is_due = |name: &str| !self.may_yet_arrive(name) && !self.inquiries.contains_key(name);
        let awaited =
            self.receivers().filter(|(node, name)| is_due(name) && is_awaited(node, name));
        let is_fenced = |node| actions.iter().any(|it| is_switching_off(it) && is_on(it, node));
        let missing = BTreeSet::from_iter(awaited.map(|(node, _)| node))
            .into_iter()
            .filter(|node| !is_fenced(node));
        missing.map(|node| fencing(&self.cib, node)).collect()
    }
}
