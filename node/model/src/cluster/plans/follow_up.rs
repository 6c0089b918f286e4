//! Finds work that a completed plan has left.
//!
//! The engine's choice depends on where services run, through stickiness and the order of placement. So a plan can lead
//! to a state in which the engine wants something else. Without a follow-up, that service would move at the next
//! unrelated event, long after the operator has left.

use lockstep_engine::action::Task;
use lockstep_engine::graph::{Graph, GraphActionKind};

use crate::cluster::Cluster;
use crate::cluster::levels::feature::Feature;

/// The highest number of follow-ups in a row.
pub(crate) const FOLLOW_UPS: usize = 3;

const REASON: &str = "the last plan has changed where services belong";

/// Whether a graph starts, stops, moves, promotes or demotes a service.
pub(crate) fn changes_placement(graph: &Graph) -> bool {
    graph.synapses.iter().map(|synapse| &synapse.action).any(|action| {
        action.kind == GraphActionKind::Resource
            && matches!(
                action.to_task(),
                Task::Start | Task::Stop | Task::Promote | Task::Demote | Task::MigrateTo
            )
    })
}

impl Cluster {
    /// Asks for another plan if the completed one has left work, and that work has an end.
    pub(super) fn follow_up(&mut self) {
        let level = self.versions.level();
        let may_follow = Feature::FollowsUp.is_in(level)
            && self.wanted.is_none()
            // Real agents may not do what the look ahead assumes.
            && self.history.records().rev().take(FOLLOW_UPS).any(|plan| plan.head.reason != REASON);
        let completed = self.transition.as_ref().filter(|_| may_follow);
        let Some(now) = completed.filter(|it| changes_placement(&it.graph)).map(|it| it.now) else {
            return;
        };
        let next = self.policy.plan(&self.cib, self.planned + 1, now, level);
        if next.is_ok_and(|next| changes_placement(&next.graph))
            && self.policy.comes_to_rest(&self.cib, now)
        {
            self.wanted = Some(REASON.to_owned());
        }
    }
}
