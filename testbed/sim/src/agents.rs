//! Simulates agents, and keeps the true state of all services.
//!
//! This is the model that the checks go by. It is driven by the agents alone: what controllers
//! believe has no part in it. A run takes its time, and its effect happens somewhere within; it may
//! hang, fail with or without its effect, or lie.
//!
//! Some lies break the safety rules by definition, because nothing in the cluster could know better:
//! a stop or a fence device that reports success and did nothing, a monitor that says that what runs
//! does not. They are not played.

use std::collections::{BTreeSet, VecDeque};

use lockstep_base::process::Process as OsProcess;
use lockstep_daemon::host::executor::{Input, RunId, StartRun};
use lockstep_engine::parse::Document;
use lockstep_model::edit::{self, nvpairs::Pairs};
use lockstep_model::orders::{
    Attempt, FENCE, Fencing, Operation, Outcome, ResultCode, Status, TARGET, fencing_report,
};
use serde::{Deserialize, Serialize};

use super::bugs::Bug;
use super::check::primitive_of;
use super::cib;
use super::moments::{Moment, Target};
use super::runbooks::Unit;
use super::script::Source;
use super::situations::Ending as SituationEnding;
use super::world::{Event, MachineId, Part, ServiceRole, World, note};

/// The name of what an agent starts: with other parameters it is something else, and no other agent
/// knows of it. It begins as all names of a resource's instances do.
pub(super) fn service(operation: &Operation) -> String {
    let version = operation.parameter("version").unwrap_or_default();
    let Operation { resource, agent, .. } = operation;
    service_name(resource, &agent.kind, version)
}

fn service_name(resource: &str, agent: &str, version: &str) -> String {
    format!("{resource}:{agent}{version}")
}

/// Whether this configuration has the resource of a service, with its agent and its parameters.
pub(super) fn is_described_by(cib: &Document, service: &str) -> bool {
    let id = primitive_of(service);
    edit::resource(cib, id).is_some_and(|resource| {
        let definition = edit::update::template(cib, resource).unwrap_or(resource);
        let agent = cib.attr(definition, "type").unwrap_or_default();
        let version = Pairs::parameters(resource).get(cib, "version").unwrap_or_default();
        service_name(id, agent, version) == service
    })
}

/// Time for which an agent waits until its attribute is set, in microseconds. Then its executor buffers the attribute.
const ATTRIBUTE_US: u64 = 2_000_000;
/// Pause between two checks whether the attribute is set, in microseconds.
const ATTRIBUTE_POLL_US: u64 = 5_000;
/// Pause between two checks whether a machine still stands still, in microseconds.
const THAW_POLL_US: u64 = 100_000;

/// Counts runs of agents; also stands for their process.
pub(super) type RunNumber = u64;

/// A run of an agent.
#[derive(Clone, Debug)]
pub(super) struct AgentRun {
    pub(super) machine: MachineId,
    /// The executor's process that waits for it: its number of starts.
    life: u64,
    run: RunId,
    pub(super) operation: Operation,
    ended: Ending,
    began_at: i64,
    /// The steps that are still to come, each with its delay after the one before. A step waits for
    /// the one before, so that none overtakes another when the machine stands still.
    steps: VecDeque<(u64, Step)>,
    /// The level that a fencing has reached, and whether its executor wants no further one.
    level: usize,
    is_last_level: bool,
    /// The change of an attribute that the agent waits for, and until when.
    attribute: Option<(u64, u64)>,
    /// Whether the agent was given up. A fence device may act all the same.
    pub(super) over: bool,
    /// What went wrong, or was changed, since it began.
    pub(super) troubles: Vec<&'static str>,
}

/// A step of an agent's run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    /// The service, or the fence device of this level, does what it was told.
    Effect(usize),
    /// A fencing goes on with this level.
    Level(usize),
    /// The agent ends.
    End,
}

/// The steps before the end of a run with their times, the time of the end, and the result.
type Course = (Vec<(u64, Step)>, u64, Ending);

/// The result of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Ending {
    /// The result that fits the state of the service.
    Honest,
    /// This result, whatever the state.
    Says(Outcome),
}

impl World {
    /// An executor runs an agent.
    pub(super) fn begin_run(&mut self, machine: MachineId, start: StartRun) {
        let StartRun { run, order, mut operation, fencing } = start;
        self.aliases.resolve(&mut operation.resource);
        let is_changed = match self.bug {
            Some(Bug::ForgetAgent) => true,
            Some(Bug::ForgetParameters) => matches!(&*operation.task, "demote" | "notify"),
            _ => false,
        };
        if is_changed {
            self.as_configured(machine, &mut operation);
        }
        let number = self.number();
        if !order.is_empty() {
            note!(
                self,
                "n{} begins {order}: {} {}",
                machine + 1,
                operation.task,
                operation.resource
            );
            let executor = self.process(machine, Part::Executor);
            if let Err((rule, what)) =
                self.checks.orders.begins(executor, &order, &operation.task, &self.checks.excuses)
            {
                self.violate(rule, what);
            }
            self.check_recovery(machine, &operation);
            self.check_demotion(machine, &operation, &service(&operation));
            self.check_overlaps(machine, number, &order, &operation);
            self.check_not_removed(machine, &operation);
            self.check_never_ran(machine, &order, &operation);
            self.note_call(&operation);
            self.agent_is_half_done(machine, &operation);
        }
        self.summary.runs += 1;
        let sends_pill = self.shared_disks.is_some() && operation.task == FENCE;
        let (effects, ends, ended) = match fencing {
            _ if sends_pill => (Vec::new(), 0, Ending::Honest),
            Some(fencing) if is_unfencing(&operation) => self.play_together(machine, &fencing),
            Some(fencing) if self.configuration.has_levels() => self.play_levels(machine, &fencing),
            Some(fencing) => self.play_in_turn(machine, &fencing),
            None => {
                let (effect, ends, ended) = self.play(machine, &operation);
                (Vec::from_iter(effect.map(|at| (at, Step::Effect(0)))), ends, ended)
            }
        };
        let process = OsProcess { id: number as u32, started: number };
        self.runs.insert(
            number,
            AgentRun {
                machine,
                life: self.machines[machine].lives[Part::Executor as usize],
                run,
                operation,
                ended,
                began_at: self.date(machine),
                steps: steps(effects, ends),
                level: 0,
                is_last_level: false,
                attribute: None,
                over: false,
                troubles: Vec::new(),
            },
        );
        if sends_pill {
            self.send_pill(number);
        } else {
            self.next_step(number);
        }
        // After what its executor does now.
        if let Some(executor) = self.machines[machine].executor.as_mut() {
            executor.inbox.push_back(Input::Started { run, process });
        }
    }

    /// Ends a run that has sent a pill.
    pub(super) fn end_pill(&mut self, number: RunNumber, outcome: Outcome) {
        if let Some(run) = self.runs.get_mut(&number) {
            run.ended = Ending::Says(outcome);
            self.next_step(number);
        }
    }

    /// Whether a fault has struck a recurring monitor that has yet to end.
    pub(super) fn is_monitor_doomed(&self) -> bool {
        let mut monitors = self.runs.values().filter(|run| run.operation.interval_ms > 0);
        monitors.any(|run| !run.over && run.ended != Ending::Honest)
    }

    /// Lets the agents that are at work on a task fail, without further effects.
    pub(super) fn fail_runs(&mut self, task: &str) {
        let runs = self.runs.values_mut();
        for run in runs.filter(|run| run.operation.task == task && !run.steps.is_empty()) {
            run.steps.retain(|(_, step)| *step == Step::End);
            run.ended = Ending::Says(failure());
        }
    }

    /// A strike may have waited for this run.
    fn agent_is_half_done(&mut self, machine: MachineId, operation: &Operation) {
        let Some(moment) = Moment::of(operation) else {
            return;
        };
        let fenced = operation.parameter(TARGET).and_then(|node| self.machine_of(node));
        let target = match fenced {
            Some(machine) => Target { machine, resource: None },
            None => Target { machine, resource: Some(operation.resource.clone()) },
        };
        self.half_done(moment, target);
    }

    /// When the effect of a run comes, if at all, when it ends, and how.
    fn play(&mut self, machine: MachineId, operation: &Operation) -> (Option<u64>, u64, Ending) {
        let timeout_us = match operation.timeout_ms {
            0 => 20_000_000,
            milliseconds => milliseconds * 1_000,
        };
        let takes = self.duration(operation);
        if let Some(lack) = self.lack(machine, &operation.resource) {
            return (None, takes, Ending::Says(lack.outcome()));
        }
        if self.is_damaged(machine, operation) {
            return (None, takes, Ending::Says(failure()));
        }
        if let Some((effect, ends, outcome)) =
            self.play_broken(machine, operation, takes, timeout_us)
        {
            return (effect, ends, outcome.map_or(Ending::Honest, Ending::Says));
        }
        let Some((wrong, kind)) = self.goes_wrong(machine, operation) else {
            return (Some(takes / 2), takes, Ending::Honest);
        };
        let (task, resource) = (&operation.task, &operation.resource);
        let kind = if wrong == Wrong::Lies && !self.is_watched(resource) { 1 } else { kind };
        let number = machine + 1;
        note!(self, "{task} of {resource} on n{number} {}", wrong.name());
        self.play_wrong(operation, wrong, kind, takes, timeout_us)
    }

    /// An unfencing, which needs all of its devices. Each of them opens a path to the storage.
    fn play_together(&mut self, machine: MachineId, fencing: &Fencing) -> Course {
        let (mut effects, mut over) = (Vec::new(), 0);
        for attempt in fencing.attempts() {
            let (effect, ends, ended) = self.play(machine, &attempt.operation);
            effects.extend(effect.map(|at| (over + at, Step::Effect(0))));
            over += ends;
            if ended != Ending::Honest {
                return (effects, over, ended);
            }
        }
        (effects, over, Ending::Honest)
    }

    /// One fence device after the other, until one says that it did it.
    fn play_in_turn(&mut self, machine: MachineId, fencing: &Fencing) -> Course {
        let (mut effects, mut over) = (Vec::new(), 0);
        let mut last = Ending::Honest;
        for (level, attempt) in fencing.attempts().enumerate() {
            effects.extend((level > 0).then_some((over, Step::Level(level))));
            let (effect, ends, ended) = self.play(machine, &attempt.operation);
            effects.extend(effect.map(|at| (over + at, Step::Effect(level))));
            over += ends;
            last = ended;
            if last == Ending::Honest {
                break;
            }
        }
        (effects, over, last)
    }

    /// Levels of devices that switch one plug or both. The only effect is the moment at which both plugs are off.
    fn play_levels(&mut self, machine: MachineId, fencing: &Fencing) -> Course {
        let (mut effects, mut over, mut last) = (Vec::new(), 0, Ending::Honest);
        for (level, attempts) in fencing.levels.iter().enumerate() {
            effects.extend((level > 0).then_some((over, Step::Level(level))));
            let mut off = BTreeSet::new();
            last = Ending::Honest;
            for Attempt { operation, required } in attempts {
                let (effect, ends, ended) = self.play(machine, operation);
                let action = operation.parameter("action");
                if effect.is_some() && action != Some("on") {
                    off.insert(&operation.resource);
                    let has_both = self.switched(operation).is_some_and(|it| it.entirely);
                    let effect = effect.filter(|_| off.len() == 2 || has_both);
                    effects.extend(effect.map(|at| (over + at, Step::Effect(level))));
                }
                if action != Some("off") && self.configuration.fences_storage {
                    let what =
                        format!("{} gives the storage back in a fencing", operation.resource);
                    self.violate("2 (fenced before it is recovered)", what);
                }
                if action != Some("off") {
                    off.remove(&operation.resource);
                }
                over += ends;
                if *required && ended != Ending::Honest {
                    last = ended;
                    break;
                }
            }
            if last == Ending::Honest {
                break;
            }
        }
        (effects, over, last)
    }

    fn duration(&mut self, operation: &Operation) -> u64 {
        match operation.task.as_str() {
            "monitor" | "notify" => 1_000 + self.random.below(20_000),
            FENCE => 100_000 + self.random.below(900_000),
            // Faults have to strike while a guest is on its way. Every other migration takes up to 90 % of its timeout.
            "migrate_to" if self.is_trouble() => match 10_000 + self.random.below(300_000) {
                usual if usual % 2 == 0 => usual,
                usual => usual * operation.timeout_ms.max(1_000) / 345,
            },
            _ => 10_000 + self.random.below(300_000),
        }
    }

    /// The way in which a run goes wrong, and one of three kinds of that way.
    fn goes_wrong(&mut self, machine: MachineId, operation: &Operation) -> Option<(Wrong, u64)> {
        if !self.is_trouble() {
            return None;
        }
        let is_fencing = operation.task == FENCE;
        let rate = if is_fencing { self.scenario.fencing } else { self.scenario.agents };
        if is_fencing && self.now < self.no_fencing_until {
            return Some((Wrong::Hangs, self.random.below(3)));
        }
        let drawn = self.random.per_mille(rate).then(|| {
            let wrong = [Wrong::Hangs, Wrong::Fails, Wrong::Lies][self.random.below(3) as usize];
            (wrong, self.random.below(3))
        });
        let cue = || match Moment::of(operation) {
            Some(Moment::Fencing) => format!("fencing by {}", operation.resource),
            Some(Moment::Probe) => format!("probe of {} on n{}", operation.resource, machine + 1),
            _ => format!("{} of {} on n{}", operation.task, operation.resource, machine + 1),
        };
        self.choices.on_cue(Source::Agent, self.now, cue, drawn)
    }

    /// When the effect comes, if at all, when the run ends, and how.
    fn play_wrong(
        &mut self,
        operation: &Operation,
        wrong: Wrong,
        kind: u64,
        takes: u64,
        timeout_us: u64,
    ) -> (Option<u64>, u64, Ending) {
        let failed = failure();
        let timed_out = Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Timeout, "");
        let effect = Some(takes / 2);
        match wrong {
            // Its effect came before, or never; a fence device's may come after all.
            Wrong::Hangs => {
                let late = timeout_us + self.random.below(5_000_000);
                let effect = match kind {
                    0 => None,
                    1 if operation.task == FENCE && !is_unfencing(operation) => Some(late),
                    1 if operation.task == "migrate_to" => Some(late % timeout_us.max(1)),
                    _ => effect,
                };
                (effect, timeout_us, Ending::Says(timed_out))
            }
            Wrong::Fails => (None, takes, Ending::Says(failed)),
            // Says that it failed, and did not.
            Wrong::Lies if kind > 0 || !matches!(operation.task.as_str(), "start" | "promote") => {
                (effect, takes, Ending::Says(failed))
            }
            // Says that it did what it did not.
            Wrong::Lies => {
                let done = Outcome::new(ResultCode::OK, Status::Done, "");
                (None, takes, Ending::Says(done))
            }
        }
    }

    /// Schedules the next step of a run. A run without further steps is over.
    fn next_step(&mut self, number: RunNumber) {
        let Some(run) = self.runs.get(&number) else {
            return;
        };
        match run.steps.front() {
            Some(&(wait, _)) => self.after(wait, Event::Agent(number)),
            None => drop(self.runs.remove(&number)),
        }
    }

    /// A run goes on; if its machine stands still it does later.
    pub(super) fn agent_goes_on(&mut self, number: RunNumber) {
        let Some(machine) = self.runs.get(&number).map(|run| run.machine) else {
            return;
        };
        let frozen = self.machines[machine].frozen_until;
        if frozen > self.now {
            // The end of all faults may thaw the machine sooner.
            let left = frozen - self.now;
            let wait =
                if left > THAW_POLL_US { THAW_POLL_US } else { left + self.random.below(1_000) };
            return self.after(wait, Event::Agent(number));
        }
        let attribute = self.runs.get(&number).and_then(|run| run.attribute);
        if let Some((change, until_us)) = attribute
            && self.is_pending(change)
            && self.now < until_us
        {
            self.relay_again(change);
            return self.after(ATTRIBUTE_POLL_US, Event::Agent(number));
        }
        let Some(run) = self.runs.get_mut(&number) else {
            return;
        };
        let step = run.steps.pop_front();
        if let Some((_, Step::Level(level))) = step {
            run.reach(level);
        }
        let run = run.clone();
        match step {
            Some((_, Step::Effect(_))) => self.agent_effect(number, &run),
            Some((_, Step::End)) => self.agent_end(number, &run),
            Some((_, Step::Level(_))) | None => {}
        }
        self.next_step(number);
    }

    fn agent_effect(&mut self, number: RunNumber, run: &AgentRun) {
        let machine = run.machine;
        if run.operation.agent.class == "stonith" {
            let resource = &run.operation.resource;
            match run.operation.task.as_str() {
                FENCE if self.is_unfencing_refused(machine, &run.operation) => {
                    let own = self.runs.get_mut(&number).filter(|it| it.ended == Ending::Honest);
                    own.into_iter().for_each(|it| it.ended = Ending::Says(failure()));
                }
                FENCE => self.fence(machine, &run.operation),
                "start" => drop(self.machines[machine].devices.insert(resource.clone())),
                "stop" => drop(self.machines[machine].devices.remove(resource)),
                _ => {}
            }
            return;
        }
        let present = self.change_service(machine, &run.operation);
        if is_stateful(&run.operation)
            && let Some(change) = self.score(machine, &run.operation, present.is_some())
            && let Some(run) = self.runs.get_mut(&number)
        {
            run.attribute = Some((change, self.now + ATTRIBUTE_US));
        }
    }

    /// A service does what an agent tells it. Returns its earlier role.
    pub(super) fn change_service(
        &mut self,
        machine: MachineId,
        operation: &Operation,
    ) -> Option<ServiceRole> {
        let service = service(operation);
        let present = self.machines[machine].services.get(&service).copied();
        match (operation.task.as_str(), present) {
            ("start", None) => self.activate(machine, &service, ServiceRole::Started),
            ("promote", Some(_)) => self.activate(machine, &service, ServiceRole::Promoted),
            ("demote", Some(_)) => self.activate(machine, &service, ServiceRole::Started),
            ("stop", Some(_)) => self.deactivate(machine, &service, "stopped"),
            ("migrate_to", Some(role)) => self.migrate(machine, operation, role),
            _ => {}
        }
        present
    }

    /// Sets the promotion score of a stateful service.
    fn score(&mut self, machine: MachineId, operation: &Operation, runs: bool) -> Option<u64> {
        let task = match operation.task.as_str() {
            "monitor" if runs && operation.interval_ms == 0 && self.probes_set_scores => "start",
            task => task,
        };
        let is_favourite = self.agents_have_favourites
            && operation.parameter("favourite") == Some(self.machines[machine].name.as_str());
        let score = match task {
            "start" | "reload-agent" if is_favourite => Some("1000"),
            "start" | "reload-agent" => Some("5"),
            "stop" => None,
            _ => return None,
        };
        let name = format!("master-{}", operation.resource);
        let is_for_host =
            operation.parameter("CRM_meta_container_attribute_target") == Some("host");
        let node = self.host_of(machine).filter(|_| is_for_host).unwrap_or(machine);
        let change = self.agent_says(node, name.clone(), score);
        self.keep_attribute(machine, name, change);
        Some(change)
    }

    /// Moves a service that runs here to the target of the migration.
    fn migrate(&mut self, machine: MachineId, operation: &Operation, role: ServiceRole) {
        let target =
            operation.parameter("CRM_meta_migrate_target").and_then(|name| self.machine_of(name));
        if let Some(target) = target.filter(|target| self.machines[*target].on) {
            self.remove_service(machine, &service(operation), "migrated away");
            self.activate(target, &service(operation), role);
        }
    }

    /// A service does something else than before.
    pub(super) fn activate(&mut self, machine: MachineId, resource: &str, role: ServiceRole) {
        note!(self, "{resource} is {role:?} on n{}", machine + 1);
        let before = self.machines[machine].services.insert(resource.to_owned(), role);
        // A demotion adds nothing to the instances that a snapshot has brought back.
        if before <= Some(role) {
            self.check_active_once(resource);
        }
        self.boot_guest(resource);
    }

    /// Whether the cluster is to notice the end of a service. The connection to a guest does that for its machine.
    pub(super) fn is_watched(&self, service: &str) -> bool {
        self.configuration.is_watched(primitive_of(service)) || self.guest_in(service).is_some()
    }

    /// A service ends.
    pub(super) fn deactivate(&mut self, machine: MachineId, resource: &str, why: &str) {
        self.remove_service(machine, resource, why);
        let is_inside = |other: &&String| {
            self.configuration.container_of(primitive_of(other)) == Some(primitive_of(resource))
        };
        let inside = self.machines[machine].services.keys().filter(is_inside);
        for service in Vec::from_iter(inside.cloned()) {
            self.remove_service(machine, &service, "its container has ended");
        }
        self.end_guests();
    }

    fn remove_service(&mut self, machine: MachineId, resource: &str, why: &str) {
        if self.machines[machine].services.remove(resource).is_some() {
            note!(self, "{resource} is no more on n{}: {why}", machine + 1);
            self.check_left_alone(machine, resource, why);
        }
    }

    /// A fence device does what it was told.
    fn fence(&mut self, by: MachineId, operation: &Operation) {
        let Some(switched) = self.switched(operation) else {
            return;
        };
        let target = switched.machine;
        let has_levels = self.configuration.has_levels();
        if !switched.entirely && !has_levels {
            note!(self, "n{} has power left", target + 1);
            return;
        }
        if self.bug == Some(Bug::SpareStoppedNode)
            && self.machines[target].executor.is_none()
            && self.machines[target].unit != Unit::Running
        {
            return;
        }
        if self.configuration.fences_storage && is_unfencing(operation) {
            return self.give_storage(by, target);
        }
        let on =
            has_levels || matches!(operation.parameter("action"), Some("reboot" | "on") | None);
        note!(self, "n{} is fenced", target + 1);
        self.summary.fencings += 1;
        self.check_left_alone(target, "the node", "fenced");
        if self.configuration.fences_storage {
            return self.take_storage(target);
        }
        self.power_off(target);
        self.machines[target].on_predecessor.clear();
        self.machines[target].died_with.clear();
        if on {
            let wait = 500_000 + self.random.below(3_000_000);
            self.after(wait, Event::PowerOn(target));
        }
    }

    fn agent_end(&mut self, number: RunNumber, run: &AgentRun) {
        let mut outcome = match &run.ended {
            Ending::Says(outcome) => outcome.clone(),
            Ending::Honest => self.honest(run),
        };
        // A hanging agent is killed; a fence device that was told goes on.
        if run.operation.task != FENCE {
            self.runs.remove(&number);
        } else if let Some(run) = self.runs.get_mut(&number) {
            run.over = true;
        }
        if self.bug == Some(Bug::TrustFencing) && run.operation.task == FENCE {
            outcome = Outcome::new(ResultCode::OK, Status::Done, "");
        }
        if self.bug == Some(Bug::AbandonOnNotify)
            && run.operation.task == "notify"
            && outcome.code != ResultCode::OK
        {
            // After an unknown outcome, the plan is made again.
            outcome = Outcome::new(ResultCode(193), Status::Error, "simulated failure");
        }
        if is_stateful(&run.operation) && run.operation.interval_ms == 0 {
            // As its meta-data would say: all but this it takes while it runs.
            outcome.restart_for = Some(vec!["version".into()]);
        }
        outcome.began_at = run.began_at;
        let process = self.process(run.machine, Part::Executor);
        let is_heard = process.life == run.life && self.lives(process);
        self.note_ending(run, SituationEnding::of(&outcome, is_heard));
        if is_heard {
            let run = run.run;
            self.executor_takes(process.machine, Input::Ended { run, outcome });
        }
    }

    fn honest(&self, run: &AgentRun) -> Outcome {
        let machine = &self.machines[run.machine];
        let resource = &run.operation.resource;
        let says = |code| Outcome::new(code, Status::Done, "");
        let device = run.operation.agent.class == "stonith";
        if run.operation.task == FENCE && self.switched(&run.operation).is_none() {
            return says(ResultCode::UNKNOWN_ERROR);
        }
        let present = machine.services.get(&service(&run.operation));
        match (run.operation.task.as_str(), present) {
            ("monitor", _) if device && machine.devices.contains(resource) => says(ResultCode::OK),
            ("monitor", None) => says(ResultCode::NOT_RUNNING),
            ("monitor", Some(ServiceRole::Promoted)) => says(ResultCode::RUNNING_PROMOTED),
            ("promote" | "demote" | "reload-agent" | "migrate_from", None) if !device => {
                says(ResultCode::NOT_RUNNING)
            }
            (FENCE, _) => {
                let [action, target] = ["action", TARGET].map(|it| run.operation.parameter(it));
                let report = fencing_report(
                    action.unwrap_or("reboot"),
                    target.unwrap_or_default(),
                    resource,
                );
                Outcome::new(ResultCode::OK, Status::Done, report)
            }
            ("migrate_to", Some(_)) => says(ResultCode::UNKNOWN_ERROR),
            _ => says(ResultCode::OK),
        }
    }

    /// Whether a machine that is fenced itself tries to unfence another one. It has no say about others.
    fn is_unfencing_refused(&self, by: MachineId, operation: &Operation) -> bool {
        let target = self.switched(operation).filter(|_| is_unfencing(operation));
        target.is_some_and(|it| it.machine != by) && !self.machines[by].has_storage
    }

    /// An executor ends what an earlier one left running.
    pub(super) fn kill_run(&mut self, machine: MachineId, process: OsProcess) {
        // The journal of a copy names the processes of its original.
        let is_here = self.runs.get(&process.started).is_some_and(|run| run.machine == machine);
        if is_here && let Some(run) = self.cut_short(process.started) {
            note!(
                self,
                "n{} ends the orphaned {} of {}",
                machine + 1,
                run.operation.task,
                run.operation.resource
            );
        }
    }

    /// An executor kills the agent of a run that a later order pre-empts. A fencing ends after its present level.
    pub(super) fn cancel_run(&mut self, machine: MachineId, run: RunId) {
        let life = self.machines[machine].lives[Part::Executor as usize];
        let mut runs = self.runs.iter_mut();
        let Some((&number, agent)) =
            runs.find(|(_, it)| (it.machine, it.life, it.run) == (machine, life, run))
        else {
            return;
        };
        if agent.operation.task == FENCE {
            agent.is_last_level = true;
            return;
        }
        self.runs.remove(&number);
        let outcome = cancelled();
        if let Some(executor) = self.machines[machine].executor.as_mut() {
            executor.inbox.push_back(Input::Ended { run, outcome });
        }
    }

    /// Whether a fence device has got an order that it is still going to carry out.
    pub(super) fn is_device_late(&self) -> bool {
        self.runs.values().any(|run| {
            run.operation.task == FENCE && run.steps.iter().any(|(_, step)| run.has_ordered(*step))
        })
    }

    /// Whether a machine's agents do something that was ordered.
    pub(super) fn is_busy(&self, machine: MachineId) -> bool {
        self.runs.values().any(|run| {
            let repeats = run.operation.task == "monitor" && run.operation.interval_ms > 0;
            run.machine == machine && !run.over && !repeats
        })
    }
}

impl AgentRun {
    fn has_ordered(&self, step: Step) -> bool {
        matches!(step, Step::Effect(level) if level <= self.level)
    }

    /// Begins a level of a fencing, or ends it. The devices of earlier levels may still act.
    fn reach(&mut self, level: usize) {
        if !self.is_last_level {
            self.level = level;
            return;
        }
        let timed = self.steps.iter().scan(0, |at, (wait, step)| {
            *at += wait;
            Some((*at, *step))
        });
        self.steps = steps(timed.filter(|(_, step)| self.has_ordered(*step)).collect(), 0);
        self.ended = Ending::Says(cancelled());
    }
}

fn cancelled() -> Outcome {
    Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Cancelled, "")
}

/// The result of an agent that fails.
fn failure() -> Outcome {
    Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Done, "simulated failure")
}

fn is_unfencing(operation: &Operation) -> bool {
    operation.parameter("action") == Some("on")
}

/// Whether an agent knows promotion, and reloads its parameters.
fn is_stateful(operation: &Operation) -> bool {
    cib::is_stateful(&operation.agent.kind)
}

/// The steps of a run in order, from their times and that of its end.
fn steps(mut times: Vec<(u64, Step)>, ends: u64) -> VecDeque<(u64, Step)> {
    times.push((ends, Step::End));
    times.sort_unstable();
    let mut before = 0;
    let step = |(at, step)| (at - std::mem::replace(&mut before, at), step);
    times.into_iter().map(step).collect()
}

/// Ways in which a run may go wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Wrong {
    Hangs,
    Fails,
    Lies,
}

impl Wrong {
    fn name(self) -> &'static str {
        match self {
            Wrong::Hangs => "hangs",
            Wrong::Fails => "fails",
            Wrong::Lies => "lies",
        }
    }
}
