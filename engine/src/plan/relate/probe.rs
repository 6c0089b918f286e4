//! Probes resources whose state is unknown, and orders actions after the probes.

mod apart;
mod order;
mod schedule;

pub(crate) use order::order;
pub(crate) use schedule::schedule;

use crate::base::id::ResourceId;
use crate::plan::config::Variant;
use crate::plan::state::{State, topology};

/// The resource whose start waits for the probes of a primitive. For a clone instance, this is the
/// whole clone.
#[must_use]
pub(crate) fn waiting(state: &State, primitive: ResourceId) -> ResourceId {
    let top = topology::top_below_bundle(state, primitive);
    match state.resources[top].variant {
        Variant::Clone(_) => top,
        _ => primitive,
    }
}
