//! Ends a site's tickets when the whole site has been down, and finds the services that run without theirs.
//!
//! No operator can revoke a ticket at a dead site, so it is granted elsewhere without that. The log would bring the old
//! grant back with the site. So a grant only lasts while some node has held it without a break, as it does in the memory
//! of Pacemaker's nodes.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::config::Role;
use lockstep_engine::constraint::{self, Constraints, TicketConstraint};
use lockstep_engine::id::ResourceId;
use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_engine::state::State;
use lockstep_engine::time::Timestamp;

use super::command::TicketChange;
use super::event::What;
use super::plan::policy::guarded;
use super::{Cluster, status};
use crate::edit::is_true;

/// For each granted ticket, the nodes that were online at its grant or at the latest plan, and have not restarted since.
pub(super) type Holders = BTreeMap<String, BTreeSet<String>>;

/// A service that runs in a role for which its site lacks the ticket, or has it in standby.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ticketless {
    pub ticket: String,
    pub service: String,
    pub node: String,
    /// Whether the cluster may stop it.
    pub is_managed: bool,
}

impl Cluster {
    /// Makes the online members the holders of a ticket.
    pub(super) fn hand_out_ticket(&mut self, ticket: &str) {
        let members = self.nodes.online_members();
        if members.is_empty() {
            // The first nodes that join get it.
            self.ticket_holders.remove(ticket);
        } else {
            self.ticket_holders.insert(ticket.to_owned(), members);
        }
    }

    /// A node that begins a tenure holds no ticket. The services that it had left running may have been stopped by hand.
    pub(super) fn reset_tickets_of(&mut self, node: &str) {
        for holders in self.ticket_holders.values_mut() {
            holders.remove(node);
        }
    }

    /// Before a plan: revokes the tickets that no online member holds, and hands out the others.
    pub(super) fn pass_tickets_on(&mut self, news: &mut Vec<What>) {
        let granted = places::tickets(&self.cib)
            .filter(|it| self.cib.attr(*it, "granted").is_some_and(is_true));
        let granted =
            BTreeSet::from_iter(granted.filter_map(|it| self.cib.id(it)).map(str::to_owned));
        self.ticket_holders.retain(|ticket, _| granted.contains(ticket));
        for ticket in granted {
            let members = self.nodes.online_members();
            if members.is_empty() {
                return;
            }
            if self.ticket_holders.get(&ticket).is_none_or(|holders| !holders.is_disjoint(&members))
            {
                self.ticket_holders.insert(ticket, members);
            } else {
                status::ticket::change(
                    &mut self.cib.xml,
                    &ticket,
                    &TicketChange::Revoke,
                    self.cib.time,
                );
                status::bump(&mut self.cib.xml, "num_updates");
                let change = "is revoked, because this site has been down".to_owned();
                news.push(What::Ticket { ticket, change });
            }
        }
    }
}

impl Ticketless {
    /// All of them, except those that `loss-policy=freeze` keeps running.
    pub fn all(state: &State, constraints: &Constraints) -> BTreeSet<Self> {
        let mut all = BTreeSet::new();
        for (constraint, id) in dependents(state, constraints) {
            let seen = &state.resource_states[id];
            let has_role = constraint.role != Some(Role::Promoted) || seen.role == Role::Promoted;
            if has_role && !constraint.satisfied && !constraints.frozen.contains(&id) {
                all.extend(seen.active_on.iter().map(|node| Self {
                    ticket: constraint.ticket_id.clone(),
                    service: state.resources[id].config_id.clone(),
                    node: state.nodes[*node].name.clone(),
                    is_managed: seen.managed && !state.node_states[*node].maintenance,
                }));
            }
        }
        all
    }

    /// The same for a CIB.
    pub fn in_cib(cib: &Document, now: Timestamp) -> BTreeSet<Self> {
        read(cib, now)
            .map(|(state, constraints)| Self::all(&state, &constraints))
            .unwrap_or_default()
    }
}

fn read(cib: &Document, now: Timestamp) -> Option<(State, Constraints)> {
    guarded(|| {
        let cluster = lockstep_engine::Cluster::read(cib, now).ok()?;
        let constraints = constraint::unpack(cib, &cluster.config, &cluster.state, now);
        Some((cluster.state, constraints))
    })?
}

/// Each ticket constraint with each primitive that it applies to.
fn dependents<'c>(
    state: &State,
    constraints: &'c Constraints,
) -> impl Iterator<Item = (&'c TicketConstraint, ResourceId)> {
    constraints.tickets.iter().flat_map(|constraint| {
        primitives(state, constraint.resource).into_iter().map(move |id| (constraint, id))
    })
}

fn primitives(state: &State, resource: ResourceId) -> Vec<ResourceId> {
    match &state.resources[resource].children[..] {
        [] => vec![resource],
        children => children.iter().flat_map(|child| primitives(state, *child)).collect(),
    }
}
