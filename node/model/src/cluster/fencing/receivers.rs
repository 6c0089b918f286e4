//! Migrations that end after the fencing of their target.
//!
//! A fencing only ends what has arrived before it. If the source's agent is still at work, the resource can reach the
//! target after its reboot, and before that node has joined and can be probed. So the resource begins nowhere else until
//! the target is back, or was fenced once more after the agent's end.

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
        self.receivers(resource(action)?).next()
    }

    /// The fenced nodes on which a resource may have arrived since.
    pub(in crate::cluster) fn receivers(&self, name: &str) -> impl Iterator<Item = &str> {
        let sent = self.additions.arrivals.keys().filter(move |(_, sent)| sent == name);
        sent.map(|(target, _)| target.as_str()).filter(|target| {
            // The cluster itself starts and stops a guest.
            matches!(self.derived.remote_nodes.get(*target), None | Some(Reached::Remote))
                && self.lives.get(*target).is_some_and(|life| life.phase == Phase::Fenced)
                && self.is_fencing_enabled()
        })
    }

    /// The fencings for which some of these actions wait, and which are not among them.
    pub(in crate::cluster) fn fencings_of_receivers(
        &self,
        actions: &[&GraphAction],
    ) -> Vec<GraphAction> {
        let is_due = |action| resource(action).is_some_and(|name| !self.may_yet_arrive(name));
        let awaited = actions
            .iter()
            .filter_map(|action| self.receiver_against(action).filter(|_| is_due(action)));
        let is_fenced = |node| actions.iter().any(|it| is_switching_off(it) && is_on(it, node));
        let missing = BTreeSet::from_iter(awaited).into_iter().filter(|node| !is_fenced(node));
        missing.map(|node| fencing(&self.cib, node)).collect()
    }
}
