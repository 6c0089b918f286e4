//! Plans: their graphs, their progress and their history.

pub mod action;
pub mod agreement;
pub(super) mod carried;
mod corrections;
mod deletions;
pub(super) mod dependence;
pub(crate) mod follow_up;
pub(crate) mod former_relatives;
pub mod history;
pub(crate) mod kind;
pub(crate) mod obstacles;
pub(super) mod pending;
mod planning;
pub mod policy;
#[doc(hidden)]
pub mod prospects;
mod recording;
mod restarted_primaries;
pub(super) mod results;
pub mod running;
pub mod transition;
mod unanswered;
mod urgency;
