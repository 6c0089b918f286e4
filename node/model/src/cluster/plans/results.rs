//! Effects of results on the present plan, and on the next one. [`super::recording`] writes them to the status.

use lockstep_engine::graph::GraphAction;

use super::action::{instance, resource};
use super::kind::{Kind, Then};
use super::policy::ActionResult;
use super::transition::{Progress, Transition};
use crate::cluster::event::What;
use crate::cluster::failures::{self, Failure};
use crate::cluster::fencing::self_fencing::is_unfencing;
use crate::cluster::levels::feature::Feature;
use crate::cluster::{Cluster, Refusal, event, recurring, status};
use crate::orders::{FENCE, OrderKey, Outcome, REMAINS, Remains, Report, ResultCode};

impl Cluster {
    pub(in crate::cluster) fn report(
        &mut self,
        node: &str,
        journal: u64,
        report: Report,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if self.is_held(node) {
            // Its executor sends the report again when it joins.
            return Err(Refusal::Superseded);
        }
        let Some(record) = self.nodes.get_mut(node) else {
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
            self.nodes.get(node).is_some_and(|it| it.online && it.incarnation == process);
        if !has_joined || self.awaited(report.key).is_none() {
            return Err(Refusal::Superseded);
        }
        self.apply_report(node, report, news);
        Ok(())
    }

    fn apply_report(&mut self, node: &str, report: Report, news: &mut Vec<What>) {
        let is_contested = self.follow_report(node, &report);
        let reason = is_contested.then(|| format!("{} was found on {node}", report.resource));
        self.record_report(node, report, news);
        if let Some(reason) = reason {
            self.interrupt(&reason, news);
        }
    }

    fn record_report(&mut self, node: &str, mut report: Report, news: &mut Vec<What>) {
        self.note_new_service(node, &report);
        self.discount_late_pill(&mut report);
        // The time of the log, at which the cluster could react. Otherwise a failure might count as
        // expired, because a node's clock is behind or there was no leader.
        report.outcome.began_at = self.clock;
        status::bump(&mut self.cib, "num_updates");
        if report.repeated {
            return self.observe_in_tenure(node, &report, news);
        }
        let synapse_in = |transition: &Option<Transition>| {
            let transition = transition.as_ref()?;
            let synapse = transition.find(report.key)?;
            Some((synapse, transition.action(synapse).clone()))
        };
        if self.is_outdated_unfencing(&report) {
            // Another executor has done it, or a late fencing may have undone it.
        } else if let Some((synapse, action)) = synapse_in(&self.transition) {
            self.result(node, synapse, &action, report.key, report.outcome, news);
        } else if let Some((_, action)) = synapse_in(&self.previous) {
            // The leader stopped waiting for it, but the result still describes the present state.
            self.record(node, &action, report.key, &mut report.outcome, news);
            self.interrupt(&format!("{} ended late", action.key), news);
        } else if report.task == FENCE && Feature::TakesOver.is_in(self.versions.level()) {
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

    /// Whether a report is about an unfencing for whose result no plan waits any more. Only its success still counts,
    /// unless there was another result before.
    fn is_outdated_unfencing(&self, report: &Report) -> bool {
        let mut plans = self.transition.iter().chain(&self.previous);
        let place = plans.find_map(|plan| Some((plan, plan.find(report.key)?)));
        self.has_lives()
            && place.is_some_and(|(plan, synapse)| {
                let is_old_failure =
                    plan.number < self.planned && report.outcome.code != ResultCode::OK;
                is_unfencing(plan.action(synapse))
                    && (plan.progress(synapse) != Progress::Waiting || is_old_failure)
            })
    }

    /// The exit code that decides what a result means, as this group's level understands it.
    pub(in crate::cluster) fn meaning(&self, code: ResultCode) -> ResultCode {
        Feature::meaning(code, self.versions.level())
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
        let then = self.then(action, &outcome, expected);
        let Some(transition) = &mut self.transition else {
            return;
        };
        transition.confirm(synapse, then != Then::Recover);
        let (key, node) = (action.key.clone(), node.to_owned());
        let reason = format!("{key} on {node}: {}", event::describe(&outcome));
        news.push(What::Done { order, key, node, outcome, expected });
        if then != Then::Recover {
            self.plan_after(action);
            self.advance(news);
            if self.would_start_unprobed(action) || self.would_stay_unpromoted(action) {
                self.interrupt(&reason, news);
            }
        } else if self.gives_up_fencing(action) {
            self.withdraw_request(action);
            self.advance(news);
        } else {
            self.wanted.get_or_insert_with(|| reason.clone());
            self.interrupt(&reason, news);
        }
    }

    /// What follows a result. An action whose outcome is unknown may not have run, so it is planned again.
    pub(super) fn then(&self, action: &GraphAction, outcome: &Outcome, expected: bool) -> Then {
        let row = Kind::of(action).row();
        if expected {
            row.success
        } else if self.judges_by_kind() && !outcome.is_interrupted() {
            row.failure
        } else {
            Then::Recover
        }
    }

    pub(super) fn judges_by_kind(&self) -> bool {
        Feature::JudgesOutcomesByKind.is_in(self.versions.level())
    }

    /// Asks for another plan, if one has to follow this action.
    pub(in crate::cluster) fn plan_after(&mut self, action: &GraphAction) {
        if self.judges_by_kind() && Kind::of(action).row().success == Then::PlanAfterwards {
            self.wanted.get_or_insert_with(|| format!("{} has changed the status", action.key));
        }
    }

    /// Whether the plan is going to start a resource whose history this action has erased. Its agent has changed, and
    /// a probe has to come first: a start by a misspelt agent would ban the resource from its node.
    fn would_start_unprobed(&self, action: &GraphAction) -> bool {
        self.judges_by_kind() && Kind::of(action) == Kind::Delete && self.would_start(action)
    }

    /// Asks for a plan with the probes of an inquiry. The present one may continue if it does not start the resource.
    pub(super) fn probe_before_start(&mut self, stop: &GraphAction, news: &mut Vec<What>) {
        let reason = format!("{} may run elsewhere", resource(stop).unwrap_or_default());
        self.wanted.get_or_insert_with(|| reason.clone());
        if self.would_start(stop) {
            self.interrupt(&reason, news);
        }
    }

    /// Whether the plan has a start of an action's resource.
    fn would_start(&self, action: &GraphAction) -> bool {
        let starts = |other: &GraphAction| {
            Kind::of(other) == Kind::Start && resource(other) == resource(action)
        };
        self.transition
            .as_ref()
            .is_some_and(|plan| plan.graph.synapses.iter().any(|at| starts(&at.action)))
    }

    /// The result of an action that no agent has reported, as if it had just ended with the expected code.
    pub(in crate::cluster) fn assumed_success(
        &self,
        node: &str,
        order: OrderKey,
        rc: i32,
    ) -> ActionResult {
        ActionResult {
            rc,
            op_status: 0,
            expected_rc: rc,
            exit_reason: String::new(),
            transition_key: self.transition_key(order, rc),
            last_rc_change: self.clock,
            exec_ms: 0,
            queue_ms: 0,
            restart_for: None,
            node: node.to_owned(),
        }
    }

    /// Whether an order was given to an earlier tenure of a node, or to one that has ended.
    pub(in crate::cluster) fn is_earlier_life(&self, node: &str, order: OrderKey) -> bool {
        match self.lives.get(node) {
            Some(life) => order.transition <= life.joined_after || !life.phase.is_open(),
            None => self.joined_after.get(node).is_some_and(|last| order.transition <= *last),
        }
    }

    /// Applies a report that answers no order, unless its tenure or its recurring operation has ended.
    fn observe_in_tenure(&mut self, node: &str, report: &Report, news: &mut Vec<What>) {
        match self.lives.get(node) {
            Some(life) if !life.phase.is_open() => {}
            Some(_) if report.task == REMAINS && Remains::of(report).is_none() => {
                self.learn_what_is_gone(node, &report.resource, news);
            }
            Some(life) if report.task != REMAINS && report.key.transition <= life.resumed_after => {
            }
            _ => self.observe(node, report, news),
        }
    }

    /// Applies a changed result of a recurring operation.
    pub(in crate::cluster) fn observe(
        &mut self,
        node: &str,
        report: &Report,
        news: &mut Vec<What>,
    ) {
        if self.learns_what_remains(node, report, news) {
            return;
        }
        let Report { resource, task, interval_ms, outcome, .. } = report;
        let meaning = self.meaning(outcome.code);
        let recorded = recurring::record(&mut self.cib, node, report, meaning);
        if recorded == recurring::Recorded::Unknown {
            return;
        }
        let key = format!("{resource}_{task}_{interval_ms}");
        let reason = format!("{key} on {node}: {}", event::describe(outcome));
        if recorded == recurring::Recorded::Failure {
            let (interval_ms, at) = (*interval_ms, outcome.began_at);
            let failure = Failure { node, resource, task, interval_ms, at };
            failures::count(&mut self.cib, failure, None);
            self.note_unanswered(node, resource, outcome);
            self.doubt_if_gone(node, resource, outcome);
        }
        news.push(What::Observed { node: node.to_owned(), key, outcome: outcome.clone() });
        self.interrupt(&reason, news);
    }

    /// Handles an action without a result.
    pub(in crate::cluster) fn give_up(
        &mut self,
        key: OrderKey,
        reason: &str,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let Some((synapse, action)) = self.awaited(key) else {
            return Err(Refusal::Superseded);
        };
        let node = action.node.as_ref().map_or(String::new(), |node| node.name.clone());
        if let Some(service) = instance(&action) {
            self.ledger.doubt_order(service, key);
        }
        // Only a failure of the agent lets the plan go on. Here the agent may not have been called.
        let mut outcome = Outcome::error(reason);
        if self.then(&action, &outcome, false) == Then::GoOn {
            outcome = Outcome::unknown(reason);
        }
        outcome.began_at = self.clock;
        self.result(&node, synapse, &action, key, outcome, news);
        Ok(())
    }
}
