//! Orders the actions of a transition.
//!
//! There are two ways to order actions. An *ordering* names its ends by resource and task, and is
//! applied when all actions exist ([`order()`] also derives what it means for live migration). A
//! *link* connects two existing actions (`draft::link`). `act` and `settle` call this module in the
//! following order:
//!
//! 1. [`locks`]: erases histories with invalid shutdown locks.
//! 2. [`internal()`]: adds the orderings that every resource implies, before assignment.
//! 3. [`probe::schedule`]: adds probes where the state is unknown, and orders starts after them.
//! 4. [`remote`]: orders actions on remote nodes relative to the node's connection.
//! 5. [`fencing::schedule`]: fences and shuts down nodes, and orders what depends on it.
//! 6. [`probe::order`]: orders further actions after probes when orderings have become links.
//!
//! The order of creation is visible in action numbers, and decides between two orderings of the
//! same actions. So each file keeps Pacemaker's order.

pub(crate) mod fencing;
pub(crate) mod instances;
mod internal;
pub(crate) mod locks;
pub(crate) mod notify;
mod order;
pub(crate) mod probe;
pub(crate) mod remote;
mod shutdown;
mod unfencing;

pub(crate) use internal::internal;
pub(crate) use order::{order, order_by_rule, repeat};

#[cfg(test)]
mod tests;
