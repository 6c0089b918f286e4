//! Carries out the troubles of a story, and knows which processes serve their clients.
//!
//! It also stands in for the parts of an executor that watch processes and send health checks.

use std::collections::BTreeMap;

use lockstep_daemon::host::executor::Input;
use lockstep_model::cluster::command::{Command, Lifetime};
use lockstep_model::edit;
use lockstep_model::operation::{self, Relocation, Step};
use lockstep_model::orders::{NEVER_ANSWERED, Operation, Outcome, ResultCode, Status};

use super::story::{Ailment, SECOND_US, Trouble};
use super::subjects::Subject;
use super::switches::Side;
use crate::broken_agents::Course;
use crate::network::Cut;
use crate::previews::cluster;
use crate::world::{Event, MachineId, Phase, ServiceRole, World, note};

/// Time until a crashing process ends, in microseconds.
const CRASH_US: u64 = 3 * SECOND_US;
/// Time of a start that is slow or fails, in microseconds.
const SLOW_START_US: u64 = 10 * SECOND_US;
/// Time of a slow stop, in microseconds. It is above the timeout for resources that are not configured.
const SLOW_STOP_US: u64 = 22 * SECOND_US;
/// Time until a health check with the default settings fails, and its warm-up, in microseconds.
const CHECK_US: u64 = 6 * SECOND_US;
const WARM_UP_US: u64 = 60 * SECOND_US;

/// The present troubles of a world, and their effects.
#[derive(Default)]
pub(crate) struct Conditions {
    pub(super) side: Side,
    troubles: Vec<Trouble>,
    processes: BTreeMap<MachineId, BTreeMap<String, Process>>,
    /// When a trouble has last given the cluster a reason to start or stop a service.
    pub(super) needed_recovery_us: Option<u64>,
    pub(super) has_quick_monitors: bool,
    pub(super) has_health_checks: bool,
}

/// A running instance of a primitive.
#[derive(Default)]
struct Process {
    hangs: bool,
    has_answered: bool,
    failing_since_us: Option<u64>,
    fails_check: bool,
}

/// The instances that really run, each with its machine, its primitive and its role.
pub(super) fn running(world: &World) -> impl Iterator<Item = (MachineId, &str, ServiceRole)> {
    world.machines.iter().enumerate().flat_map(|(at, machine)| {
        machine.services.iter().map(move |(name, role)| (at, primitive_of(name), *role))
    })
}

fn primitive_of(service: &str) -> &str {
    service.split_once(':').map_or(service, |(primitive, _)| primitive)
}

fn isolation(machine: MachineId, machines: usize) -> Cut {
    let ways = (0..machines).flat_map(|other| [(machine, other), (other, machine)]);
    Cut { ways: ways.collect(), only_controllers: false }
}

fn split(voters: usize) -> Cut {
    let pairs = (0..voters / 2).flat_map(|one| (voters / 2..voters).map(move |other| (one, other)));
    let ways = pairs.flat_map(|(one, other)| [(one, other), (other, one)]);
    Cut { ways: ways.collect(), only_controllers: false }
}

fn minority(voter: MachineId, machines: usize) -> Cut {
    let is_inside = |machine: MachineId| machine == voter || machine == machines - 1;
    let pairs = (0..machines).flat_map(|one| (0..machines).map(move |other| (one, other)));
    let ways = pairs.filter(|(one, other)| is_inside(*one) != is_inside(*other));
    Cut { ways: ways.collect(), only_controllers: false }
}

fn slow_stop(timeout_us: u64) -> Course {
    if timeout_us > SLOW_STOP_US {
        return (Some(SLOW_STOP_US - 1), SLOW_STOP_US, None);
    }
    (None, timeout_us, Some(Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Timeout, "")))
}

impl Conditions {
    fn has(&self, machine: MachineId, primitive: &str, wanted: Ailment) -> bool {
        self.troubles.iter().any(|trouble| {
            matches!(trouble, Trouble::Service(id, ailment, only)
                if *ailment == wanted && id == primitive && only.is_none_or(|it| it == machine))
        })
    }

    /// Whether a running instance serves its clients.
    pub(super) fn works(&self, machine: MachineId, primitive: &str) -> bool {
        let process = self.processes.get(&machine).and_then(|all| all.get(primitive));
        !(process.is_some_and(|it| it.hangs)
            || self.has(machine, primitive, Ailment::Crashes)
            || self.has(machine, primitive, Ailment::Errs))
    }

    fn process(&mut self, machine: MachineId, primitive: &str) -> &mut Process {
        self.processes.entry(machine).or_default().entry(primitive.to_owned()).or_default()
    }
}

impl Process {
    /// The result of its health check, if that has changed.
    fn check(&mut self, resource: &str, now_us: u64) -> Option<Input> {
        let (limit_us, why) =
            if self.has_answered { (CHECK_US, "no answer") } else { (WARM_UP_US, NEVER_ANSWERED) };
        let fails = self.failing_since_us.is_some_and(|since_us| now_us - since_us >= limit_us);
        (std::mem::replace(&mut self.fails_check, fails) != fails).then(|| Input::Checked {
            resource: resource.to_owned(),
            failure: fails.then(|| why.to_owned()),
        })
    }
}

impl World {
    pub(super) fn conditions(&mut self) -> &mut Conditions {
        self.conditions.get_or_insert_default()
    }

    pub(crate) fn is_in_story(&self) -> bool {
        self.conditions.is_some() && self.phase == Phase::Done
    }

    pub(super) fn begin_episode(&mut self, trouble: &Trouble) {
        note!(self, "FAULT: {trouble:?}");
        self.conditions().troubles.push(trouble.clone());
        match *trouble {
            Trouble::Silence(machine) => self.network.cut(&isolation(machine, self.machines.len())),
            Trouble::Split => {
                self.network.cut(&split(self.scenario.voters));
                self.needs_recovery();
            }
            Trouble::Minority(voter) => {
                self.network.cut(&minority(voter, self.machines.len()));
                self.needs_recovery();
            }
            Trouble::Maintenance => self.ask_for_maintenance("true"),
            Trouble::Deletion(ref resource) => self.take(&Step::Delete(resource.clone())),
            Trouble::Move(ref resource) => self.move_away(resource),
            Trouble::PowerCut(machine) => {
                self.machines[machine].unplugged_until = self.now + SECOND_US;
                self.power_off(machine);
                self.needs_recovery();
            }
            Trouble::FullDisk(machine) => self.set_room(machine, Some(0)),
            Trouble::HalfBroken(grey) => self.begin_grey(grey),
            Trouble::Standby(machine) => self.ask_for_standby(machine, "on"),
            Trouble::Service(ref primitive, ailment @ (Ailment::Dies | Ailment::Hangs), _) => {
                let own = running(self).filter(|(_, id, _)| id == primitive);
                let Some((machine, ..)) = own.max_by_key(|(.., role)| *role) else { return };
                if ailment == Ailment::Dies {
                    self.end_service(machine, primitive);
                } else {
                    self.conditions().process(machine, primitive).hangs = true;
                }
            }
            Trouble::Service(..) => {}
        }
    }

    pub(super) fn end_episode(&mut self, trouble: &Trouble) {
        note!(self, "{trouble:?} ends");
        let troubles = &mut self.conditions().troubles;
        troubles.iter().position(|it| it == trouble).map(|at| troubles.remove(at));
        match *trouble {
            Trouble::Silence(machine) => {
                self.network.mend(&isolation(machine, self.machines.len()))
            }
            Trouble::Split => {
                self.network.mend(&split(self.scenario.voters));
                self.needs_recovery();
            }
            Trouble::Minority(voter) => {
                self.network.mend(&minority(voter, self.machines.len()));
                self.needs_recovery();
            }
            Trouble::Maintenance => self.ask_for_maintenance("false"),
            Trouble::PowerCut(machine) => {
                self.after(SECOND_US, Event::PowerOn(machine));
                self.needs_recovery();
            }
            Trouble::FullDisk(machine) => self.set_room(machine, None),
            Trouble::HalfBroken(grey) => self.end_grey(grey),
            Trouble::Standby(machine) => self.ask_for_standby(machine, "off"),
            Trouble::Deletion(_) | Trouble::Move(_) | Trouble::Service(..) => {}
        }
    }

    /// Keeps unplugged machines off, lets processes crash, and tells executors what their health checks find.
    pub(super) fn follow_troubles(&mut self) {
        let now = self.now;
        for trouble in self.conditions.iter().flat_map(|it| &it.troubles) {
            if let Trouble::PowerCut(machine) = trouble {
                self.machines[*machine].unplugged_until = now + SECOND_US;
            }
        }
        for (machine, id) in Vec::from_iter(running(self).map(|(at, id, _)| (at, id.to_owned()))) {
            let conditions = self.conditions();
            let works = conditions.works(machine, &id);
            let crashes = conditions.has(machine, &id, Ailment::Crashes);
            let is_checked = conditions.has_health_checks;
            let process = conditions.process(machine, &id);
            process.has_answered |= works;
            process.failing_since_us = process.failing_since_us.or(Some(now)).filter(|_| !works);
            if crashes && process.failing_since_us.is_some_and(|it| now - it >= CRASH_US) {
                self.end_service(machine, &id);
            } else if let Some(result) = process.check(&id, now).filter(|_| is_checked) {
                self.executor_takes(machine, result);
            }
            if !works {
                self.needs_recovery();
            }
        }
    }

    /// The course of a start or a stop that a trouble concerns.
    pub(crate) fn play_ailing(&mut self, machine: MachineId, call: &Operation) -> Option<Course> {
        let (conditions, primitive) = (self.conditions.as_mut()?, primitive_of(&call.resource));
        match call.task.as_str() {
            "start" => {}
            "stop" if conditions.has(machine, primitive, Ailment::StopsSlowly) => {
                self.needs_recovery();
                return Some(slow_stop(call.timeout_ms * 1_000));
            }
            _ => return None,
        }
        *conditions.process(machine, primitive) = Process::default();
        let course = if conditions.has(machine, primitive, Ailment::FailsToStart) {
            let failure = Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Done, "it is broken");
            (None, SLOW_START_US, Some(failure))
        } else if conditions.has(machine, primitive, Ailment::StartsSlowly) {
            (Some(SLOW_START_US - 1), SLOW_START_US, None)
        } else {
            return None;
        };
        self.needs_recovery();
        Some(course)
    }

    fn needs_recovery(&mut self) {
        self.conditions().needed_recovery_us = Some(self.now);
    }

    fn end_service(&mut self, machine: MachineId, primitive: &str) {
        let mut names = self.machines[machine].services.keys();
        if let Some(name) = names.find(|name| primitive_of(name) == primitive).cloned() {
            self.deactivate(machine, &name, "died");
        }
        self.needs_recovery();
        let now_ms = self.monotonic_us(machine) / 1_000;
        if self.conditions().has_quick_monitors
            && let Some(executor) = &mut self.machines[machine].executor
        {
            executor.core.hasten_monitors(now_ms, |it| primitive_of(&it.resource) == primitive);
            self.executor_takes(machine, Input::Tick);
        }
    }

    fn set_room(&mut self, machine: MachineId, room: Option<u64>) {
        self.machines[machine].log_disk.set_room(room);
        self.machines[machine].journal_disk.set_room(room);
    }

    fn ask_for_standby(&mut self, machine: MachineId, value: &str) {
        self.needs_recovery();
        self.insist_on(Command::SetAttribute {
            node: self.machines[machine].name.clone(),
            name: "standby".to_owned(),
            value: Some(value.to_owned()),
            lifetime: Lifetime::Permanent,
        });
    }

    /// Without the improvement, a maintenance in which nothing happens leaves no trace. So that side has none.
    fn ask_for_maintenance(&mut self, value: &str) {
        let has_switch = !self.conditions().side.lacks(Subject::HandBack);
        let Some(mut cib) = cluster(self).filter(|_| has_switch).map(|it| it.cib().clone()) else {
            return;
        };
        edit::option::set(&mut cib, "maintenance-mode", value);
        self.insist_on(Command::ReplaceConfig { expected: None, cib: cib.to_xml().into_bytes() });
    }

    /// Does what `resource move` does, or else `resource ban`.
    fn move_away(&mut self, resource: &str) {
        let relocation = Relocation::new(resource, None);
        let operation = if self.conditions().side.lacks(Subject::Moves) {
            operation::Operation::Ban(relocation)
        } else {
            operation::Operation::Move { relocation, force: false }
        };
        let Some((leader, cluster)) = self.leader().zip(cluster(self)) else { return };
        if let Ok(steps) = operation.steps(cluster.cib(), self.time_at(leader)) {
            self.take(&steps.last);
        }
    }

    /// Changes the leader's configuration.
    fn take(&mut self, step: &Step) {
        let Some((leader, cluster)) = self.leader().zip(cluster(self)) else { return };
        let mut cib = cluster.cib().clone();
        step.apply(&mut cib, self.time_at(leader)).expect("the resource is configured");
        self.needs_recovery();
        self.insist_on(Command::ReplaceConfig { expected: None, cib: cib.to_xml().into_bytes() });
    }

    /// Repeats a command until it is in the log.
    pub(super) fn insist_on(&mut self, command: Command) {
        let change = self.want(command, true);
        self.ask(change);
    }
}
