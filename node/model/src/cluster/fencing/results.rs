//! Effects of a plan's fencings.

use lockstep_engine::graph::GraphAction;

use super::cause::FencingCause;
use super::records::FencingRecord;
use super::requests::UNFORESEEN;
use super::self_fencing::is_switching_off;
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::life::Target;
use crate::cluster::nodes::lives::NotFenced;
use crate::cluster::plans::action::{expected_code, meta, parameter};
use crate::cluster::{Cluster, attributes, status};
use crate::orders::{OrderKey, Outcome};

impl Cluster {
    /// Applies the result of a fencing that the node `by` has carried out. Returns whether it has succeeded.
    pub(in crate::cluster) fn fencing_ended(
        &mut self,
        by: &str,
        action: &GraphAction,
        order: OrderKey,
        outcome: &mut Outcome,
        news: &mut Vec<What>,
    ) -> bool {
        let mut succeeded = self.meaning(outcome.code).0 == expected_code(action);
        let Some(target) = action.node.as_ref().map(|node| node.name.as_str()) else {
            return succeeded;
        };
        let operation = parameter(action, "stonith_action").unwrap_or("reboot");
        // If the node has restarted since, it may be lost again. This result does not say whether it can be fenced then.
        let is_late = self.life(target).is_some_and(|life| order.transition <= life.joined_after)
            && (succeeded || Feature::ForgetsEarlierLives.is_in(self.versions.level()));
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
        if is_switching_off(action) && (is_late || !succeeded) {
            self.doubt_unfencing(target, news);
        }
        self.fencings.add(FencingRecord {
            at: self.clock,
            target: target.to_owned(),
            action: operation.to_owned(),
            // After a timeout, the target stands in for the node that did it.
            by: (by != target).then(|| by.to_owned()),
            succeeded,
            detail: outcome.reason.clone(),
        });
        if !succeeded && !is_late {
            *self.fencing_failures.entry(target.to_owned()).or_default() += 1;
            if is_switching_off(action) {
                self.count_failed_request(target, action, &outcome.reason);
            }
        }
        succeeded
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
        self.fencing_failures.remove(target);
        let operation = parameter(action, "stonith_action").unwrap_or("reboot");
        if operation.eq_ignore_ascii_case("on") && self.is_let_in(target, order) {
            return Ok(());
        }
        if self.has_lives() {
            let had_failure =
                matches!(self.planned_fencing(target), Some(FencingCause::Failed { .. }));
            self.fence(target, Target::OfPlan(order.transition), Some(report), news)?;
            if had_failure {
                // Its failed services may have kept the engine from planning their starts elsewhere.
                self.wanted.get_or_insert_with(|| format!("{target} was fenced"));
            }
        } else {
            self.node_fenced(target, operation, news);
        }
        if is_switching_off(action) {
            self.count_fencing(target, news);
            self.fulfil_request(target, operation, report);
        }
        if meta(action, UNFORESEEN).is_some() {
            self.interrupt(&format!("{target} was fenced on request"), news);
        }
        Ok(())
    }

    /// Records that a node was fenced, and deletes its history.
    pub(in crate::cluster) fn is_fenced(
        &mut self,
        node: &str,
        operation: &str,
        news: &mut Vec<What>,
    ) {
        let goes = !operation.eq_ignore_ascii_case("on");
        if goes && self.before_forgetting(node, news) {
            // The present plan took for granted what now has to be probed.
            self.interrupt(&format!("the services of the fenced {node} may have migrated"), news);
        }
        if goes && self.transition.as_ref().is_some_and(|plan| plan.carries_on(node)) {
            self.interrupt(&format!("{node} was fenced during an action of an earlier plan"), news);
        }
        self.policy.record_fencing(&mut self.cib, node, operation);
        if goes && self.has_lives() {
            status::end_membership(&mut self.cib, node);
        }
        if goes {
            attributes::take_back(&mut self.cib, node, false);
            self.forget_arrivals(node);
            self.remote_is_down(node);
            self.leave_out_if_off(node, news);
        }
    }
}
