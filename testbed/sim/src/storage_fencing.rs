//! Fence devices that only take a machine's storage away, like `fence_scsi`.
//!
//! The machine keeps running, and so do its services. They do no harm until the machine is unfenced.

use lockstep_consensus::random::Random;

use super::mode::{Faults, Fencing, Setup, Size};
use super::script::Choices;
use super::world::{MachineId, World, note};

/// Runs with such devices, per thousand of those that can have them.
const SHARE: u64 = 300;

/// Whether a seed has such devices.
pub(super) fn is_used(seed: u64, setup: Setup, choices: &mut Choices) -> bool {
    let Setup { size, fencing, faults, .. } = setup;
    size != Size::Huge
        && fencing == Fencing::Devices
        && faults != Faults::Harmless
        && choices.feature("storage_fencing", Random::new(seed ^ 0x5c51).per_mille(SHARE))
}

impl World {
    /// Fences a machine. Its copy has the same key for the storage.
    pub(super) fn take_storage(&mut self, machine: MachineId) {
        self.with_twin(machine).into_iter().for_each(|machine| self.cut_off_storage(machine));
        self.end_guests();
    }

    fn cut_off_storage(&mut self, machine: MachineId) {
        note!(self, "n{} loses its storage", machine + 1);
        let state = &mut self.machines[machine];
        state.has_storage = false;
        state.cut_off_process = state.executor.as_ref().map(|it| it.core.identity().incarnation);
        state.died_with.clear();
        state.executors_since_boot.clear();
    }

    /// Unfences a machine, and an earlier one of its name.
    pub(super) fn give_storage(&mut self, by: MachineId, machine: MachineId) {
        note!(self, "n{} gets its storage", machine + 1);
        self.machines[machine].cut_off_process.take_if(|_| by != machine);
        if std::mem::replace(&mut self.machines[machine].has_storage, true) {
            return;
        }
        let state = &self.machines[machine];
        for service in
            Vec::from_iter(state.services.keys().chain(state.on_predecessor.keys()).cloned())
        {
            self.check_active_once(&service);
        }
    }
}
