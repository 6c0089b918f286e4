//! Runs a controller: passes inputs to it, carries out its effects, and answers questions about it.
//!
//! ```text
//!   consensus runtime ──events──▶ ┌──────────────┐ ──proposals──▶ proposer ─▶ consensus
//!   executors' links ──inputs───▶ │ core thread  │ ──orders─────▶ executors' links
//!   HTTP ──questions, commands──▶ │ (Controller) │
//!   timer ──ticks───────────────▶ └──────────────┘
//! ```
//!
//! The core has its own thread, because planning may take long, and connections have to be kept
//! alive meanwhile. Sockets, timers and processes belong to [`crate::server::daemon`].

mod board;
pub(crate) mod certificates;
pub(crate) mod core;
mod delays;
mod discarded;
mod drills;
mod event_log;
mod first_cib;
mod freshness;
mod hand_over;
pub(crate) mod handle;
mod health;
pub(crate) mod links;
mod log_lines;
pub(crate) mod membership;
pub(crate) mod metrics;
mod others;
mod pair;
mod power;
pub(crate) mod proposer;
mod report;
mod rollout;
mod silence;
mod snapshots;
mod status;
mod submissions;
mod take_over;
mod teller;
mod versions;
mod watchdog;
pub(crate) mod withdrawal;

pub(crate) use freshness::{Asker, Behind};
pub(crate) use handle::{CoreHandle, SubmitError};
pub(crate) use membership::Membership;
pub(crate) use report::View;
pub(crate) use silence::Silence;
pub(crate) use status::{Audience, assessed};
pub(crate) use take_over::NotByHand;
pub(crate) use versions::version_of;
