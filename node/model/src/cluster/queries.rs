//! Questions about the plan in force that need several parts of the state. None of them changes anything.

pub(crate) mod former_relatives;
pub(crate) mod obstacles;
pub(super) mod pending;
pub(crate) mod retirement;
pub mod running;
