//! Keeps the role of an instance from being overlooked: after a failed stop, and before a promotion elsewhere.

use std::collections::BTreeSet;

use lockstep_engine::action::Task;
use lockstep_engine::graph::{Graph, GraphAction};

use crate::cluster::plans::action::{is_probe, resource};
use crate::cluster::status::{FailedStop, Presence};
use crate::cluster::{Cluster, status};

impl Cluster {
    /// Before a failed stop is recorded: keeps on record what may be left of its instance.
    pub(in crate::cluster) fn note_failed_stop(
        &mut self,
        node: &str,
        resource: &str,
        is_ignored: bool,
    ) {
        let history = status::history_or_trace(&self.cib, node, resource);
        let Some(history) = history.filter(|_| self.has_lives()) else { return };
        let before = self.presence_in(history);
        let may_be_promoted = !is_ignored
            && self.is_promotable(resource)
            && (before.may_be_promoted()
                || before == Presence::Unprobed
                || before.has_failed_probe());
        FailedStop { may_be_promoted, is_ignored }.record(&mut self.cib, history);
    }

    /// The probes that promotions wait for, if they are not due at once. A node needs no unfencing to look at what it
    /// already runs.
    pub(in crate::cluster) fn probes_for_promotions<'g>(
        &self,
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
                    self.can_answer(&node.name) && self.is_marked_on(&node.name, probe)
                })
            })
            .collect()
    }

    fn is_marked_on(&self, node: &str, action: &GraphAction) -> bool {
        let primitive = action.primitive.as_ref();
        let history = primitive.and_then(|it| status::history_or_trace(&self.cib, node, &it.id));
        history.is_some_and(|history| status::is_trace(&self.cib, history))
    }
}
