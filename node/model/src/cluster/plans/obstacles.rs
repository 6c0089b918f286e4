//! What keeps an action from being carried out until a node is back or fenced. The graph does not show it.

use lockstep_engine::graph::GraphAction;

use crate::cluster::Cluster;
use crate::cluster::levels::rivals::FailedProbes;

/// Each names its node.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Obstacle<'c> {
    /// The node may run an instance that leaves no room for another one.
    Rival(&'c str),
    /// The node was fenced during a migration, and may still complete it.
    Migration(&'c str),
}

impl Cluster {
    pub(crate) fn obstacle_to(&self, action: &GraphAction) -> Option<Obstacle<'_>> {
        self.obstacle_if(FailedProbes::ProveNothing, action)
    }

    fn obstacle_if(
        &self,
        failed_probes: FailedProbes,
        action: &GraphAction,
    ) -> Option<Obstacle<'_>> {
        let fenced_end = self.sender_against(action).or_else(|| self.receiver_against(action));
        let rival = || {
            if self.has_claims() {
                self.claim_against(self.transition.as_ref()?.synapse_of(action.id)?)
            } else {
                self.rival_of(action, failed_probes)
            }
        };
        fenced_end.map(Obstacle::Migration).or_else(|| rival().map(Obstacle::Rival))
    }

    /// Whether an action waits for a node. That has no time limit, and a plan that carried the action would withhold all
    /// related work meanwhile.
    pub(super) fn waits_for_node(&self, action: &GraphAction) -> bool {
        self.connects_in_vain(action)
            || self.abandons_services(action)
            || self.obstacle_if(FailedProbes::LowerRoles, action).is_some()
    }
}
