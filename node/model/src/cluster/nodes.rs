//! Nodes that come and go, and their attributes.

#[doc(hidden)]
pub mod cure_policy;
pub(super) mod failing;
pub mod hidden_attributes;
pub(super) mod journals;
pub(super) mod lives;
mod locks;
pub(super) mod membership;
pub(super) mod old_log;
pub(super) mod parked;
pub mod remote;
pub mod removal;
pub(super) mod renaming;
pub mod rollout;
#[doc(hidden)]
pub mod rotation;
#[doc(hidden)]
pub mod unsteady;
