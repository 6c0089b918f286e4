//! Applies the [check of exclusive resources](exclusive) to the records of hosts.

use lockstep_model::orders::ResultCode;
use lockstep_node::cli::local_cluster::exclusive::{self, Event, EventKind};
pub use lockstep_node::cli::local_cluster::exclusive::{Exclusive, Violation};

use crate::record::witness::Testimony;

#[cfg(test)]
mod tests;

/// All violations among the events.
#[must_use]
pub fn check(testimonies: &[Testimony], exclusive: &Exclusive) -> Vec<Violation> {
    exclusive::check(testimonies.iter().filter_map(event), exclusive)
}

/// The event that a record describes; `None` for records that the check does not need.
fn event(testimony: &Testimony) -> Option<Event<'_>> {
    let Testimony { at_us, node, resource, action, phase, code } = testimony;
    let kind = match (resource.as_str(), action.as_str(), phase.as_str()) {
        ("", "off", "fence") | ("", "confirmed", _) => EventKind::Fenced,
        ("", "off", _) => EventKind::PoweredOff,
        ("", "on", _) => EventKind::PoweredOn,
        (resource, task, "begin") => EventKind::Began { resource, task },
        (resource, task, "end") => EventKind::Ended { resource, task, code: ResultCode(*code) },
        _ => return None,
    };
    Some(Event { at_us: *at_us, node, kind })
}
