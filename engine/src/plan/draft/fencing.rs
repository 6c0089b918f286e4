//! Fencing and unfencing actions.
//!
//! Marking a node creates an optional fencing action. `relate::fencing` makes it required if the
//! node is still unclean then.

use super::{ActionMeta, Draft, link};
use crate::base::id::{ActionId, NodeId, ResourceId};
use crate::base::value;
use crate::plan::config::{FenceAction, NodeKind, Requires};
use crate::plan::state::{self, State, topology};
use crate::plan::task::{
    ActionRequest, Cause, Effects, FenceDetail, FenceRequest, Key, Need, Reason, Task, rules,
};
use crate::plan::world::World;
use crate::plan::world::parameters::{self, ChangedDevice};

/// Whether a node can be fenced.
#[must_use]
pub(crate) fn possible(world: World<'_>, draft: &Draft, node: NodeId) -> bool {
    let online = |node| draft.node[node].online;
    let allowed = |id| &draft.resource[id].allowed;
    state::fencing::can_fence(world.state, &world.config.options, online, allowed, node)
}

/// Marks a node for fencing. The launcher of a guest is marked as failed, which recovers the guest
/// in the same transition. Other nodes become unclean. The first reason is kept.
pub(crate) fn mark(
    world: World<'_>,
    draft: &mut Draft,
    node: NodeId,
    reason: Reason,
    priority_delay: bool,
) {
    let described = &world.state.nodes[node];
    let connection = described.connection;
    match described.kind {
        NodeKind::Guest => {
            let Some(launcher) = topology::guest_launcher(world.state, node) else {
                return;
            };
            let launcher = &mut draft.resource[launcher];
            if launcher.managed && !launcher.failed {
                launcher.failed = true;
                launcher.stop_if_failed = true;
                draft.node[node].remote_reset = true;
            }
        }
        // A guest whose launcher was removed: the launcher's stop has fenced it already.
        NodeKind::Remote
            if connection.is_some_and(|id| world.state.resource_states[id].removed_launched) =>
        {
            if let Some(id) = connection {
                draft.resource[id].failed = true;
                draft.resource[id].stop_if_failed = true;
            }
        }
        NodeKind::Remote => {
            if connection.is_none_or(|id| draft.resource[id].managed) {
                draft.node[node].remote_reset = true;
            }
            draft.node[node].unclean = true;
            let plain = FenceDetail::Plain;
            request(world, draft, node, None, true, Some(reason), plain);
        }
        NodeKind::Cluster if draft.node[node].unclean => {}
        NodeKind::Cluster => {
            draft.node[node].unclean = true;
            let detail =
                if priority_delay { FenceDetail::PriorityDelay } else { FenceDetail::Plain };
            request(world, draft, node, None, true, Some(reason), detail);
        }
    }
}

/// Requires the fencing of a node, if it can be fenced. The default for `operation` is the
/// configured fence action.
pub(crate) fn require(
    world: World<'_>,
    draft: &mut Draft,
    node: NodeId,
    operation: Option<FenceAction>,
    reason: Option<Reason>,
) -> ActionId {
    let plain = FenceDetail::Plain;
    request(world, draft, node, operation, false, reason, plain)
}

/// Requests the unfencing of a node as an optional action.
pub(crate) fn offer_unfencing(world: World<'_>, draft: &mut Draft, node: NodeId) -> ActionId {
    let (on, plain) = (Some(FenceAction::On), FenceDetail::Plain);
    request(world, draft, node, on, true, None, plain)
}

/// Creates a fencing action that was requested while the status section was read.
pub(crate) fn replay(world: World<'_>, draft: &mut Draft, wanted: &FenceRequest) -> ActionId {
    let (node, reason, detail) = (wanted.node, wanted.reason.clone(), wanted.detail);
    request(world, draft, node, None, true, reason, detail)
}

/// Requests the fencing of a node.
fn request(
    world: World<'_>,
    draft: &mut Draft,
    node: NodeId,
    operation: Option<FenceAction>,
    optional: bool,
    reason: Option<Reason>,
    detail: FenceDetail,
) -> ActionId {
    let operation = operation.unwrap_or(world.config.options.fencing_action);
    let key = Key::Fence(node, operation);
    let mut required = !optional;
    let id = draft.of_cluster(&key).unwrap_or_else(|| {
        let id = draft.request(world, key, Some(node), true);
        let mut meta = ActionMeta::default();
        meta.set("on_node", world.state.nodes[node].name.clone());
        meta.set("on_node_uuid", world.state.nodes[node].id.clone());
        meta.set("stonith_action", operation.name());
        if world.config.options.unfencing {
            let children = |id: ResourceId| &*draft.resource[id].children;
            let devices = unfencing_devices(world.state, &draft.top, children);
            let digests = parameters::unfencing(world, node, &devices);
            draft.recheck_by.merge(digests.recheck_by);
            required |= detail != FenceDetail::AttributesUnread && digests.is_needed();
            meta.set("digests-all", digests.all);
            meta.set("digests-secure", digests.secure);
        }
        draft.actions[id].meta = meta;
        id
    });
    let options = &world.config.options;
    let delayed = |id: ActionId| draft.actions[id].meta.get(PRIORITY_DELAY).is_some();
    if options.priority_fencing_delay_ms > 0
        && (detail == FenceDetail::PriorityDelay || delayed(id))
    {
        // Set even if it is 0, because it replaces the delay of the fence device.
        let delay_s = priority_delay_s(world, draft, node);
        draft.actions[id].meta.set(PRIORITY_DELAY, delay_s.to_string());
    }
    if required && possible(world, draft, node) {
        draft.actions[id].optional = false;
        draft.justify(id, Need::Fencing);
    }
    if reason.is_some() {
        draft.actions[id].set_reason(reason, false);
    }
    id
}

const PRIORITY_DELAY: &str = "priority-fencing-delay";

/// The delay in seconds that gives the partition with more important resources a head start in
/// fencing. It applies only to a node with the highest priority, and only if this partition does
/// not have a majority of the nodes.
fn priority_delay_s(world: World<'_>, draft: &Draft, node: NodeId) -> u32 {
    let state = world.state;
    if state.nodes[node].kind != NodeKind::Cluster || draft.node[node].online {
        return 0;
    }
    let members =
        || state.nodes.enumerate().filter(|(_, n)| n.kind == NodeKind::Cluster).map(|(id, _)| id);
    let online = members().filter(|id| draft.node[*id].online).count();
    let priorities = || members().map(|id| state.node_states[id].priority);
    let (top, lowest) = (priorities().max(), priorities().min());
    if online > members().count() / 2
        || top == lowest
        || Some(state.node_states[node].priority) < top
    {
        return 0;
    }
    value::seconds(world.config.options.priority_fencing_delay_ms)
}

/// Devices that unfence nodes, the last one first like in Pacemaker.
fn unfencing_devices<'a>(
    state: &State,
    top: &[ResourceId],
    children: impl Fn(ResourceId) -> &'a [ResourceId],
) -> Vec<ResourceId> {
    let mut devices = Vec::new();
    let mut waiting = top.to_vec();
    while let Some(id) = waiting.pop() {
        waiting.extend(children(id));
        let resource = &state.resources[id];
        let provides = resource.meta_text.get("provides");
        let unfences = state.resource_states[id].requires == Requires::Unfencing
            || provides.is_some_and(|text| text.eq_ignore_ascii_case("unfencing"));
        if children(id).is_empty() && resource.fence_device && unfences {
            devices.push(id);
        }
    }
    devices
}

/// Nodes marked for fencing while the status section was read, with the fence devices that have
/// changed since their last unfencing.
pub(crate) fn changed_devices(world: World<'_>) -> Vec<(NodeId, ChangedDevice)> {
    if !world.config.options.unfencing {
        return Vec::new();
    }
    let state = world.state;
    let devices = unfencing_devices(state, &state.top, |id| &state.resources[id].children);
    let marked = state.requests.iter().filter_map(|request| match request {
        ActionRequest::Fence(fence) if fence.detail != FenceDetail::AttributesUnread => {
            Some(fence.node)
        }
        _ => None,
    });
    let changes = |node| parameters::unfencing(world, node, &devices).changed;
    marked.flat_map(|node| changes(node).into_iter().map(move |change| (node, change))).collect()
}

/// Whether a node can be unfenced now.
fn usable(draft: &Draft, node: NodeId) -> bool {
    let node = &draft.node[node];
    node.online && !node.unclean && !node.shutdown
}

/// Whether a node was unfenced since it joined the cluster.
#[must_use]
pub(crate) fn is_unfenced(world: World<'_>, node: NodeId) -> bool {
    let since = world.state.node_states[node].attributes.get("#node-unfenced");
    since.is_some_and(|text| &**text != "0")
}

/// Requires unfencing because a fence device has changed: of `node`, or if that is not possible, of
/// all nodes where the device may run. Does nothing for other resources.
pub(crate) fn unfence_for(
    world: World<'_>,
    draft: &mut Draft,
    device: ResourceId,
    node: NodeId,
    reason: &str,
) {
    if !world.config.options.unfencing || !world.state.resources[device].fence_device {
        return;
    }
    let nodes = if usable(draft, node) {
        vec![node]
    } else {
        let allowed = draft.resource[device].allowed.iter().map(|(id, _)| id);
        allowed.filter(|id| usable(draft, *id)).collect()
    };
    for node in nodes {
        let reason = Some(Reason::Text(reason.into()));
        require(world, draft, node, Some(FenceAction::On), reason);
    }
}

/// Orders an action after the unfencing of its node, if the resource requires unfencing or is a
/// fence device in a cluster that uses it. A node that was never unfenced has to be.
pub(crate) fn order_after_unfencing(
    world: World<'_>,
    draft: &mut Draft,
    resource: ResourceId,
    node: NodeId,
    action: ActionId,
    effects: Effects,
) {
    let device = world.state.resources[resource].fence_device && world.config.options.unfencing;
    if !device && world.state.resource_states[resource].requires != Requires::Unfencing {
        return;
    }
    let unfence = offer_unfencing(world, draft, node);
    let cause = Cause::Rule(rules::UNFENCING);
    // One node's failed unfencing would otherwise hold up its probes, and with them all starts.
    if !(world.config.options.unfences_in_place && draft.actions[action].task == Task::Monitor) {
        link(draft, unfence, action, effects, cause);
    }
    if !is_unfenced(world, node) && world.config.options.unfencing && usable(draft, node) {
        let task = draft.actions[action].task.name();
        let reason = format!("required by {} {task}", world.state.resources[resource].id);
        let reason = Some(Reason::Text(reason.into()));
        require(world, draft, node, Some(FenceAction::On), reason);
    }
}
