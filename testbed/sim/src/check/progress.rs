//! Checks that the cluster makes progress, or says why it cannot.
//!
//! What runs, and which agents were called, comes from the agents. Limits follow from the configured timeouts.

use std::collections::BTreeMap;

use lockstep_daemon::analysis::assessment::Assessment;
use lockstep_daemon::analysis::problems::Problem;
use lockstep_daemon::api::types::ResourceStatus;
use lockstep_engine::Severity;
use lockstep_engine::task::Task;
use lockstep_model::cluster::status;
use lockstep_model::orders::{FENCE, Operation};

use super::super::cib::{ACTION_TIMEOUT_S, FENCING_TIMEOUT_S, LONGEST_INTERVAL_S};
use super::super::excuses::Excuse;
use super::super::world::{MachineId, Phase, ServiceRole, World, note};
use super::settled::{goes_round, left_to_do};
use super::status::is_virtual;

pub(crate) const RULE: &str = "13 (it makes progress)";

/// The default of `fencing-max-attempts`.
const MAX_ATTEMPTS: usize = 10;
const SECOND_US: u64 = 1_000_000;

/// Time within which a monitor notices a change, in seconds.
const NOTICE_S: u64 = LONGEST_INTERVAL_S + ACTION_TIMEOUT_S;

/// Time for all calls of sound agents during one recovery, in seconds.
const SOUND_CALLS_S: u64 = 5;

/// Time after the last step within which plans have to calm down, or are taken for a slow circle, in seconds.
const CIRCLE_S: u64 = 60;

/// Plans that one change may lead to, for each machine. A machine can be tried, fenced and probed three times.
const PLANS_PER_MACHINE: u64 = 40;

/// Further plans for each second. Pauses allow for less.
const PLANS_PER_SECOND: u64 = 2;

/// Plans for each attempt that a `failure-timeout` asks for: to clear, start, score, promote and stop.
const PLANS_PER_ATTEMPT: u64 = 6;

/// Consecutive plans in which no agent is asked to change anything, for each machine: it joins, is probed, gets a score.
const EMPTY_PLANS_PER_MACHINE: u64 = 10;

#[derive(Debug, Default)]
pub(crate) struct ProgressChecks {
    /// The index at which the leader was last seen idle, and whether that state was checked.
    idle_at: (u64, bool),
    /// The time of the latest step of the operator, and the number of plans up to it.
    step: (u64, u64),
    /// The number of plans, and the time at which it last grew.
    plans: (u64, u64),
    /// The number of plans up to the latest call that changes something, or up to the latest rest.
    plans_at_work: u64,
    /// Since when each service has been down without an error in the status.
    unreported: BTreeMap<String, u64>,
    /// The same for services that have replicas and no primary, while none is started or probed.
    only_replicas: BTreeMap<String, u64>,
    samples: usize,
}

impl World {
    /// While the cluster is idle, the engine finds nothing to do in its state.
    pub(super) fn check_idle(&mut self) {
        let Some(leader) = self.idle_leader() else { return };
        let Some(cluster) = self.machines[leader].controller.as_ref().map(|own| own.core.cluster())
        else {
            return;
        };
        let (index, (seen, is_checked)) = (cluster.index(), self.checks.progress.idle_at);
        self.checks.progress.idle_at = (index, seen == index);
        let Some(plan) = cluster.transition().filter(|_| seen == index && !is_checked) else {
            return;
        };
        if let Some(what) = self.time_ahead(plan) {
            return self.violate(RULE, what);
        }
        let left = left_to_do(cluster.cib(), plan.number + 1, plan.now).unwrap_or_default();
        // The plan has ended in spite of a failure: the fencing has had its `fencing-max-attempts`.
        let attempts =
            status::option(cluster.cib(), "fencing-max-attempts").and_then(|it| it.parse().ok());
        let failures = cluster.fencings().iter().rev().take_while(|it| !it.succeeded).count();
        let has_given_up = plan.graph.synapses.iter().any(|it| it.action.to_task() == Task::Fence)
            && failures.max(cluster.fencing_failures() as usize)
                >= attempts.unwrap_or(MAX_ATTEMPTS);
        if !left.is_empty()
            && !self.checks.excuses.grant(Excuse::FencingGivenUp, has_given_up)
            && !self.checks.excuses.grant(Excuse::NoRest, goes_round(cluster.cib(), plan.now))
        {
            let what = format!(
                "the cluster is idle after plan {}, and the engine finds left to do: {}",
                plan.number,
                left.join(" ")
            );
            self.violate(RULE, what);
        }
    }

    /// Once the cluster has settled, the status names a cause for each enabled service that does not run.
    pub(super) fn check_causes(&mut self) {
        let status = self.leader().and_then(|leader| self.quick_status(leader));
        let Some((_, status)) = status.filter(|_| !self.has_no_rest()) else { return };
        let missing = Vec::from_iter(self.missing_services(&status));
        let mut down = status.placement.resources.iter().filter(|it| missing.contains(&it.id));
        if let Some(service) = down.find(|it| !is_reported(&status, it)) {
            self.violate(RULE, format!("{} stays down, and no error says why", service.id));
        }
    }

    /// The leader, if it has completed its plan, and wants no other.
    fn idle_leader(&self) -> Option<MachineId> {
        let leader = self.leader()?;
        let core = &self.machines[leader].controller.as_ref()?.core;
        let is_over = core.cluster().transition()?.is_over() && core.under_way().next().is_none();
        (is_over && core.cluster().wanted().is_none()).then_some(leader)
    }

    /// Writes to the trace what the leader's status says, and what its plan is waiting for.
    pub(crate) fn note_open_actions(&mut self) {
        let Some(leader) = self.leader() else { return };
        for problem in self.quick_status(leader).into_iter().flat_map(|(_, it)| it.problems) {
            note!(self, "status: {:?}: {}", problem.severity, problem.text);
        }
        let now = self.moment(leader);
        let Some(core) = self.machines[leader].controller.as_ref().map(|own| &own.core) else {
            return;
        };
        let Some(plan) = core.cluster().transition() else { return };
        let waits = core.waiting(now);
        let ready = plan.ready().map(|at| {
            let (key, action) = (plan.order_of(at), plan.action(at));
            let node = action.node.as_ref().map_or("", |node| &node.name);
            format!("ready: {key} {} on {node}, waits for {:?}", action.key, waits.get(&key))
        });
        for line in Vec::from_iter(ready) {
            note!(self, "{line}");
        }
    }

    /// Begins all limits again, because the cluster has a new task.
    pub(crate) fn restart_progress(&mut self) {
        let plans = self.count_plans();
        let checks = &mut self.checks.progress;
        (checks.step, checks.plans_at_work) = ((self.now, plans), plans);
        checks.unreported.clear();
        checks.only_replicas.clear();
    }

    /// Notes that an executor carries out an order.
    pub(crate) fn note_call(&mut self, operation: &Operation) {
        let (task, is_probe) =
            (operation.task.as_str(), operation.task == "monitor" && operation.interval_ms == 0);
        if matches!(task, "start" | "stop" | "promote" | "demote" | FENCE) {
            self.checks.progress.plans_at_work = self.count_plans();
        }
        if task == "start" || is_probe {
            self.checks
                .progress
                .only_replicas
                .remove(operation.resource.split(':').next().unwrap_or_default());
        }
    }

    /// Checks plans and services while agents are broken. Returns whether waiting would show nothing more.
    pub(crate) fn check_progress(&mut self) -> bool {
        self.check_plans();
        self.check_services();
        let checks = &self.checks.progress;
        let since_s = |at_us: u64| (self.now - at_us) / SECOND_US;
        let is_calm = since_s(checks.plans.1) > NOTICE_S && self.idle_leader().is_some()
            || since_s(checks.step.0) > CIRCLE_S && checks.plans.0 <= checks.plans_at_work + 2;
        checks.unreported.is_empty() && since_s(checks.step.0) > NOTICE_S && is_calm
    }

    pub(crate) fn count_plans(&mut self) -> u64 {
        let controllers = self.machines.iter().filter_map(|machine| machine.controller.as_ref());
        let planned = controllers.map(|own| own.core.cluster().planned()).max().unwrap_or(0);
        let plans = &mut self.checks.progress.plans;
        if planned > plans.0 {
            *plans = (planned, self.now);
        }
        plans.0
    }

    /// No sequence of plans is endless, unless it has pauses and tries to change something.
    pub(super) fn check_plans(&mut self) {
        let (plans, machines) = (self.count_plans(), self.machines.len() as u64);
        // A fencing that no node can carry out is tried again with long pauses, and calls no agent.
        let has_paused = self.now - self.checks.progress.plans.1 > attempt_s(0) * SECOND_US;
        if has_paused || self.idle_leader().is_some() {
            self.checks.progress.plans_at_work = plans;
        }
        let checks = &self.checks.progress;
        let (empty, all) = (plans - checks.plans_at_work, plans - checks.step.1);
        let seconds = (self.now - checks.step.0) / SECOND_US;
        let further =
            (PLANS_PER_SECOND * seconds).max(PLANS_PER_ATTEMPT * self.attempts_asked_for(seconds));
        let what = if empty > EMPTY_PLANS_PER_MACHINE * machines {
            format!("{empty} plans in a row have asked no agent to change anything")
        } else if all > PLANS_PER_MACHINE * machines + further {
            format!("one change has led to {all} plans in {seconds} s")
        } else {
            return;
        };
        // Agents only break in a cluster that has come to rest.
        if self.phase == Phase::BrokenAgents || !self.has_no_rest() {
            self.violate(RULE, what);
        }
    }

    /// Each service runs in time, or the status has an error about it. Controllers are asked in turn.
    fn check_services(&mut self) {
        self.checks.progress.samples += 1;
        if self.checks.progress.samples % 2 == 1 {
            return;
        }
        let (controllers, first) = (self.scenario.controllers, self.checks.progress.samples / 2);
        let mut answers = (first..first + controllers)
            .map(|at| at % controllers)
            .filter_map(|at| Some((at, self.knowledge(at)?)));
        let current = answers.find(|(_, known)| known.behind.is_none() || self.leader().is_none());
        let earlier = std::mem::take(&mut self.checks.progress.unreported);
        let earlier_replicas = std::mem::take(&mut self.checks.progress.only_replicas);
        let Some(status) = current.and_then(|(at, known)| self.sampled_status(at, &known)) else {
            return;
        };
        let enabled =
            status.placement.resources.iter().filter(|one| !one.disabled && !is_virtual(one));
        for service in enabled.filter(|service| !is_reported(&status, service)) {
            let id = &service.id;
            let role = self.best_role(id);
            if role >= Some(self.serving_role(id)) {
                continue;
            }
            let since_us = earlier.get(id).copied().unwrap_or(self.now);
            self.checks.progress.unreported.insert(id.clone(), since_us);
            self.check_limit(&status, since_us, self.recovery_s(), &format!("{id} is down"));
            if role.is_some() {
                let since_us = earlier_replicas.get(id).copied().unwrap_or(self.now);
                self.checks.progress.only_replicas.insert(id.clone(), since_us);
                self.check_limit(
                    &status,
                    since_us,
                    attempt_s(0),
                    &format!("{id} has only replicas"),
                );
            }
        }
    }

    fn check_limit(&mut self, status: &Assessment, since_us: u64, limit_s: u64, what: &str) {
        if self.now - since_us > limit_s * SECOND_US {
            let said = &status.headline.text;
            self.violate(RULE, format!("{what} for more than {limit_s} s, and no error says so; the status says: {said}"));
        }
    }

    /// Time for a recovery that tries every machine with a defect, and then a sound one, in seconds.
    fn recovery_s(&self) -> u64 {
        self.broken_calls().chain([0]).map(attempt_s).sum()
    }

    /// The highest role in which a service really works.
    fn best_role(&self, primitive: &str) -> Option<ServiceRole> {
        let machines = self.machines.iter().enumerate();
        let usable = machines
            .filter(|(at, machine)| machine.has_storage && !self.is_useless(*at, primitive));
        let services = usable.flat_map(|(_, machine)| &machine.services);
        services
            .filter(|(name, _)| name.split(':').next() == Some(primitive))
            .map(|(_, role)| *role)
            .max()
    }
}

/// Time for one attempt in which this many calls take their whole timeout, and which ends with a fencing, in seconds.
fn attempt_s(broken_calls: u64) -> u64 {
    NOTICE_S + SOUND_CALLS_S + broken_calls * ACTION_TIMEOUT_S + FENCING_TIMEOUT_S
}

/// Whether an error with a cause is about a service.
fn is_reported(status: &Assessment, service: &ResourceStatus) -> bool {
    let is_about_it = |problem: &Problem| {
        let mut named = problem.resource.iter().chain(&problem.affects);
        named.any(|id| service.names().any(|name| name == id))
    };
    let has_cause = |problem: &Problem| problem.text.contains(": ");
    status
        .problems
        .iter()
        .any(|one| one.severity == Severity::Error && has_cause(one) && is_about_it(one))
}
