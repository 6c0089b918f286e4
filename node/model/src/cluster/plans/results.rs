//! Effects of results on the status, on the present plan, and on the next one.

use std::borrow::Cow;

use lockstep_engine::action::Task;
use lockstep_engine::config::Role;
use lockstep_engine::graph::{GraphAction, GraphActionKind};

use super::action::{expected_code, interval_ms, is_on_connection, meta, resource};
use super::kind::{Effect, Kind, Then};
use super::policy::ActionResult;
use super::transition::{Progress, Transition};
use crate::cluster::event::What;
use crate::cluster::failures::{self, Failure};
use crate::cluster::fencing::self_fencing::is_unfencing;
use crate::cluster::levels::feature::Feature;
use crate::cluster::probes::{migrations, unasked};
use crate::cluster::{Cluster, Refusal, event, recurring, status};
use crate::orders::{FENCE, OrderKey, Outcome, REMAINS, Remains, Report, ResultCode, Status};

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

    fn apply_report(&mut self, node: &str, mut report: Report, news: &mut Vec<What>) {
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
    fn then(&self, action: &GraphAction, outcome: &Outcome, expected: bool) -> Then {
        let row = Kind::of(action).row();
        if expected {
            row.success
        } else if self.judges_by_kind() && !outcome.is_interrupted() {
            row.failure
        } else {
            Then::Recover
        }
    }

    fn judges_by_kind(&self) -> bool {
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
    fn probe_before_start(&mut self, stop: &GraphAction, news: &mut Vec<What>) {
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

    /// Writes a result to the status. Returns whether it is the expected one. A fencing that proves too little becomes
    /// a failure.
    pub(in crate::cluster) fn record(
        &mut self,
        node: &str,
        action: &GraphAction,
        order: OrderKey,
        outcome: &mut Outcome,
        news: &mut Vec<What>,
    ) -> bool {
        let wanted = expected_code(action);
        let success = self.meaning(outcome.code).0 == wanted;
        let resource = action.primitive.as_ref().map(|primitive| primitive.id.as_str());
        self.note_answer(node, action, order, outcome);
        match (action.kind, action.to_task(), resource) {
            (GraphActionKind::Cluster, Task::Fence, _) => {
                return self.fencing_ended(node, action, order, outcome, news);
            }
            // The node came up since, and all that was known about it was forgotten: it is probed.
            (GraphActionKind::Resource, ..)
                if (success || Feature::ForgetsEarlierLives.is_in(self.versions.level()))
                    && self.is_earlier_life(node, order) => {}
            (GraphActionKind::Resource, _, Some(_))
                if self.is_void(node, action, order, outcome)
                    || self.only_answers(node, action) => {}
            (
                GraphActionKind::Resource,
                Task::Start | Task::Stop | Task::Promote | Task::Demote,
                Some(_),
            ) if outcome.is_interrupted() && self.has_lives() => {
                self.record_interruption(node, action, order, outcome);
            }
            // Its executor has restarted. Only a probe can tell how far it got.
            (GraphActionKind::Resource, task, Some(_))
                if outcome.is_interrupted()
                    && self.has_lives()
                    && !matches!(task, Task::MigrateTo | Task::MigrateFrom)
                    && !self.may_skip_probes() =>
            {
                self.doubt_result(node, action, news);
            }
            // The next plan repeats the action.
            (GraphActionKind::Resource, _, Some(resource))
                if outcome.is_unkillable() && self.would_free_place(node, resource, action) => {}
            // It was cleaned up meanwhile, and is probed.
            (GraphActionKind::Resource, _, Some(resource))
                if self.needs_history(action, success)
                    && !status::is_role_known(&self.cib, node, resource) => {}
            (GraphActionKind::Resource, Task::Stop, Some(guest))
                if success && self.stays_connected(guest) => {}
            // Only its sign-off says that a node has left.
            (GraphActionKind::Cluster, Task::Shutdown, _) if self.has_lives() => {}
            // The node came up again before the result arrived. If it is lost now, it has to be fenced.
            (GraphActionKind::Cluster, Task::Shutdown, _)
                if Feature::IgnoresLateShutdowns.is_in(self.versions.level())
                    && self.is_earlier_life(node, order) => {}
            (GraphActionKind::Cluster, Task::Shutdown, _) if success => {
                status::node_is_expected_down(&mut self.cib, node);
            }
            (_, Task::Delete | Task::LrmDelete, Some(resource)) if success => {
                status::forget_resource(&mut self.cib, node, resource);
            }
            (GraphActionKind::Resource, Task::Cancel, Some(resource)) if success => {
                self.cancelled(node, resource, &action.key, news);
            }
            (GraphActionKind::Resource, task, Some(resource)) => {
                // The engine would recover from a failure in the history.
                let is_forgiven = !success && self.then(action, outcome, false) == Then::GoOn;
                let done = Outcome::new(ResultCode(wanted), Status::Done, "");
                let shown = if is_forgiven { &done } else { &*outcome };
                let result = ActionResult {
                    rc: shown.code.0,
                    op_status: i32::from(shown.status as u8),
                    expected_rc: wanted,
                    exit_reason: shown.reason.clone(),
                    transition_key: self.transition_key(order, wanted),
                    last_rc_change: outcome.began_at,
                    exec_ms: outcome.exec_ms,
                    queue_ms: outcome.queue_ms,
                    restart_for: self.restart_for(node, resource, action, outcome),
                    node: node.to_owned(),
                };
                let is_doubted = success && task == Task::Stop && self.doubt_stop(node, resource);
                let ignored = meta(action, "on_fail") == Some("ignore");
                if !success && task == Task::Stop {
                    self.note_failed_stop(node, resource, ignored);
                }
                self.track_arrival(node, action, outcome.code);
                let recorded = self.as_recorded(node, resource, action, outcome);
                let digests = (task == Task::Demote && self.has_lives())
                    .then(|| status::Digests::of(&self.cib, node, resource));
                self.policy.record(&mut self.cib, &recorded, &result);
                if let Some(digests) = digests {
                    digests.keep(&mut self.cib, node, resource);
                }
                self.record_lock(node, resource, action, outcome);
                if task == Task::MigrateTo {
                    migrations::forget_earlier_arrivals(&mut self.cib, node, resource);
                }
                if success && task == Task::Stop {
                    let transition = order.transition;
                    migrations::forget_if_complete(&mut self.cib, node, resource, transition);
                    let mut doubted = self.doubt_stops_elsewhere(node, resource);
                    if !doubted.is_empty() {
                        news.append(&mut doubted);
                        self.interrupt(&format!("a killed agent of {resource} has ended"), news);
                    }
                }
                if !success && !ignored {
                    let interval_ms = interval_ms(action);
                    let at = outcome.began_at;
                    let task = if self.judges_by_kind() { &recorded.task } else { &action.task };
                    let failure = Failure { node, resource, task, interval_ms, at };
                    let attributes = self.transition.as_ref().map(|t| &t.graph.attributes);
                    failures::count(&mut self.cib, failure, attributes);
                }
                self.follow_whereabouts(node, action, outcome, success);
                if is_doubted {
                    self.probe_before_start(action, news);
                }
            }
            _ => {}
        }
        success
    }

    /// Whether a result says too little without the earlier ones. As the only entry, it would take the place of a probe.
    fn needs_history(&self, action: &GraphAction, success: bool) -> bool {
        let watches =
            || interval_ms(action) > 0 && expected_code(action) != ResultCode::NOT_RUNNING.0;
        let feature = match action.to_task() {
            // These do not say in which role the service runs.
            Task::Reload | Task::ReloadAgent if success => Feature::ReloadsKeepRoles,
            Task::Notify => Feature::ProbesAfterCleanup,
            // Its entry would be lost with its cancellation.
            Task::Monitor if success && watches() => Feature::ProbesAfterCleanup,
            // It does not say with which parameters the service runs.
            Task::Demote if success => Feature::HasLives,
            _ => return false,
        };
        feature.is_in(self.versions.level())
    }

    /// The parameters that a service cannot reload. A start that names none keeps those of the entry that it replaces.
    /// Otherwise their old digest would stay there, and every plan would restart the service.
    fn restart_for(
        &self,
        node: &str,
        resource: &str,
        action: &GraphAction,
        outcome: &Outcome,
    ) -> Option<Vec<String>> {
        let inherits = self.has_lives() && Kind::of(action) == Kind::Start;
        let earlier = || inherits.then(|| status::restart_parameters(&self.cib, node, resource))?;
        outcome.restart_for.clone().or_else(earlier)
    }

    /// Deletes a recurring operation with its failure. If nothing has followed that failure, the service would count as
    /// healthy again, so it is probed.
    fn cancelled(&mut self, node: &str, resource: &str, key: &str, news: &mut Vec<What>) {
        let history = status::resource_history(&self.cib, node, resource);
        let failure = history.and_then(|history| status::final_failure(&self.cib, history));
        let hides_failure = failure.is_some_and(|it| it.operation_key() == Some(key));
        recurring::forget(&mut self.cib, node, resource, key);
        if hides_failure && self.has_lives() && !self.is_remote(resource) {
            self.forget_for_probe(node, resource, news);
            self.interrupt(&format!("the failed {key} on {node} was cancelled"), news);
        }
    }

    /// Whether the engine would start or promote a service elsewhere after this action has failed, without a fencing.
    /// It does so if the failure is to be ignored. It also takes an instance for demoted whose demotion has failed.
    fn would_free_place(&self, node: &str, resource: &str, action: &GraphAction) -> bool {
        let kind = Kind::of(action);
        let on_fail = meta(action, "on_fail").unwrap_or("fence").to_ascii_lowercase();
        let fences = on_fail == "fence" && self.is_fencing_enabled();
        let may_be_promoted = || {
            let history = status::resource_history(&self.cib, node, resource);
            let mut entries = history.into_iter().flat_map(|of| status::entries(&self.cib, of));
            entries.any(|entry| entry.task() == "demote" && entry.has_failed())
        };
        self.judges_by_kind()
            && kind.row().effect == Effect::Ends
            && (on_fail == "ignore" || kind == Kind::Stop && !fences && may_be_promoted())
    }

    /// Whether a restart of the executor has left a result without meaning: of a recurring operation that is no longer
    /// repeated, or of an interrupted one that changes nothing.
    fn is_void(
        &self,
        node: &str,
        action: &GraphAction,
        order: OrderKey,
        outcome: &Outcome,
    ) -> bool {
        let Some(life) = self.lives.get(node) else {
            return false;
        };
        let has_ended = interval_ms(action) > 0
            && order.transition <= life.resumed_after
            && !is_on_connection(action);
        has_ended || outcome.is_interrupted() && Kind::of(action).row().effect == Effect::None
    }

    fn doubt_result(&mut self, node: &str, action: &GraphAction, news: &mut Vec<What>) {
        if let Some(primitive) = &action.primitive {
            news.append(&mut migrations::forget_targets(&mut self.cib, node, &primitive.id));
        }
        unasked::suspect(&mut self.cib, node, action);
        self.suspect_unasked();
    }

    /// The action under which a result is recorded. Pacemaker records a reload as a start, which
    /// replaces the entry of a promotion. Until the next monitor, the instance then counts as
    /// unpromoted, and another one may be promoted beside it. A reload does not change the role, so
    /// the reload of a promoted instance is recorded as a promotion.
    ///
    /// Pacemaker records a reload without an agent as a probe, so that the running service counts as stopped. Here it
    /// is a failed start, like a reload with a wrong exit code.
    fn as_recorded<'a>(
        &self,
        node: &str,
        resource: &str,
        action: &'a GraphAction,
        outcome: &Outcome,
    ) -> Cow<'a, GraphAction> {
        let reloads = Kind::of(action) == Kind::Reload;
        if reloads
            && Feature::ReloadsKeepRoles.is_in(self.versions.level())
            && status::resource_history(&self.cib, node, resource).is_some_and(|history| {
                status::role_in(&self.cib, history, self.versions.level()) == Role::Promoted
            })
        {
            let task = Task::Promote.name().to_owned();
            return Cow::Owned(GraphAction { task, ..action.clone() });
        }
        let is_start =
            matches!(outcome.status, Status::Done | Status::NotInstalled | Status::NotSupported);
        if reloads
            && is_start
            && outcome.code.effective() != ResultCode::OK
            && self.judges_by_kind()
        {
            let task = Task::Start.name().to_owned();
            return Cow::Owned(GraphAction { task, ..action.clone() });
        }
        Cow::Borrowed(action)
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
