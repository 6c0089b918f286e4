//! Services that may run where no probe can look for them.
//!
//! The cluster marks a resource whose state it does not know, and leaves the rest to the next plan's probe. With
//! `resource-discovery`, `enable-startup-probes=false` or `container`, and on a lost node, the engine would take the
//! resource for stopped instead.

use std::collections::BTreeSet;

use lockstep_engine::graph::Graph;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;

use crate::cluster::Cluster;
use crate::cluster::cib::histories::started_by;
use crate::cluster::plan::action::{is_on, is_probe, is_switching_off, resource};
use crate::cluster::safety::life::Phase;
use crate::cluster::status::{self, attributes, base_name};
use crate::orders::{Remains, ResultCode};

impl Cluster {
    /// Before a plan: makes the marked resources count as running that the plan would not probe.
    pub(super) fn assume_unprobed_run(&mut self, now: Timestamp) {
        let marked = self.cib.marked_resources(|node, state| {
            status::is_member(&self.cib, state)
                || self.nodes.is_remote(node) && self.nodes.can_answer(&self.cib, node)
        });
        if marked.is_empty() || !self.nodes.may_skip_probes(&self.cib) {
            return;
        }
        let Ok(trial) = self.cib.plan(self.plans.planned, now) else {
            return;
        };
        let probed = probes(&trial.graph);
        // A node that is to be fenced gets its probes if that is called off. If it also shuts down, the engine ignores
        // a request for its fencing, and no start waits for that.
        let actions = trial.graph.synapses.iter().map(|synapse| &synapse.action);
        let fencings = Vec::from_iter(actions.filter(|it| is_switching_off(it)));
        for (node, name, agent) in marked {
            if probed.contains(&(node.as_str(), base_name(&name)))
                || fencings.iter().any(|fencing| is_on(fencing, &node))
                    && attributes::shutdown_asked(&self.cib, &node).is_none()
                || self.drop_suspicion(&node, &name)
            {
                continue;
            }
            let parameters = configured_parameters(&trial.graph, &name);
            let remains = Remains { task: "monitor".into(), agent, parameters };
            if self.cib.is_promotable(&name) {
                // Only a demotion and a stop are safe from every role.
                let failure =
                    (ResultCode::FAILED_PROMOTED, "its role is unknown, and probes are forbidden");
                self.record_failed_probe(&node, &name, &remains, failure);
            } else {
                self.show_as_running(&node, &name, &remains);
            }
        }
    }

    /// The marked resources on the nodes that no probe reaches, each with its node. The engine has to take them for
    /// running. Then they do not start elsewhere, and whatever they depend on does not stop, before a fencing.
    pub(super) fn unreached_suspects(&self) -> Vec<(String, String, Remains)> {
        let is_unreached = |node: &str| match self.nodes.lives.get(node).map(|life| &life.phase) {
            Some(Phase::Lost) => true,
            Some(Phase::Up) => self.nodes.is_remote(node) && self.cib.connection(node).is_none(),
            _ => false,
        };
        let marked = self
            .cib
            .marked_resources(|node, _| is_unreached(node) && self.occupancy().is_guarded(node));
        let nodes = self.nodes.records.keys().filter(|_| !marked.is_empty());
        // The engine does not see that a marked resource was migrated to its node.
        let is_marked =
            |node: &str, name: &str| marked.iter().any(|it| (&*it.0, &*it.1) == (node, name));
        let known = nodes.flat_map(|node| {
            self.occupancy()
                .known_services(node)
                .into_keys()
                .filter(move |name| !is_marked(node, name))
        });
        let mut placed: BTreeSet<String> = known.map(|name| base_name(&name).to_owned()).collect();
        let suspects =
            marked.into_iter().map(|(node, name, agent)| (node, name, started_by(agent)));
        // A second place would make the engine restart the resource.
        suspects
            .filter(|(_, name, it)| !it.is_device() && placed.insert(base_name(name).to_owned()))
            .collect()
    }
}

/// The node and the resource of each probe.
fn probes(graph: &Graph) -> BTreeSet<(&str, &str)> {
    let probes = graph.synapses.iter().map(|synapse| &synapse.action).filter(|it| is_probe(it));
    probes
        .filter_map(|probe| Some((probe.node.as_ref()?.name.as_str(), resource(probe)?)))
        .collect()
}

/// The parameters with which a plan would start a resource. With others in its history, the resource would be restarted.
fn configured_parameters(graph: &Graph, name: &str) -> Vec<(String, String)> {
    let mut actions = graph.synapses.iter().map(|synapse| &synapse.action);
    let start =
        actions.find(|it| it.to_task() == Task::Start && resource(it) == Some(base_name(name)));
    let attributes = start.into_iter().flat_map(|start| &start.attributes);
    attributes.filter(|(name, _)| !name.starts_with("CRM_meta_")).cloned().collect()
}
