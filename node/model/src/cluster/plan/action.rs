//! Queries about one action of a graph.

use lockstep_engine::graph::{GraphAction, GraphActionKind, GraphPrimitive, NodeRef};
use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;

use crate::cluster::status::{self, failures};
use crate::orders::{AgentName, FENCE, Report};

/// Whether an action only changes this state, without an agent.
pub fn is_own(action: &GraphAction) -> bool {
    match action.kind {
        GraphActionKind::Pseudo => true,
        GraphActionKind::Cluster => match action.to_task() {
            Task::ClearFailCount | Task::MaintenanceNodes => true,
            Task::LrmDelete => action.mode_cib,
            _ => false,
        },
        GraphActionKind::Resource => false,
    }
}

/// Whether an action is for this node. A fencing is for its target.
pub(crate) fn is_on(action: &GraphAction, node: &str) -> bool {
    action.node.as_ref().is_some_and(|on| on.name == node)
}

/// Whether an action is about a connection to a remote node.
pub fn is_on_connection(action: &GraphAction) -> bool {
    action.primitive.as_ref().is_some_and(|primitive| {
        let provider = primitive.provider.as_deref();
        (primitive.class.as_str(), provider, &*primitive.agent)
            == ("ocf", Some("pacemaker"), "remote")
    })
}

/// The resource of an action, without the number of a clone's instance: it makes no difference
/// which instance runs where.
pub fn resource(action: &GraphAction) -> Option<&str> {
    let id = instance(action)?;
    Some(id.split_once(':').map_or(id, |(id, _)| id))
}

/// The name under which histories and executors know the service of an action. In a unique clone, it has a number.
pub(crate) fn instance(action: &GraphAction) -> Option<&str> {
    Some(&action.primitive.as_ref()?.id)
}

/// The node to which an action sends its resource, if it begins a migration.
pub(crate) fn migration_target(action: &GraphAction) -> Option<&str> {
    (action.to_task() == Task::MigrateTo).then(|| meta(action, "migrate_target"))?
}

/// The agent of an action's resource.
pub(in crate::cluster) fn agent(action: &GraphAction) -> Option<AgentName> {
    let GraphPrimitive { class, provider, agent: kind, .. } = action.primitive.clone()?;
    Some(AgentName { class, provider, kind })
}

/// Whether it is a probe.
pub fn is_probe(action: &GraphAction) -> bool {
    action.kind == GraphActionKind::Resource
        && action.to_task() == Task::Monitor
        && interval_ms(action) == 0
}

/// Whether it stops or demotes a resource that is running.
pub fn ends_service(action: &GraphAction) -> bool {
    let does_less = matches!(action.to_task(), Task::Stop | Task::Demote | Task::MigrateTo);
    action.kind == GraphActionKind::Resource && does_less
}

/// Whether it starts or promotes a service.
pub(crate) fn is_recovery(action: &GraphAction) -> bool {
    action.primitive.is_some() && matches!(action.to_task(), Task::Start | Task::Promote)
}

/// Whether it starts, stops, moves, promotes or demotes a service.
pub(in crate::cluster) fn changes_role(action: &GraphAction) -> bool {
    let does_more = matches!(action.to_task(), Task::Start | Task::Promote);
    ends_service(action) || action.kind == GraphActionKind::Resource && does_more
}

/// Whether probes may show that an action is unnecessary, or that another instance is promoted: in a new tenure, a node
/// counts as empty until it is probed.
pub(crate) fn waits_for_probes(action: &GraphAction) -> bool {
    ends_service(action) || action.to_task() == Task::Promote
}

/// The fencing of a node, as the engine would order it without further reasons.
pub(crate) fn fencing(cib: &Document, node: &str) -> GraphAction {
    let wanted = status::option(cib, "fencing-action").unwrap_or("reboot");
    let uuid = status::node_id(cib, node).unwrap_or_default();
    GraphAction {
        id: 0,
        kind: GraphActionKind::Cluster,
        mode_cib: false,
        task: "stonith".to_owned(),
        key: format!("stonith-{node}-{wanted}"),
        internal_key: None,
        node: Some(NodeRef { name: node.to_owned(), uuid: uuid.clone() }),
        router: None,
        shutdown_lock: None,
        primitive: None,
        attributes: vec![("CRM_meta_stonith_action".to_owned(), wanted.to_owned())],
        params: Vec::new(),
        downed: vec![uuid],
        maintenance: Vec::new(),
    }
}

/// The node on which an action makes its resource begin to run.
pub(in crate::cluster) fn destination(action: &GraphAction) -> Option<&str> {
    match action.to_task() {
        Task::Start => Some(&action.node.as_ref()?.name),
        _ => migration_target(action),
    }
}

/// Carries out an action that needs no agent. Returns whether it erased a failure or a history.
pub(in crate::cluster) fn carry_out_here(cib: &mut Document, action: &GraphAction) -> bool {
    let (Some(node), Some(primitive)) = (&action.node, &action.primitive) else {
        return false;
    };
    match action.to_task() {
        Task::ClearFailCount => {
            let operation = meta(action, "operation");
            let operation = operation.map(|task| (task, interval_ms(action)));
            let entries = |cib: &Document| {
                let history = status::resource_history(cib, &node.name, &primitive.id);
                history.map(|history| cib.children(history).count())
            };
            let (before, had_count) =
                (entries(cib), failures::clear(cib, &node.name, &primitive.id, operation));
            // Otherwise the engine would count it as a failure that has to be cleared, forever.
            failures::forget_last(cib, &node.name, &primitive.id, operation);
            // A failed probe has no count, and may still have banned its resource.
            had_count || entries(cib) != before
        }
        Task::LrmDelete => {
            let was_known = status::resource_history(cib, &node.name, &primitive.id).is_some();
            status::forget_resource(cib, &node.name, &primitive.id);
            was_known
        }
        _ => false,
    }
}

/// A guest that ended for good together with its host resource: its fencing needs no device.
pub(in crate::cluster) fn guest_that_goes_down(action: &GraphAction) -> Option<String> {
    let is_fencing = action.kind == GraphActionKind::Pseudo && action.to_task() == Task::Fence;
    let guest = action.node.as_ref().filter(|_| is_fencing)?;
    Some(guest.name.clone())
}

/// A meta attribute of an action, by its name with underscores.
pub fn meta<'a>(action: &'a GraphAction, name: &str) -> Option<&'a str> {
    debug_assert!(!name.contains('-'), "graphs spell {name} with underscores");
    let named = |key: &str| key.strip_prefix("CRM_meta_") == Some(name);
    action.attributes.iter().find(|(key, _)| named(key)).map(|(_, value)| value.as_str())
}

/// A parameter of an action, with or without the prefix of meta attributes.
pub fn parameter<'a>(action: &'a GraphAction, name: &str) -> Option<&'a str> {
    let plain = action.attributes.iter().find(|(key, _)| key == name);
    meta(action, name).or(plain.map(|(_, value)| value.as_str()))
}

/// The result code that the graph expects from an action.
pub fn expected_code(action: &GraphAction) -> i32 {
    meta(action, "op_target_rc").and_then(|text| text.parse().ok()).unwrap_or(0)
}

/// The interval of an action in milliseconds; 0 if it is not repeated.
pub fn interval_ms(action: &GraphAction) -> u64 {
    meta(action, "interval").and_then(|text| text.parse().ok()).unwrap_or(0)
}

/// Whether an action cuts a node's power.
pub fn is_switching_off(action: &GraphAction) -> bool {
    let is_fencing = action.kind == GraphActionKind::Cluster && action.to_task() == Task::Fence;
    let what = || parameter(action, "stonith_action").unwrap_or("reboot");
    is_fencing && !what().eq_ignore_ascii_case("on")
}

/// Whether an action gives a node its access back.
pub(crate) fn is_unfencing(action: &GraphAction) -> bool {
    action.to_task() == Task::Fence && !is_switching_off(action)
}

/// Whether a node's report can be the result of an action. Any node may carry out a fencing.
pub(super) fn may_be_result_of(action: &GraphAction, node: &str, report: &Report) -> bool {
    if action.to_task() != Task::Fence {
        return is_on(action, node);
    }
    let target = action.node.as_ref().filter(|_| is_switching_off(action));
    report.task == FENCE && report.target() == target.map(|node| node.name.as_str())
}

pub(super) fn is_start(action: &GraphAction) -> bool {
    action.kind == GraphActionKind::Resource
        && matches!(action.to_task(), Task::Start | Task::MigrateFrom)
        && !is_on_connection(action)
}
