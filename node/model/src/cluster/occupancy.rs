//! Says what may run on a node, by its life, its histories, the plan in force and the open migrations.
//!
//! The lives of nodes and the corrections of the engine's input go by these answers. Whether a service may begin to run
//! is decided by its [claims](super::claims) alone.

mod nodes;
mod receivers;
mod remote;
mod services;

use super::cib::Cib;
use super::migrations::Migrations;
use super::nodes::Nodes;
use super::plan::Plans;
use super::safety::ledger::Ledger;

/// The parts of the state that tell what may run on a node.
#[derive(Clone, Copy)]
pub(crate) struct Occupancy<'c> {
    pub(super) cib: &'c Cib,
    pub(super) plans: &'c Plans,
    pub(super) nodes: &'c Nodes,
    pub(super) migrations: &'c Migrations,
    pub(super) ledger: &'c Ledger,
}
