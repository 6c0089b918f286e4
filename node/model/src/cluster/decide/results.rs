//! Takes in reports, and applies results to the plans. [`super::recording`] writes them to the status.

use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use crate::cluster::event::{self, What};
use crate::cluster::fencing::self_fencing::reset_report;
use crate::cluster::fencing::shared_disks::discount_late_pill;
use crate::cluster::plan::Plans;
use crate::cluster::plan::action::{expected_code, instance, is_switching_off};
use crate::cluster::plan::kind::{Then, then};
use crate::cluster::plan::transition::Transition;
use crate::cluster::refusal::Refusal;
use crate::cluster::{Cluster, status};
use crate::orders::{Advice, FENCE, OrderKey, Outcome, Report, ResultCode, Status};

/// An action of a saved plan, for which there is a result.
pub(in crate::cluster) struct Ordered {
    pub(in crate::cluster) synapse: u32,
    pub(in crate::cluster) action: GraphAction,
    pub(in crate::cluster) order: OrderKey,
}

impl Ordered {
    pub(in crate::cluster) fn find(plan: &Option<Transition>, order: OrderKey) -> Option<Self> {
        let plan = plan.as_ref()?;
        let synapse = plan.find(order)?;
        Some(Self { synapse, action: plan.action(synapse).clone(), order })
    }

    /// An action of the present plan that has had no result before.
    pub(in crate::cluster) fn awaited(plans: &Plans, order: OrderKey) -> Result<Self, Refusal> {
        let (synapse, action) = plans.awaited(order).ok_or(Refusal::Superseded)?;
        Ok(Self { synapse, action, order })
    }

    pub(in crate::cluster) fn node(&self) -> &str {
        self.action.node.as_ref().map_or("", |node| &node.name)
    }

    /// The remote node or guest, if this is an action of its connection.
    pub(in crate::cluster) fn connected_node(&self) -> Result<&str, Refusal> {
        instance(&self.action).filter(|_| self.action.node.is_some()).ok_or(Refusal::Superseded)
    }
}

impl Cluster {
    pub(in crate::cluster) fn report(
        &mut self,
        node: &str,
        journal: u64,
        report: Report,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        self.count_report(node, journal, &report)?;
        self.apply_report(node, report, news);
        Ok(())
    }

    /// Accepts a report if it is the next one of its node's journal.
    pub(in crate::cluster) fn count_report(
        &mut self,
        node: &str,
        journal: u64,
        report: &Report,
    ) -> Result<(), Refusal> {
        if self.fencing.is_held(node) {
            // Its executor sends the report again when it joins.
            return Err(Refusal::Superseded);
        }
        let Some(record) = self.nodes.records.get_mut(node) else {
            return Err(Refusal::UnknownNode(node.to_owned()));
        };
        if record.journal != journal || report.sequence != record.applied + 1 {
            return Err(Refusal::Superseded);
        }
        record.applied = report.sequence;
        Ok(())
    }

    fn apply_report(&mut self, node: &str, mut report: Report, news: &mut Vec<What>) {
        if report.is_of_rename() {
            return self.nodes.confirm_rename(node, report.key);
        }
        if let Some(advice) = Advice::of(&report) {
            return self.take_advice(node, &advice, news);
        }
        if self.is_other_order(node, &report) {
            report.key = OrderKey::unplanned(report.key.transition, [0; 4]);
            // Its executor would answer the present order with this report.
            self.interrupt(&format!("{node} has followed plans that are lost"), news);
        }
        let is_contested = self.claims.follow_report(&self.plans, &self.nodes, node, &report);
        let reason = is_contested.then(|| format!("{} was found on {node}", report.resource));
        self.record_report(node, report, news);
        if let Some(reason) = reason {
            self.interrupt(&reason, news);
        }
    }

    fn record_report(&mut self, node: &str, mut report: Report, news: &mut Vec<What>) {
        self.nodes.note_new_service(&self.cib, node, &report);
        discount_late_pill(&self.cib, &self.plans, &mut report);
        // The time of the log, at which the cluster could react. Otherwise a failure might count as
        // expired, because a node's clock is behind or there was no leader.
        report.outcome.began_at = self.cib.time;
        status::bump(&mut self.cib.xml, "num_updates");
        if report.repeated {
            self.note_late_finding(node, &report);
            return self.observe_in_tenure(node, &report, news);
        }
        if self.plans.is_outdated_unfencing(&report) {
            // Another executor has done it, or a late fencing may have undone it.
        } else if let Some(ordered) = Ordered::find(&self.plans.transition, report.key) {
            self.result(node, &ordered, report.outcome, news);
        } else if let Some(Ordered { action, .. }) = Ordered::find(&self.plans.previous, report.key)
        {
            // The leader stopped waiting for it, but the result still describes the present state.
            self.record(node, &action, report.key, &mut report.outcome, news);
            self.interrupt(&format!("{} ended late", action.key), news);
        } else if report.task == FENCE {
            // For example the fencing for a take-over, which is reported separately. It did not
            // change the device. But it may have taken the storage of a node that takes part again.
            if let Some(target) = report.target() {
                self.doubt_unfencing(target, news);
            }
        } else {
            // Its graph is no longer saved, so its effect is unknown: the resource has to be
            // probed.
            self.forget_for_probe(node, &report.resource, news);
            self.interrupt(&format!("{} of {} ended late", report.task, report.resource), news);
        }
    }

    /// A result of an action of the transition in force.
    pub(in crate::cluster) fn result(
        &mut self,
        node: &str,
        ordered: &Ordered,
        mut outcome: Outcome,
        news: &mut Vec<What>,
    ) {
        let action = &ordered.action;
        let expected = self.record(node, action, ordered.order, &mut outcome, news);
        let then = then(action, &outcome, expected);
        let Some(transition) = &mut self.plans.transition else {
            return;
        };
        transition.confirm(ordered.synapse, then != Then::Recover);
        let (done, reason) = announcement(node, ordered, outcome, expected);
        news.push(done);
        if then != Then::Recover {
            self.plans.plan_after(action);
            self.advance(news);
            if self.plans.would_start_unprobed(action) || self.plans.would_stay_unpromoted(action) {
                self.interrupt(&reason, news);
            }
        } else if self.fencing.gives_up_fencing(&self.cib, &self.nodes, action) {
            self.fencing.withdraw_request(&mut self.cib, &self.nodes, action);
            self.advance(news);
        } else {
            self.interrupt(&reason, news);
        }
    }

    /// Handles an action without a result.
    pub(in crate::cluster) fn give_up(
        &mut self,
        key: OrderKey,
        reason: &str,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let ordered = Ordered::awaited(&self.plans, key)?;
        if let Some(service) = instance(&ordered.action) {
            self.claims.ledger.doubt_order(service, key);
        }
        // Only a failure of the agent lets the plan go on. Here the agent may not have been called.
        let mut outcome = Outcome::error(reason);
        if then(&ordered.action, &outcome, false) == Then::GoOn {
            outcome = Outcome::unknown(reason);
        }
        outcome.began_at = self.cib.time;
        self.result(ordered.node(), &ordered, outcome, news);
        Ok(())
    }

    /// The leader has waited long enough for a node that resets itself.
    pub(in crate::cluster) fn fenced_itself(
        &mut self,
        key: OrderKey,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let ordered = Ordered::awaited(&self.plans, key)?;
        self.result(ordered.node(), &ordered, self_reset(&ordered, self.cib.time)?, news);
        Ok(())
    }

    /// A connection was started, stopped or checked by the leader.
    pub(in crate::cluster) fn connection_ended(
        &mut self,
        key: OrderKey,
        mut outcome: Outcome,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let Ok(ordered) = Ordered::awaited(&self.plans, key) else {
            // A recurring check has failed.
            self.connection_lost(&self.nodes.lost_with_monitor(&self.cib, key)?, news);
            return Ok(());
        };
        let (host, node, task) =
            (ordered.node(), ordered.connected_node()?, ordered.action.to_task());
        outcome.began_at = self.cib.time;
        let succeeded = outcome.code.effective().0 == expected_code(&ordered.action);
        let is_new = match task {
            Task::Start if succeeded => {
                // A connection that has ended with its host goes on, but the node may have booted since this plan.
                let life = self.nodes.lives.get(node);
                let is_later_tenure = life.is_some_and(|life| key.transition <= life.joined_after);
                self.nodes.end_earlier_connections(&mut self.cib, node, host);
                self.cib.begin_connection(node) || is_later_tenure
            }
            Task::Stop if self.nodes.stays_connected(&self.cib, &self.plans, node) => false,
            Task::Stop if succeeded && !self.cib.has_moved(node, host) => {
                self.end_connection(node);
                false
            }
            _ => false,
        };
        self.result(host, &ordered, outcome, news);
        if is_new {
            // Before anything is started there, the next plan probes the node.
            self.interrupt(&format!("the connection to {node} is a new one"), news);
        } else if task == Task::Stop {
            self.forgive_starts(node, news);
            self.leave_out_if_off(node, news);
        }
        Ok(())
    }
}

/// The outcome of a fencing whose target has had the time to reset itself.
pub(in crate::cluster) fn self_reset(ordered: &Ordered, at: i64) -> Result<Outcome, Refusal> {
    let outcome = Outcome::new(ResultCode::OK, Status::Done, reset_report(ordered.node()));
    is_switching_off(&ordered.action)
        .then_some(Outcome { began_at: at, ..outcome })
        .ok_or(Refusal::Superseded)
}

/// The event for a result, and the reason for a new plan if that result needs one.
pub(in crate::cluster) fn announcement(
    node: &str,
    ordered: &Ordered,
    outcome: Outcome,
    expected: bool,
) -> (What, String) {
    let (key, node) = (ordered.action.key.clone(), node.to_owned());
    let reason = format!("{key} on {node}: {}", event::describe(&outcome));
    (What::Done { order: ordered.order, key, node, outcome, expected }, reason)
}
