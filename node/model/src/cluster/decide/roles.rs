//! Keeps the role of an instance from being overlooked: after a failed stop, and before a promotion elsewhere.

use std::collections::BTreeSet;

use lockstep_engine::graph::{Graph, GraphAction};
use lockstep_engine::task::Task;

use crate::cluster::cib::Cib;
use crate::cluster::nodes::Nodes;
use crate::cluster::plan::action::{is_probe, resource};
use crate::cluster::status::{self, FailedStop, Presence};

/// Before a failed stop is recorded: keeps on record what may be left of its instance.
pub(super) fn note_failed_stop(cib: &mut Cib, node: &str, resource: &str, is_ignored: bool) {
    let Some(history) = status::history_or_trace(cib, node, resource) else { return };
    let before = cib.presence_in(history);
    let may_be_promoted = !is_ignored
        && cib.is_promotable(resource)
        && (before.may_be_promoted() || before == Presence::Unprobed || before.has_failed_probe());
    FailedStop { may_be_promoted, is_ignored }.record(&mut cib.xml, history);
}

/// The probes that promotions wait for, if they are not due at once. A node needs no unfencing to look at what it
/// already runs.
pub(super) fn probes_for_promotions<'g>(
    cib: &Cib,
    nodes: &Nodes,
    graph: &'g Graph,
) -> Vec<&'g GraphAction> {
    let actions = graph.synapses.iter().map(|synapse| &synapse.action);
    let promoted: BTreeSet<&str> =
        actions.filter(|it| it.to_task() == Task::Promote).filter_map(resource).collect();
    let waiting = graph.synapses.iter().filter(|synapse| !synapse.inputs.is_empty());
    waiting
        .map(|synapse| &synapse.action)
        .filter(|it| resource(it).is_some_and(|name| promoted.contains(name)) && is_probe(it))
        .filter(|probe| {
            probe.node.as_ref().is_some_and(|node| {
                nodes.can_answer(cib, &node.name) && is_marked_on(cib, &node.name, probe)
            })
        })
        .collect()
}

fn is_marked_on(cib: &Cib, node: &str, action: &GraphAction) -> bool {
    let primitive = action.primitive.as_ref();
    let history = primitive.and_then(|it| status::history_or_trace(cib, node, &it.id));
    history.is_some_and(|history| status::is_trace(cib, history))
}
