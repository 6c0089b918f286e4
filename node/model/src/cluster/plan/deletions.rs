//! Keeps the history of a service until the service has stopped.
//!
//! After a change of its agent, the engine deletes a history even if the stop comes later, or cannot happen. The next probe
//! would find the service under its previous agent, and the plan after that would delete the history again.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use lockstep_engine::config::Role;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use super::action::resource;
use super::transition::Transition;
use crate::cluster::cib::Cib;

/// The deletions of services that run, and that a new plan does not stop. They count as done.
pub(in crate::cluster) fn deletions_without_stop(cib: &Cib, plan: &Transition) -> Vec<u32> {
    let stops = plan.graph.synapses.iter().filter(|it| it.action.to_task() == Task::Stop);
    let stopped = LazyCell::new(|| BTreeSet::from_iter(stops.filter_map(|it| place(&it.action))));
    let goes_on = |place @ (name, node)| {
        !stopped.contains(&place) && cib.role_on(node, name) != Role::Stopped
    };
    let deletions = plan.open_actions().filter(|(_, it)| it.to_task() == Task::Delete);
    deletions.filter(|(_, it)| place(it).is_some_and(goes_on)).map(|(at, _)| at).collect()
}

impl Transition {
    /// Whether a synapse deletes the history of a service whose stop is still to come.
    pub(crate) fn forgets_too_early(&self, synapse: u32) -> bool {
        let deletion = self.action(synapse);
        let is_its_stop =
            |it: &GraphAction| it.to_task() == Task::Stop && place(it) == place(deletion);
        matches!(deletion.to_task(), Task::Delete | Task::LrmDelete)
            && self
                .open_actions()
                .any(|(at, it)| is_its_stop(it) && !self.comes_before(synapse, at))
    }
}

fn place(action: &GraphAction) -> Option<(&str, &str)> {
    resource(action).zip(action.node.as_ref().map(|node| node.name.as_str()))
}
