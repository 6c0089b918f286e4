//! Takes a measure on a copy of the CIB, with the functions that its command uses.

use std::collections::BTreeMap;
use std::sync::Arc;

use lockstep_engine::explain::Measure;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::attributes::{self, SHUTDOWN};
use lockstep_model::cluster::command::{Cleanup, Command, Lifetime, TicketChange};
use lockstep_model::cluster::sandbox::carry_out;
use lockstep_model::cluster::status;
use lockstep_model::edit::update::{Update, update};
use lockstep_model::edit::{self, constrain, option};
use lockstep_model::operation::{NodeState, Operation, Scope};
use lockstep_model::policy::Engine;

/// Returns whether the command would be accepted.
pub fn apply(cib: &mut Document, measure: &Measure, now: Timestamp) -> bool {
    if let Some(operation) = operation(measure) {
        return operation.begin(cib, now).is_ok();
    }
    let mut send = |command| carry_out(cib, command, now.seconds, Arc::new(Engine)).is_ok();
    let ticket = |ticket: &str, change| Command::Ticket { ticket: ticket.to_owned(), change };
    match measure {
        Measure::SetAttribute { node, name, value, transient } => {
            let lifetime = if *transient { Lifetime::Transient } else { Lifetime::Permanent };
            let (node, name, value) = (node.clone(), name.clone(), Some(value.clone()));
            send(Command::SetAttribute { node, name, value, lifetime })
        }
        Measure::Grant { ticket: name } => send(ticket(name, TicketChange::Grant)),
        Measure::Activate { ticket: name } => send(ticket(name, TicketChange::Standby(false))),
        Measure::Start { node } => {
            attributes::set_transient(cib, node, SHUTDOWN, None);
            let (id, _) = status::ensure_node(cib, node);
            status::node_joined(cib, &id, node, now.seconds, false);
            true
        }
        Measure::Update { resource, option, value } => {
            let options = &BTreeMap::from([((*option).to_owned(), (*value).to_owned())]);
            let parameters = &BTreeMap::new();
            let change =
                Update { id: resource, parameters, options, operations: &[], metadata: None };
            update(cib, &change).is_ok()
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
        // An edit by hand cannot be tried.
        _ => false,
    }
}

/// The operation that the command of a measure builds, if it is one.
fn operation(measure: &Measure) -> Option<Operation> {
    let switch = |node: &String, state| Operation::Switch { nodes: vec![node.clone()], state };
    Some(match measure {
        Measure::CleanUp { resource } => {
            Operation::CleanUp(Cleanup { resource: Some(resource.clone()), ..Cleanup::default() })
        }
        Measure::CleanUpNode { node } => {
            Operation::CleanUp(Cleanup { node: Some(node.clone()), ..Cleanup::default() })
        }
        Measure::Online { node } => switch(node, NodeState::Online),
        Measure::Ready { node } => switch(node, NodeState::Ready),
        Measure::Enable { resource } => Operation::Start(resource.clone()),
        Measure::Manage { resource } => Operation::Manage(resource.clone()),
        Measure::Clear { resource } => {
            Operation::Clear { resource: resource.clone(), node: None, scope: Scope::Whole }
        }
        _ => return None,
    })
}
