//! Tickets.
//!
//! They are stored in `status/tickets`, as one `ticket_state` each, with the attributes that
//! Pacemaker's `crm_ticket` writes.

use lockstep_engine::parse::Document;
use lockstep_engine::places::{self, ticket as find};

use crate::cluster::command::TicketChange;

/// Whether a ticket exists: in the status, or because a constraint depends on it.
pub(in crate::cluster) fn is_known(cib: &Document, ticket: &str) -> bool {
    let configuration = cib.child(cib.root(), "configuration");
    let constraints = configuration.and_then(|e| cib.child(e, "constraints"));
    let mut depend = constraints.into_iter().flat_map(|e| cib.children_named(e, "rsc_ticket"));
    find(cib, ticket).is_some() || depend.any(|e| cib.attr(e, "ticket") == Some(ticket))
}

/// Applies a change. Returns whether anything changed.
pub fn change(cib: &mut Document, ticket: &str, change: &TicketChange, at: i64) -> bool {
    let (name, value) = match change {
        TicketChange::Grant => ("granted", Some("true")),
        TicketChange::Revoke => ("granted", Some("false")),
        TicketChange::Standby(true) => ("standby", Some("true")),
        TicketChange::Standby(false) => ("standby", Some("false")),
        TicketChange::Attribute { name, value } => (name.as_str(), value.as_deref()),
        TicketChange::Remove => {
            let found = find(cib, ticket);
            if let Some(found) = found {
                cib.remove(found);
            }
            return found.is_some();
        }
    };
    let present = find(cib, ticket).and_then(|state| cib.attr(state, name));
    if present == value {
        return false;
    }
    let state = places::ticket_or_new(cib, ticket);
    match value {
        Some(value) => cib.set_attr(state, name, value),
        None => {
            if let Some(name) = cib.find_name(name) {
                cib.remove_attr(state, name);
            }
        }
    }
    if (name, value) == ("granted", Some("true")) {
        cib.set_attr(state, "last-granted", &at.to_string());
    }
    true
}

/// Describes a change.
pub(in crate::cluster) fn describe(change: &TicketChange) -> String {
    match change {
        TicketChange::Grant => "is granted".into(),
        TicketChange::Revoke => "is revoked".into(),
        TicketChange::Standby(true) => "is standby".into(),
        TicketChange::Standby(false) => "is active".into(),
        TicketChange::Attribute { name, value: Some(value) } => format!("has {name}={value}"),
        TicketChange::Attribute { name, value: None } => format!("has no {name} any more"),
        TicketChange::Remove => "is removed".into(),
    }
}
