//! The managed services that have to stop on a node, and that no plan stops.
//!
//! A failure blocks such a service, or it has to stop after one that is blocked or unmanaged.

use std::collections::BTreeSet;

use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;

use crate::cluster::plan::policy::guarded;
use crate::cluster::status;
use crate::cluster::status::attributes;
use crate::cluster::status::attributes::SHUTDOWN;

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
pub fn at_shutdown(mut cib: Document, node: &str, now: Timestamp) -> BTreeSet<String> {
    attributes::set_transient(&mut cib, node, SHUTDOWN, Some(&now.seconds.max(1).to_string()));
    on(&cib, node, now)
}

/// Deletes the histories of the blocked services that are chosen by node and name, so that they hold back no stop.
pub(crate) fn forget_blocks(
    cib: &mut Document,
    now: Timestamp,
    is_chosen: impl Fn(&str, &str) -> bool,
) {
    let Some(Ok(read)) = guarded(|| lockstep_engine::Cluster::read(cib, now)) else { return };
    let state = &read.state;
    for (id, blocked) in state.resource_states.enumerate().filter(|(_, it)| it.blocked) {
        let name = blocked.history_id.as_ref().unwrap_or(&state.resources[id].id);
        let nodes = blocked.active_on.iter().chain(&blocked.dangling_on);
        for node in nodes.map(|on| &state.nodes[*on].name).filter(|node| is_chosen(node, name)) {
            status::forget_resource(cib, node, name);
        }
    }
}
