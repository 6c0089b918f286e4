//! Claims each start, promotion and migration in the [ledger](super::ledger), as soon as it is due.
//!
//! That happens in the entry that makes the action due, so a claim costs no commit of its own. The leader only sends an
//! action whose order the ledger covers. [`evidence`] feeds the ledger, and [`refusals`] deals with the claims that stand
//! in the way.

mod evidence;
mod refusals;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use lockstep_engine::action::Task;
use lockstep_engine::graph::GraphActionKind;

use super::Cluster;
use super::event::What;
use super::ledger::{Ended, Purpose, Request, Rival};
use super::levels::feature::Feature;
use super::plans::action::{is_on_connection, meta};
use super::plans::transition::Transition;
use super::status::Presence;
use crate::orders::OrderKey;

/// Finds the due actions that lack their claims, without looking at all of them after each entry.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    /// The number of the plan's released synapses that were looked at.
    examined: usize,
    refused: BTreeSet<u32>,
}

impl Cluster {
    pub(crate) fn has_claims(&self) -> bool {
        Feature::KeepsClaims.is_in(self.versions.level())
    }

    /// After each entry: grants what can be granted.
    pub(super) fn claim_due_actions(&mut self, news: &mut Vec<What>) {
        if !self.has_claims() {
            return;
        }
        self.grant_due_requests();
        if let Some(reason) = self.resolve_refusals(news) {
            self.interrupt(&reason, news);
            self.grant_due_requests();
        }
    }

    fn grant_due_requests(&mut self) {
        let Some(plan) = &self.transition else { return };
        let Backlog { examined, refused } = &mut self.derived.backlog;
        let released = &plan.released()[*examined..];
        *examined += released.len();
        // An order of an earlier plan is never sent again.
        let is_new = |at: &&u32| request_of(plan, **at).is_some() && plan.inherited(**at).is_none();
        refused.extend(released.iter().filter(is_new));
        refused.retain(|at| {
            plan.is_due(*at) && request_of(plan, *at).is_some_and(|it| !self.ledger.claim(&it))
        });
    }

    /// The node whose claim keeps a due action from getting its own.
    pub(in crate::cluster) fn claim_against(&self, synapse: u32) -> Option<&str> {
        let plan = self.transition.as_ref().filter(|plan| plan.is_due(synapse))?;
        let request = request_of(plan, synapse).filter(|it| !self.ledger.covers(it))?;
        let rivals = self.ledger.rivals(&request);
        // An operator needs the node that is in doubt, and not a sound instance of a clone.
        let is_sound = |it: &Rival<'_>| {
            self.can_answer(it.node)
                && matches!(self.presence_on(it.node, it.service), Some(Presence::Running(_)))
        };
        let named = rivals.iter().find(|it| !is_sound(it)).or(rivals.first());
        Some(named.map_or(request.node, |rival| rival.node))
    }

    /// Takes in a new plan. Its leader has seen all orders of the nodes that are online.
    pub(super) fn withdraw_unsent_claims(&mut self, under_way: &BTreeSet<OrderKey>) {
        let is_online = |node: &str| self.nodes.get(node).is_some_and(|record| record.online);
        self.ledger.withdraw_unsent(|node, key| is_online(node) && !under_way.contains(&key));
    }

    /// Takes in that a node is empty, except for the services that stay. `plan` is the latest one known to come before that.
    fn clear_claims(&mut self, node: &str, plan: u64, stays: impl Fn(&str) -> bool) {
        let ended = self.ledger.clear_node(node, plan, stays);
        self.derived.backlog = Backlog::default();
        self.clear_guests_in(&ended);
    }

    /// Lets a service count as gone from a node, without proof.
    pub(super) fn waive_claim(&mut self, service: &str, node: &str) {
        let ended = self.ledger.waive(service, node, self.planned);
        self.derived.backlog = Backlog::default();
        self.clear_guests_in(&ended);
    }

    /// A guest ends with its machine.
    fn clear_guests_in(&mut self, ended: &Ended) {
        let machines = self.derived.machines.iter().filter(|_| !ended.is_empty());
        let guests = machines.filter(|(_, machine)| ended.contains(machine));
        for guest in Vec::from_iter(guests.map(|(guest, _)| guest.clone())) {
            self.forget_claims_of(&guest);
        }
    }

    /// Takes in that a node is off for certain, or gone for good.
    pub(super) fn forget_claims_of(&mut self, node: &str) {
        self.ledger.end_sending(node, self.planned);
        self.clear_claims(node, u64::MAX, |_| false);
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
