//! Has a resource probed if a failure is cleared before anything was done about it.
//!
//! A failed stop is normally followed by a fencing, and a failed start by a stop. If `failure-timeout` ends first, the
//! engine ignores the failure. It would then trust the results before it, although the failed operation may have
//! started or stopped the service, and has ended its monitors.

use lockstep_engine::action::Task;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::value::boolean;

use super::event::What;
use super::feature::Feature;
use super::transition::Transition;
use super::{Cluster, migrations, status, unasked};

impl Cluster {
    /// After the present plan has cleared failures: forgets the resource's history if it ends with one of them.
    pub(super) fn probe_if_unhandled(&mut self, clearing: &GraphAction, news: &mut Vec<What>) {
        let (Some(node), Some(primitive)) = (&clearing.node, &clearing.primitive) else { return };
        let (node, resource) = (&node.name, &primitive.id);
        if !Feature::ProbesAfterExpiry.is_in(self.versions.level())
            // Without a probe, a service without history would count as stopped.
            || status::option(&self.cib, "enable-startup-probes").and_then(boolean) == Some(false)
            || !status::last_change_failed(&self.cib, node, resource)
            || self.transition.as_ref().is_some_and(|plan| stops(plan, node, resource))
        {
            return;
        }
        news.append(&mut migrations::forget_targets(&mut self.cib, node, resource));
        unasked::forget(&mut self.cib, node, resource);
        self.suspect_unasked();
        let reason = format!("a failure of {resource} on {node} expired before its recovery");
        self.interrupt(&reason, news);
    }
}

/// Whether a plan stops a resource on a node.
fn stops(plan: &Transition, node: &str, resource: &str) -> bool {
    plan.graph.synapses.iter().map(|synapse| &synapse.action).any(|action| {
        action.to_task() == Task::Stop
            && action.node.as_ref().is_some_and(|on| on.name == node)
            && action.primitive.as_ref().is_some_and(|primitive| primitive.id == resource)
    })
}
