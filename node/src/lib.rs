//! The program `lockstep`: its command line, on top of `lockstep_daemon` and `lockstep_model`.
//!
//! This crate is not a library for other programs. Its interface serves the testbed and the fuzzers.

pub mod cli;
