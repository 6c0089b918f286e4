//! The rules that keep a service from running twice. They know neither the CIB, nor the engine, nor a clock.

pub(super) mod epoch;
pub(super) mod ledger;
pub mod life;
