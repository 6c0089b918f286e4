//! Decides when a fencing may be ordered.

use std::collections::BTreeSet;

use lockstep_base::moment::Moment;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use super::{Dispatch, Next, Wait};
use crate::cluster::fencing::records::POSTPONED;
use crate::cluster::fencing::self_fencing::is_switching_off;
use crate::cluster::plan::action::{is_on, is_unfencing};
use crate::cluster::{Cluster, attributes};
use crate::controller::fencing::{self, last_vote, resets};
use crate::controller::lead::Leading;

/// Time for which a fencing waits until its target has lost its vote, in milliseconds.
const VOTE_TAKEN_WITHIN_MS: u64 = 3_000;

/// Longest time for which a plan waits to unfence a node, in milliseconds.
const UNFENCING_WAITS_MS: u64 = 2_000;

impl Dispatch<'_> {
    /// What has to happen instead, if an action is a fencing that cannot be ordered now.
    pub(super) fn before_fencing(
        &self,
        action: &GraphAction,
        leading: &Leading,
        now: Moment,
    ) -> Option<Next> {
        let cluster = self.cluster;
        let node = &action.node.as_ref().filter(|_| action.to_task() == Task::Fence)?.name;
        if let Some(wait) = self.wait_for_target(node, leading, now) {
            return Some(Next::Wait(wait));
        }
        if self.peers.contains_key(node)
            && last_vote::is_spared(action, cluster, self.voting_nodes, self.answering)
            && let left_s @ (None | Some(1..)) = self.postponed.left_s(action, now)
        {
            return Some(Next::Wait(Wait::Quorum { node: node.clone(), left_s }));
        }
        if !self.may_fence(action, leading, now) {
            return Some(Next::Wait(Wait::FenceDevice));
        }
        match self.late_effects.left_ms(action, cluster, now) {
            // After a failed unfencing, the plans go on without its node.
            Some(left_ms @ UNFENCING_WAITS_MS..) if is_unfencing(action) => {
                let left_s = left_ms.div_ceil(1_000);
                return Some(Next::GiveUp(format!("{POSTPONED}, for {left_s} s more")));
            }
            Some(_) => return Some(Next::Wait(Wait::LateEffect { node: node.clone() })),
            None => {}
        }
        let wait_ms = resets::wait_ms(action, cluster, self.retries.lacks_device(node))?;
        Some(Next::AwaitReset { node: node.clone(), wait_ms })
    }

    /// The node whose controller should lead, if an action fences the node of this one. One of two voters loses its vote
    /// instead.
    pub(super) fn successor(&self, action: &GraphAction) -> Option<&String> {
        let own = self.hands_over.filter(|own| is_switching_off(action) && is_on(action, own))?;
        let mut voters = self.voting_nodes.intersection(self.answering);
        let is_fit = |node: &&String| {
            *node != own
                && self.peers.contains_key(*node)
                && !self.cluster.is_to_be_fenced(node)
                && attributes::shutdown_asked(self.cluster.cib(), node).is_none()
        };
        voters.find(is_fit).filter(|_| self.voting_nodes.len() > 2)
    }

    /// Waits that keep one incident from leading to two fencings.
    fn wait_for_target(&self, node: &str, leading: &Leading, now: Moment) -> Option<Wait> {
        if self.peers.contains_key(node) && leading.is_changing(node) {
            return Some(Wait::Arrival { node: node.to_owned() });
        }
        let is_in_time =
            now.monotonic_ms.saturating_sub(leading.planned_at_ms) < VOTE_TAKEN_WITHIN_MS;
        (is_in_time && voter_to_be_fenced(self.voting_nodes, self.cluster) == Some(node))
            .then(|| Wait::Vote { node: node.to_owned() })
    }

    /// Whether a node may be fenced now: not right after a failure, and not while a device that it
    /// shares with another node is in use.
    fn may_fence(&self, action: &GraphAction, leading: &Leading, now: Moment) -> bool {
        let node = action.node.as_ref().map_or("", |node| node.name.as_str());
        let under_way = self.limits.under_way(&leading.open_orders);
        !self.retries.is_pausing(node, now.monotonic_ms)
            && !fencing::has_to_wait(action, self.cluster, under_way)
    }
}

pub(super) fn voter_to_be_fenced<'n>(
    voting_nodes: &'n BTreeSet<String>,
    cluster: &Cluster,
) -> Option<&'n str> {
    if voting_nodes.len() != 2 {
        return None;
    }
    let mut targets = voting_nodes.iter().filter(|node| cluster.is_to_be_fenced(node));
    targets.next().filter(|_| targets.next().is_none()).map(String::as_str)
}
