//! Claims each start, promotion and migration in the [ledger](super::safety::ledger), as soon as it is due.
//!
//! That happens in the entry that makes the action due, so a claim costs no commit of its own. The leader only sends an
//! action whose order the ledger covers. [`evidence`] feeds the ledger.

mod evidence;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use lockstep_engine::graph::GraphActionKind;
use lockstep_engine::task::Task;

use super::nodes::Nodes;
use super::plan::Plans;
use super::plan::action::{is_on_connection, meta};
use super::plan::transition::Transition;
use super::safety::ledger::{Ended, Ledger, Purpose, Request};
use crate::orders::OrderKey;

/// Where each service may run.
#[derive(Clone, Default)]
pub(super) struct Claims {
    pub(super) ledger: Ledger,
    /// Snapshots lack it.
    pub(super) backlog: Backlog,
}

/// Finds the due actions that lack their claims, without looking at all of them after each entry.
#[derive(Clone, Debug, Default)]
pub(super) struct Backlog {
    /// The number of the plan's released synapses that were looked at.
    examined: usize,
    pub(super) refused: BTreeSet<u32>,
}

impl Claims {
    pub(super) fn grant_due_requests(&mut self, plans: &Plans) {
        let Some(plan) = &plans.transition else { return };
        let Backlog { examined, refused } = &mut self.backlog;
        let released = &plan.released()[*examined..];
        *examined += released.len();
        // An order of an earlier plan is never sent again.
        let is_new = |at: &&u32| request_of(plan, **at).is_some() && plan.inherited(**at).is_none();
        refused.extend(released.iter().filter(is_new));
        refused.retain(|at| {
            plan.is_due(*at) && request_of(plan, *at).is_some_and(|it| !self.ledger.claim(&it))
        });
    }

    /// Takes in a new plan. Its leader has seen all orders of the nodes that are online.
    pub(super) fn withdraw_unsent_claims(&mut self, nodes: &Nodes, under_way: &BTreeSet<OrderKey>) {
        let is_online = |node: &str| nodes.is_online(node);
        self.ledger.withdraw_unsent(|node, key| is_online(node) && !under_way.contains(&key));
    }

    /// Takes in that a node is empty, except for the services that stay. `plan` is the latest one known to come before that.
    fn clear_claims(
        &mut self,
        plans: &Plans,
        nodes: &Nodes,
        node: &str,
        plan: u64,
        stays: impl Fn(&str) -> bool,
    ) {
        let ended = self.ledger.clear_node(node, plan, stays);
        self.backlog = Backlog::default();
        self.clear_guests_in(plans, nodes, &ended);
    }

    /// Lets a service count as gone from a node, without proof.
    pub(super) fn waive_claim(&mut self, plans: &Plans, nodes: &Nodes, service: &str, node: &str) {
        let ended = self.ledger.waive(service, node, plans.planned);
        self.backlog = Backlog::default();
        self.clear_guests_in(plans, nodes, &ended);
    }

    /// A guest ends with its machine.
    fn clear_guests_in(&mut self, plans: &Plans, nodes: &Nodes, ended: &Ended) {
        let machines = nodes.machines.iter().filter(|_| !ended.is_empty());
        let guests = machines.filter(|(_, machine)| ended.contains(machine));
        for guest in Vec::from_iter(guests.map(|(guest, _)| guest.clone())) {
            self.forget_claims_of(plans, nodes, &guest);
        }
    }

    /// Takes in that a node is off for certain, or gone for good.
    pub(super) fn forget_claims_of(&mut self, plans: &Plans, nodes: &Nodes, node: &str) {
        self.ledger.end_sending(node, plans.planned);
        self.clear_claims(plans, nodes, node, u64::MAX, |_| false);
    }
}

/// The claim that an action needs before it is sent. Nothing runs for a fence device or a connection.
pub(super) fn request_of(plan: &Transition, synapse: u32) -> Option<Request<'_>> {
    let action = plan.action(synapse);
    let primitive = action.primitive.as_ref().filter(|it| it.class != "stonith")?;
    let own = action.node.as_ref()?.name.as_str();
    let (node, purpose) = match action.to_task() {
        _ if action.kind != GraphActionKind::Resource || is_on_connection(action) => return None,
        Task::Start => (own, Purpose::Start),
        Task::Promote => (own, Purpose::Promote),
        Task::MigrateTo => (meta(action, "migrate_target")?, Purpose::Send(own)),
        Task::MigrateFrom => (own, Purpose::Receive(meta(action, "migrate_source")?)),
        _ => return None,
    };
    let limit = match purpose {
        Purpose::Promote => meta(action, "promoted_max"),
        _ => meta(action, "clone_max").filter(|_| meta(action, "globally_unique") != Some("true")),
    };
    let limit = limit.and_then(|limit| limit.parse().ok()).unwrap_or(1);
    Some(Request { order: plan.order_of(synapse), service: &primitive.id, node, purpose, limit })
}
