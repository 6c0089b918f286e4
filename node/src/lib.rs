//! The program `lockstep`: its command line, on top of `lockstep_daemon` and `lockstep_model`.
//!
//! This crate is not meant as a library. Its hidden modules serve the testbed, the fuzzers, and programs that were
//! written for a release. Items that were released keep working; all others may change.

pub mod cli;

// The released paths, which have no folders. This crate uses the real paths.
#[doc(hidden)]
pub use cli::local_cluster;
#[doc(hidden)]
pub use lockstep_base::{clock, codec, exit, hex, lock, moment, process};
#[doc(hidden)]
pub use lockstep_daemon::analysis::{assessment, decisions, drill, incident, problems, rollout};
#[doc(hidden)]
pub use lockstep_daemon::host::{agent, config, executor, fabric, founding, security};
#[doc(hidden)]
pub use lockstep_daemon::server::daemon;
#[doc(hidden)]
pub use lockstep_model::{acl, checks, controller, edit, operation, orders, policy, sbd, support};

/// The replicated state, with its modules outside of their folders.
#[doc(hidden)]
pub mod cluster {
    pub use lockstep_model::cluster::fencing::{
        cause as fencing_cause, records as fencings, requests as fencing_requests, self_fencing,
    };
    pub use lockstep_model::cluster::levels::{feature, versions};
    pub use lockstep_model::cluster::nodes::{hidden_attributes as held, remote, removal};
    pub use lockstep_model::cluster::plans::{action, agreement, history, policy, transition};
    pub use lockstep_model::cluster::*;
}

/// The HTTP API of a controller: its types, a client and the server.
#[doc(hidden)]
pub mod http {
    pub use lockstep_daemon::api::{client, types};
    pub use lockstep_daemon::server::http::*;
}

/// Former names of [`problems`].
#[doc(hidden)]
pub mod amiss {
    pub use crate::problems::{Problem as Trouble, problems as amiss};
}

/// Former names of [`local_cluster`].
#[doc(hidden)]
pub mod lab {
    pub use crate::local_cluster::{
        COMMANDS, Controller, LocalCluster as Lab, LocalClusterError as LabError, evidence, ports,
    };

    /// Former names of [`crate::local_cluster::cluster`].
    pub mod cluster {
        pub use crate::local_cluster::cluster::{
            LocalClusterConfig as LabCluster, built_in, from_file,
        };
    }
}
