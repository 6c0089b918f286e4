//! The levels of a group, which let controllers of different versions work together.

pub mod feature;
mod level_7;
pub(super) mod released;
pub(super) mod rivals;
pub mod versions;
