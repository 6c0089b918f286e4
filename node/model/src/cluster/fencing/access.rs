//! Unfences nodes again after a change of the devices that give them their storage.
//!
//! The engine does that if a node's `#digests-all` differs from the devices' parameters, and restarts the node's services
//! for it. Those digests also cover timeouts and the list of nodes, so one more node would restart everything. Here a node
//! only gets that attribute while it lacks some access, with a value that matches no device.

use std::collections::BTreeSet;

use lockstep_engine::parse::Document;

use super::devices::Configured;
use super::records::UNFENCED;
use crate::cluster::levels::feature::Feature;
use crate::cluster::{Cluster, attributes};
use crate::orders::{Device, OrderKey, fence_agents, fencing_devices};

#[cfg(test)]
mod tests;

/// Their value is the number of the last plan before the change.
const OUTDATED: [&str; 2] = ["#digests-all", "#digests-secure"];

/// What a device gives a node: its agent, the node's plugs, and the parameters that say where.
type Access<'d> = (&'d str, Vec<&'d str>, Vec<(String, String)>);

impl Cluster {
    /// The devices before a change of the configuration or of a permanent attribute, if they have unfenced a node.
    pub(in crate::cluster) fn devices_in_use(&self) -> Option<Vec<Configured>> {
        let is_unfenced =
            |node: &String| attributes::transient(&self.cib, node, UNFENCED).is_some();
        (Feature::UnfencesAfterChanges.is_in(self.versions.level())
            && self.nodes.keys().any(is_unfenced))
        .then(|| self.fence_devices())
    }

    /// Whether a device can take a node's storage, and leave its machine running.
    #[doc(hidden)]
    pub fn fences_storage(&self) -> bool {
        self.fence_devices().iter().any(|device| device.unfences)
    }

    /// Whether an unfencing could undo the fencing with this report.
    pub(super) fn has_only_cut_off(&self, target: &str, report: &str) -> bool {
        // Reading the devices takes long in a large cluster.
        may_unfence(&self.cib) && self.may_outlive(target, report)
    }

    /// The devices that have fenced a node since its last unfencing.
    pub(crate) fn fenced_by(&self, node: &str) -> impl Iterator<Item = &str> {
        let latest = self.fencings.iter().rev().filter(move |it| it.succeeded && it.target == node);
        latest.take_while(|it| it.is_off()).flat_map(|it| fencing_devices(&it.detail, &it.target))
    }

    /// A disabled device that has taken a node's access. No other device can give that back.
    pub(crate) fn withholding_device(&self, node: &str, enabled: &[Configured]) -> Option<String> {
        let mut missing = BTreeSet::from_iter(self.fenced_by(node));
        missing.retain(|id| enabled.iter().all(|device| device.id != *id));
        if missing.is_empty() {
            return None;
        }
        let mut disabled = self.disabled_fence_devices();
        disabled.find(|it| it.unfences && missing.contains(it.id.as_str())).map(|it| it.id)
    }

    /// Marks the nodes that get something from the present devices which they did not get from the earlier ones.
    pub(in crate::cluster) fn outdate_unfencings(&mut self, before: Option<Vec<Configured>>) {
        let Some(before) = before else { return };
        let (after, plan) = (self.fence_devices(), self.planned.to_string());
        for (node, _) in self.lives.iter().filter(|(_, life)| life.phase.is_open()) {
            if !access(&after, node).is_subset(&access(&before, node)) {
                for name in OUTDATED {
                    attributes::set_transient(&mut self.cib, node, name, Some(&plan));
                }
            }
        }
    }

    /// Removes the mark after an unfencing, unless that was ordered before the change.
    pub(super) fn renew_unfencing(&mut self, node: &str, order: OrderKey) {
        let changed_after = attributes::transient(&self.cib, node, OUTDATED[0]);
        if changed_after.and_then(|plan| plan.parse().ok()) < Some(order.transition) {
            for name in OUTDATED {
                attributes::set_transient(&mut self.cib, node, name, None);
            }
        }
    }
}

/// Whether the configuration mentions unfencing, or an agent that does it.
fn may_unfence(cib: &Document) -> bool {
    let configuration = cib.child(cib.root(), "configuration").into_iter();
    configuration.flat_map(|it| cib.descendants(it)).any(|element| {
        cib.attr(element, "value").is_some_and(|it| it.eq_ignore_ascii_case("unfencing"))
            || cib.attr(element, "type").is_some_and(fence_agents::controls_access)
    })
}

fn access<'d>(devices: &'d [Configured], node: &'d str) -> BTreeSet<Access<'d>> {
    let unfencing = devices.iter().filter(|device| device.unfences && device.can_fence(node));
    let each = unfencing.map(|device| {
        let settings = Device::new(device.parameters_on(node));
        let mut own = settings.own();
        own.retain(|(name, _)| !is_incidental(name));
        (device.agent.kind.as_str(), settings.plugs(node), own)
    });
    each.collect()
}

/// Whether a parameter only says how a device is called.
fn is_incidental(name: &str) -> bool {
    name.starts_with("pcmk_")
        || ["passw", "timeout", "delay", "wait", "retry", "verbose", "debug", "logfile"]
            .iter()
            .any(|part| name.contains(part))
}
