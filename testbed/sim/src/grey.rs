//! Machines that are half broken, and what their controllers measure and tell each other.
//!
//! These faults have their own random numbers, and reports take none.

use lockstep_consensus::group::Input as GroupInput;
use lockstep_consensus::message::{Body, Message, Plain};
use lockstep_consensus::random::Random;
use lockstep_model::cluster::nodes::unsteady::{UNWRITABLE, disk_mark};
use lockstep_model::controller::Input;
use lockstep_model::controller::health::{Disk, Health, Measured, STALL_MS};
use serde::{Deserialize, Serialize};

use super::Simulation;
use super::bugs::Bug;
use super::mode::{Faults, Setup};
use super::network::Cut;
use super::scenario::{Profile, Scenario};
use super::script::{Choices, Source};
use super::world::{Event, MachineId, Part, Process, World, note};

/// Runs of the mixed mode with such faults during their trouble, per thousand.
const SHARE: u64 = 300;
/// Runs in which a bad disk also has the executor's journal, and ports are closed instead of paths, per thousand.
const HARSH: u64 = 400;
/// The mean time between two of them, and the longest time that one lasts, in microseconds.
const EVERY_US: u64 = 15_000_000;
const LONGEST_US: u64 = 25_000_000;

/// The bytes of entries that fit into a small packet.
const SMALL: usize = 1_200;
/// Time until lost large packets are noticed, in microseconds.
const NARROW_AFTER_US: u64 = 8_000_000;
/// Time between two attempts of an executor to write to its folder, in microseconds.
const TRY_FOLDER_US: u64 = 5_000_000;
/// Time that a report takes, in microseconds.
const REPORT_US: u64 = 700;

/// A state that is neither working nor dead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Grey {
    /// The disks of this many controllers, from this one on, complete no write.
    Frozen {
        first: MachineId,
        count: usize,
    },
    ReadOnly(MachineId),
    BrokenPath(MachineId, MachineId),
    /// No other machine can connect to this one's controller. Its own connections work.
    ClosedPort(MachineId),
    /// Only small messages between controllers reach this machine, or leave it.
    SmallPackets(MachineId),
    /// This machine is out of reach for most of a second, again and again.
    Lossy(MachineId),
    /// This machine's executor ends as soon as it starts.
    NoExecutor(MachineId),
    /// This machine's executor joins, carries out no order, ends, and is started again.
    EndingExecutor(MachineId),
}

impl Grey {
    /// Whether it is a fault of this machine, or of a path to it.
    pub(super) fn concerns(self, machine: MachineId) -> bool {
        match self {
            Self::Frozen { first, count } => (first..first + count).contains(&machine),
            Self::BrokenPath(a, b) => a == machine || b == machine,
            Self::ReadOnly(at)
            | Self::ClosedPort(at)
            | Self::SmallPackets(at)
            | Self::Lossy(at)
            | Self::NoExecutor(at)
            | Self::EndingExecutor(at) => at == machine,
        }
    }

    /// Whether it only concerns the first `machines`.
    pub(super) fn is_among(self, machines: usize) -> bool {
        match self {
            Self::Frozen { first, count } => first + count <= machines,
            Self::BrokenPath(a, b) => a.max(b) < machines,
            Self::ReadOnly(at)
            | Self::ClosedPort(at)
            | Self::SmallPackets(at)
            | Self::Lossy(at)
            | Self::NoExecutor(at)
            | Self::EndingExecutor(at) => at < machines,
        }
    }
}

#[derive(Clone, Debug)]
pub(super) enum GreyEvent {
    End(Grey),
    /// A lossy machine drops out, or returns.
    Drop(MachineId),
    Return(MachineId),
    EndExecutor(Process),
}

pub(super) struct Greys {
    random: Random,
    /// The time within which the first one strikes, if any does.
    first_within_us: Option<u64>,
    /// The present states, each with its beginning.
    active: Vec<(Grey, u64)>,
    /// Whether there has been any. Until then, there is nothing to measure.
    is_used: bool,
    is_harsh: bool,
    /// When the executors last tried their folders.
    tried_us: u64,
}

impl Greys {
    pub(super) fn of(
        simulation: &Simulation,
        setup: Setup,
        scenario: &Scenario,
        choices: &mut Choices,
    ) -> Self {
        let mut random = Random::new(simulation.seed ^ 0x067e_7f00);
        let may_strike = simulation.mode.is_mixed()
            && scenario.profile == Profile::Mixed
            && setup.faults != Faults::Harmless;
        Self {
            first_within_us: (may_strike && random.per_mille(SHARE)).then_some(2 * EVERY_US),
            random,
            active: Vec::new(),
            is_used: false,
            tried_us: 0,
            is_harsh: choices
                .feature("harsh", Random::new(simulation.seed ^ 0x04a2_5400).per_mille(HARSH)),
        }
    }

    fn since(&self, is_meant: impl Fn(Grey) -> bool) -> Option<u64> {
        self.active.iter().find(|(grey, _)| is_meant(*grey)).map(|(_, since_us)| *since_us)
    }

    pub(super) fn has(&self, grey: Grey) -> bool {
        self.since(|other| other == grey).is_some()
    }

    pub(super) fn are_over(&self) -> bool {
        self.active.is_empty()
    }

    pub(super) fn frozen_since(&self, machine: MachineId) -> Option<u64> {
        self.since(|grey| matches!(grey, Grey::Frozen { first, count } if (first..first + count).contains(&machine)))
    }

    pub(super) fn has_frozen_journal(&self, machine: MachineId) -> bool {
        self.is_harsh && self.frozen_since(machine).is_some()
    }

    pub(super) fn has_read_only_journal(&self, machine: MachineId) -> bool {
        self.is_harsh && self.has(Grey::ReadOnly(machine))
    }

    fn narrow_since(&self, ends: [MachineId; 2]) -> Option<u64> {
        self.since(|grey| matches!(grey, Grey::SmallPackets(machine) if ends.contains(&machine)))
    }

    /// Whether a message between two groups is too large for its path.
    pub(super) fn drops(&self, message: &Message) -> bool {
        let is_large = || match &message.body {
            Body::Plain(Plain::Append { entries, .. }) => {
                entries.iter().map(|entry| entry.payload.len()).sum::<usize>() > SMALL
            }
            _ => message.is_snapshot(),
        };
        self.narrow_since([message.from, message.to].map(|id| id as MachineId - 1)).is_some()
            && is_large()
    }
}

/// A world in which a machine becomes half broken in the first half of the trouble, and others may follow.
pub(super) fn world(simulation: &Simulation, setup: Setup, choices: Choices) -> World {
    let simulation = Simulation { profile: Some(Profile::Mixed), ..simulation.clone() };
    let mut world = World::new(&simulation, setup, choices);
    world.greys.first_within_us = Some(world.scenario.trouble_us / 2);
    world
}

impl World {
    /// Chooses a state for the machines of these controllers.
    pub(super) fn some_grey(&mut self, controllers: usize) -> Grey {
        let Greys { random, is_harsh, .. } = &mut self.greys;
        let mut below = |limit: usize| random.below(limit as u64) as usize;
        let machine = below(controllers);
        match below(7) {
            0 => {
                let count = 1 + below(controllers);
                Grey::Frozen { first: machine.min(controllers - count), count }
            }
            1 => Grey::ReadOnly(machine),
            2 if *is_harsh => Grey::ClosedPort(machine),
            2 => Grey::BrokenPath(machine, (machine + 1 + below(controllers - 1)) % controllers),
            3 => Grey::SmallPackets(machine),
            4 => Grey::Lossy(machine),
            _ if self.is_witness(machine) => Grey::ReadOnly(machine),
            5 => Grey::NoExecutor(machine),
            _ => Grey::EndingExecutor(machine),
        }
    }

    pub(super) fn plan_grey_fault(&mut self) {
        // Without fencing, a machine that seems lost has to be off.
        if let Some(limit_us) = self.greys.first_within_us
            && self.configuration.is_fenced()
        {
            self.strike_grey_within(limit_us);
        }
    }

    fn strike_grey_within(&mut self, limit_us: u64) {
        let wait = self.greys.random.below(limit_us);
        self.after(wait, Event::Turn(Source::HalfBroken));
    }

    pub(super) fn strike_grey(&mut self) {
        if !self.is_trouble() {
            return;
        }
        let drawn = self.some_grey(self.scenario.controllers);
        let grey =
            self.choices.detail_if("what", drawn, |it| it.is_among(self.scenario.controllers));
        self.summary.faults += 1;
        self.begin_grey(grey);
        let wait = self.choices.detail("for_us", self.greys.random.below(LONGEST_US));
        self.after(wait, Event::Grey(GreyEvent::End(grey)));
        self.strike_grey_within(2 * EVERY_US);
    }

    pub(super) fn grey_happens(&mut self, event: GreyEvent) {
        match event {
            GreyEvent::End(grey) if self.is_trouble() => self.end_grey(grey),
            GreyEvent::Drop(machine) if self.greys.has(Grey::Lossy(machine)) => {
                self.network.cut(&self.ways_of(machine));
                let wait = 650_000 + self.greys.random.below(200_000);
                self.after(wait, Event::Grey(GreyEvent::Return(machine)));
            }
            GreyEvent::Return(machine) => {
                self.network.mend(&self.ways_of(machine));
                let wait = 800_000 + self.greys.random.below(2_000_000);
                self.after(wait, Event::Grey(GreyEvent::Drop(machine)));
            }
            // Also after the fault: this process has missed orders.
            GreyEvent::EndExecutor(process) if self.lives(process) => {
                self.cut_executor_short(process.machine);
            }
            _ => {}
        }
    }

    pub(super) fn begin_grey(&mut self, grey: Grey) {
        if self.greys.has(grey) {
            return;
        }
        note!(self, "FAULT: {grey:?}");
        self.greys.active.push((grey, self.now));
        self.greys.is_used = true;
        self.summary.grey_faults += 1;
        match grey {
            Grey::BrokenPath(a, b) => self.network.cut(&path(a, b)),
            Grey::ClosedPort(machine) => self.network.close_port(machine, self.now),
            Grey::Lossy(machine) => self.after(1, Event::Grey(GreyEvent::Drop(machine))),
            Grey::NoExecutor(machine) => self.end_process(machine, Part::Executor, true),
            Grey::EndingExecutor(machine) => self.cut_executor_short(machine),
            Grey::Frozen { .. } | Grey::ReadOnly(_) | Grey::SmallPackets(_) => {}
        }
    }

    /// Ends an executor, and starts the next one before its node counts as lost.
    fn cut_executor_short(&mut self, machine: MachineId) {
        self.end_process(machine, Part::Executor, true);
        let wait = 200_000 + self.greys.random.below(500_000);
        self.after(wait, Event::StartExecutor(machine));
    }

    /// Sets the end of an executor that has just started, if its machine has that fault.
    pub(super) fn doom_executor(&mut self, process: Process) {
        if self.greys.has(Grey::EndingExecutor(process.machine)) {
            let wait = 100_000 + self.greys.random.below(3_000_000);
            self.after(wait, Event::Grey(GreyEvent::EndExecutor(process)));
        }
    }

    pub(super) fn end_grey(&mut self, grey: Grey) {
        if !self.greys.has(grey) {
            return;
        }
        note!(self, "{grey:?} ends");
        self.greys.active.retain(|(other, _)| *other != grey);
        match grey {
            Grey::BrokenPath(a, b) => self.network.mend(&path(a, b)),
            Grey::ClosedPort(machine) => self.network.open_port(machine),
            Grey::NoExecutor(machine) => self.after(1_000, Event::StartExecutor(machine)),
            _ => {}
        }
    }

    pub(super) fn end_all_greys(&mut self) {
        for (grey, _) in self.greys.active.clone() {
            self.end_grey(grey);
            // Its end is part of the fault, and must not come after all faults are over.
            if let Grey::EndingExecutor(machine) = grey {
                self.end_process(machine, Part::Executor, true);
            }
        }
    }

    fn ways_of(&self, machine: MachineId) -> Cut {
        let others = (0..self.machines.len()).filter(|other| *other != machine);
        Cut {
            ways: others.flat_map(|other| path(machine, other).ways).collect(),
            only_controllers: false,
        }
    }

    /// What the tasks beside a controller's core have found out and not yet told it.
    pub(super) fn measure(&mut self, machine: MachineId) -> Vec<Input> {
        let (greys, now) = (&self.greys, self.now);
        let Some(controller) = self.machines[machine].controller.as_ref() else {
            return Vec::new();
        };
        let has_lost_log = controller.group.has_lost_log();
        if !(greys.is_used || controller.disk_full || has_lost_log)
            && controller.measured.is_empty()
        {
            return Vec::new();
        }
        let has_lasted =
            |since_us: Option<u64>, for_us| since_us.is_some_and(|it| now - it >= for_us);
        let is_read_only = has_lasted(greys.since(|it| it == Grey::ReadOnly(machine)), 1_000_000);
        let disk = match () {
            () if has_lasted(greys.frozen_since(machine), (STALL_MS + 1_000) * 1_000) => {
                Disk::Pauses
            }
            () if has_lost_log && !controller.disk_full => {
                Disk::Damaged("a checksum is wrong".into())
            }
            () if is_read_only => Disk::Fails("Read-only file system".into()),
            () if controller.disk_full => Disk::Full,
            () => Disk::Works,
        };
        let is_broken = has_lasted(greys.since(|it| it == Grey::NoExecutor(machine)), 1_000_000);
        let executor = Measured::Executor(is_broken.then(|| "its journal is damaged".to_owned()));
        let paths = (0..self.scenario.controllers).filter(|other| *other != machine).map(|other| {
            let is_narrow = has_lasted(greys.narrow_since([machine, other]), NARROW_AFTER_US);
            Measured::Path { node: self.machines[other].name.clone(), is_narrow }
        });
        let all: Vec<Measured> =
            [Measured::Disk(disk), executor].into_iter().chain(paths).collect();
        let news = all.iter().filter(|it| !controller.measured.contains(it)).cloned();
        let news = news.map(Input::Measured).collect();
        self.controller(machine)
            .into_iter()
            .for_each(|controller| controller.measured.clone_from(&all));
        news
    }

    /// The online nodes about whose journals the leader's state is wrong.
    pub(super) fn unreported_journals(&self) -> Vec<MachineId> {
        let leader = self.leader().and_then(|leader| self.machines[leader].controller.as_ref());
        let Some(cluster) = leader.map(|leader| leader.core.cluster()) else { return Vec::new() };
        let is_unreported = |at: &MachineId| {
            let machine = &self.machines[*at];
            machine.executor.is_some()
                && cluster.nodes().get(&machine.name).is_some_and(|record| record.online)
                && disk_mark(cluster.cib(), &machine.name).is_some()
                    != self.greys.has_read_only_journal(*at)
        };
        (0..self.scenario.controllers).filter(is_unreported).collect()
    }

    /// Lets executors say whether they can write to their folders, if that is due.
    pub(super) fn report_journals(&mut self) {
        if self.now < self.greys.tried_us + TRY_FOLDER_US {
            return;
        }
        self.greys.tried_us = self.now;
        for machine in self.unreported_journals() {
            let value = self.greys.has_read_only_journal(machine).then_some("true");
            self.agent_says(machine, UNWRITABLE.to_owned(), value);
        }
    }

    /// Sends a report on all connections to other controllers.
    pub(super) fn tell_health(&mut self, machine: MachineId, report: &Health) {
        if self.bug == Some(Bug::NoReports) {
            return;
        }
        let lines =
            self.machines[machine].controller.iter().flat_map(|it| it.lines.keys().copied());
        let arrives = |to: &MachineId| self.network.can_call(machine, *to, true);
        for to in Vec::from_iter(lines.filter(arrives)) {
            let event = Event::Health(self.process(to, Part::Controller), Box::new(report.clone()));
            self.after(REPORT_US, event);
        }
    }

    /// A report arrives, and may get one as its answer.
    pub(super) fn hear_health(&mut self, machine: MachineId, report: Box<Health>) {
        let (controller, now) = (self.machines[machine].controller.as_ref(), self.moment(machine));
        let answers = controller.map(|it| it.core.health_in_return(now, &report));
        let has_called = |from: &MachineId| {
            let caller = self.machines[*from].controller.as_ref();
            caller.is_some_and(|it| it.lines.contains_key(&machine))
                && self.network.can_call(*from, machine, true)
                && !self.stands_still(machine, Part::Controller)
        };
        if let Some(from) = self.machine_of(report.node()).filter(has_called) {
            for answer in answers.into_iter().flatten().map(Box::new) {
                self.after(REPORT_US, Event::Health(self.process(from, Part::Controller), answer));
            }
        }
        self.core_hears(machine, Input::Health(report));
    }

    pub(super) fn hand_over(&mut self, machine: MachineId, to: &str, why: &str) {
        note!(self, "controller {} hands over to {to}: {why}", machine + 1);
        if let Some(to) = self.machine_of(to) {
            let input = GroupInput::TransferLeader { id: self.number(), to: to as u64 + 1 };
            self.after(50, Event::GroupInput(self.process(machine, Part::Controller), input));
        }
    }
}

fn path(a: MachineId, b: MachineId) -> Cut {
    Cut { ways: [(a, b), (b, a)].into(), only_controllers: false }
}
