//! Operators' requests about resources, nodes and tickets.
//!
//! A cleanup deletes the history of a resource on a node, and its fail counts there. What has no
//! history is probed by the next plan.

use std::collections::BTreeSet;

use lockstep_engine::action::Task;
use lockstep_engine::graph::GraphActionKind;
use lockstep_engine::parse::{Document, is_attribute_name};

use super::command::{Cleanup, CleanupOperation, TicketChange};
use super::event::What;
use super::failures::Failure;
use super::fencing::records::{CONFIRMED, FencingRecord};
use super::levels::feature::Feature;
use super::life::{Phase, Target};
use super::nodes::old_log::Sighting;
use super::plans::action::is_on;
use super::plans::policy::ActionResult;
use super::probes::{migrations, unasked};
use super::status::{Entry, ticket};
use super::{Cluster, Refusal, attributes, failures, status};
use crate::edit;
use crate::orders::{AgentName, OrderKey, Outcome, Remains, ResultCode};

#[cfg(test)]
mod tests;

impl TicketChange {
    /// A ticket's attributes become XML attributes, so an invalid name would make the whole CIB unreadable.
    pub fn check(&self) -> Result<(), Refusal> {
        match self {
            Self::Attribute { name, .. } if !is_attribute_name(name) || name == "id" => {
                Err(Refusal::NotAnAttribute(name.clone()))
            }
            _ => Ok(()),
        }
    }
}

impl Cluster {
    pub(super) fn cleanup(&mut self, what: &Cleanup, news: &mut Vec<What>) -> Result<(), Refusal> {
        if let Some(node) = &what.node
            && status::find_state(&self.cib, node).is_none()
            && status::node_id(&self.cib, node).is_none()
        {
            return Err(Refusal::UnknownNode(node.clone()));
        }
        let wanted = match &what.resource {
            Some(id) => Some(
                primitives_of(&self.cib, id).ok_or_else(|| Refusal::UnknownResource(id.clone()))?,
            ),
            None => None,
        };
        self.admit(what, wanted.as_ref(), news);
        let operation = what
            .operation
            .as_ref()
            .map(|operation| (operation.task.as_str(), operation.interval_ms));
        let new_way = Feature::LearnsWhatRemains.is_in(self.versions.level());
        let configured = configured(&self.cib);
        let unreached = self.lives.keys().filter(|node| self.is_out_of_reach(node));
        let unreached = BTreeSet::from_iter(unreached.cloned());
        let kept = self.unmanaged_guests(|_| true);
        let mut cleaned = Vec::new();
        for (node, resource) in known(&self.cib) {
            let base = base_name(&resource);
            if what.node.as_ref().is_some_and(|wanted| *wanted != node)
                || wanted.as_ref().is_some_and(|wanted| !wanted.contains(base))
                || unreached.contains(&node)
                // Only the failure of its connection has a remote node fenced.
                || self.is_remote(&resource) && self.is_lost_with_services(&resource)
            {
                continue;
            }
            // Counts use the name in the history, or the one that all instances share.
            let mut counted = failures::clear(&mut self.cib, &node, &resource, operation);
            counted |= failures::clear(&mut self.cib, &node, base, operation);
            counted |= super::probes::duplicates::clear(&mut self.cib, &node, &resource);
            counted |= super::probes::whereabouts::marks::clear(&mut self.cib, &node, &resource);
            let failed = has_failed(&self.cib, &node, &resource, what.operation.as_ref());
            let history = status::resource_history(&self.cib, &node, &resource).is_some();
            // A resource that was removed from the configuration is not probed. The engine stops
            // it, and deletes its history.
            let remains =
                !failed && (new_way && !configured.contains(base) || kept.contains(&resource));
            let forget = history && (what.everything || failed) && !remains;
            if forget {
                self.doubt_guests(&node, std::slice::from_ref(&resource));
                cleaned.append(&mut migrations::forget_targets(&mut self.cib, &node, &resource));
                if new_way {
                    unasked::forget(&mut self.cib, &node, &resource, self.versions.level())
                } else {
                    status::forget_resource(&mut self.cib, &node, &resource)
                }
            }
            if forget || counted {
                cleaned.push(What::Cleaned { resource, node });
            }
        }
        if !cleaned.is_empty() {
            status::bump(&mut self.cib, "num_updates");
            news.append(&mut cleaned);
            let of = what.resource.as_deref().unwrap_or("resources");
            self.interrupt(&format!("{of} cleaned up"), news);
        }
        Ok(())
    }

    /// Whether services may run on a node that cannot be probed. Its history is everything that is known about them.
    fn is_out_of_reach(&self, node: &str) -> bool {
        self.lives.get(node).is_some_and(|life| match life.phase {
            Phase::Parked(_) => true,
            Phase::Lost if self.is_remote(node) => self.is_lost_with_services(node),
            Phase::Lost => self.is_guarded(node),
            Phase::Up => {
                let is_connected =
                    || status::has_connection(&self.cib, node) && self.can_answer(node);
                self.is_remote(node)
                    && (!is_connected() || self.is_connection_deleted(node))
                    && self.accounts_for(node)
                    && !self.is_idle(node)
            }
            Phase::Down | Phase::Fenced => false,
        })
    }

    pub(super) fn is_lost_with_services(&self, node: &str) -> bool {
        let is_lost = self.lives.get(node).is_some_and(|life| life.phase == Phase::Lost);
        is_lost && self.accounts_for(node) && !self.is_idle(node)
    }

    /// Treats a resource as failed, as if a monitor had failed.
    pub(super) fn fail(
        &mut self,
        node: &str,
        resource: &str,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if !self.nodes.get(node).is_some_and(|record| record.online) {
            return Err(Refusal::UnknownNode(node.to_owned()));
        }
        let history = status::resource_history(&self.cib, node, resource);
        let text = |name| Some(self.cib.attr(history?, name)?.to_owned());
        let (Some(class), Some(kind)) = (text("class"), text("type")) else {
            return Err(Refusal::UnknownResource(resource.to_owned()));
        };
        let provider = text("provider");
        let remains = Remains {
            task: failures::PLAYED.to_owned(),
            agent: AgentName { class, provider, kind },
            parameters: Vec::new(),
        };
        let key = OrderKey { transition: self.planned(), action: 0 };
        let mut outcome = Outcome::error("Simulated failure");
        outcome.began_at = self.clock;
        let result = ActionResult {
            rc: outcome.code.0,
            op_status: 0,
            expected_rc: ResultCode::OK.0,
            exit_reason: outcome.reason.clone(),
            transition_key: self.transition_key(key, ResultCode::OK.0),
            last_rc_change: outcome.began_at,
            exec_ms: 0,
            queue_ms: 0,
            restart_for: None,
            node: node.to_owned(),
        };
        self.record_remaining(node, resource, &remains, key, &result);
        let failure =
            Failure { node, resource, task: failures::PLAYED, interval_ms: 0, at: self.clock };
        failures::count(&mut self.cib, failure, None);
        status::bump(&mut self.cib, "num_updates");
        news.push(What::Observed {
            node: node.to_owned(),
            key: format!("{resource}_{}_0", failures::PLAYED),
            outcome,
        });
        self.interrupt(&format!("{resource} is to count as failed"), news);
        Ok(())
    }

    pub(super) fn change_ticket(
        &mut self,
        ticket: String,
        change: &TicketChange,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let creates = matches!(change, TicketChange::Grant | TicketChange::Attribute { .. });
        if !creates && !ticket::is_known(&self.cib, &ticket) {
            return Err(Refusal::UnknownTicket(ticket));
        }
        change.check()?;
        let grants = match change {
            TicketChange::Attribute { name, .. } => name == "granted",
            change => *change == TicketChange::Grant,
        };
        if grants {
            self.hand_out_ticket(&ticket);
        }
        if ticket::change(&mut self.cib, &ticket, change, self.clock) {
            status::bump(&mut self.cib, "num_updates");
            let change = ticket::describe(change);
            let reason = format!("ticket {ticket} {change}");
            news.push(What::Ticket { ticket, change });
            self.interrupt(&reason, news);
        }
        Ok(())
    }

    /// Handles a confirmed node as if fencing had succeeded.
    /// `process` is the one with which the node had last joined when the operator asked, if the command names it.
    pub(super) fn confirm_down(
        &mut self,
        node: String,
        process: Option<u64>,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if self.was_removed_cut_off(&node) {
            self.confirm_removed(node, news);
            return Ok(());
        }
        let online = self.nodes.get(&node).map(|record| record.online);
        match online {
            Some(true) => return Err(Refusal::IsOnline(node)),
            None if status::find_state(&self.cib, &node).is_none()
                && status::node_id(&self.cib, &node).is_none() =>
            {
                return Err(Refusal::UnknownNode(node));
            }
            _ => {}
        }
        let last = self.nodes.get(&node).map_or(0, |record| record.incarnation);
        if self.has_lives() {
            let target = Target::Process(process.unwrap_or(last));
            self.fence(&node, target, None, news).map_err(|_| Refusal::IsOnline(node.clone()))?;
        } else {
            self.is_fenced(&node, "off", news);
        }
        self.fencing_failures.remove(&node);
        self.fencings.add(FencingRecord {
            at: self.clock,
            target: node.clone(),
            action: "off".to_owned(),
            by: None,
            succeeded: true,
            detail: CONFIRMED.to_owned(),
        });
        self.forget_planned_fencing(&node);
        self.fulfil_request(&node, "off", CONFIRMED);
        status::bump(&mut self.cib, "num_updates");
        news.push(What::ConfirmedFenced { node: node.clone() });
        let waiting = self.fencing_of(&node);
        match (&mut self.transition, waiting) {
            (Some(transition), Some(synapse)) if transition.aborted.is_none() => {
                transition.confirm(synapse, true);
                self.advance(news);
            }
            _ => {
                self.sight(&node, Sighting::Other);
                self.interrupt(&format!("{node} is confirmed to be down"), news);
            }
        }
        Ok(())
    }

    /// The incomplete fencing of a node in the present transition.
    fn fencing_of(&self, node: &str) -> Option<u32> {
        let found = self.transition.as_ref()?.open_actions().find(|(_, action)| {
            action.kind == GraphActionKind::Cluster
                && action.to_task() == Task::Fence
                && is_on(action, node)
        });
        found.map(|(at, _)| at)
    }
}

/// The name that all instances of a clone share.
pub fn base_name(id: &str) -> &str {
    match id.rsplit_once(':') {
        Some((base, number)) if number.bytes().all(|b| b.is_ascii_digit()) => base,
        _ => id,
    }
}

/// Names of the primitives in a configured resource, without instance numbers; `None` if there is
/// no such resource.
fn primitives_of(cib: &Document, id: &str) -> Option<BTreeSet<String>> {
    let base = base_name(id);
    // A CIB without a section of resources has none, even if there are histories.
    edit::section(cib, "resources")?;
    if let Some(found) = edit::resource(cib, id).or_else(|| edit::resource(cib, base)) {
        return Some(names(edit::primitives(cib, found)));
    }
    // It may have been removed from the configuration, but still have a history.
    let known = known(cib).into_iter().map(|(_, resource)| resource);
    let matching: BTreeSet<_> = known
        .map(|resource| base_name(&resource).to_owned())
        .filter(|resource| resource == base)
        .collect();
    (!matching.is_empty()).then_some(matching)
}

/// Names of all primitives that are configured.
pub(super) fn configured(cib: &Document) -> BTreeSet<String> {
    let resources = edit::section(cib, "resources");
    names(resources.map_or_else(BTreeSet::new, |all| edit::primitives(cib, all)))
}

fn names(ids: BTreeSet<&str>) -> BTreeSet<String> {
    ids.into_iter().map(str::to_owned).collect()
}

/// Every resource with a history or a fail count, with the node.
fn known(cib: &Document) -> BTreeSet<(String, String)> {
    let mut known = BTreeSet::new();
    for (node, state) in status::states(cib) {
        for (resource, _) in status::histories(cib, state) {
            known.insert((node.to_owned(), resource.to_owned()));
        }
        for name in attributes::transient_names(cib, node) {
            if let Some(resource) = failures::resource_of(&name) {
                known.insert((node.to_owned(), resource.to_owned()));
            }
        }
    }
    known
}

/// Whether an operation of a resource on a node had an unexpected result.
fn has_failed(
    cib: &Document,
    node: &str,
    resource: &str,
    wanted: Option<&CleanupOperation>,
) -> bool {
    let Some(history) = status::resource_history(cib, node, resource) else {
        return false;
    };
    let is_wanted = |entry: &Entry<'_>| {
        wanted.is_none_or(|wanted| entry.is_of(&wanted.task, wanted.interval_ms))
    };
    let mut entries = status::entries(cib, history).filter(is_wanted);
    entries.any(Entry::has_failed)
}
