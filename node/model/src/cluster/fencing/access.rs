//! Unfences nodes again after a change of the devices that give them their storage.
//!
//! The engine does that if a node's `#digests-all` differs from the devices' parameters, and restarts the node's services
//! for it. Those digests also cover timeouts and the list of nodes, so one more node would restart everything. Here a node
//! only gets that attribute while it lacks some access, with a value that matches no device.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use lockstep_engine::parse::Document;

use super::devices::{Configured, fence_devices, may_outlive};
use crate::cluster::cib::Cib;
use crate::cluster::nodes::Nodes;
use crate::cluster::plan::Plans;
use crate::cluster::plan::action::is_switching_off;
use crate::cluster::status::attributes;
use crate::orders::{Device, OrderKey, fence_agents};

/// The transient attribute with the time of a node's unfencing.
pub(in crate::cluster) const UNFENCED: &str = "#node-unfenced";

/// Their value is the number of the last plan before the change.
const OUTDATED: [&str; 2] = ["#digests-all", "#digests-secure"];

/// What a device gives a node: its agent, the node's plugs, and the parameters that say where.
type Access<'d> = (&'d str, Vec<&'d str>, Vec<(String, String)>);

/// The devices before a change of the configuration or of a permanent attribute, if they have unfenced a node.
pub(in crate::cluster) fn devices_in_use(
    cib: &Cib,
    plans: &Plans,
    nodes: &Nodes,
) -> Option<Vec<Configured>> {
    let is_unfenced = |node: &String| attributes::transient(cib, node, UNFENCED).is_some();
    nodes.records.keys().any(is_unfenced).then(|| fence_devices(cib, plans))
}

/// Whether an unfencing could undo the fencing with this report.
pub(super) fn has_only_cut_off(cib: &Cib, plans: &Plans, target: &str, report: &str) -> bool {
    // Reading the devices takes long in a large cluster.
    may_unfence(cib) && may_outlive(cib, plans, target, report)
}

/// Whether a later plan may have unfenced the target of a fencing before its result has arrived. A plan only holds that
/// back while it waits for the fencing.
pub(in crate::cluster) fn may_be_undone(
    cib: &Cib,
    plans: &Plans,
    target: &str,
    order: OrderKey,
    report: &str,
) -> bool {
    let is_awaited =
        plans.awaited(order).is_some() && attributes::transient(cib, target, UNFENCED).is_none();
    order.transition < plans.planned && !is_awaited && has_only_cut_off(cib, plans, target, report)
}

/// Marks the nodes that get something from the present devices which they did not get from the earlier ones.
pub(in crate::cluster) fn outdate_unfencings(
    cib: &mut Cib,
    plans: &Plans,
    nodes: &Nodes,
    before: Option<Vec<Configured>>,
) {
    let Some(before) = before else { return };
    let (after, plan) = (fence_devices(cib, plans), plans.planned.to_string());
    for (node, _) in nodes.lives.iter().filter(|(_, life)| life.phase.is_open()) {
        if !access(&after, node).is_subset(&access(&before, node)) {
            for name in OUTDATED {
                attributes::set_transient(&mut cib.xml, node, name, Some(&plan));
            }
        }
    }
}

/// Removes the mark after an unfencing, unless that was ordered before the change.
fn renew_unfencing(cib: &mut Cib, node: &str, order: OrderKey) {
    let changed_after = attributes::transient(cib, node, OUTDATED[0]);
    if changed_after.and_then(|plan| plan.parse().ok()) < Some(order.transition) {
        for name in OUTDATED {
            attributes::set_transient(&mut cib.xml, node, name, None);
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

/// Records that devices unfenced a node. The engine reads this.
pub(in crate::cluster) fn let_in(cib: &mut Cib, node: &str, order: OrderKey) {
    let at = cib.time.to_string();
    renew_unfencing(cib, node, order);
    attributes::set_transient(&mut cib.xml, node, UNFENCED, Some(&at));
}

/// Has each node unfenced again whose fencing the outgoing plan may have ordered. The result may be lost with its
/// executor.
pub(in crate::cluster) fn doubt_unfencing_after_open_fencings(cib: &mut Cib, plans: &Plans) {
    let Some(plan) = &plans.transition else { return };
    let open = plan.ready().map(|it| plan.action(it)).filter(|it| is_switching_off(it));
    for target in open.filter_map(|action| action.node.as_ref()) {
        attributes::set_transient(&mut cib.xml, &target.name, UNFENCED, None);
    }
}
