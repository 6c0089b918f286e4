//! Machines that take the name of a worker which is cut off and keeps running.
//!
//! The newcomer is a new installation, or a copy of the worker's disk. The fence device of that name still switches the
//! first machine.

use super::disk::Disk;
use super::world::{Event, MachineId, World, note};

impl World {
    pub(super) fn replace_worker(&mut self, machine: MachineId) {
        let state = &self.machines[machine];
        let is_possible = machine >= self.scenario.controllers
            && state.executor.is_some()
            && state.on_predecessor.is_empty()
            && self.configuration.is_fenced()
            && self.has_life_cycle();
        if !is_possible {
            return;
        }
        self.power_off(machine);
        let is_copy = self.random.per_mille(500);
        note!(self, "another machine is called n{}; it is a copy: {is_copy}", machine + 1);
        let state = &mut self.machines[machine];
        state.on_predecessor = std::mem::take(&mut state.died_with);
        state.hardware += 1;
        if !is_copy {
            (state.journal_disk, state.tenancy) = (Disk::for_journal(self.bug), None);
        }
        self.after_about(1_000_000, Event::PowerOn(machine));
    }
}
