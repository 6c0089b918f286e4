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
//! - [`orders`]: messages between controllers and executors.
//! - [`cluster`]: the replicated state machine, with the same state on every controller.
//! - [`controller`]: a state machine without I/O that decides when to plan, what to dispatch and what to
//!   propose.
//! - [`executor`]: carries out the leader's orders at most once, and continues when its controller restarts.
//! - [`agent`]: calls resource agents and fence agents.
//! - [`sbd`]: reads and writes the shared disks through which nodes are fenced.
//! - `alerts`: runs alert agents after events.
//! - [`acl`]: decides which users may read and change which parts of the configuration.
//! - [`edit`]: edits configurations for operators' commands.
//! - [`fabric`]: connections between controllers and executors.
//! - [`security`]: enrols machines and authenticates nodes.
//! - [`founding`]: makes a machine a member of the cluster that its `corosync.conf` describes.
//! - [`drill`]: plays failures through before they happen.
//! - `driver`: the thread that runs a controller, and answers queries about it.
//! - `report`: collects information for support.
//! - [`decisions`]: compares two plans.
//! - [`incident`]: saves the plans around an event as a file, and replays it.
//! - [`daemon`]: the shell around these: sockets, timers, processes.
//! - [`support`]: lists which parts of a configuration this version supports.
//! - [`local_cluster`]: runs a whole cluster on one machine, for the demo and for tests.

mod account;
pub mod acl;
pub mod agent;
mod alerts;
mod block_device;
pub mod cli;
pub mod clock;
pub mod cluster;
pub mod codec;
pub mod config;
pub mod controller;
pub mod daemon;
pub mod decisions;
pub mod drill;
mod driver;
pub mod edit;
pub mod executor;
pub mod exit;
pub mod fabric;
pub mod founding;
pub mod hex;
pub mod http;
pub mod incident;
pub mod local_cluster;
pub mod lock;
mod metadata;
pub mod moment;
pub mod orders;
pub mod policy;
pub mod problems;
pub mod process;
mod redact;
mod report;
pub mod sbd;
pub mod security;
mod stock_sbd;
pub mod support;
mod timers;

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
