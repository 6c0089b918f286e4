//! Services that may run where the status does not expect them, and the probes that find them.

mod circular;
pub mod duplicates;
pub(super) mod expiry;
mod interrupted;
pub(crate) mod migrations;
pub(super) mod remains;
mod removed;
mod roles;
pub(crate) mod sent_as;
pub(super) mod skipped;
mod survivors;
pub(super) mod unasked;
#[doc(hidden)]
pub mod whereabouts;
