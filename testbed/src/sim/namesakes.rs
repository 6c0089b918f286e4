//! Machines that take the name of a node which is cut off and keeps running.
//!
//! The newcomer is a new installation of a worker, or a copy of any node's disk. It gets the node's address. The fence
//! device of that name still switches the first machine.

use super::disk::Disk;
use super::world::{Event, MachineId, World, note};

impl World {
    pub(super) fn replace_machine(&mut self, machine: MachineId) {
        let state = &self.machines[machine];
        let is_worker = machine >= self.scenario.controllers;
        let is_possible = (is_worker
            || self.has_fence_devices() && self.has_named_machine(machine))
            && state.executor.is_some()
            && state.on_predecessor.is_empty()
            && self.configuration.is_fenced()
            && self.has_life_cycle();
        if !is_possible {
            return;
        }
        self.power_off(machine);
        let is_copy = self.random.per_mille(500) || !is_worker;
        note!(self, "another machine is called n{}; it is a copy: {is_copy}", machine + 1);
        let state = &mut self.machines[machine];
        state.on_predecessor = std::mem::take(&mut state.died_with);
        state.hardware += 1;
        if !is_copy {
            (state.journal_disk, state.tenancy) = (Disk::for_journal(self.bug), None);
        }
        self.after_about(1_000_000, Event::PowerOn(machine));
    }

    /// Whether the log knows the identity of a node's machine. The older program does not tell it.
    pub(super) fn has_named_machine(&self, machine: MachineId) -> bool {
        let leader = self.leader().and_then(|leader| self.machines[leader].controller.as_ref());
        let life = leader.and_then(|it| it.core.cluster().life(&self.machines[machine].name));
        life.is_some_and(|life| life.tenant.tenure.is_some())
    }
}
