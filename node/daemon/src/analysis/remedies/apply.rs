//! Takes a measure on a copy of the CIB, with the functions that its command uses.

use std::collections::BTreeMap;
use std::sync::Arc;

use lockstep_engine::explain::Measure;
use lockstep_engine::parse::Document;
use lockstep_engine::simulate::Injections;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::attributes::{self, SHUTDOWN};
use lockstep_model::cluster::command::{Cleanup, Command, Lifetime, TicketChange};
use lockstep_model::cluster::sandbox::carry_out;
use lockstep_model::edit::update::{Update, update};
use lockstep_model::edit::{self, constrain, meta, option, place};
use lockstep_model::policy::Engine;

/// Returns whether the command would be accepted. What happens to machines is added to `events`.
pub(super) fn apply(
    cib: &mut Document,
    measure: &Measure,
    now: Timestamp,
    events: &mut Injections,
) -> bool {
    let mut send = |command| carry_out(cib, command, now.seconds, Arc::new(Engine)).is_ok();
    let attribute = |node: &str, name: &str, value: Option<&String>, lifetime| {
        let (node, name) = (node.to_owned(), name.to_owned());
        Command::SetAttribute { node, name, value: value.cloned(), lifetime }
    };
    let ticket = |ticket: &str, change| Command::Ticket { ticket: ticket.to_owned(), change };
    match measure {
        Measure::CleanUp { resource } => {
            let what = Cleanup { resource: Some(resource.clone()), ..Cleanup::default() };
            send(Command::Cleanup { what })
        }
        Measure::CleanUpNode { node } => {
            let what = Cleanup { node: Some(node.clone()), ..Cleanup::default() };
            send(Command::Cleanup { what })
        }
        Measure::Online { node } => [Lifetime::Permanent, Lifetime::Transient]
            .into_iter()
            .all(|lifetime| send(attribute(node, "standby", None, lifetime))),
        Measure::Ready { node } => send(attribute(node, "maintenance", None, Lifetime::Permanent)),
        Measure::SetAttribute { node, name, value, transient } => {
            let lifetime = if *transient { Lifetime::Transient } else { Lifetime::Permanent };
            send(attribute(node, name, Some(value), lifetime))
        }
        Measure::Grant { ticket: name } => send(ticket(name, TicketChange::Grant)),
        Measure::Activate { ticket: name } => send(ticket(name, TicketChange::Standby(false))),
        Measure::Start { node } => {
            attributes::set_transient(cib, node, SHUTDOWN, None);
            events.node_up.push(node.clone());
            true
        }
        Measure::Enable { resource } => {
            edit::resource(cib, resource).is_some_and(|e| meta::remove(cib, e, "target-role"))
        }
        Measure::Manage { resource } => {
            edit::resource(cib, resource).is_some_and(|e| meta::manage(cib, e))
        }
        Measure::Update { resource, option, value } => {
            let options = &BTreeMap::from([((*option).to_owned(), (*value).to_owned())]);
            let parameters = &BTreeMap::new();
            let change =
                Update { id: resource, parameters, options, operations: &[], metadata: None };
            update(cib, &change).is_ok()
        }
        Measure::Clear { resource } => {
            edit::resource(cib, resource).is_some() && !place::clear(cib, resource, None).is_empty()
        }
        Measure::Allow { resource, node } => {
            constrain::locate(cib, &constrain::outermost(cib, resource), node, "0");
            edit::resource(cib, resource).is_some()
        }
        Measure::DeleteConstraint { id } => constrain::remove(cib, id),
        Measure::Unset { option } => {
            option::unset(cib, option);
            true
        }
        Measure::Edit => false,
    }
}
