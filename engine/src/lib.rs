//! The scheduler of Lockstep: computes an ordered graph of actions from a CIB and a time.
//!
//! The result depends on nothing else, so all controllers compute the same graph. [`plan()`] runs
//! one pass after the other:
//!
//! 1. [`config`] reads the configuration, [`state`] the observed state, [`constraint`] the
//!    constraints.
//! 2. [`assign`] chooses a node and a role for every resource.
//! 3. [`act`] creates the actions that lead there, and `relate` orders them.
//! 4. [`settle`] determines which actions are needed and possible.
//! 5. [`graph`] selects the actions to execute, and [`encode`] writes them.
//!
//! [`explain`] gives the reasons for a plan. `docs/internals/engine.md` follows an example through all
//! passes. To plan after each event in a cluster, use a [`Planner`]: it makes the same plans in
//! less time.
//!
//! Later releases keep the items that `docs/engine/rust.md` lists. All others may change.
//!
//! # Terms
//!
//! - **collective**: a resource that consists of others: a group, a clone or a bundle. A clone has
//!   *instances*, a bundle has *replicas*.
//! - **connection**: the resource that connects the cluster to a remote node.
//! - **course**: the state of a resource on a node that follows from its whole history.
//! - **dependent**, **primary**: the two resources of a colocation. The dependent is placed with
//!   the primary.
//! - **draft**: the actions under construction, with the decisions about resources and nodes so
//!   far.
//! - **guest**: a node that runs inside a resource, such as a virtual machine or a bundle's
//!   container. That resource is its **launcher**.
//! - **history**: the operations of a resource on a node that the status section records, one
//!   *entry* each.
//! - **ledger**: a record of every score change with its cause.
//! - **link**: an ordering of two actions. An **ordering** is the same for tasks of resources,
//!   before there are any actions.
//! - **peer**: Pacemaker's scheduler, whose behaviour is the specification.
//! - **probe**: a monitor that runs once, to find out whether a resource is active on a node.
//! - **removed**: deleted from the configuration, but still in the history. A *surplus* instance
//!   exceeds `clone-max`.
//! - **synapse**: an action of the graph with the actions that it waits for.
//! - **verdict**: a conclusion, for example from a history entry, or about an action: it can be
//!   *optional* (not needed) and *runnable*.
//! - **void**: no longer valid, and therefore erased: a history, a failure, a shutdown lock.

// Each folder uses only those before it: base, cib, plan, output, execution. The modules below are
// the public paths. The engine itself uses the real ones.
mod base;
mod cib;
mod execution;
mod output;
mod plan;

pub use base::{id, spelling, time, value};
pub use cib::diagnostic::{Diagnostic, Severity, Subject};
pub use cib::{nvset, parse, patch, places, rule, schema, xpath};
pub use execution::{audit, record, simulate, walk};
pub use output::{encode, explain, listing, verify};
pub use plan::world::World;
pub use plan::{Cluster, Decided, Input, Plan, Planner, plan};
pub use plan::{act, assign, config, constraint, graph, rearrange, settle, state, task, world};
