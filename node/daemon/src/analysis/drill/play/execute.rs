//! Carries out one plan in virtual time, within the limits for concurrent actions.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::task::Task;
use lockstep_model::checks::Verdict;
use lockstep_model::cluster::fencing::self_fencing::is_switching_off;
use lockstep_model::cluster::nodes::unsteady::disk_mark;
use lockstep_model::cluster::plans::action::{
    expected_code, interval_ms, is_on_connection, is_probe, meta, resource,
};
use lockstep_model::cluster::view::Role;
use lockstep_model::cluster::{base_name, status};
use lockstep_model::controller::forecast::{FenceMethod, fence_method};
use lockstep_model::orders::{Outcome, ResultCode, Status};

use super::{Kind, Play};
use crate::analysis::drill::services::Instance;
use crate::analysis::drill::{AgentFailure, Fault};
use crate::api::types::{DrillStep, OutagePhase};

/// An action under way.
struct Job {
    action: GraphAction,
    span: usize,
    failure: Option<AgentFailure>,
}

/// The actions of a plan that have begun.
#[derive(Default)]
struct Jobs {
    /// Those under way, by their end and their synapse.
    running: BTreeMap<(u64, u32), Job>,
    begun: BTreeSet<u32>,
    /// Number of agents that run on each node.
    agents: BTreeMap<String, usize>,
}

impl Play<'_> {
    /// Carries out the plan in force, until nothing more can begin.
    pub(super) fn execute(&mut self) {
        let limit =
            |name| status::option(self.baseline.cib(), name)?.parse().ok().filter(|most| *most > 0);
        let in_cluster = limit("batch-limit").unwrap_or(usize::MAX);
        let on_node = limit("node-action-limit")
            .unwrap_or(2 * self.baseline.conditions.cores.max(1) as usize);
        let mut jobs = Jobs::default();
        while self.no_quorum.is_none() {
            while jobs.running.len() < in_cluster
                && let Some((synapse, action)) = self.next_action(&jobs, on_node)
            {
                jobs.begun.insert(synapse);
                if let Some(job) = self.begin(action) {
                    *jobs.agents.entry(node(&job.action).to_owned()).or_default() +=
                        agents(&job.action);
                    jobs.running.insert((self.timeline.ends_ms(job.span), synapse), job);
                }
            }
            let Some(((_, synapse), job)) = jobs.running.pop_first() else {
                return;
            };
            *jobs.agents.entry(node(&job.action).to_owned()).or_default() -= agents(&job.action);
            self.end(synapse, job);
        }
    }

    /// The first action that is due and has room.
    fn next_action(&self, jobs: &Jobs, on_node: usize) -> Option<(u32, GraphAction)> {
        let transition = self.sandbox.cluster().transition()?;
        let has_room = |node: &str| jobs.agents.get(node).is_none_or(|count| *count < on_node);
        let mut candidates = transition.candidates();
        let synapse = std::iter::from_fn(|| candidates.next_with_room(has_room))
            .find(|one| !jobs.begun.contains(one))?;
        Some((synapse, transition.action(synapse).clone()))
    }

    /// Begins an action; `None` if it can never end.
    fn begin(&mut self, action: GraphAction) -> Option<Job> {
        let (phase, failure) = if action.to_task() == Task::Fence {
            match self.fence_method(&action) {
                Ok(method) => (self.baseline.conditions.fencing(node(&action), method), None),
                Err(why) => {
                    self.assumptions.insert(format!("{} is not fenced: {why}", node(&action)));
                    self.obstacle = Some(why);
                    self.unfenced
                        .extend(is_switching_off(&action).then(|| node(&action).to_owned()));
                    return None;
                }
            }
        } else {
            self.call_agent(&action)
        };
        let now_ms = self.timeline.now_ms();
        match action.to_task() {
            Task::Stop => self.services.lower(&instance(&action), Role::Stopped, now_ms),
            Task::Demote => self.services.lower(&instance(&action), Role::Started, now_ms),
            _ if is_switching_off(&action) => self.services.end_all_on(node(&action), now_ms),
            _ => {}
        }
        Some(Job { span: self.timeline.begin(phase), action, failure })
    }

    fn fence_method(&self, action: &GraphAction) -> Result<FenceMethod, String> {
        match self.baseline.conditions.failed_fencings.get(node(action)) {
            Some(why) if self.kind == Kind::Preview => {
                Err(format!("its fencing keeps failing ({why})"))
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

    fn end(&mut self, synapse: u32, Job { action, span, failure }: Job) {
        self.timeline.end(span);
        let now_ms = self.timeline.now_ms();
        let success = Outcome::new(self.code_of(&action), Status::Done, "");
        self.sandbox.set_clock(self.now().seconds);
        if self.kind == Kind::Preview && failure.is_none() {
            self.update_score(action.to_task(), &instance(&action));
        }
        self.sandbox.end(synapse, failure.map_or(success, AgentFailure::outcome));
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

fn node(action: &GraphAction) -> &str {
    action.node.as_ref().map_or("", |node| &node.name)
}

fn instance(action: &GraphAction) -> Instance {
    let resource = action.primitive.as_ref().map_or("", |primitive| &primitive.id);
    (node(action).to_owned(), resource.to_owned())
}

/// Number of agents that an action runs on its node. Probes do not count: if they took turns, those that find a service
/// would cause one plan after the other.
fn agents(action: &GraphAction) -> usize {
    usize::from(action.kind == GraphActionKind::Resource && !is_probe(action))
}
