//! The shells around the cores of `lockstep_model`: files, sockets, clocks and processes.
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
//! The crate has five folders. Each uses only those before it: [`api`], [`analysis`], [`manifest`], [`host`], [`server`].
//!
//! This crate is a part of the program `lockstep`. Its interface may change in any release.

/// The requests and answers of the HTTP API, and both ends of its connections.
pub mod api {
    pub mod client;
    pub(crate) mod connections;
    pub mod socket;
    pub mod types;
}

/// Conclusions about a cluster: problems, drills, incidents. No I/O.
pub mod analysis {
    pub mod assessment;
    pub mod changes;
    pub(crate) mod checklist;
    pub mod decisions;
    pub mod drill;
    pub mod incident;
    pub mod problems;
    pub mod redact;
    pub mod remedies;
    pub mod replication;
    pub mod rollout;
    pub(crate) mod timers;
}

pub mod manifest;

/// The machine of a node: its files, keys, connections and agents.
pub mod host {
    pub mod address;
    pub mod agent;
    pub(crate) mod alerts;
    pub mod block_device;
    pub(crate) mod blocking;
    pub mod config;
    pub mod executor;
    pub mod fabric;
    pub mod founding;
    pub(crate) mod interfaces;
    pub mod priority;
    pub mod schemas;
    pub mod security;
    pub mod settings;
    pub mod stock_sbd;
}

/// The process of a controller: its threads, sockets and timers.
pub mod server {
    pub mod daemon;
    pub(crate) mod driver;
    pub mod enrolment;
    pub mod http;
    pub(crate) mod import;
    pub mod qdevice;
    pub mod report;
}
