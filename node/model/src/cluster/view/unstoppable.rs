//! The managed services that have to stop on a node, and that no plan stops.
//!
//! A failure blocks such a service, or it has to stop after one that is blocked or unmanaged.

use std::collections::BTreeSet;

use lockstep_engine::action::Task;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use crate::cluster::attributes::{self, SHUTDOWN};
use crate::cluster::plans::policy::guarded;

/// Their names in the configuration, for a node that is to be emptied. This costs a plan.
pub(crate) fn on(cib: &Document, node: &str, now: Timestamp) -> BTreeSet<String> {
    let find = || {
        let cluster = lockstep_engine::Cluster::read(cib, now).ok()?;
        let (state, draft) = (&cluster.state, cluster.decide(cib, now).transition.draft);
        let (node, _) = state.nodes.enumerate().find(|(_, it)| it.name == node)?;
        let stuck = state.resources.enumerate().filter(|(id, resource)| {
            let seen = &state.resource_states[*id];
            let mut actions = draft.of(*id).iter().map(|it| &draft.actions[*it]);
            let is_held = actions.any(|it| {
                it.task == Task::Stop && it.node == Some(node) && !it.optional && !it.runnable
            });
            resource.agent().is_some()
                && seen.active_on.contains(&node)
                && (resource.meta.managed && !seen.maintenance)
                && (seen.blocked || seen.managed && is_held)
        });
        Some(stuck.map(|(_, resource)| resource.config_id.clone()).collect())
    };
    guarded(find).flatten().unwrap_or_default()
}

/// Those that would keep a node from shutting down.
pub fn at_shutdown(cib: &Document, node: &str, now: Timestamp) -> BTreeSet<String> {
    let mut cib = cib.clone();
    attributes::set_transient(&mut cib, node, SHUTDOWN, Some(&now.seconds.max(1).to_string()));
    on(&cib, node, now)
}
