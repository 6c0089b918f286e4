//! The steps by which an entry changes several parts of the state.
//!
//! They are methods of [`Cluster`](super::Cluster), and no modules call each other in a circle. [`results`], [`lives`],
//! [`configuration`] and [`planning`] are where most commands begin. All of them lead to [`progress`].

mod absence;
mod assumptions;
mod attributes;
mod claims;
mod cleanup;
pub(super) mod configuration;
mod connections;
mod corrections;
mod cycles;
mod departures;
pub(crate) mod expiry;
mod fencing;
mod inquiries;
mod interrupted;
mod lives;
mod lookalikes;
mod migrations;
mod monitors;
mod old_log;
mod operators;
mod parked;
mod planning;
mod probes;
mod progress;
mod recording;
mod refusals;
mod removal;
mod removed_clones;
mod renaming;
mod results;
mod roles;
mod shut_out;
mod skipped_probes;
mod time;
mod unsteady;
mod watchdogs;
