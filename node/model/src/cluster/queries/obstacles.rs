//! What keeps an action from being carried out until a node is back or fenced. The graph does not show it.

use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use crate::cluster::Cluster;
use crate::cluster::claims::request_of;
use crate::cluster::safety::ledger::Rival;
use crate::cluster::status::Presence;
use crate::orders::OrderKey;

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
        let fenced_end = self
            .migrations
            .sender_against(action)
            .or_else(|| self.occupancy().receiver_against(action));
        let rival = || self.claim_against(self.plans.transition.as_ref()?.synapse_of(action.id)?);
        fenced_end.map(Obstacle::Migration).or_else(|| rival().map(Obstacle::Rival))
    }

    /// Whether an action waits for a node. That has no time limit, and a plan that carried the action would withhold all
    /// related work meanwhile.
    pub(in crate::cluster) fn waits_for_node(&self, action: &GraphAction) -> bool {
        self.occupancy().connects_in_vain(action)
            || self.occupancy().abandons_services(action)
            || self.obstacle_to(action).is_some()
    }

    /// Whether the plan in force has given an order that the ledger does not allow.
    pub(in crate::cluster) fn is_beyond_limit(&self, order: OrderKey) -> bool {
        // Evidence against an order that has its claim abandons the plan.
        let plan = self.plans.transition.as_ref().filter(|plan| plan.aborted.is_none());
        let request = plan.and_then(|plan| request_of(plan, plan.find(order)?));
        request.is_some_and(|request| !self.claims.ledger.allows(&request))
    }

    /// The node whose claim keeps a due action from getting its own.
    fn claim_against(&self, synapse: u32) -> Option<&str> {
        let plan = self.plans.transition.as_ref().filter(|plan| plan.is_due(synapse))?;
        let request = request_of(plan, synapse).filter(|it| !self.claims.ledger.covers(it))?;
        let rivals = self.claims.ledger.rivals(&request);
        // An operator needs the node that is in doubt, and not a sound instance of a clone.
        let is_sound = |it: &Rival<'_>| {
            self.nodes.can_answer(&self.cib, it.node)
                && matches!(self.cib.presence_on(it.node, it.service), Some(Presence::Running(_)))
        };
        let named = rivals.iter().find(|it| !is_sound(it)).or(rivals.first());
        Some(named.map_or(request.node, |rival| rival.node))
    }

    /// The host that an action would shut down while it still has the connection to a migrating guest. That
    /// connection would count as left running.
    pub(crate) fn leaver_with_connection<'a>(&self, action: &'a GraphAction) -> Option<&'a str> {
        let host = &action.node.as_ref().filter(|_| action.to_task() == Task::Shutdown)?.name;
        let is_here =
            |guest: &&String| self.cib.connection(guest).is_some_and(|it| it.host == *host);
        let mut here = self.nodes.machines.keys().filter(is_here);
        here.any(|guest| self.plans.is_to_start(guest)).then_some(host)
    }
}
