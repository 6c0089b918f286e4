//! Keeps a promotion from coming before the probe of an instance that may be the primary.
//!
//! After a refresh, or in a new tenure, only a mark is left of a running instance. The engine takes it for stopped, and
//! only lets starts wait for its probe. That probe may in turn wait for an unfencing, or for a connection.

use std::collections::BTreeSet;

use lockstep_engine::action::Task;
use lockstep_engine::graph::{Graph, GraphAction};

use crate::cluster::plans::action::{is_probe, resource};
use crate::cluster::{Cluster, status};

impl Cluster {
    /// Whether an action is a promotion, and a node has an instance of unknown role. A probe or a fencing ends that.
    pub(crate) fn promotes_blindly(&self, action: &GraphAction) -> bool {
        action.to_task() == Task::Promote
            && self.lives.iter().any(|(node, life)| {
                life.phase.is_open() && self.is_marked_on(node, action) && self.is_guarded(node)
            })
    }

    /// The probes of such instances that are not due at once. A node needs no unfencing to look at what it already runs.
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
