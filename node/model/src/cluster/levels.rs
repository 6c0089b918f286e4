//! The levels of a group, which let controllers of different versions work together.

mod derived_lives;
pub mod feature;
mod level_6;
mod level_7;
pub(super) mod replay;
mod rising;
pub(super) mod rivals;
pub mod versions;

#[cfg(test)]
mod tests;
