//! Takes a snapshot of a worker with its memory during the faults, and puts it back once the cluster has settled.
//!
//! The services of that moment then run again, and no cluster can prevent that. It has to notice them, and those that
//! are gone, and to settle once more.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_consensus::random::Random;
use lockstep_daemon::host::executor::tenancy::{Host, Tenancy};

use super::Simulation;
use super::disk::Disk;
use super::executor::Suspended;
use super::scenario::{Profile, Scenario};
use super::script::Choices;
use super::world::{MachineId, Phase, ServiceRole, World, note};

/// Runs of the mixed mode with such a snapshot, per thousand.
const SHARE: u64 = 300;
/// Time for which the cluster does not count as settled afterwards, in microseconds.
const LEAST_US: u64 = 10_000_000;

/// The course of a snapshot. It has dice of its own, so that a seed's faults do not depend on it.
pub(super) enum Memory {
    Due { at_us: u64, random: Random },
    Taken(Box<Snapshot>),
    PutBack { at_us: u64 },
}

pub(super) struct Snapshot {
    machine: MachineId,
    host: Host,
    executor: Suspended,
    journal_disk: Disk,
    tenancy: Option<Tenancy>,
    services: BTreeMap<String, ServiceRole>,
    devices: BTreeSet<String>,
}

impl Memory {
    pub(super) fn of(
        simulation: &Simulation,
        scenario: &Scenario,
        choices: &mut Choices,
    ) -> Option<Self> {
        let mut random = Random::new(simulation.seed ^ 0x3e30_41e5);
        let is_drawn =
            simulation.mode.is_mixed() && simulation.bug.is_none() && random.per_mille(SHARE);
        let is_possible =
            scenario.profile == Profile::Mixed && scenario.machines() > scenario.controllers;
        let at_us = random.below(scenario.trouble_us.max(1));
        (is_possible && choices.feature("old_memory", is_drawn))
            .then_some(Self::Due { at_us, random })
    }
}

impl World {
    /// Tries it with one worker, if the snapshot is due.
    pub(super) fn take_memory(&mut self) {
        let Some(Memory::Due { at_us, random }) = &mut self.memory else { return };
        if self.now < *at_us {
            return;
        }
        let workers = self.machines.len() - self.scenario.controllers;
        let machine = self.scenario.controllers + random.below(workers as u64) as usize;
        let has_agents = self.runs.values().any(|run| run.machine == machine);
        let state = &self.machines[machine];
        let executor = state.executor.as_ref().and_then(|it| it.suspended());
        let Some(executor) = executor.filter(|_| !has_agents && !self.is_guest(machine)) else {
            return;
        };
        self.memory = Some(Memory::Taken(Box::new(Snapshot {
            machine,
            host: state.host(),
            executor,
            journal_disk: state.journal_disk.copy(),
            tenancy: state.tenancy.clone(),
            services: state.services.clone(),
            devices: state.devices.clone(),
        })));
        note!(self, "n{} gets a snapshot with its memory", machine + 1);
    }

    /// Puts the snapshot back into a settled cluster. Returns whether the run has to go on for that.
    pub(super) fn follow_memory(&mut self) -> bool {
        match self.memory.take() {
            Some(Memory::Taken(snapshot)) if self.is_same_member(&snapshot) => {
                self.put_memory_back(*snapshot);
                self.memory = Some(Memory::PutBack { at_us: self.now });
            }
            Some(Memory::PutBack { at_us }) if self.now < at_us + LEAST_US => {
                self.memory = Some(Memory::PutBack { at_us });
            }
            _ => {}
        }
        self.memory.is_some()
    }

    /// Whether the machine of a snapshot still stands for its node.
    fn is_same_member(&self, snapshot: &Snapshot) -> bool {
        let state = &self.machines[snapshot.machine];
        state.hardware == snapshot.host.machine
            && state.executor.is_some()
            && self.machine_of(&state.name) == Some(snapshot.machine)
            && !self.configuration.removed.contains(&state.name)
    }

    fn put_memory_back(&mut self, snapshot: Snapshot) {
        let Snapshot { machine, host, executor, journal_disk, tenancy, services, devices } =
            snapshot;
        note!(self, "n{} is put back, and runs {:?}", machine + 1, services.keys());
        self.summary.restored_memories += 1;
        self.power_off(machine);
        let state = &mut self.machines[machine];
        state.died_with.clear();
        (state.on, state.boot) = (true, host.boot);
        (state.journal_disk, state.tenancy) = (journal_disk, tenancy);
        state.devices = devices;
        for (mut service, role) in services {
            self.aliases.resolve(&mut service);
            state.services.insert(service, role);
        }
        self.resume_executor(machine, executor);
        self.phase = Phase::Healed { until: self.now + self.scenario.settle_us };
        self.restart_progress();
    }
}
