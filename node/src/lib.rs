//! The Lockstep daemon and command line.
//!
//! One binary, `lockstep`, in two kinds of process on each node:
//!
//! ```text
//!   lockstep node                                lockstep executor
//!   ┌────────────────────────────────┐           ┌───────────────────────────┐
//!   │ consensus ──committed──▶ cluster│  orders   │ core ── journal           │
//!   │     ▲                     │     │ ────────▶ │   │                       │
//!   │     └──proposals── controller ◀─┼─ reports ─│   └─▶ agents (OCF, fence) │
//!   │ http (JSON for the CLI)        │           └───────────────────────────┘
//!   └────────────────────────────────┘   every executor is connected to every controller
//! ```
//!
//! The crate has seven folders. Each uses only those before it: [`base`], [`model`], [`api`],
//! [`analysis`], [`host`], [`server`], [`cli`].

/// Small types and functions that know nothing about clusters.
mod base {
    pub(crate) mod bounded;
    pub mod clock;
    pub mod codec;
    pub mod exit;
    pub mod hex;
    pub mod lock;
    pub(crate) mod machine;
    pub mod moment;
    pub(crate) mod private;
    pub mod process;
    pub(crate) mod text;
    pub(crate) mod timers;
}

/// The replicated state, and the decisions that follow from it. No I/O.
mod model {
    pub mod acl;
    pub mod checks;
    pub mod cluster;
    pub mod controller;
    pub mod edit;
    pub(crate) mod metadata;
    pub mod orders;
    pub mod policy;
    pub mod sbd;
    pub mod support;
}

/// The requests and answers of the HTTP API, and both ends of its connections.
mod api {
    pub mod client;
    pub(crate) mod connections;
    pub mod types;
}

/// Conclusions about a cluster: problems, drills, incidents. No I/O.
mod analysis {
    pub mod assessment;
    pub(crate) mod changes;
    pub(crate) mod checklist;
    pub mod decisions;
    pub mod drill;
    pub mod incident;
    pub mod problems;
    pub(crate) mod redact;
    pub(crate) mod remedies;
    pub(crate) mod rollout;
}

/// The machine of a node: its files, keys, connections and agents.
mod host {
    pub(crate) mod account;
    pub(crate) mod address;
    pub mod agent;
    pub(crate) mod alerts;
    pub(crate) mod block_device;
    pub mod config;
    pub mod executor;
    pub mod fabric;
    pub mod founding;
    pub(crate) mod priority;
    pub(crate) mod schemas;
    pub mod security;
    pub(crate) mod settings;
    pub(crate) mod stock_sbd;
}

/// The process of a controller: its threads, sockets and timers.
mod server {
    pub mod daemon;
    pub(crate) mod driver;
    pub(crate) mod enrolment;
    pub(crate) mod http;
    pub(crate) mod qdevice;
    pub(crate) mod report;
}

pub mod cli;

// Other crates use the modules without their folders. This crate uses the real paths.
pub use analysis::{assessment, decisions, drill, incident, problems};
pub use base::{clock, codec, exit, hex, lock, moment, process};
pub use cli::local_cluster;
pub use host::{agent, config, executor, fabric, founding, security};
pub use model::{acl, checks, cluster, controller, edit, orders, policy, sbd, support};
pub use server::daemon;

/// The HTTP API of a controller: its types, a client and the server.
pub mod http {
    pub use crate::api::{client, types};
    pub use crate::server::http::*;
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
