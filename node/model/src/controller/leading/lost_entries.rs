//! Catches up with executors whose journals are ahead of the log.
//!
//! Such an executor may run any service. So nothing is planned or started until its node is [doubted](super::greetings), or until it
//! has stopped its services because the log calls it fenced. If it remembers a later term than the log has, the group
//! has to skip that term first.

use lockstep_base::moment::Moment;

use super::planning::JOINS_WITHIN_MS;
use super::{Following, Leading, knows};
use crate::cluster::Cluster;
use crate::controller::{Controller, Joined, Peer};

impl Following {
    pub(super) fn is_ahead(&self, cluster: &Cluster, executor: &Joined) -> bool {
        !self.is_caught_up_with
            && cluster.is_behind(&executor.node, executor.journal, self.progress)
    }
}

impl Leading {
    /// The number of the next plan. Executors refuse the orders of a lower one than they have seen.
    pub(super) fn next_number(&self, cluster: &Cluster) -> u64 {
        let ahead =
            self.nodes.values().filter(|it| it.is_caught_up_with && it.progress.is_credible());
        ahead.map(|it| it.progress.plan).fold(cluster.planned(), u64::max).saturating_add(1)
    }
}

impl Controller {
    /// The nodes that have left according to a log that may be old. A leader votes, even before its shell says so.
    pub(super) fn doubtful_absences(&self) -> Vec<&str> {
        // A leader that was running at the last plan vouches for the log, even if its own executor has restarted since.
        let vouches = self.followed.saw_cluster_at_work()
            || self.leading.as_ref().is_some_and(|leading| leading.has_planned);
        let voters = self.voting_nodes.iter().chain(&self.own.node).filter(|_| !vouches);
        self.cluster.occupancy().doubtful_absences(voters)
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
