//! Effects of a plan's fencings.

use lockstep_engine::graph::GraphAction;

use super::departures::NotFenced;
use crate::cluster::Cluster;
use crate::cluster::event::What;
use crate::cluster::fencing::access::{UNFENCED, let_in, may_be_undone};
use crate::cluster::fencing::cause::FencingCause;
use crate::cluster::fencing::records::FencingRecord;
use crate::cluster::fencing::requests::{UNFORESEEN, show_request_to_engine};
use crate::cluster::plan::action::{
    expected_code, is_on, is_switching_off, is_unfencing, meta, parameter,
};
use crate::cluster::safety::life::Target;
use crate::cluster::status::attributes::{self, TERMINATE};
use crate::cluster::status::fencing_request;
use crate::orders::{OrderKey, Outcome};

/// A plan's fencing with its result.
pub(in crate::cluster) struct EndedFencing<'a> {
    pub(in crate::cluster) action: &'a GraphAction,
    pub(in crate::cluster) outcome: &'a Outcome,
    pub(in crate::cluster) succeeded: bool,
    /// Whether its target may have begun another tenure since the plan, or may have its storage back.
    pub(in crate::cluster) is_late: bool,
}

pub(in crate::cluster) fn operation_of(fencing: &GraphAction) -> &str {
    parameter(fencing, "stonith_action").unwrap_or("reboot")
}

impl Cluster {
    /// Applies the result of a fencing that the node `by` has carried out. Returns whether it has succeeded.
    pub(super) fn fencing_ended(
        &mut self,
        by: &str,
        action: &GraphAction,
        order: OrderKey,
        outcome: &mut Outcome,
        news: &mut Vec<What>,
    ) -> bool {
        let mut succeeded = outcome.code.effective().0 == expected_code(action);
        let Some(target) = action.node.as_ref().map(|node| node.name.as_str()) else {
            return succeeded;
        };
        // If the node has restarted since, it may be lost again. This result does not say whether it can be fenced then.
        let is_back =
            self.nodes.lives.get(target).is_some_and(|life| order.transition <= life.joined_after);
        // The target stands in for the reporter of a reset.
        let reporter = Some(by).filter(|by| *by != target);
        let is_late = is_back
            || succeeded
                && is_switching_off(action)
                && (self.nodes.epoch.may_be_stale(reporter, order.transition)
                    || may_be_undone(&self.cib, &self.plans, target, order, &outcome.reason));
        if succeeded
            && !is_late
            && let Err(NotFenced::Parked(services)) =
                self.apply_fencing(target, action, order, &outcome.reason, news)
        {
            let services = services.join(", ");
            let reason = format!(
                "{target} may have stopped with its watchdog disarmed, and still run {services}"
            );
            *outcome = Outcome { began_at: outcome.began_at, ..Outcome::error(reason) };
            succeeded = false;
        }
        if is_switching_off(action) && is_back && succeeded {
            self.fulfil_request_late(target, operation_of(action), order, &outcome.reason);
        }
        if is_switching_off(action) && (is_late || !succeeded) {
            self.doubt_unfencing(target, news);
        }
        self.record_fencing(by, target, EndedFencing { action, outcome, succeeded, is_late });
        succeeded
    }

    /// Adds a fencing by the node `by` to the history, and counts its failure.
    pub(in crate::cluster) fn record_fencing(
        &mut self,
        by: &str,
        target: &str,
        ended: EndedFencing<'_>,
    ) {
        let EndedFencing { action, outcome, succeeded, is_late } = ended;
        self.fencing.history.add(FencingRecord {
            at: self.cib.time,
            target: target.to_owned(),
            action: operation_of(action).to_owned(),
            // After a timeout, the target stands in for the node that did it.
            by: (by != target).then(|| by.to_owned()),
            succeeded,
            detail: outcome.reason.clone(),
        });
        if !succeeded && !is_late {
            *self.fencing.failures.entry(target.to_owned()).or_default() += 1;
            if is_switching_off(action) {
                self.fencing.count_failed_request(
                    &mut self.cib,
                    &self.nodes,
                    self.index,
                    target,
                    action,
                    &outcome.reason,
                );
            }
        }
    }

    /// Ends a request from before a fencing whose target is back already. The only voter is always back before its
    /// result can enter the log, and would be fenced for ever.
    fn fulfil_request_late(&mut self, node: &str, operation: &str, order: OrderKey, report: &str) {
        let after_plan = fencing_request::find(&self.cib, node).and_then(|it| it.after_plan);
        if after_plan.is_some_and(|plan| plan < order.transition) {
            self.fencing.fulfil_request(&mut self.cib, self.index, node, operation, report);
            attributes::set_transient(&mut self.cib.xml, node, TERMINATE, None);
            show_request_to_engine(&mut self.cib, node);
        }
    }

    /// Applies a fencing or an unfencing of which a device or a watchdog has said that it succeeded.
    fn apply_fencing(
        &mut self,
        target: &str,
        action: &GraphAction,
        order: OrderKey,
        report: &str,
        news: &mut Vec<What>,
    ) -> Result<(), NotFenced> {
        self.fencing.failures.remove(target);
        if operation_of(action).eq_ignore_ascii_case("on") {
            let_in(&mut self.cib, target, order);
            return Ok(());
        }
        let had_failure =
            matches!(self.fencing.planned_fencing(target), Some(FencingCause::Failed { .. }));
        self.fence(target, Target::OfPlan(order.transition), Some(report), news)?;
        if had_failure {
            // Its failed services may have kept the engine from planning their starts elsewhere.
            self.plans.wanted.get_or_insert_with(|| format!("{target} was fenced"));
        }
        self.count_planned_fencing(target, action, report, news);
        Ok(())
    }

    /// Counts a successful fencing towards a hold, and ends the request for it.
    pub(in crate::cluster) fn count_planned_fencing(
        &mut self,
        target: &str,
        action: &GraphAction,
        report: &str,
        news: &mut Vec<What>,
    ) {
        if is_switching_off(action) {
            self.fencing.count_fencing(&self.cib, target, news);
            let operation = operation_of(action);
            self.fencing.fulfil_request(&mut self.cib, self.index, target, operation, report);
        }
        if meta(action, UNFORESEEN).is_some() {
            self.interrupt(&format!("{target} was fenced on request"), news);
        }
    }

    /// Has a node unfenced again after a fencing that does not count. Its device may still have taken the node's storage,
    /// even after an unfencing whose result is yet to come.
    pub(super) fn doubt_unfencing(&mut self, node: &str, news: &mut Vec<What>) {
        let mut was_under_way = false;
        for plan in self.plans.transition.iter_mut().chain(&mut self.plans.previous) {
            let open = plan.open_actions().filter(|(_, it)| is_unfencing(it) && is_on(it, node));
            for synapse in Vec::from_iter(open.map(|(synapse, _)| synapse)) {
                was_under_way |= plan.confirm(synapse, false);
            }
        }
        let reason = format!("{node} may have lost its storage");
        if attributes::set_transient(&mut self.cib.xml, node, UNFENCED, None) {
            self.plans.wanted.get_or_insert_with(|| reason.clone());
        }
        if was_under_way {
            self.interrupt(&reason, news);
        }
    }
}
