//! Services that may run where no probe can look for them.
//!
//! The cluster marks a resource whose state it does not know, and leaves the rest to the next plan's probe. With
//! `resource-discovery`, `enable-startup-probes=false` or `container`, and on a lost node, the engine would take the
//! resource for stopped instead.

use std::collections::BTreeSet;

use lockstep_engine::action::Task;
use lockstep_engine::graph::Graph;
use lockstep_engine::parse::ElementId;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::boolean;

use crate::cluster::fencing::self_fencing::is_switching_off;
use crate::cluster::levels::feature::Feature;
use crate::cluster::life::Phase;
use crate::cluster::plans::action::{is_on, is_probe, resource};
use crate::cluster::{Cluster, attributes, base_name, status};
use crate::edit;
use crate::orders::tenure::Services;
use crate::orders::{AgentName, Remains, ResultCode};

impl Cluster {
    /// Whether the configuration forbids any probe.
    pub(in crate::cluster) fn may_skip_probes(&self) -> bool {
        let cib = &self.cib;
        let mut constraints =
            edit::section(cib, "constraints").into_iter().flat_map(|all| cib.children(all));
        let is_spared = |node: &String| {
            let name = "resource-discovery-enabled";
            let values =
                [attributes::permanent(cib, node, name), attributes::transient(cib, node, name)];
            values.into_iter().flatten().any(|value| !edit::is_true(value))
        };
        let names_container = || {
            let mut all =
                edit::section(cib, "resources").into_iter().flat_map(|it| cib.descendants(it));
            all.any(|pair| {
                cib.attr(pair, "name") == Some("container")
                    && cib.parent(pair).is_some_and(|set| cib.name(set) == "meta_attributes")
            })
        };
        status::option(cib, "enable-startup-probes").and_then(boolean) == Some(false)
            || Feature::KeepsLaunchedServices.is_in(self.versions.level()) && names_container()
            || self.remote_names().any(is_spared)
            || constraints
                .any(|one| cib.attr(one, "resource-discovery").is_some_and(|how| how != "always"))
    }

    /// Before a plan: makes the marked resources count as running that the plan would not probe.
    pub(in crate::cluster) fn assume_unprobed_run(&mut self, now: Timestamp) {
        let marked = self.marked_resources(|node, state| {
            status::is_member(&self.cib, state) || self.is_remote(node) && self.can_answer(node)
        });
        if marked.is_empty() || !self.may_skip_probes() {
            return;
        }
        let Ok(trial) = self.policy.plan(&self.cib, self.planned, now, self.versions.level())
        else {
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
            {
                continue;
            }
            let parameters = configured_parameters(&trial.graph, &name);
            let remains = Remains { task: "monitor".into(), agent, parameters };
            if self.is_promotable(&name) {
                // Only a demotion and a stop are safe from every role.
                let failure =
                    (ResultCode::FAILED_PROMOTED, "its role is unknown, and probes are forbidden");
                self.record_failed_probe(&node, &name, &remains, failure);
            } else {
                self.show_as_running(&node, &name, &remains);
            }
        }
    }

    /// Takes the word of an executor that returns for the marks on its node. A start may never have reached it, and
    /// without a probe the resource would count as running.
    pub(in crate::cluster) fn settle_marks(&mut self, node: &str, held: &Services) {
        if !self.may_skip_probes() {
            return;
        }
        for (_, name, _) in self.marked_resources(|other, _| other == node) {
            if !held.contains_key(&name) && !self.is_remote(&name) {
                status::forget_resource(&mut self.cib, node, &name);
            }
        }
    }

    /// Does `work` while the marked resources count as running on the nodes that no probe reaches. Then they do not
    /// start elsewhere, and whatever they depend on does not stop, before a fencing. Afterwards they are marks again,
    /// because a node that returns is probed.
    pub(in crate::cluster) fn with_suspects_running<T>(
        &mut self,
        work: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let is_unreached = |node: &str| match self.lives.get(node).map(|life| &life.phase) {
            Some(Phase::Lost) => true,
            Some(Phase::Up) => self.is_remote(node) && self.connection(node).is_none(),
            _ => false,
        };
        let marked = self.marked_resources(|node, _| is_unreached(node) && self.is_guarded(node));
        let nodes = self.nodes.keys().filter(|_| !marked.is_empty());
        // The engine does not see that a marked resource was migrated to its node.
        let is_marked =
            |node: &str, name: &str| marked.iter().any(|it| (&*it.0, &*it.1) == (node, name));
        let known = nodes.flat_map(|node| {
            self.known_services(node).into_keys().filter(move |name| !is_marked(node, name))
        });
        let mut placed: BTreeSet<String> = known.map(|name| base_name(&name).to_owned()).collect();
        let mut shown = Vec::new();
        for (node, name, agent) in marked {
            let remains = Remains { task: "start".into(), agent, parameters: Vec::new() };
            // A second place would make the engine restart the resource.
            if !remains.is_device() && placed.insert(base_name(&name).to_owned()) {
                self.show_as_running(&node, &name, &remains);
                shown.push((node, name, remains.agent));
            }
        }
        let result = work(self);
        for (node, name, agent) in shown {
            status::suspect(&mut self.cib, &node, &name, &agent);
        }
        result
    }

    /// The resources on these nodes that may be running and wait for a probe, each with its node and its agent.
    pub(in crate::cluster) fn marked_resources(
        &self,
        is_meant: impl Fn(&str, ElementId) -> bool,
    ) -> Vec<(String, String, AgentName)> {
        let cib = &self.cib;
        let nodes = status::states(cib).filter(|(node, state)| is_meant(node, *state));
        let marked = nodes.flat_map(|(node, state)| {
            let traces = status::histories(cib, state).filter(|(_, it)| status::is_trace(cib, *it));
            traces.filter_map(move |(name, trace)| {
                Some((node.to_owned(), name.to_owned(), status::agent_of(cib, trace)?))
            })
        });
        marked.collect()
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
