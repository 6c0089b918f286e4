//! Removed resources that run on several nodes, one of which is in maintenance.
//!
//! The engine takes the instances of a removed clone for one resource, and leaves a resource alone if it runs on a node in
//! maintenance. The other instances would keep running, and their nodes would be fenced after a shutdown. So the engine
//! does not see the instances in maintenance until the others have stopped.

use std::borrow::Cow;
use std::collections::BTreeSet;

use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use crate::cluster::plan::policy::guarded;
use crate::cluster::status::{self, base_name, configured_primitives, may_run};

/// Takes the instances in maintenance out of the engine's input.
pub(super) fn hide_removed_in_maintenance(cib: &mut Cow<'_, Document>, now: Timestamp) {
    if !may_run_removed_twice(cib) {
        return;
    }
    let read = guarded(|| lockstep_engine::Cluster::read(cib, now).ok()).flatten();
    let Some(state) = read.as_ref().map(|read| &read.state) else { return };
    for (id, resource) in state.resources.enumerate() {
        let nodes = state.resource_states[id].active_on.iter().copied();
        let (kept, others): (Vec<_>, Vec<_>) =
            nodes.partition(|node| state.node_states[*node].maintenance);
        if resource.removed && resource.parent.is_none() && !others.is_empty() {
            for node in kept {
                let node = &state.nodes[node].name;
                status::forget_resource(cib.to_mut(), node, resource.id.as_str());
            }
        }
    }
}

/// Whether several histories show one resource that is not configured. That is quicker to see than the engine's state.
fn may_run_removed_twice(cib: &Document) -> bool {
    let configured = configured_primitives(cib);
    let histories = status::states(cib).flat_map(|(_, state)| status::histories(cib, state));
    let mut removed = histories.filter(|(resource, history)| {
        !configured.contains(base_name(resource)) && may_run(cib, *history)
    });
    let mut seen = BTreeSet::new();
    removed.any(|(resource, _)| !seen.insert(resource))
}
