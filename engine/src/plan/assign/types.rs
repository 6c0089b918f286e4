//! The result of the assignment pass.

use std::sync::Arc;

use super::colocation::ColocationLists;
use super::fit::Fit;
use super::nodes::Nodes;
use super::report::Report;
use super::resource_order::Ranked;
use super::utilization::{Capacity, Shortage};
use crate::base::id::{NodeId, ResourceId, Table};
use crate::plan::config::Role;
use crate::plan::constraint::Colocation;
use crate::plan::score::ScoreTable;

/// The decisions of the assignment pass.
#[derive(Clone, Debug)]
pub struct Placement {
    /// Decisions by resource.
    pub resource: Table<ResourceId, Placed>,
    /// Top-level resources in the order of assignment.
    pub top: Vec<ResourceId>,
    /// The properties that decided this order, if there is a placement strategy.
    pub(super) ranked: Vec<Ranked>,
    /// Number of colocations that could still have been followed.
    pub(super) merge_steps_left: u64,
    /// The state after the turn of each resource in `top`.
    pub(crate) turns: Vec<Turn>,
    /// Final assignments of primitives, in order. A primitive can occur twice if several rules keep
    /// it from running. In this order, assignment also affects existing actions: a primitive
    /// without a node must stop, cannot start and is not monitored.
    pub assigned: Vec<(ResourceId, Option<NodeId>)>,
    /// Conditions of nodes. A node goes online with a connection that will run, and shuts down with
    /// one that will not.
    pub node: Table<NodeId, PlacedNode>,
    /// All colocations: those of the constraints, then those added during assignment (connections
    /// into bundles on remote nodes).
    pub colocations: Vec<Colocation>,
    /// The colocations of each resource, in the order in which they are considered.
    pub(super) lists: ColocationLists,
    /// Loads of nodes, to compare them later.
    pub(super) loads: Nodes,
    /// Remaining capacities of nodes, to compare them later.
    pub(super) capacity: Capacity,
    /// The decisions of the strategy `fit`, if that was used.
    pub(super) fit: Option<Fit>,
    /// Earliest time after `now` at which a shutdown lock expires.
    pub recheck_by: Option<i64>,
    /// Nodes without enough capacity, indexed by `score::Cause::Utilization`.
    pub shortages: Vec<Shortage>,
    /// Scores and capacities as shown by `crm_simulate`.
    pub report: Report,
    /// All score changes, if they are recorded.
    pub ledger: crate::plan::score::Ledger,
    /// Diagnostics in the order found.
    pub diagnostics: Vec<crate::cib::diagnostic::Diagnostic>,
}

/// The end of a top-level resource's turn, in which its primaries are assigned as well.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Turn {
    /// Length of [`Placement::assigned`].
    pub(super) end: usize,
    /// Number of omitted resources accounted for so far (see [`super::omitted`]).
    pub(crate) omitted: usize,
}

/// A node after assignment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PlacedNode {
    /// Whether it is in the cluster. Guests and remote nodes: whether it will be.
    pub online: bool,
    pub shutdown: bool,
    /// Whether it needs fencing.
    pub unclean: bool,
}

/// A resource after assignment.
#[derive(Clone, Debug)]
pub struct Placed {
    /// The assigned node (for primitives only).
    pub node: Option<NodeId>,
    /// The role after the transition.
    pub next_role: Role,
    /// Whether it is managed. If fencing is enabled without any device, no resource is.
    pub managed: bool,
    pub blocked: bool,
    /// Whether it has failed, or launches a guest that must be fenced because of a lost ticket.
    pub failed: bool,
    /// The current role. Active instances of promotable clones are at least unpromoted.
    pub role: Role,
    /// Final scores, instance counts and probe modes by node.
    pub allowed: ScoreTable,
    /// Nodes that constraints have added to the table.
    pub inserted: Vec<NodeId>,
    /// Children in their final order.
    pub children: Arc<[ResourceId]>,
    /// The configured priority. In promotable clones: the priority for promotion.
    pub priority: i32,
    /// Promotion priority, for promotable instances.
    pub promotion_priority: i32,
    /// Whether it is probed only where a location says `exclusive`.
    pub exclusive_probes: bool,
    /// Node and time of an active shutdown lock.
    pub lock: Option<(NodeId, i64)>,
    /// `failure-timeout` in milliseconds; 0 means never.
    pub failure_timeout_ms: i64,
    /// Whether it was not reached by the assignment.
    pub(super) unassigned: bool,
    /// Whether the roles of this promotable clone's instances were chosen.
    pub(super) roles_chosen: bool,
}
