//! The steps by which a leader changes its draft.
//!
//! They are methods of [`Cluster`](super::Cluster), and no modules call each other in a circle. [`commands`] passes most
//! commands to [`results`], [`lives`], [`configuration`] or [`planning`]. All of them lead to [`progress`].

mod absence;
mod advice;
mod assumptions;
pub(super) mod attributes;
mod claims;
pub(super) mod cleanup;
mod commands;
pub(super) mod configuration;
pub(super) mod connections;
mod containers;
pub(super) mod corrections;
pub(super) mod cycles;
mod departures;
mod derived_claims;
mod derived_lives;
mod entry;
mod epochs;
pub(crate) mod expiry;
pub(super) mod fencing;
mod handed_back;
mod inquiries;
mod interrupted;
mod lives;
mod lookalikes;
pub(super) mod migrations;
mod monitors;
mod operators;
mod parked;
pub(super) mod planning;
mod probes;
mod progress;
pub(super) mod recording;
mod refusals;
mod removal;
mod removed_clones;
mod renaming;
pub(super) mod results;
mod roles;
mod shut_out;
mod skipped_probes;
mod time;
mod unsteady;
mod versions;
mod watchdogs;
