//! A machine: its power, its processes, and what runs on it.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_daemon::host::executor::tenancy::{Host, Tenancy};

use super::super::bugs::Bug;
use super::super::controller::ControllerProcess;
use super::super::disk::Disk;
use super::super::executor::ExecutorProcess;
use super::super::members::Membership;
use super::super::runbooks::Unit;
use super::super::watchdog::Timer;
use super::clocks::MachineClock;
use super::{Event, MachineId, World, note};

/// The two processes of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Part {
    Controller,
    Executor,
}

/// A process of a machine in one of its lives: an event for an earlier life is void.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Process {
    pub(crate) machine: MachineId,
    pub(crate) part: Part,
    pub(crate) life: u64,
}

/// The role of a running service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ServiceRole {
    Started,
    Promoted,
}

/// A machine: what it remembers, and what runs on it.
pub(crate) struct Machine {
    pub(crate) name: String,
    pub(crate) on: bool,
    pub(crate) clock: MachineClock,
    pub(crate) log_disk: Disk,
    pub(crate) has_damaged_journal: bool,
    pub(crate) journal_disk: Disk,
    /// Factor by which writes take longer.
    pub(crate) disk_slowness: u64,
    pub(crate) controller: Option<ControllerProcess>,
    pub(crate) executor: Option<ExecutorProcess>,
    /// Number of starts so far, of the controller and of the executor.
    pub(crate) lives: [u64; 2],
    /// Time until which each of the two stands still.
    pub(crate) paused_until: [u64; 2],
    /// Time until which its agents and services stand still.
    pub(crate) frozen_until: u64,
    /// Services that really run here, by resource and the agent that started them.
    pub(crate) services: BTreeMap<String, ServiceRole>,
    /// Services that ran here when the power failed and that the cluster may still believe to run:
    /// no node may assume that they have stopped until the machine is fenced or back.
    pub(crate) died_with: BTreeMap<String, ServiceRole>,
    /// The incarnations of the executors that have started since then. The machine is back when one of them joins.
    pub(crate) executors_since_loss: Vec<u64>,
    /// Services on an earlier machine of this name, which is cut off and has not been switched off.
    pub(crate) on_predecessor: BTreeMap<String, ServiceRole>,
    /// Number of earlier machines of this name.
    pub(crate) hardware: u64,
    /// The machine on which the controller has last taken part, according to its data folder.
    pub(crate) last_hardware: u64,
    /// Whether its services reach their data. A fence device may have taken that away.
    pub(crate) has_storage: bool,
    /// The executor process that ran when the storage was taken, unless another machine has given it back.
    pub(crate) cut_off_process: Option<u64>,
    /// Whether the machine was started since an executor last was.
    pub(crate) booted: bool,
    /// Number of times that it was switched on.
    pub(crate) boots: u64,
    /// The id of its boot. A snapshot with memory brings an earlier one back.
    pub(crate) boot: u64,
    /// What its executor has stored besides the journal.
    pub(crate) tenancy: Option<Tenancy>,
    /// Fence devices that are known here.
    pub(crate) devices: BTreeSet<String>,
    /// Its relation to the group of controllers.
    pub(crate) membership: Membership,
    /// Time until which it cannot be switched on.
    pub(crate) unplugged_until: u64,
    pub(crate) watchdog: Timer,
    /// Whether it left the cluster in order. It comes back when its operator wants it.
    pub(crate) left: bool,
    pub(crate) unit: Unit,
    /// The latest process of a worker that was told to stop.
    pub(crate) stopping_worker: Option<Process>,
    /// The ids of the executor's processes since the machine was switched on.
    pub(crate) executors_since_boot: Vec<u64>,
    /// Its address, if that is not the one with which it joined.
    pub(crate) new_address: Option<String>,
    /// Whether an operator has replaced its `cib.xml`, and its controller has not dealt with that yet.
    pub(crate) has_restored_file: bool,
}

impl Machine {
    pub(crate) fn host(&self) -> Host {
        Host { machine: self.hardware, boot: self.boot }
    }

    pub(super) fn new(
        name: String,
        clock: MachineClock,
        watchdog: Timer,
        bug: Option<Bug>,
    ) -> Self {
        Self {
            name,
            on: false,
            clock,
            log_disk: Disk::for_log(bug),
            journal_disk: Disk::for_journal(bug),
            disk_slowness: 1,
            controller: None,
            executor: None,
            lives: [0, 0],
            paused_until: [0, 0],
            frozen_until: 0,
            services: BTreeMap::new(),
            died_with: BTreeMap::new(),
            executors_since_loss: Vec::new(),
            on_predecessor: BTreeMap::new(),
            hardware: 0,
            last_hardware: 0,
            has_storage: true,
            cut_off_process: None,
            booted: false,
            boots: 0,
            boot: 0,
            has_damaged_journal: false,
            tenancy: None,
            devices: BTreeSet::new(),
            membership: Membership::Spare,
            unplugged_until: 0,
            watchdog,
            left: false,
            unit: Unit::Running,
            stopping_worker: None,
            executors_since_boot: Vec::new(),
            new_address: None,
            has_restored_file: false,
        }
    }
}

impl World {
    /// Whether this very process still runs.
    pub(crate) fn lives(&self, process: Process) -> bool {
        let machine = &self.machines[process.machine];
        let runs = match process.part {
            Part::Controller => machine.controller.is_some(),
            Part::Executor => machine.executor.is_some(),
        };
        runs && machine.lives[process.part as usize] == process.life
    }

    /// The present process of a part of a machine.
    pub(crate) fn process(&self, machine: MachineId, part: Part) -> Process {
        let life = self.machines[machine].lives[part as usize];
        Process { machine, part, life }
    }

    /// The time until which a part of a machine stands still.
    pub(crate) fn still_until(&self, machine: MachineId, part: Part) -> u64 {
        let machine = &self.machines[machine];
        machine.paused_until[part as usize].max(machine.frozen_until)
    }

    pub(crate) fn stands_still(&self, machine: MachineId, part: Part) -> bool {
        self.still_until(machine, part) > self.now
    }

    pub(super) fn power_on(&mut self, machine: MachineId) {
        if self.machines[machine].on || self.is_stopped_guest(machine) {
            return;
        }
        let unplugged = self.machines[machine].unplugged_until;
        if unplugged > self.now {
            self.after(unplugged - self.now, Event::PowerOn(machine));
            return;
        }
        let state = &mut self.machines[machine];
        (state.on, state.booted) = (true, true);
        state.boots += 1;
        state.boot = state.boots;
        self.refuse_repetitions(machine);
        note!(self, "n{} is switched on", machine + 1);
        if machine < self.scenario.controllers {
            let boot = self.random.below(500_000);
            self.after(boot, Event::StartController(machine));
        }
        let boot = self.random.below(800_000);
        self.after(boot, Event::StartExecutor(machine));
    }

    /// The power of a machine goes: everything on it ends at once, and what was not synced is lost.
    /// Callers note whether the cluster learns of it (its fencing) or not.
    pub(crate) fn power_off(&mut self, machine: MachineId) {
        if !self.machines[machine].on {
            return;
        }
        let here = self.runs.iter().filter(|(_, run)| run.machine == machine);
        for number in here.map(|(number, _)| *number).collect::<Vec<_>>() {
            self.cut_short(number);
        }
        let mut random = self.random.fork();
        self.leave_half_open(machine);
        self.drop_processes(machine, false);
        self.forget_disks(machine);
        let state = &mut self.machines[machine];
        state.on = false;
        state.log_disk.lose_power(&mut random);
        state.journal_disk.lose_power(&mut random);
        state.log_disk.set_room(None);
        state.journal_disk.set_room(None);
        state.paused_until = [0, 0];
        state.frozen_until = 0;
        state.disk_slowness = 1;
        state.devices.clear();
        state.watchdog.stop();
        state.left = false;
        state.unit = Unit::Running;
        state.executors_since_boot.clear();
        let died = std::mem::take(&mut state.services);
        if !died.is_empty() {
            state.executors_since_loss.clear();
        }
        state.died_with.extend(died.into_iter().filter(|_| state.has_storage));
        self.end_guests();
    }

    /// Drops both processes of a machine. With `said`, their connections are closed; else the other
    /// sides hear nothing.
    fn drop_processes(&mut self, machine: MachineId, said: bool) {
        for part in [Part::Controller, Part::Executor] {
            self.end_process(machine, part, said);
        }
    }

    /// A process ends. With `said`, its connections say so.
    pub(crate) fn end_process(&mut self, machine: MachineId, part: Part, said: bool) {
        let process = self.process(machine, part);
        if !self.lives(process) {
            return;
        }
        match part {
            Part::Controller => {
                self.close_watchdog(machine);
                self.machines[machine].controller = None;
                if self.machines[machine].unit != Unit::Running {
                    self.machines[machine].unit = Unit::Stopped;
                }
                self.half_open.retain(|(writer, _), _| *writer != machine);
                self.machines[machine].log_disk.lose_process();
            }
            Part::Executor => {
                self.machines[machine].executor = None;
                self.machines[machine].journal_disk.lose_process();
            }
        }
        self.machines[machine].paused_until[part as usize] = 0;
        self.hang_up(process, said);
        if part == Part::Controller && said {
            self.peers_notice(machine);
        }
    }
}
