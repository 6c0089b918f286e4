//! Stands in for the executors: carries out the orders of one plan in virtual time.

use std::collections::BTreeMap;

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::task::Task;
use lockstep_model::checks::Verdict;
use lockstep_model::cluster::nodes::unsteady::disk_mark;
use lockstep_model::cluster::plan::action::{
    expected_code, interval_ms, is_on_connection, is_probe, is_switching_off, meta, resource,
};
use lockstep_model::cluster::view::Role;
use lockstep_model::cluster::{base_name, status};
use lockstep_model::controller::SandboxOrder;
use lockstep_model::controller::forecast::{FenceMethod, fence_method};
use lockstep_model::orders::{Outcome, ResultCode, Status};

use super::{Kind, Play};
use crate::analysis::drill::services::{instance, node};
use crate::analysis::drill::{AgentFailure, Fault};
use crate::api::types::{DrillStep, OutagePhase};

/// An order under way.
pub(super) struct Job {
    pub(super) order: SandboxOrder,
    span: usize,
    failure: Option<AgentFailure>,
}

/// The jobs by their ends, their plans and their synapses.
pub(super) type Jobs = BTreeMap<(u64, u64, u32), Job>;

impl Play<'_> {
    /// Carries out the plan in force, until nothing more can begin.
    pub(super) fn execute(&mut self) {
        self.execute_until(|_| false);
    }

    /// The same, but returns with jobs under way as soon as a condition holds.
    pub(super) fn execute_until(&mut self, holds: fn(&Self) -> bool) {
        while self.no_quorum.is_none() {
            while let Some(order) = self.dispatch.give_next(self.sandbox.cluster()) {
                self.begin(order);
            }
            if holds(self) {
                return;
            }
            let Some((_, job)) = self.jobs.pop_first() else {
                let wait = self.dispatch.wait().map(ToString::to_string);
                self.obstacle = self.obstacle.take().or(wait);
                return;
            };
            self.end(job);
        }
    }

    /// Whether the plan withholds actions for probes that have ended, as those of an inquiry.
    pub(super) fn withholds_needlessly(&self) -> bool {
        let cluster = self.sandbox.cluster();
        cluster.wanted().is_some()
            && cluster
                .transition()
                .is_some_and(|it| it.aborted.is_none() && !it.withheld().is_empty())
            && !self.jobs.values().any(|job| is_probe(&job.order.action))
    }

    fn begin(&mut self, order: SandboxOrder) {
        let action = &order.action;
        let (phase, failure) = if action.to_task() == Task::Fence {
            match self.fence_method(action) {
                Ok(method) => (self.baseline.conditions.fencing(node(action), method), None),
                Err(why) => return self.fail_fencing(&order, why),
            }
        } else {
            self.call_agent(action)
        };
        self.services.begin(action, self.timeline.now_ms());
        let span = self.timeline.begin(phase);
        let place = (self.timeline.ends_ms(span), order.key.transition, order.synapse);
        self.jobs.insert(place, Job { order, span, failure });
    }

    /// The first failure is reported, because later plans may go on without the node, or count on its watchdog. Further
    /// attempts would change nothing, so they never end.
    fn fail_fencing(&mut self, order: &SandboxOrder, why: String) {
        let target = node(&order.action);
        self.dispatch.end(order);
        if !self.sandbox.cluster().failed_fencings().contains_key(target) {
            self.sandbox.give_up(order.key, &why);
            if self.sandbox.cluster().wanted().is_some() {
                return;
            }
        }
        if is_switching_off(&order.action) {
            self.assumptions.insert(format!("{target} is not fenced: {why}"));
            self.unfenced.insert(target.to_owned());
        } else {
            self.assumptions.insert(format!("{target} is not unfenced: {why}"));
            let plan = self.sandbox.cluster().transition();
            // The engine has not seen the node, so no action waits for it.
            if plan.is_some_and(|plan| order.synapse as usize >= plan.planned_count()) {
                return;
            }
        }
        self.obstacle = Some(why);
    }

    fn fence_method(&self, action: &GraphAction) -> Result<FenceMethod, String> {
        match self.baseline.conditions.failed_fencings.get(node(action)) {
            Some(why) if self.kind == Kind::Preview => {
                let what = if is_switching_off(action) { "fencing" } else { "unfencing" };
                Err(format!("its {what} keeps failing ({why})"))
            }
            _ => fence_method(action, self.sandbox.cluster()),
        }
    }

    /// The code of an agent that works. A probe finds what really runs.
    fn code_of(&mut self, action: &GraphAction) -> ResultCode {
        if !is_probe(action) {
            return ResultCode(expected_code(action));
        }
        match self.services.role_of(&instance(action)) {
            Role::Promoted => ResultCode::RUNNING_PROMOTED,
            Role::Started => ResultCode::OK,
            Role::Stopped => {
                self.found_stopped.insert(instance(action));
                ResultCode::NOT_RUNNING
            }
        }
    }

    /// How long an agent takes for an action, and how it fails if it does.
    fn call_agent(&mut self, action: &GraphAction) -> (OutagePhase, Option<AgentFailure>) {
        let conditions = &self.baseline.conditions;
        let mut phase = conditions.operation(action);
        let milliseconds = |name| meta(action, name)?.parse::<u64>().ok().filter(|ms| *ms > 0);
        let (timeout_ms, id) = (milliseconds("timeout"), resource(action).unwrap_or_default());
        let failure = if let Some(recorded) = self.take_armed(action) {
            // If it has more time now, it needs at least as long as it ran then.
            (phase.ms, phase.guessed) = (recorded.after_ms.into(), true);
            self.with_timeout(recorded, timeout_ms, &action.task, id)
        } else if let Some(code) = self.known_defect(action) {
            Some(AgentFailure { code, timed_out: false, after_ms: 0 })
        } else {
            let connects = is_on_connection(action) && action.to_task() == Task::Start;
            let needs_ms = if connects && self.gone.contains(id) {
                Some(u64::MAX)
            } else {
                conditions.measured_ms(action)
            };
            timeout_ms.filter(|ms| needs_ms > Some(*ms)).map(AgentFailure::timeout)
        };
        if let Some(failure) = failure {
            let task = format!("try to {}", phase.task);
            phase = OutagePhase { task, ms: failure.after_ms.into(), guessed: false };
        }
        // Nothing waits for the first run of a recurring monitor.
        if interval_ms(action) == 0 {
            phase.ms = phase.ms.saturating_add(milliseconds("start_delay").unwrap_or(0));
        }
        (phase, failure)
    }

    /// The code with which an action fails, according to the check of its node.
    fn known_defect(&self, action: &GraphAction) -> Option<i32> {
        let raises = matches!(action.to_task(), Task::Start | Task::Promote | Task::MigrateFrom);
        if raises
            && action.kind == GraphActionKind::Resource
            && !is_on_connection(action)
            && disk_mark(self.sandbox.cluster().cib(), node(action)).is_some()
        {
            return Some(ResultCode::UNKNOWN_ERROR.0);
        }
        let place = (node(action).to_owned(), resource(action)?.to_owned());
        let has_failed =
            || status::failed_at(self.sandbox.cluster().cib(), &place.0, &place.1).is_some();
        match (self.baseline.defects.get(&place)?, action.to_task()) {
            (Verdict::Fails { code, .. }, Task::Start | Task::MigrateFrom) => Some(*code),
            // A start without an agent leaves nothing to stop.
            (Verdict::NoAgent { .. }, Task::Stop) if has_failed() => None,
            (Verdict::NoAgent { .. }, Task::Start | Task::MigrateFrom | Task::Stop) => {
                Some(ResultCode::NOT_INSTALLED.0)
            }
            _ => None,
        }
    }

    /// The failure that the scenario has for this action. It strikes once.
    fn take_armed(&mut self, action: &GraphAction) -> Option<AgentFailure> {
        let wanted = (resource(action)?, action.task.as_str(), node(action));
        let (at, failure) = self.armed.iter().enumerate().find_map(|(at, fault)| match fault {
            Fault::ActionFails { resource, task, node, failure } => {
                ((base_name(resource), task.as_str(), node.as_str()) == wanted)
                    .then_some((at, *failure))
            }
            _ => None,
        })?;
        self.armed.remove(at);
        Some(failure)
    }

    fn end(&mut self, Job { order, span, failure }: Job) {
        self.dispatch.end(&order);
        let SandboxOrder { key, action, .. } = order;
        self.timeline.end(span);
        let now_ms = self.timeline.now_ms();
        let success = Outcome::new(self.code_of(&action), Status::Done, "");
        self.sandbox.set_clock(self.now().seconds);
        if self.kind == Kind::Preview && failure.is_none() {
            self.update_score(action.to_task(), &instance(&action));
        }
        self.sandbox.end(key, &action, failure.map_or(success, AgentFailure::outcome));
        if is_switching_off(&action) {
            self.fenced.insert(node(&action).to_owned());
        }
        match action.to_task() {
            _ if failure.is_some() => {}
            Task::Start | Task::MigrateFrom => {
                self.services.raise(instance(&action), Role::Started, span, now_ms)
            }
            Task::Promote => self.services.raise(instance(&action), Role::Promoted, span, now_ms),
            _ if is_switching_off(&action) && !self.gone.contains(node(&action)) => {
                self.switch_off(node(&action));
                self.check_quorum();
            }
            _ => {}
        }
        // Checks change nothing, and are most of a large plan.
        if failure.is_some() || !(is_probe(&action) || interval_ms(&action) > 0) {
            self.steps.push(DrillStep {
                node: node(&action).to_owned(),
                key: action.key,
                begins_ms: self.timeline.begins_ms(span),
                ends_ms: now_ms,
                failed: failure.is_some(),
            });
        }
    }
}
