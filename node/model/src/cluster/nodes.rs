//! Nodes that come and go, and their attributes.

pub mod hidden_attributes;
pub(super) mod membership;
pub mod remote;
pub mod removal;
pub mod rollout;
