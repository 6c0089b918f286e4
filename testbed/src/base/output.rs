//! Prints lines as the simulator does.

pub use lockstep_sim::output::line;
pub(crate) use lockstep_sim::say;
