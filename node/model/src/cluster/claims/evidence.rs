//! Tells the ledger what results and the lives of nodes prove.

use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use super::Claims;
use crate::cluster::cib::Cib;
use crate::cluster::fencing::devices::may_outlive;
use crate::cluster::nodes::Nodes;
use crate::cluster::plan::Plans;
use crate::cluster::plan::action::{instance, is_on_connection, is_probe, meta};
use crate::cluster::safety::ledger::Role;
use crate::cluster::safety::life::{Phase, Target};
use crate::cluster::status;
use crate::orders::tenure::Services;
use crate::orders::{Outcome, REMAINS, Remains, Report, ResultCode, Status, shows_absence};

/// For an event that may have come before any migration.
const BEFORE_ALL_PLANS: u64 = 0;

impl Claims {
    /// Takes in a report of an executor. Returns whether it contradicts an order that already has its claim.
    pub(in crate::cluster) fn follow_report(
        &mut self,
        plans: &Plans,
        nodes: &Nodes,
        node: &str,
        report: &Report,
    ) -> bool {
        let Report { resource, task, key, outcome, .. } = report;
        let is_current = nodes.lives.get(node).is_some_and(|life| {
            life.phase.is_open() && (task == REMAINS || key.transition > life.joined_after)
        });
        if !is_current {
            return false;
        }
        if !report.repeated && report.interval_ms == 0 {
            self.follow_result(plans, nodes, node, report);
        }
        let is_news = match task.as_str() {
            "monitor" | "migrate_from" | REMAINS if outcome.has_found_service() => {
                self.ledger.find(resource, node, role_shown_by(outcome))
            }
            REMAINS if Remains::of(report).is_some() => {
                self.ledger.raise(resource, node, Role::ANY)
            }
            _ => false,
        };
        is_news && self.ledger.has_open_orders(resource)
    }

    /// A recurring monitor proves nothing: it asks with the configured parameters, and may overtake other orders.
    fn follow_result(&mut self, plans: &Plans, nodes: &Nodes, node: &str, report: &Report) {
        let Report { resource, task, key, outcome, .. } = report;
        let is_done = outcome.status == Status::Done;
        let has_succeeded = is_done && outcome.code.effective() == ResultCode::OK;
        let proof = match task.as_str() {
            _ if outcome.is_interrupted() || outcome.is_unkillable() => {
                return self.ledger.doubt_order(resource, *key);
            }
            _ if outcome.is_unrecorded() => return self.ledger.withdraw(resource, *key),
            "stop" if has_succeeded => Some(Role::Absent),
            "demote" | "monitor" if has_succeeded => Some(Role::Active),
            "monitor" if shows_absence(outcome.code, outcome.status) => Some(Role::Absent),
            "start" | "promote" | "migrate_to" | "migrate_from" if outcome.status.lacks_agent() => {
                return self.ledger.withdraw(resource, *key);
            }
            "start" | "promote" | "migrate_to" | "migrate_from" | "stop" | "demote" | "monitor" => {
                None
            }
            _ => return,
        };
        self.ledger.end_order(resource, node, *key, plans.planned);
        let ended = proof.map(|role| self.ledger.prove(resource, node, *key, role));
        // A machine that a probe misses may have been migrated by hand, with its guest.
        if let Some(ended) = ended.filter(|_| task == "stop") {
            self.clear_guests_in(plans, nodes, &ended);
        }
    }

    /// Takes in an unexpected result, before it is written to the history.
    pub(in crate::cluster) fn follow_failure(
        &mut self,
        cib: &Cib,
        plans: &Plans,
        nodes: &Nodes,
        node: &str,
        action: &GraphAction,
        outcome: &Outcome,
    ) {
        let service = instance(action).filter(|_| !is_on_connection(action));
        let Some(service) = service else { return };
        let is_ignored = meta(action, "on_fail") == Some("ignore");
        match action.to_task() {
            Task::Stop if is_ignored => self.waive_claim(plans, nodes, service, node),
            // Nothing else has looked for an instance that an operator or another manager has started.
            _ if is_probe(action)
                && !is_ignored
                && !outcome.has_found_service()
                && !shows_absence(outcome.code, outcome.status)
                && status::resource_history(cib, node, service).is_none() =>
            {
                self.ledger.suspect(service, node);
            }
            _ => {}
        }
    }

    /// Takes in the greeting with which a tenure begins.
    pub(in crate::cluster) fn follow_new_tenure(
        &mut self,
        plans: &Plans,
        nodes: &Nodes,
        node: &str,
        is_same_boot: bool,
        services: &Services,
    ) {
        self.ledger.end_sending(node, plans.planned);
        self.clear_claims(plans, nodes, node, BEFORE_ALL_PLANS, |_| is_same_boot);
        for service in services.keys() {
            if self.ledger.get(service, node).is_none() {
                self.ledger.raise(service, node, Role::ANY);
            }
        }
    }

    /// Takes an executor's word for its services if probes may be forbidden. A claim that no probe can end would make its
    /// service count as running.
    pub(in crate::cluster) fn follow_greeting(
        &mut self,
        cib: &Cib,
        plans: &Plans,
        nodes: &Nodes,
        node: &str,
        services: &Services,
    ) {
        if nodes.may_skip_probes(cib) {
            self.clear_claims(plans, nodes, node, BEFORE_ALL_PLANS, |service| {
                services.contains_key(service)
            });
        }
    }

    /// Takes in a sign-off, which has left the node in this phase.
    pub(in crate::cluster) fn follow_sign_off(
        &mut self,
        plans: &Plans,
        nodes: &Nodes,
        node: &str,
        phase: &Phase,
    ) {
        self.ledger.end_sending(node, plans.planned);
        self.follow_end_of_tenure(plans, nodes, node, BEFORE_ALL_PLANS, phase);
    }

    /// Takes in a fencing, which has left the node in this phase. `report` is that of a fence device.
    pub(in crate::cluster) fn follow_fencing(
        &mut self,
        cib: &Cib,
        plans: &Plans,
        nodes: &Nodes,
        node: &str,
        (target, report): (Target, Option<&str>),
        phase: &Phase,
    ) {
        // A machine that has only lost its storage can still complete a migration.
        if self.ledger.is_sending(node)
            && !report.is_some_and(|it| may_outlive(cib, plans, node, it))
        {
            self.ledger.end_sending(node, plans.planned);
        }
        let plan = match target {
            Target::OfPlan(plan) => plan,
            Target::Process(_) => u64::MAX,
        };
        self.follow_end_of_tenure(plans, nodes, node, plan, phase);
    }

    fn follow_end_of_tenure(
        &mut self,
        plans: &Plans,
        nodes: &Nodes,
        node: &str,
        plan: u64,
        phase: &Phase,
    ) {
        let Phase::Parked(services) = phase else {
            return self.clear_claims(plans, nodes, node, plan, |_| false);
        };
        self.clear_claims(plans, nodes, node, plan, |service| services.contains_key(service));
        for (name, service) in services {
            let role = if service.task == "promote" { Role::Promoted } else { Role::Active };
            self.ledger.raise(name, node, role);
        }
    }

    /// Takes in services that may run on a node in any role, although the log does not say why.
    pub(in crate::cluster) fn follow_unexplained(&mut self, node: &str, services: &Services) {
        self.ledger.doubt_node(node);
        for service in services.keys() {
            self.ledger.raise(service, node, Role::ANY);
        }
    }
}

fn role_shown_by(outcome: &Outcome) -> Role {
    if outcome.code.effective() == ResultCode::OK { Role::Active } else { Role::Promoted }
}
