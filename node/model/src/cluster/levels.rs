//! The levels of a group, which let controllers of different versions work together.

pub(super) mod additions;
pub mod feature;
pub(super) mod released;
pub mod versions;
