//! Takes in reports, and applies results to the plans. [`super::recording`] writes them to the status.

use lockstep_engine::action::Task;
use lockstep_engine::graph::GraphAction;

use crate::cluster::event::{self, What};
use crate::cluster::fencing::self_fencing::reset_report;
use crate::cluster::fencing::shared_disks::discount_late_pill;
use crate::cluster::levels::feature::Feature;
use crate::cluster::plans::action::{expected_code, instance, is_switching_off};
use crate::cluster::plans::kind::{Then, then};
use crate::cluster::plans::transition::Transition;
use crate::cluster::refusal::Refusal;
use crate::cluster::{Cluster, status};
use crate::orders::{FENCE, OrderKey, Outcome, Report, ResultCode, Status};

impl Cluster {
    pub(in crate::cluster) fn report(
        &mut self,
        node: &str,
        journal: u64,
        report: Report,
        news: &mut Vec<What>,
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
        self.apply_report(node, report, news);
        Ok(())
    }

    /// Applies a result whose sequence number was used before. Its order tells that it is new.
    pub(in crate::cluster) fn misnumbered_report(
        &mut self,
        node: &str,
        process: u64,
        report: Report,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let has_joined =
            self.nodes.records.get(node).is_some_and(|it| it.online && it.incarnation == process);
        if !has_joined || self.plans.awaited(report.key).is_none() {
            return Err(Refusal::Superseded);
        }
        self.apply_report(node, report, news);
        Ok(())
    }

    fn apply_report(&mut self, node: &str, report: Report, news: &mut Vec<What>) {
        if report.is_of_rename() {
            return self.nodes.confirm_rename(node, report.key);
        }
        let is_contested =
            self.claims.follow_report(&self.cib, &self.plans, &self.nodes, node, &report);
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
            return self.observe_in_tenure(node, &report, news);
        }
        let synapse_in = |transition: &Option<Transition>| {
            let transition = transition.as_ref()?;
            let synapse = transition.find(report.key)?;
            Some((synapse, transition.action(synapse).clone()))
        };
        if self.plans.is_outdated_unfencing(&self.cib, &report) {
            // Another executor has done it, or a late fencing may have undone it.
        } else if let Some((synapse, action)) = synapse_in(&self.plans.transition) {
            self.result(node, synapse, &action, report.key, report.outcome, news);
        } else if let Some((_, action)) = synapse_in(&self.plans.previous) {
            // The leader stopped waiting for it, but the result still describes the present state.
            self.record(node, &action, report.key, &mut report.outcome, news);
            self.interrupt(&format!("{} ended late", action.key), news);
        } else if report.task == FENCE && self.cib.has(Feature::TakesOver) {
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
        synapse: u32,
        action: &GraphAction,
        order: OrderKey,
        mut outcome: Outcome,
        news: &mut Vec<What>,
    ) {
        let expected = self.record(node, action, order, &mut outcome, news);
        let then = then(&self.cib, action, &outcome, expected);
        let Some(transition) = &mut self.plans.transition else {
            return;
        };
        transition.confirm(synapse, then != Then::Recover);
        let (key, node) = (action.key.clone(), node.to_owned());
        let reason = format!("{key} on {node}: {}", event::describe(&outcome));
        news.push(What::Done { order, key, node, outcome, expected });
        if then != Then::Recover {
            self.plans.plan_after(&self.cib, action);
            self.advance(news);
            if self.plans.would_start_unprobed(&self.cib, action)
                || self.plans.would_stay_unpromoted(&self.cib, action)
            {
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
        let Some((synapse, action)) = self.plans.awaited(key) else {
            return Err(Refusal::Superseded);
        };
        let node = action.node.as_ref().map_or(String::new(), |node| node.name.clone());
        if let Some(service) = instance(&action) {
            self.claims.ledger.doubt_order(service, key);
        }
        // Only a failure of the agent lets the plan go on. Here the agent may not have been called.
        let mut outcome = Outcome::error(reason);
        if then(&self.cib, &action, &outcome, false) == Then::GoOn {
            outcome = Outcome::unknown(reason);
        }
        outcome.began_at = self.cib.time;
        self.result(&node, synapse, &action, key, outcome, news);
        Ok(())
    }

    /// The leader has waited long enough for a node that resets itself.
    pub(in crate::cluster) fn fenced_itself(
        &mut self,
        key: OrderKey,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let awaited = self.plans.awaited(key);
        let Some((synapse, action)) = awaited.filter(|(_, action)| is_switching_off(action)) else {
            return Err(Refusal::Superseded);
        };
        let node = action.node.as_ref().map_or("", |node| &node.name);
        let reason = reset_report(node);
        let mut outcome = Outcome::new(ResultCode::OK, Status::Done, reason);
        outcome.began_at = self.cib.time;
        self.result(node, synapse, &action, key, outcome, news);
        Ok(())
    }

    /// A connection was started, stopped or checked by the leader.
    pub(in crate::cluster) fn connection_ended(
        &mut self,
        key: OrderKey,
        mut outcome: Outcome,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let Some((synapse, action)) = self.plans.awaited(key) else {
            return self.check_failed(key, news);
        };
        let (Some(host), Some(connection)) = (&action.node, &action.primitive) else {
            return Err(Refusal::Superseded);
        };
        outcome.began_at = self.cib.time;
        let node = connection.id.clone();
        let succeeded = self.cib.meaning(outcome.code).0 == expected_code(&action);
        let is_new = match action.to_task() {
            Task::Start if succeeded => {
                // A connection that has ended with its host goes on, but the node may have booted since this plan.
                let life = self.nodes.lives.get(&node);
                let is_later_tenure = life.is_some_and(|life| key.transition <= life.joined_after);
                self.nodes.end_earlier_connections(&mut self.cib, &node, &host.name);
                self.cib.begin_connection(&node) || is_later_tenure
            }
            Task::Stop if self.nodes.stays_connected(&self.cib, &self.plans, &node) => false,
            Task::Stop if succeeded && !self.cib.has_moved(&node, &host.name) => {
                self.end_connection(&node);
                false
            }
            _ => false,
        };
        let host = host.name.clone();
        self.result(&host, synapse, &action, key, outcome, news);
        if is_new {
            // Before anything is started there, the next plan probes the node.
            self.interrupt(&format!("the connection to {node} is a new one"), news);
        } else if action.to_task() == Task::Stop {
            self.forgive_starts(&node, news);
            self.leave_out_if_off(&node, news);
        }
        Ok(())
    }
}
