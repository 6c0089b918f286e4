//! Keeps nodes that cannot be unfenced out of the plans.
//!
//! The engine only probes a node after its unfencing, and starts nothing anywhere before all probes. So one device that
//! fails for one node would hold up every recovery. Instead, the engine does not see that node until the unfencing has
//! succeeded, and each plan repeats it from the one before. Nothing runs there, as before the node had joined.
//!
//! A node that still runs something is in standby instead. A remote node that is off is kept out in the same way, and so
//! is a lost guest whose machine is unmanaged.

use std::borrow::Cow;

use lockstep_engine::graph::{Graph, GraphAction};
use lockstep_engine::parse::Document;

use crate::cluster::Cluster;
use crate::cluster::attributes::{SHUTDOWN, TERMINATE};
use crate::cluster::fencing::devices::fence_devices;
use crate::cluster::plan::action::{is_on, is_unfencing};
use crate::cluster::plan::transition::Transition;
use crate::cluster::safety::life::Phase;
use crate::cluster::status::{self, attributes};

impl Cluster {
    /// The unfencing of a node in the latest plan.
    pub fn planned_unfencing(&self, node: &str) -> Option<&GraphAction> {
        unfencing_in(&self.plans.transition.as_ref()?.graph, node)
    }

    /// The unfencings that have failed, and whose nodes the next plan does without.
    pub(super) fn failed_unfencings(&self) -> Vec<GraphAction> {
        let nodes = self.fencing.failures.keys();
        let unfencings =
            nodes.filter_map(|node| self.planned_unfencing(node).filter(|_| self.may_hide(node)));
        unfencings.cloned().collect()
    }

    /// The nodes that the next plan does without: the targets of these unfencings, and the remote nodes that are off.
    /// The engine counts on those until their failed connections are stopped. Each comes with whether it is idle.
    pub(super) fn shut_out(&self, unfencings: &[GraphAction]) -> Vec<(String, bool)> {
        let targets = unfencings.iter().filter_map(|action| Some(&action.node.as_ref()?.name));
        let off = self
            .nodes
            .remote_names()
            .filter(|it| self.occupancy().is_off(it) && self.cib.connection(it).is_some());
        let guests = self.occupancy().stranded_guests();
        targets
            .chain(off)
            .chain(&guests)
            .map(|node| (node.clone(), self.occupancy().is_idle(node)))
            .collect()
    }

    fn may_hide(&self, node: &str) -> bool {
        let is_asked = |name| attributes::transient(&self.cib, node, name).is_some();
        self.nodes.is_in_phase(node, &Phase::Up)
            && (self.occupancy().is_idle(node) || self.fencing.was_not_let_in(node))
            && self.occupancy().is_guarded(node)
            && ![SHUTDOWN, TERMINATE].into_iter().any(is_asked)
            && self.needs_unfencing(node)
    }

    /// The engine also asks for an unfencing if the device is disabled, or does not list the node.
    fn needs_unfencing(&self, node: &str) -> bool {
        let is_planned = |latest: &Transition| {
            let next = self.cib.plan(self.plans.planned, latest.now);
            next.is_ok_and(|next| unfencing_in(&next.graph, node).is_some())
        };
        fence_devices(&self.cib, &self.plans).iter().any(|it| it.unfences && it.can_fence(node))
            || self.plans.transition.as_ref().is_some_and(is_planned)
    }
}

fn unfencing_in<'g>(graph: &'g Graph, node: &str) -> Option<&'g GraphAction> {
    graph
        .synapses
        .iter()
        .map(|synapse| &synapse.action)
        .find(|it| is_unfencing(it) && is_on(it, node))
}

/// Lets these nodes leave in the engine's input. A remote node keeps its connection, and a busy node its history: they
/// are only not used.
pub(super) fn hide(cib: &mut Cow<'_, Document>, nodes: &[(String, bool)]) {
    for (node, is_idle) in nodes {
        if status::is_remote_state(cib, node) {
            for (name, value) in [("standby", "true"), ("resource-discovery-enabled", "false")] {
                attributes::set_transient(cib.to_mut(), node, name, Some(value));
            }
        } else if !is_idle {
            attributes::set_transient(cib.to_mut(), node, "standby", Some("true"));
        } else if let Some(id) = status::node_id(cib, node) {
            status::node_left(cib.to_mut(), &id, node, true);
        }
    }
}
