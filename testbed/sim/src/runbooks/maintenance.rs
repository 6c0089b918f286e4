//! Stops machines during maintenance, so that their services keep running without them.

use lockstep_model::cluster::command::{Cleanup, Command};

use super::super::check::primitive_of;
use super::super::world::{MachineId, World};
use super::RunbookEvent;

/// Time for a change of the configuration to take effect, in microseconds.
const CHANGE_US: u64 = 2_000_000;
/// Time for a machine to stop, in microseconds.
const STOP_US: u64 = 4_000_000;
/// Time for which the machine stays stopped after the maintenance, in microseconds. It outlasts a watchdog's wait.
const MISSING_US: u64 = 40_000_000;

impl World {
    pub(super) fn stop_cluster_in_maintenance(&mut self) {
        if self.set_maintenance(true) {
            self.after_step(CHANGE_US, RunbookEvent::StopAllInMaintenance);
        }
    }

    /// Stops the machines in turn. The last one has no quorum, and is missing when the maintenance ends.
    pub(super) fn stop_all_in_maintenance(&mut self) {
        let count = self.scenario.controllers;
        let last = self.operator_picks("last", count);
        let stopped_us = count as u64 * STOP_US / 2 + 2 * STOP_US;
        for turn in 1..=count {
            let machine = (last + turn) % count;
            let late_us = if machine == last { MISSING_US } else { 0 };
            self.after_step(turn as u64 * STOP_US / 2 + late_us / 8, RunbookEvent::Stop(machine));
            self.after_step(stopped_us + late_us, RunbookEvent::Start(machine));
        }
        let end_us = stopped_us + self.operator_draws("end_us", MISSING_US / 2);
        self.after_step(end_us, RunbookEvent::EndMaintenance);
    }

    /// Stops one machine. Before the maintenance ends, the operator does something that erases histories.
    pub(super) fn stop_node_in_maintenance(&mut self) {
        if !self.set_maintenance(true) {
            return;
        }
        let machine = self.operator_picks("machine", self.scenario.controllers);
        self.after_step(CHANGE_US, RunbookEvent::Stop(machine));
        self.after_step(CHANGE_US + STOP_US, RunbookEvent::Tidy(machine));
        self.after_step(2 * CHANGE_US + STOP_US, RunbookEvent::EndMaintenance);
        self.after_step(MISSING_US / 2, RunbookEvent::Start(machine));
    }

    /// The other nodes stay managed meanwhile. The maintenance may end before the node is back.
    pub(super) fn restart_node_in_maintenance(&mut self) {
        if !self.may_leave_services_behind() {
            return;
        }
        let machine = self.operator_picks("machine", self.scenario.controllers);
        self.set_node_maintenance(Some(machine));
        let start_us = CHANGE_US + 1 + self.operator_draws("start_us", STOP_US);
        let end_us = start_us + self.operator_draws("end_us", 2 * STOP_US);
        self.after_step(CHANGE_US, RunbookEvent::Stop(machine));
        self.after_step(start_us, RunbookEvent::Start(machine));
        self.after_step(end_us, RunbookEvent::EndNodeMaintenance);
    }

    pub(super) fn set_node_maintenance(&mut self, machine: Option<MachineId>) {
        self.configuration.node_in_maintenance = machine.map(|at| self.machines[at].name.clone());
        self.replace_configuration();
    }

    pub(super) fn tidy(&mut self, machine: MachineId) {
        match self.operator_number(3) {
            0 => {
                let what = Cleanup { everything: true, ..Cleanup::default() };
                self.submit_soon(Command::Cleanup { what });
            }
            1 => {
                let mut unlisted = self.configuration.clone();
                unlisted.removed.insert(self.machines[machine].name.clone());
                let cib = unlisted.to_xml().into_bytes();
                self.submit_soon(Command::ReplaceConfig { expected: None, cib });
            }
            _ => self.remove_machine(machine),
        }
    }

    /// A refresh has let a service leave the cluster. Its operator stops it by hand.
    pub(crate) fn end_released_service(&mut self, node: &str, resource: &str, index: u64) {
        // Each controller has this event, and repeats it when it reads the log again.
        if let Some(machine) = self.machine_of(node)
            && self.releases.insert((index, machine))
        {
            let services = &mut self.machines[machine].services;
            services.retain(|name, _| primitive_of(name) != primitive_of(resource));
        }
    }

    /// Returns whether the operator has asked for it.
    pub(crate) fn set_maintenance(&mut self, is_on: bool) -> bool {
        let is_possible = !is_on || self.may_leave_services_behind();
        if is_possible {
            self.configuration.maintenance = is_on;
            self.replace_configuration();
        }
        is_possible
    }
}
