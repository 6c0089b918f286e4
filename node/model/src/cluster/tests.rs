//! The state machine, driven by commands as the log would bring them.

mod agreement;
mod completion;
mod configuration;
mod expiry;
mod failing;
mod held;
mod launched;
mod nodes;
mod plans;
mod primaries;
mod reshaping;
mod results;
mod self_fencing;
mod stories;
mod succession;
mod unanswered;
mod unfit;
