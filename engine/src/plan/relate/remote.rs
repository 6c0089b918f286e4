//! Orders actions on remote and guest nodes relative to the node's connection.

use super::order_by_rule;
use crate::base::id::{ActionId, NodeId, ResourceId};
use crate::plan::config::Role;
use crate::plan::draft::{Draft, fencing};
use crate::plan::state::topology;
use crate::plan::task::{Effects, End, Reason, Task};
use crate::plan::world::World;

/// The state of the connection to a remote node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Connection {
    /// Not up, or recently failed. Known after a connection attempt.
    Unknown,
    /// Up, and will stay up.
    Alive,
    /// Must be started elsewhere first.
    Resting,
    /// Lost together with its node.
    Failed,
    /// Stopped or stopping as planned.
    Stopped,
}

/// Orders every action on a remote or guest node relative to the node's connection. Orders the
/// start of a connection after its fail count is cleared. Marks lost nodes for fencing.
pub(crate) fn order(world: World<'_>, draft: &mut Draft) {
    let state = world.state;
    if !state.has_remote_nodes() {
        return;
    }
    for action in draft.actions.ids().rev() {
        let Some(resource) = draft.actions[action].resource else {
            continue;
        };
        if state.resources[resource].remote_connection
            && draft.actions[action].task == Task::ClearFailCount
        {
            let (clear, start) = (End::Action(action), End::task(resource, Task::Start));
            let rule = "failures of a connection are forgotten before it starts";
            order_by_rule(world, draft, clear, start, Effects::ORDERED, rule);
        } else if let Some(node) = draft.actions[action].node
            && !draft.actions[action].pseudo
            && let Some(connection) = topology::connection(state, node)
        {
            let mut remote = Remote { world, draft, node, connection };
            remote.stay_if_unreachable(action, resource);
            match state.resources[connection].launcher {
                Some(launcher) => remote.order_in_guest(action, launcher),
                None => remote.order_on_remote(action),
            }
        }
    }
}

/// Whether `node` is a remote node (not a guest) whose connection is lost for good.
#[must_use]
pub(crate) fn is_failed(world: World<'_>, draft: &Draft, node: NodeId) -> bool {
    topology::guest_launcher(world.state, node).is_none()
        && topology::connection(world.state, node)
            .is_some_and(|id| connection_state(world, draft, node, id) == Connection::Failed)
}

fn connection_state(
    world: World<'_>,
    draft: &Draft,
    node: NodeId,
    connection: ResourceId,
) -> Connection {
    let state = world.state;
    let drafted = &draft.resource[connection];
    let host = draft.current_node(state, connection);
    let host = host.map(|node| &draft.node[node]);
    if drafted.next_role == Role::Stopped || drafted.node.is_none() {
        let reconnect_ms = state.resources[connection].meta.reconnect_interval_ms;
        let shutdown = state.node_states[node].attributes.get("shutdown");
        if host.is_some_and(|host| host.unclean) {
            Connection::Failed
        } else if !drafted.failed {
            Connection::Stopped
        } else if drafted.next_role == Role::Stopped
            && reconnect_ms > 0
            && state.node_states[node].remote_fenced
            && shutdown.is_none_or(|value| &**value == "0")
        {
            // Known after the reconnect interval, when a connection was attempted.
            Connection::Unknown
        } else {
            Connection::Failed
        }
    } else {
        match host {
            None => Connection::Unknown,
            Some(host) if host.unclean || !host.online => Connection::Resting,
            Some(_)
                if drafted.partial_migration.is_some()
                    && state.resource_states[connection].active_on.len() > 1 =>
            {
                Connection::Resting
            }
            Some(_) => Connection::Alive,
        }
    }
}

/// Tasks by how they relate to a connection.
enum TaskClass {
    Up,
    Stop,
    Demote,
    Other,
}

fn kind(task: &Task) -> TaskClass {
    match task {
        Task::Start | Task::Promote => TaskClass::Up,
        // A migrating resource leaves before the connection stops, as if it stopped.
        Task::Stop | Task::MigrateTo | Task::MigrateFrom => TaskClass::Stop,
        Task::Demote => TaskClass::Demote,
        _ => TaskClass::Other,
    }
}

struct Remote<'a, 'd> {
    world: World<'a>,
    draft: &'d mut Draft,
    /// The remote or guest node, and its connection.
    node: NodeId,
    connection: ResourceId,
}

impl Remote<'_, '_> {
    /// Orders the stop of a resource on another node after the connection here has started. If the
    /// connection fails, the resource keeps running where it is.
    fn stay_if_unreachable(&mut self, action: ActionId, resource: ResourceId) {
        if self.draft.actions[action].task != Task::Start {
            return;
        }
        for stop in self.draft.with_task(resource, &Task::Stop) {
            if self.draft.actions[stop].node != Some(self.node) {
                let rule = "a resource leaves for a remote node when that is connected";
                self.after_start(self.connection, stop, Effects::ORDERED, rule);
            }
        }
    }

    fn order_on_remote(&mut self, action: ActionId) {
        let state = connection_state(self.world, self.draft, self.node, self.connection);
        let connected = "a remote node's actions need its connection";
        let leave = "what runs on a remote node leaves before the connection stops";
        let start = Effects::GUEST_ALLOWED | Effects::UNRUNNABLE_FIRST_BLOCKS;
        match kind(&self.draft.actions[action].task) {
            TaskClass::Up if state == Connection::Failed => {
                let recover = start | Effects::FIRST_IMPLIES_THEN;
                self.after_start(self.connection, action, recover, connected);
            }
            TaskClass::Up => self.after_start(self.connection, action, start, connected),
            TaskClass::Stop if state == Connection::Failed => {
                self.mark("resources are active but connection is unrecoverable");
            }
            TaskClass::Stop if state == Connection::Alive || self.connection_stops() => {
                self.before_stop(action, Effects::THEN_IMPLIES_FIRST, leave);
            }
            TaskClass::Stop => self.after_start(self.connection, action, start, connected),
            // In other cases the stop, which follows the demotion, is ordered.
            TaskClass::Demote if matches!(state, Connection::Resting | Connection::Unknown) => {
                self.after_start(self.connection, action, start, connected);
            }
            TaskClass::Demote => {}
            TaskClass::Other if self.draft.actions[action].key.interval_ms() > 0 => {
                let restart = start | Effects::FIRST_IMPLIES_THEN;
                self.after_start(self.connection, action, restart, connected);
            }
            TaskClass::Other => {
                let is_probe = self.draft.actions[action].task == Task::Monitor;
                if is_probe && state == Connection::Failed {
                    self.mark("resources are in unknown state and connection is unrecoverable");
                }
                let up = self.draft.current_node(self.world.state, self.connection);
                if up.is_some() && state == Connection::Stopped {
                    // The services are checked before the connection closes for good.
                    self.before_stop(action, Effects::UNRUNNABLE_FIRST_BLOCKS, leave);
                } else {
                    self.after_start(self.connection, action, start, connected);
                }
            }
        }
    }

    fn order_in_guest(&mut self, action: ActionId, launcher: ResourceId) {
        let failed = self.draft.resource[launcher].failed;
        let connected = "a guest's actions need the guest and its connection";
        let leave = "what runs in a guest leaves before the connection stops";
        let start = Effects::GUEST_ALLOWED | Effects::UNRUNNABLE_FIRST_BLOCKS;
        let restart = start | Effects::FIRST_IMPLIES_THEN;
        match kind(&self.draft.actions[action].task) {
            TaskClass::Up => {
                self.after_start(launcher, action, restart, connected);
                self.after_start(self.connection, action, start, connected);
            }
            // The stops of a failed guest's resources are implied by the stop of the guest.
            TaskClass::Stop | TaskClass::Demote if failed => {}
            TaskClass::Stop | TaskClass::Demote => self.before_stop(action, Effects::NONE, leave),
            TaskClass::Other if self.draft.actions[action].key.interval_ms() == 0 => {
                self.after_start(self.connection, action, start, connected);
            }
            TaskClass::Other => {
                if is_standard(&self.draft.actions[action].task) {
                    self.after_start(self.connection, action, restart, connected);
                }
            }
        }
    }

    fn connection_stops(&self) -> bool {
        self.draft.resource[self.connection].next_role == Role::Stopped
    }

    fn mark(&mut self, reason: &'static str) {
        let reason = Reason::Text(reason.into());
        fencing::mark(self.world, self.draft, self.node, reason, false);
    }

    fn after_start(
        &mut self,
        first: ResourceId,
        then: ActionId,
        effects: Effects,
        rule: &'static str,
    ) {
        let (start, then) = (End::task(first, Task::Start), End::Action(then));
        order_by_rule(self.world, self.draft, start, then, effects, rule);
    }

    fn before_stop(&mut self, first: ActionId, extra: Effects, rule: &'static str) {
        let (first, stop) = (End::Action(first), End::task(self.connection, Task::Stop));
        let effects = Effects::GUEST_ALLOWED | extra;
        order_by_rule(self.world, self.draft, first, stop, effects, rule);
    }
}

/// Whether this is one of the scheduler's standard tasks. Recurring custom operations and
/// cancellations are not.
fn is_standard(task: &Task) -> bool {
    matches!(
        task,
        Task::Monitor
            | Task::Started
            | Task::Stopped
            | Task::Promoted
            | Task::Demoted
            | Task::Notify
            | Task::Notified
            | Task::Shutdown
            | Task::Fence
    )
}
