//! The testbed, which tests Lockstep as a whole.
//!
//! Each folder uses only those before it: [`base`], [`record`], [`plans`], [`live`],
//! [`bench`](mod@bench).

/// Random numbers, output and threads.
pub mod base {
    pub mod output;
    pub mod random;
    pub(crate) mod runtime;
}

/// Records of what agents, the power switch and clients saw, and checks of these records.
pub mod record {
    pub mod checkers;
    pub mod report;
    pub mod witness;
}

/// Tests of the engine's plans for random clusters.
pub mod plans {
    pub mod convergence;
    pub mod determinism;
    pub mod differential;
}

/// Clusters of real processes, and the faults that strike them.
pub mod live {
    pub mod faults;
    pub mod guide;
    pub mod hosts;
    pub mod kill_controllers;
    pub mod observer;
    pub mod plants;
    pub mod scenarios;
}

pub mod bench;
