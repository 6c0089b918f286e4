//! Guests: machines that are on while the service of their virtual machine or container runs.

use std::collections::BTreeMap;

use lockstep_engine::config::Roster;

use crate::check::primitive_of;
use crate::world::{Event, MachineId, World, note};

/// The resource in which each guest runs.
pub(super) fn launchers(roster: &Roster) -> BTreeMap<String, String> {
    let guests = roster.resources.iter().filter_map(|connection| {
        let launcher = &roster.resources[connection.launcher?];
        Some((roster.nodes[connection.connection_to?].name.clone(), launcher.config_id.clone()))
    });
    guests.collect()
}

impl World {
    fn launcher_of(&self, machine: MachineId) -> Option<&String> {
        self.configuration.case.as_ref()?.launchers.get(&self.machines[machine].name)
    }

    pub(crate) fn is_guest(&self, machine: MachineId) -> bool {
        self.launcher_of(machine).is_some()
    }

    /// The machine on which a guest runs.
    pub(crate) fn host_of(&self, guest: MachineId) -> Option<MachineId> {
        let launcher = self.launcher_of(guest)?;
        let runs_here = |at: &MachineId| {
            self.machines[*at].services.keys().any(|service| primitive_of(service) == launcher)
        };
        // One that has lost its storage may linger on a fenced host.
        (0..self.machines.len()).filter(runs_here).max_by_key(|at| self.machines[*at].has_storage)
    }

    /// Whether a machine is a guest whose virtual machine or container is not running.
    pub(crate) fn is_stopped_guest(&self, machine: MachineId) -> bool {
        self.is_guest(machine)
            && self.host_of(machine).is_none_or(|host| !self.machines[host].has_storage)
    }

    /// Switches each guest off whose service has ended, or has lost its storage.
    pub(crate) fn end_guests(&mut self) {
        for guest in self.scenario.controllers..self.machines.len() {
            if !self.is_stopped_guest(guest) {
                continue;
            }
            if self.machines[guest].on {
                note!(self, "guest {} (n{}) ends", self.machines[guest].name, guest + 1);
                self.power_off(guest);
            }
            // The rules for its own service see to the fencing of its host.
            self.machines[guest].died_with.clear();
        }
    }

    /// The guest that runs in a service.
    pub(crate) fn guest_in(&self, service: &str) -> Option<MachineId> {
        let id = primitive_of(service);
        (0..self.machines.len()).find(|at| self.launcher_of(*at).is_some_and(|it| it == id))
    }

    pub(crate) fn boot_guest(&mut self, service: &str) {
        if let Some(guest) = self.guest_in(service).filter(|at| !self.machines[*at].on) {
            self.machines[guest].died_with.clear();
            self.after(1_000, Event::PowerOn(guest));
        }
    }
}
