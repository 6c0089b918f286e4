//! Gives stopped machines new addresses.
//!
//! Controllers find each other all the same: they say where they listen. All other connections to a machine that has
//! moved wait until the log has its address. The leader puts it there, as `driver::membership::addresses` does.

use lockstep_consensus::types::{Members, NodeId};

use super::super::world::{MachineId, World, note};
use super::RunbookEvent;

impl World {
    pub(super) fn move_cluster(&mut self) {
        let stopped_us = self.stop_cluster(300_000);
        for machine in 0..self.scenario.controllers {
            self.after_step(stopped_us, RunbookEvent::NewAddress(machine));
        }
    }

    pub(super) fn move_some_node(&mut self) {
        let (machine, stopped_us) = self.stop_some_node();
        self.after_step(stopped_us, RunbookEvent::NewAddress(machine));
    }

    pub(super) fn give_new_address(&mut self, machine: MachineId) {
        if self.machines[machine].controller.is_none() {
            let address = format!("n{}:{}", machine + 1, self.number());
            note!(self, "n{} has the new address {address}", machine + 1);
            self.machines[machine].new_address = Some(address);
        }
    }

    /// As leader, corrects the address of one member that answers at a new one.
    pub(crate) fn record_new_address(&mut self, leader: MachineId) {
        let controller = self.machines[leader].controller.as_ref();
        let Some(controller) = controller.filter(|_| self.is_leader(leader)) else {
            return;
        };
        let step = (0..self.scenario.controllers).find_map(|other| {
            let address = self.machines[other].new_address.as_ref()?;
            let step = controller.group.members().relocation(other as NodeId + 1, address)?;
            self.answers(leader, other).then_some(step)
        });
        if let Some(step) = step {
            self.change_members(leader, step);
        }
    }

    /// Whether a running controller can tell others the address of this machine.
    pub(crate) fn has_known_address(&self, machine: MachineId) -> bool {
        let Some(address) = &self.machines[machine].new_address else {
            return true;
        };
        let has_it =
            |members: &Members| members.addresses.get(&(machine as NodeId + 1)) == Some(address);
        let mut running = self.machines.iter().filter_map(|other| other.controller.as_ref());
        running.any(|controller| has_it(&controller.group.members()))
    }
}
