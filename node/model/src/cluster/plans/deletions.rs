//! Keeps the history of a service until the service has stopped.
//!
//! After a change of its agent, the engine deletes a history even if the stop comes later, or cannot happen. The next probe
//! would find the service under its previous agent, and the plan after that would delete the history again.

use lockstep_engine::action::Task;
use lockstep_engine::config::Role;
use lockstep_engine::graph::GraphAction;

use super::action::resource;
use super::transition::Transition;
use crate::cluster::Cluster;

impl Cluster {
    /// Counts as done the deletions of services that run, and that a new plan does not stop.
    pub(super) fn skip_deletions_without_stop(&self, plan: &mut Transition) {
        let runs = |(name, node)| self.role_on(&self.cib, node, name) != Role::Stopped;
        let skipped = plan.open_actions().filter(|(at, action)| {
            action.to_task() == Task::Delete
                && place(action).is_some_and(runs)
                && plan.stops_for(*at).next().is_none()
        });
        for deletion in Vec::from_iter(skipped.map(|(at, _)| at)) {
            plan.confirm(deletion, true);
        }
    }
}

impl Transition {
    /// Whether a synapse deletes the history of a service whose stop is still to come.
    pub(crate) fn forgets_too_early(&self, synapse: u32) -> bool {
        matches!(self.action(synapse).to_task(), Task::Delete | Task::LrmDelete)
            && self
                .stops_for(synapse)
                .any(|stop| self.is_open(stop) && !self.comes_before(synapse, stop))
    }

    /// The stops of a synapse's resource on its node.
    fn stops_for(&self, synapse: u32) -> impl Iterator<Item = u32> {
        let own = place(self.action(synapse));
        let all = (0u32..).zip(&self.graph.synapses);
        all.filter(move |(_, it)| it.action.to_task() == Task::Stop && place(&it.action) == own)
            .map(|(at, _)| at)
    }
}

fn place(action: &GraphAction) -> Option<(&str, &str)> {
    resource(action).zip(action.node.as_ref().map(|node| node.name.as_str()))
}
