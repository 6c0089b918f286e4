//! Begins and ends an executor's [tenure](crate::orders::tenure).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::holdings::says_stopped;
use super::{Effects, Executor, KnownOrder};
use crate::orders::tenure::{
    Dismissal, End, Progress, Reaction, Services, SignOff, Tenant, Tenure,
};
use crate::orders::{
    ConnectionId, FromExecutor, KnownRole, Operation, Order, OrderKey, ResultCode, SENT_AS, Work,
};

#[cfg(test)]
mod tests;

/// The least time limit for the stop of a service from before a fencing, in milliseconds. The configured one is not
/// known here.
const STOP_MS: u64 = 120_000;

/// What an executor has to remember about its tenure. Whenever it changes, the shell makes it durable: after the
/// records of that step, and before the other effects. [`Self::may_wait_for_disk`] has the exception.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tenancy {
    journal: u64,
    pub tenure: Tenure,
    pub end: Option<End>,
    /// The resources that the journal holds from an earlier boot, and about which no agent was asked since.
    before_boot: BTreeSet<String>,
    /// The services that other nodes may migrate here.
    expected: Services,
}

/// Keeps an executor from confirming a migration that its disk has not recorded. The source does not begin without that
/// confirmation, so the service stays there until a plan finds another node, or the disk works again.
#[derive(Debug, Default)]
pub struct HeldConfirmation(Option<(ConnectionId, FromExecutor)>);

impl HeldConfirmation {
    /// Takes confirmations out of the messages of a step while the disk lacks them, and adds the latest one afterwards.
    pub fn screen(
        &mut self,
        messages: &mut Vec<(ConnectionId, FromExecutor)>,
        own: Option<&Tenancy>,
        stored: Option<&Tenancy>,
    ) {
        if own.map(|it| &it.expected) == stored.map(|it| &it.expected) {
            messages.splice(..0, self.0.take());
        } else {
            let held = messages.extract_if(.., |(_, it)| matches!(it, FromExecutor::Expecting(_)));
            self.0 = held.last().or(self.0.take());
        }
    }
}

/// The state of an executor that stops the services of a dismissed tenure.
#[derive(Clone, Debug, Default)]
pub(super) struct Clearing {
    /// The order for the latest stop or probe.
    last: Option<OrderKey>,
    /// The services that have failed to stop in this round.
    failed: BTreeSet<String>,
    /// The services that were told to give up their role in this round.
    demoted: BTreeSet<String>,
    /// Whether another service has stopped since the first of these failures.
    is_worth_repeating: bool,
    /// The reaction to its fencing that follows the stops. Without one, it begins another tenure.
    reaction: Option<Reaction>,
}

/// The machine on which an executor starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Host {
    pub machine: u64,
    pub boot: u64,
}

impl Tenancy {
    /// The end that keeps a node's controller from starting another executor. `at_start` is what that controller first
    /// found: an operator who starts Lockstep wants a new tenure.
    pub fn end_since(&self, at_start: Option<&Self>) -> Option<&End> {
        let is_final = |end: &&End| !matches!(end, End::Superseded { .. });
        self.end.as_ref().filter(is_final).filter(|_| Some(self) != at_start)
    }

    /// The id of the journal, if an empty one may take its place: the machine has booted since, or has left without
    /// services. With another id, it would count as a second machine, and would have to wait for its own fencing.
    pub fn dispensable_journal(&self, host: Host) -> Option<u64> {
        let has_left = matches!(&self.end, Some(End::SignedOff(said)) if said.running.is_empty());
        (has_left || self.tenure.boot != host.boot).then_some(self.journal)
    }

    /// Whether an executor may go on although its disk only has `stored`. It must not start services then: after a restart,
    /// they could count as ended by the boot. Nor may it [confirm](HeldConfirmation) a migration.
    pub fn may_wait_for_disk(&self, stored: Option<&Self>) -> bool {
        stored.is_some_and(|stored| {
            (self.journal, self.tenure, &self.end) == (stored.journal, stored.tenure, &stored.end)
        })
    }

    fn next_number(&self) -> u64 {
        let known = match self.end {
            Some(End::Superseded { number }) => number,
            _ => 0,
        };
        known.max(self.tenure.number).saturating_add(1)
    }
}

impl Executor {
    /// Continues the stored tenure, or begins the next one. Call it before the first step.
    pub fn take_up(&mut self, stored: Option<Tenancy>, host: Host) {
        let journal = self.identity.journal;
        let stored = stored.filter(|stored| stored.journal == journal);
        let number = stored.as_ref().map_or(1, Tenancy::next_number);
        let tenancy = match stored {
            Some(stored) if stored.tenure.boot == host.boot => {
                self.holdings.set_before_boot(stored.before_boot.clone());
                let tenure = match stored.end {
                    Some(_) => Tenure { number, ..stored.tenure },
                    None => stored.tenure,
                };
                Tenancy { tenure, end: None, ..stored }
            }
            stored => {
                if stored.is_some() {
                    self.after_boot();
                }
                Tenancy {
                    journal,
                    tenure: Tenure { machine: host.machine, boot: host.boot, number },
                    end: None,
                    before_boot: self.holdings.before_boot(),
                    expected: Services::new(),
                }
            }
        };
        self.tenancy = Some(tenancy);
    }

    /// `None` unless [`Self::take_up`] was called.
    pub fn tenancy(&self) -> Option<&Tenancy> {
        self.tenancy.as_ref()
    }

    /// Whether the tenure has ended, or is about to.
    pub(super) fn is_dismissed(&self) -> bool {
        self.clearing.is_some() || self.tenancy.as_ref().is_some_and(|own| own.end.is_some())
    }

    /// The services that other nodes may migrate here.
    pub(super) fn expected(&self) -> Services {
        self.tenancy.as_ref().map(|own| own.expected.clone()).unwrap_or_default()
    }

    /// Adds how its resource is being migrated here to an order. A controller without a quorum may have missed that plan.
    pub(super) fn with_arrival(&self, mut order: Order) -> Order {
        if let Work::Operate(operation) = &mut order.work
            && let Some(sent) = self.expected().get(&operation.resource)
        {
            operation.parameters.retain(|(name, _)| name != SENT_AS);
            operation.parameters.push((SENT_AS.to_owned(), sent.to_parameter()));
        }
        order
    }

    pub(super) fn set_expected(&mut self, services: Services) {
        if let Some(own) = &mut self.tenancy {
            own.expected = services;
        }
    }

    /// Records that a planned stop has ended well. The plan knew about any migration of that resource.
    pub(super) fn settle_arrival(&mut self, order: &Order, code: ResultCode) {
        if let Some(own) = &mut self.tenancy
            && order.key.is_planned()
            && (order.work.task(), code) == ("stop", ResultCode::OK)
        {
            own.expected.remove(order.work.resource());
        }
    }

    /// Tells a leader what the journal's reports do not.
    pub(super) fn send_services(&self, to: ConnectionId, out: &mut Effects) {
        let Some(own) = &self.tenancy else { return };
        let progress = Progress {
            plan: self.newest_transition,
            reported: self.next_sequence - 1,
            acknowledged: self.acknowledged,
        };
        out.messages.push((to, FromExecutor::Holds { services: self.services(), progress }));
        if !own.expected.is_empty() {
            out.messages.push((to, FromExecutor::Expecting(own.expected.clone())));
        }
    }

    /// The services that may run here.
    pub fn services(&self) -> Services {
        let mut services = self.all_running();
        services.retain(|_, service| !service.is_device());
        services
    }

    /// Ends the tenure in order. Every controller is told, because the leader may end before the log has the news.
    pub(super) fn sign_off(&mut self, asker: Option<ConnectionId>, out: &mut Effects) {
        let (mut running, roles) = (self.services(), self.known_roles());
        // The log may never get the result of a promotion.
        for (name, service) in &mut running {
            if roles.get(name) == Some(&KnownRole::Promoted) {
                "promote".clone_into(&mut service.task);
            }
        }
        let unacknowledged = self.outbox.values().map(|report| &report.resource);
        let has_stopped = |name: &&String| self.holdings.is_absent(name);
        let (journal, process) = (self.identity.journal, self.identity.incarnation);
        let tenure = self.tenancy.as_ref().map(|own| own.tenure);
        let sign_off = SignOff {
            tenant: Tenant { journal, process, tenure },
            stopped: unacknowledged.filter(has_stopped).cloned().collect(),
            running,
        };
        let message = FromExecutor::SignedOff(sign_off.clone());
        let others = self.connections.iter().copied().filter(|to| Some(*to) != asker);
        out.messages.extend(asker.into_iter().chain(others).map(|to| (to, message.clone())));
        self.end(End::SignedOff(sign_off), out);
    }

    pub(super) fn dismiss(&mut self, why: Dismissal, out: &mut Effects) {
        if let (Dismissal::Fenced(reaction), Some(clearing)) = (why, &mut self.clearing) {
            clearing.reaction = Some(reaction);
        }
        match why {
            _ if self.is_dismissed() => {}
            Dismissal::Fenced(reaction) => self.end(End::Fenced(reaction), out),
            Dismissal::Namesake => self.end(End::Namesake, out),
            Dismissal::Outdated { number } => self.end(End::Superseded { number }, out),
            Dismissal::StopServices => self.clearing = Some(Clearing::default()),
        }
    }

    fn end(&mut self, end: End, out: &mut Effects) {
        if let Some(own) = &mut self.tenancy {
            own.end.get_or_insert(end);
        }
        self.clearing = None;
        out.leave = true;
    }

    /// Brings the tenancy up to date after a step.
    pub(super) fn tend_tenancy(&mut self, now_ms: u64, out: &mut Effects) {
        self.clear(now_ms, out);
        let Some(own) = &mut self.tenancy else { return };
        own.expected.retain(|resource, _| !self.holdings.runs(resource));
        if !own.before_boot.is_empty() {
            own.before_boot = self.holdings.before_boot();
        }
    }

    /// Stops the services of a dismissed tenure one after the other, the latest first. That need not be the configured
    /// order, so the stops that fail are repeated after the others.
    fn clear(&mut self, now_ms: u64, out: &mut Effects) {
        let is_busy = || self.ledger.values().any(|order| matches!(order, KnownOrder::UnderWay));
        let Some(mut clearing) = self.clearing.take_if(|_| !is_busy()) else {
            return;
        };
        let to_probe = self.note_last_result(&mut clearing);
        if clearing.is_worth_repeating && self.next_stop(&clearing.failed).is_none() {
            clearing = Clearing { reaction: clearing.reaction, ..Clearing::default() };
        }
        let Some(mut next) = self.next_stop(&clearing.failed) else {
            let stuck = clearing.failed.pop_first().map(|resource| End::Stuck { resource });
            let end = stuck.or(clearing.reaction.map(End::Fenced));
            return self.end(end.unwrap_or(End::Superseded { number: 0 }), out);
        };
        // The sequence number grows with each stop, also across restarts.
        let [a, b, c, d, ..] = self.next_sequence.to_le_bytes();
        let key = OrderKey::unplanned(self.newest_transition, [a, b, c, d]);
        // An agent may refuse to stop a primary, and roles are unknown after a restart. Only the stop has to succeed.
        let demotes = next.parameter("CRM_meta_promoted_max").is_some()
            && clearing.demoted.insert(next.resource.clone());
        if demotes {
            "demote".clone_into(&mut next.task);
        } else if to_probe.as_ref() == Some(&next.resource) {
            "monitor".clone_into(&mut next.task);
        }
        self.clearing = Some(Clearing { last: (!demotes).then_some(key), ..clearing });
        let order = self.with_arrival(Order { key, work: Work::Operate(next) });
        self.begin_order(now_ms, order, out);
    }

    /// Takes in the result of the latest stop or probe. Returns a service that has failed to stop, but may never have
    /// arrived. `VirtualDomain` fails like that while libvirt does not run.
    fn note_last_result(&mut self, clearing: &mut Clearing) -> Option<String> {
        let KnownOrder::Done(report) = self.ledger.get(&clearing.last?)? else { return None };
        let (resource, was_probe) = (report.resource.clone(), report.task == "monitor");
        let is_gone = if was_probe {
            says_stopped(&report.outcome)
        } else {
            report.outcome.code.effective() == ResultCode::OK
        };
        if is_gone {
            clearing.is_worth_repeating = !clearing.failed.is_empty();
            let mut expected = self.expected();
            expected.remove(&resource);
            self.set_expected(expected);
        } else if was_probe || self.holdings.runs(&resource) {
            clearing.failed.insert(resource);
        } else {
            return Some(resource);
        }
        None
    }

    fn next_stop(&self, failed: &BTreeSet<String>) -> Option<Operation> {
        let left = self.services().into_iter().filter(|(name, _)| !failed.contains(name));
        let (resource, service) = left.max_by_key(|(name, _)| self.holdings.since(name))?;
        let started = self.holdings.question(&resource).unwrap_or_else(|| Operation {
            resource,
            parameters: service.parameters,
            ..Operation::alone(service.agent, "stop")
        });
        let timeout_ms = started.timeout_ms.max(STOP_MS);
        Some(Operation { task: "stop".to_owned(), timeout_ms, ..started })
    }
}
