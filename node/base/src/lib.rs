//! Small types and functions that know nothing about clusters.
//!
//! This crate is a part of the program `lockstep`. Its interface may change in any release.

pub mod account;
pub mod bounded;
pub mod clock;
pub mod codec;
pub mod encoding;
pub mod exit;
pub mod lock;
pub mod machine;
pub mod moment;
pub mod private;
pub mod process;
pub mod suffix;
pub mod text;
