//! The program `lockstep`: its command line, on top of `lockstep_daemon` and `lockstep_model`.

pub mod cli;

// Other crates use the modules without their folders. This crate uses the real paths.
pub use cli::local_cluster;
pub use lockstep_base::{clock, codec, exit, hex, lock, moment, process};
pub use lockstep_daemon::analysis::{assessment, decisions, drill, incident, problems};
pub use lockstep_daemon::host::{agent, config, executor, fabric, founding, security};
pub use lockstep_daemon::server::daemon;
pub use lockstep_model::{acl, checks, controller, edit, orders, policy, sbd, support};

/// The replicated state, with its modules outside of their folders.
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
