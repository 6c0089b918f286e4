//! Handles failures that expire before anything was done about them.
//!
//! A failed stop is normally followed by a fencing, and a failed start by a stop. If `failure-timeout` ends first, the
//! engine ignores the failure. It would then trust the results before it, although the failed operation may have
//! started or stopped the service, and has ended its monitors. So the resource is probed.
//!
//! The engine probes again by itself after a failed probe has expired. But that failure has no count, so only the leader
//! foresees the time.
//!
//! A failure does not expire while its stop only waits for other actions. Otherwise the instances of a clone could take
//! turns at being probed and failing, and none of them would ever be stopped.

use std::collections::BTreeMap;

use lockstep_engine::graph::{Graph, GraphAction, GraphActionKind};
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;

use crate::cluster::Cluster;
use crate::cluster::cib::Cib;
use crate::cluster::nodes::Nodes;
use crate::cluster::plan::Plans;
use crate::cluster::plan::action::{self, is_probe};
use crate::cluster::plan::carried::Carried;
use crate::cluster::plan::policy::guarded;
use crate::cluster::plan::transition::{Progress, Transition};
use crate::cluster::status::{self, base_name, erase_entries};

/// A resource on a node.
#[derive(Clone, Copy)]
struct Place<'a> {
    node: &'a str,
    resource: &'a str,
}

/// The first time after `now` at which a failed probe has expired, if its history ends with it.
pub(in crate::cluster) fn next_expiry(cib: &Cib, now: Timestamp) -> Option<i64> {
    let mut failures: BTreeMap<&str, Vec<i64>> = BTreeMap::new();
    for (node, state) in status::states(cib) {
        for (resource, history) in status::histories(cib, state) {
            if status::final_failure(cib, history).is_some_and(|it| it.is_of("monitor", 0)) {
                let times = failures.entry(base_name(resource)).or_default();
                times.extend(status::failed_at(cib, node, resource));
            }
        }
    }
    if failures.is_empty() {
        return None;
    }
    let state = guarded(|| lockstep_engine::Cluster::read(cib, now).ok())??.state;
    let expiries = state.resources.enumerate().flat_map(|(id, resource)| {
        let timeout_s = state.resource_states[id].failure_timeout_ms / 1_000;
        let times = failures.get(base_name(&resource.id)).filter(|_| timeout_s > 0);
        times.into_iter().flatten().map(move |at| at.saturating_add(timeout_s + 1))
    });
    expiries.filter(|at| *at > now.seconds).min()
}

impl Cluster {
    /// Before a plan: renews the failures whose stops have not begun, and which the engine would now leave alone.
    pub(super) fn renew_unhandled(&mut self, now: Timestamp, carried: &[Carried]) {
        let Some(plan) = &self.plans.transition else { return };
        let goes_on = |stop: &GraphAction| {
            carried
                .iter()
                .any(|it| (&it.action().key, &it.action().node) == (&stop.key, &stop.node))
        };
        let stops =
            plan.all_progress().iter().zip(&plan.graph.synapses).filter(|(progress, it)| {
                **progress != Progress::Done
                    && (it.action.kind, it.action.to_task())
                        == (GraphActionKind::Resource, Task::Stop)
                    && !goes_on(&it.action)
            });
        let has_failed_earlier = |place: &Place<'_>| {
            status::failed_at(&self.cib, place.node, place.resource)
                .is_some_and(|at| at < self.cib.time)
        };
        let waiting: Vec<_> =
            stops.filter_map(|(_, it)| Place::of(&it.action)).filter(has_failed_earlier).collect();
        if waiting.is_empty() {
            return;
        }
        let Ok(next) = self.cib.plan(self.plans.planned, now) else {
            return;
        };
        for place in waiting.into_iter().filter(|place| !place.is_stopped_by(&next.graph)) {
            status::renew_failure(&mut self.cib.xml, place.node, place.resource, self.cib.time);
        }
    }

    /// Before a plan: renews the failures on a lost remote node. No probe could follow their expiry, and the engine only
    /// fences such a node for the services that it sees there.
    pub(super) fn renew_failures_if_lost(&mut self, node: &str) {
        if self.occupancy().is_lost_with_services(node) {
            for (resource, _) in self.cib.open_histories(node) {
                status::renew_failure(&mut self.cib.xml, node, &resource, self.cib.time);
            }
        }
    }
}

/// The nodes and resources whose histories end with a failure that one of these actions has cleared, and can be probed.
pub(in crate::cluster) fn unhandled_failures<'a>(
    cib: &Cib,
    plans: &Plans,
    nodes: &Nodes,
    actions: &'a [GraphAction],
) -> Vec<(&'a str, &'a str)> {
    let Some(plan) = &plans.transition else { return Vec::new() };
    let clearings = actions.iter().filter(|it| it.to_task() == Task::ClearFailCount);
    let is_unhandled = |place: &Place<'_>| {
        status::last_change_failed(cib, place.node, place.resource)
            && !place.is_stopped_by(&plan.graph)
    };
    let unhandled = Vec::from_iter(clearings.filter_map(Place::of).filter(is_unhandled));
    if unhandled.is_empty() {
        return Vec::new();
    }
    safe_to_forget(cib, nodes, unhandled, plan).iter().map(|it| (it.node, it.resource)).collect()
}

/// The reason for the plan that probes such a resource.
pub(in crate::cluster) fn expiry_reason(node: &str, resource: &str) -> String {
    format!("a failure of {resource} on {node} expired before its recovery")
}

/// The places whose state would be found again. A service that has no history and gets no probe counts as stopped.
/// Several settings prevent a probe, for example `resource-discovery`, so the engine is asked.
fn safe_to_forget<'a>(
    cib: &Cib,
    nodes: &Nodes,
    mut places: Vec<Place<'a>>,
    plan: &Transition,
) -> Vec<Place<'a>> {
    let mut copy = cib.xml.clone();
    for place in &places {
        erase_entries(&mut copy, place.node, place.resource);
    }
    let next = cib.policy.plan(&copy, plan.number + 1, plan.now);
    let configured = nodes.configured_or_implied(cib);
    places.retain(|place| {
        // A removed resource is stopped instead: see `suspect_unasked`.
        !configured.contains(base_name(place.resource))
            || next.as_ref().is_ok_and(|next| place.is_probed_by(&next.graph))
    });
    places
}

impl<'a> Place<'a> {
    fn of(action: &'a GraphAction) -> Option<Self> {
        Some(Self { node: &action.node.as_ref()?.name, resource: &action.primitive.as_ref()?.id })
    }

    fn is_stopped_by(self, graph: &Graph) -> bool {
        self.on_node(graph).any(|action| {
            action.to_task() == Task::Stop
                && action.primitive.as_ref().is_some_and(|primitive| primitive.id == self.resource)
        })
    }

    fn is_probed_by(self, graph: &Graph) -> bool {
        // Without a history, the engine may choose another instance of a clone.
        let resource = Some(base_name(self.resource));
        self.on_node(graph).any(|action| is_probe(action) && action::resource(action) == resource)
    }

    fn on_node(self, graph: &Graph) -> impl Iterator<Item = &GraphAction> {
        let actions = graph.synapses.iter().map(|synapse| &synapse.action);
        actions.filter(move |action| action::is_on(action, self.node))
    }
}
