//! The replicated state, and the decisions that controllers and executors take from it.
//!
//! Nothing here does I/O or reads a clock: times, messages and results are inputs.
//!
//! This crate is a part of the program `lockstep`. Its interface may change in any release.

pub mod acl;
pub mod checks;
pub mod cluster;
pub mod command_line;
pub mod completion;
pub mod controller;
pub mod edit;
pub mod executor;
pub mod known_agents;
pub mod metadata;
pub mod operation;
pub mod orders;
pub mod policy;
#[cfg(test)]
mod sample;
pub mod sbd;
pub mod support;
pub mod units;
pub mod watching;
