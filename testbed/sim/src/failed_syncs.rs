//! Lets syncs fail as they do under Linux: once, after which the system counts the lost bytes as written.
//!
//! They stay readable until the machine loses its power. A process that restarts must therefore write again what it
//! reads, before it relies on it.

use lockstep_consensus::random::Random;

use super::script::{Choices, Source};
use super::world::{Event, MachineId, World, note};

/// Runs with such disks, per thousand.
const FAILING: u64 = 150;
/// Mean time between two failures, in microseconds.
const EVERY_US: u64 = 3_000_000;
/// Longest time from a failure to the power cut that may follow, in microseconds. The process is back by then, or about to be.
const POWER_CUT_US: u64 = 4_000_000;

/// The state of failing disks. It has its own random numbers: runs without it are not affected.
#[derive(Debug)]
pub(super) struct FailedSyncs {
    random: Random,
}

impl FailedSyncs {
    /// Whether there are any in a run, as its seed says.
    pub(super) fn of(seed: u64, choices: &mut Choices) -> Option<Self> {
        let mut random = Random::new(seed ^ 0x00f5_9c1d);
        choices.feature("failed_syncs", random.per_mille(FAILING)).then_some(Self { random })
    }
}

impl World {
    pub(super) fn plan_failed_sync(&mut self) {
        if let Some(failed) = &mut self.failed_syncs {
            let wait = 1 + failed.random.below(2 * EVERY_US);
            self.after(wait, Event::Turn(Source::FailedSync));
        }
    }

    /// Lets the next sync of a machine fail. Its power may be cut soon after that, which shows what is on the disk.
    pub(super) fn fail_sync(&mut self) {
        if !self.is_trouble() {
            return;
        }
        let (may_lose_machines, machines) = (self.may_lose_machines(), self.machines.len());
        let (controllers, is_fenced) = (self.scenario.controllers, self.configuration.is_fenced());
        let Some(failed) = &mut self.failed_syncs else {
            return;
        };
        // An executor that ends may stay away until its node is lost.
        let is_log = !may_lose_machines
            || !is_fenced
            || self.choices.detail("log", failed.random.per_mille(500));
        let among = if is_log { controllers } else { machines };
        let machine = failed.random.below(among as u64) as MachineId;
        let machine = self.choices.machine("machine", machine, among);
        let power_cut = (may_lose_machines
            && self.choices.detail("power_cut", failed.random.per_mille(500)))
        .then(|| self.choices.detail("power_cut_us", failed.random.below(POWER_CUT_US)));
        let (disk, name) = if is_log {
            (&self.machines[machine].log_disk, "a controller's disk fails to sync")
        } else {
            (&self.machines[machine].journal_disk, "an executor's disk fails to sync")
        };
        disk.fail_next_sync();
        note!(self, "FAULT: {name}, on n{}", machine + 1);
        self.summary.faults += 1;
        self.note_trouble(name);
        if let Some(wait) = power_cut {
            self.after(wait, Event::CutPower(machine));
        }
        self.plan_failed_sync();
    }

    pub(super) fn cut_power(&mut self, machine: MachineId) {
        if self.is_trouble() {
            self.lose_power(machine, false);
        }
    }
}
