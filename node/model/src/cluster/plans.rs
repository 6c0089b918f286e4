//! Plans: their graphs, their progress and their history.

pub mod action;
pub mod agreement;
pub mod history;
pub(super) mod pending;
pub mod policy;
pub(super) mod results;
pub mod transition;
