//! Measures speed and memory, beside other programs.
//!
//! - [`cluster`] measures clusters of real processes;
//! - [`live`] measures what a running cluster costs as it grows;
//! - [`engine`] measures the engine beside Pacemaker's scheduler: both as whole processes
//!   ([`process`]), on the same files, which [`families`] makes.

pub mod cluster;
pub mod engine;
pub mod families;
pub mod live;
pub mod process;
mod program;

#[cfg(test)]
mod tests;
