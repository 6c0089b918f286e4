//! Notices that the log may lack entries, and begins a new epoch.
//!
//! An executor that is ahead of the log may run any service. So nothing is planned or started until its node is
//! [doubted](super::greetings), or until it has stopped its services because the log calls it fenced. If it remembers a
//! later term than the log has, the group has to skip that term first.

use lockstep_base::moment::Moment;

use super::planning::JOINS_WITHIN_MS;
use super::{Following, Leading, knows};
use crate::cluster::Cluster;
use crate::cluster::command::EpochCause;
use crate::controller::{Controller, Joined, Peer};

impl Following {
    pub(super) fn is_ahead(&self, cluster: &Cluster, executor: &Joined) -> bool {
        cluster.is_behind(&executor.node, executor.journal, self.progress)
    }
}

impl Leading {
    /// A doubt needs the services that an executor holds now.
    pub(super) fn greet_strangers_again(&mut self, cluster: &Cluster, now_ms: u64) {
        for (node, following) in &mut self.nodes {
            if cluster.nodes.epoch.is_stranger(node) && cluster.nodes.is_online(node) {
                following.services = None;
                following.request_reports_again(now_ms);
            }
        }
    }
}

impl Controller {
    /// Why the log needs a new epoch, if it does.
    pub(in crate::controller) fn due_epoch(&self) -> Option<EpochCause> {
        let (leading, cluster) = (self.leading.as_ref()?, &self.cluster);
        let epoch = &cluster.nodes.epoch;
        if !epoch.covers(self.forced_at) {
            return Some(EpochCause::Force { index: self.forced_at });
        }
        // A leader votes, even before its shell says so. Other machines must not be able to have nodes fenced.
        let mut voters = self.voting_nodes.iter().chain(&self.own.node);
        // A leader that was running at the last plan vouches for the log, even if its own executor has restarted since.
        let vouches = self.followed.saw_cluster_at_work() || leading.has_planned;
        if !vouches && cluster.have_all_restarted(voters.clone()) {
            return Some(EpochCause::Restart);
        }
        let is_surprise = |node: &&String| {
            let both = leading.nodes.get(*node).zip(self.peers.get(*node));
            both.is_some_and(|(following, peer)| following.is_ahead(cluster, &peer.executor))
                && !epoch.is_stranger(node)
                && epoch.known_after(node) < cluster.planned()
                && cluster.life(node).is_some()
        };
        voters.find(is_surprise).map(|node| EpochCause::Ahead { node: node.clone() })
    }

    /// A node on which lost plans may have started services.
    pub(super) fn node_ahead(&self, leading: &Leading, now: Moment) -> Option<&str> {
        let is_new = now.monotonic_ms < leading.since_ms.saturating_add(JOINS_WITHIN_MS);
        let is_awaited = |peer: &&Peer| {
            let node = &peer.executor.node;
            match leading.nodes.get(node).filter(|it| it.services.is_some() || it.has_later_term) {
                Some(following) => {
                    (following.has_later_term || following.is_ahead(&self.cluster, &peer.executor))
                        && !self.cluster.is_removed(node)
                        && (following.is_dismissed || !leading.arrivals.is_kept_out(node))
                }
                // No plan would wait for the answer of a node that has left, according to the log.
                None => is_new && !knows(&self.cluster, &peer.executor),
            }
        };
        self.peers.values().find(is_awaited).map(|peer| peer.executor.node.as_str())
    }
}
