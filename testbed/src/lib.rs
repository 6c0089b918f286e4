//! The testbed, which tests Lockstep as a whole.
//!
//! Each folder uses only those before it: [`base`], [`record`], [`plans`], [`live`],
//! [`bench`](mod@bench).

/// Random numbers, output and threads.
mod base {
    pub mod output;
    pub mod random;
    pub(crate) mod runtime;
}

/// Records of what agents, the power switch and clients saw, and checks of these records.
mod record {
    pub mod checkers;
    pub mod report;
    pub mod witness;
}

/// Tests of the engine's plans for random clusters.
mod plans {
    pub mod convergence;
    pub mod determinism;
    pub mod differential;
}

/// The released paths of [`lockstep_sim`].
pub mod sim {
    pub use lockstep_sim::{
        BUGS, Bug, Ending, Finding, Moment, Profile, Report, SimSettings, Simulation, Situation,
        Summary, Tracing, campaign, mode, run, seed_list, selection,
    };
}

/// Clusters of real processes, and the faults that strike them.
mod live {
    pub mod faults;
    pub mod guide;
    pub mod hosts;
    pub mod kill_controllers;
    pub mod observer;
    pub mod plants;
    pub mod scenarios;
}

pub mod bench;

// Other crates use the modules without their folders. This crate uses the real paths.
pub use base::{output, random};
pub use live::{faults, guide, hosts, kill_controllers, observer, plants, scenarios};
pub use lockstep_sim::say;
pub use plans::{convergence, determinism, differential};
pub use record::{checkers, report, witness};
