//! Actions under construction, and the links between them.
//!
//! All later passes work on one [`Draft`], which is moved from pass to pass. `act` and `relate` add
//! to it, `settle` decides about its actions, and `graph` selects those that are carried out.
//! [`Draft::request`] creates or reuses an action, the methods in `find.rs` look actions up, and
//! [`link()`] connects two of them. [`fencing`] marks nodes for fencing.

mod action;
mod describe;
pub(crate) mod fencing;
mod find;
mod link;
mod meta;
mod notification;
mod request;
mod room;
#[cfg(test)]
mod tests;
mod text;

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::base::id::{ActionId, NodeId, ResourceId, Table};
use crate::base::time::Earliest;
use crate::plan::config::Role;
use crate::plan::score::ScoreTable;
use crate::plan::task::{End, Repeat, Task, TaskOrdering};
use find::ActionIndex;

pub(crate) use action::{Action, Deed, RunnableInputs};
pub(crate) use describe::Descriptions;
pub(crate) use link::{Link, LinkId, Links, link};
pub(crate) use meta::{ActionMeta, MetaLayer};
pub(crate) use notification::{CloneNotifications, Points, Round};
pub(crate) use room::Rooms;

/// Graph priority of actions that complete a collective resource's action. They run even if the
/// transition is aborted.
pub(crate) const TOP_PRIORITY: i32 = 1_000_000;

/// Meta attribute of a monitor or probe: the expected exit code, if it is not 0.
pub(crate) const EXPECTED_RC: &str = "op_target_rc";
/// [`EXPECTED_RC`] for a stopped resource.
pub(crate) const RC_NOT_RUNNING: &str = "7";
/// [`EXPECTED_RC`] for a promoted resource.
pub(crate) const RC_PROMOTED: &str = "8";

/// The actions of a plan under construction, their orderings, and the decisions about resources and
/// nodes that can change while actions are created. For example, a resource is demoted without
/// quorum, or a remote node turns out to need fencing.
///
/// Parameters of operations are evaluated later, and only for actions in the graph.
#[derive(Clone, Debug)]
pub struct Draft {
    /// Actions in order of creation.
    pub actions: Table<ActionId, Action>,
    /// Numbers of actions at certain points. Actions are numbered in the order of creation.
    pub(crate) made: Made,
    /// Orderings of tasks in the order of creation. `settle` applies them.
    pub orderings: Vec<TaskOrdering>,
    /// Whether any constraint orders a `reload-agent` first. Applying it creates that action.
    reload_named: bool,
    /// Orderings that are requested again, in order.
    pub repeats: Vec<Repeat>,
    /// Links between existing actions, in order of creation.
    pub links: Links,
    /// Decisions by resource: observed ones before assignment, planned ones afterwards.
    pub resource: Table<ResourceId, Drafted>,
    /// Conditions by node, observed before assignment and planned afterwards.
    pub node: Table<NodeId, DraftedNode>,
    /// The loads of nodes, if assignments were revoked.
    pub loads: Option<crate::plan::assign::Loads>,
    /// Top-level resources: in the configured order before assignment, in the order of assignment
    /// afterwards.
    pub top: Vec<ResourceId>,
    /// Pseudo-actions for notifications, by clone.
    pub notifications: BTreeMap<ResourceId, CloneNotifications>,
    /// Actions that wait until other resources have released capacity.
    pub(crate) rooms: Rooms,
    /// Actions that can run when enough of their inputs can.
    pub runnable_inputs: BTreeMap<ActionId, RunnableInputs>,
    /// For a start: resources that must not share its node. Only their probes on that node are
    /// linked to the start; the others appear in drawings.
    pub(crate) apart: BTreeMap<ActionId, Vec<ResourceId>>,
    /// Actions for `Constraints::helpers`, by position.
    pub helpers: Vec<ActionId>,
    /// An index of actions by resource, key and node.
    index: ActionIndex,
    /// Cached descriptions of operations.
    descriptions: Descriptions,
    /// Earliest time after `now` at which a rule about operations changes its result.
    pub recheck_by: Earliest,
    /// Diagnostics in the order found.
    pub diagnostics: Vec<crate::cib::diagnostic::Diagnostic>,
}

/// Numbers of actions at certain points.
#[derive(Clone, Debug, Default)]
pub(crate) struct Made {
    /// After all actions that histories request.
    pub(crate) by_histories: usize,
    /// Before the actions of each resource in `top`, and after those of the last one.
    pub(crate) by_top: Vec<usize>,
}

/// The planned state of a resource.
#[derive(Clone, Debug)]
pub struct Drafted {
    /// The assigned node; `None` before assignment.
    pub node: Option<NodeId>,
    /// The current role.
    pub role: Role,
    /// The role after the transition.
    pub next_role: Role,
    pub managed: bool,
    pub blocked: bool,
    /// Whether it has failed. Launchers of guests that must be recovered count as failed.
    pub failed: bool,
    /// Whether the failure requires a stop.
    pub stop_if_failed: bool,
    /// Whether a start is pending, or required by a change of the agent.
    pub start_pending: bool,
    /// Whether it stops only on unexpected nodes (`multiple-active=stop_unexpected`).
    pub stop_unexpected: bool,
    /// Whether a reload is scheduled.
    pub reload: bool,
    /// Whether it can migrate live.
    pub migratable: bool,
    /// Source and target of a partial migration that can continue.
    pub partial_migration: Option<(NodeId, NodeId)>,
    /// `failure-timeout` in milliseconds; 0 means never.
    pub failure_timeout_ms: i64,
    /// Scores by node after assignment.
    pub allowed: ScoreTable,
    /// Children in output order.
    pub children: Arc<[ResourceId]>,
}

/// The planned state of a node.
#[derive(Clone, Debug)]
pub struct DraftedNode {
    /// Whether it is in the cluster.
    pub online: bool,
    /// Whether it needs fencing.
    pub unclean: bool,
    pub shutdown: bool,
    /// Whether a guest will be recovered, or a remote node fenced.
    pub remote_reset: bool,
}

impl End {
    /// The resource of the action, if it has one.
    #[must_use]
    pub fn resource_in(&self, draft: &Draft) -> Option<ResourceId> {
        match self {
            End::Action(action) => draft.actions[*action].resource,
            End::Task { resource, .. } => Some(*resource),
            End::Helper(_) | End::Room(_) | End::Probes(_) | End::Probed => None,
        }
    }

    /// The task of the action. `None` for a request that `act` has not carried out yet.
    #[must_use]
    pub fn task_in<'a>(&'a self, draft: &'a Draft) -> Option<&'a Task> {
        match self {
            End::Action(action) => Some(&draft.actions[*action].task),
            End::Task { task, .. } => Some(task),
            End::Helper(_) | End::Room(_) | End::Probes(_) | End::Probed => None,
        }
    }
}
