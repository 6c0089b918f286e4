//! Tells executors the new names of their services.

use lockstep_base::moment::Moment;

use super::knows;
use crate::controller::{Controller, Effect, tell};
use crate::orders::ToExecutor;

/// Pause before an order without a result in the log is sent again, in milliseconds. It may have been refused.
const AGAIN_MS: u64 = 1_000;

impl Controller {
    pub(super) fn order_renames(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let Some(leading) = &mut self.leading else { return };
        let cluster = &self.cluster;
        for (node, order) in cluster.nodes.rename_orders(cluster.planned()) {
            let peer = self.peers.get(node).filter(|peer| knows(cluster, &peer.executor));
            // Its greeting has the old names, and is only translated until the result arrives.
            let following =
                leading.nodes.get_mut(node).filter(|it| it.standing && !it.proposed_change);
            let Some((peer, following)) = peer.zip(following) else { continue };
            let is_sent = following.rename.is_some_and(|(key, at_ms)| {
                key.action == order.key.action && now.monotonic_ms.saturating_sub(at_ms) < AGAIN_MS
            });
            if !is_sent {
                following.rename = Some((order.key, now.monotonic_ms));
                out.push(tell(peer.connection, ToExecutor::Order { term: self.term, order }));
            }
        }
    }
}
