//! A copy of a worker that runs beside its original, like a cloned virtual machine.
//!
//! Both executors connect under one name. Fence devices and migrations reach the machine that has last joined.

use super::scenario::Scenario;
use super::script::Source;
use super::world::{Event, FOREVER_US, MachineId, World, note};

/// Mean time between two copies, in microseconds.
const EVERY_US: u64 = 8_000_000;

/// Time within which controllers notice that the copy is off, in microseconds.
const NOTICED_US: u64 = 10_000_000;

/// The least identity of a copy's hardware.
const HARDWARE: u64 = 1 << 32;

/// The two machines of one name.
#[derive(Clone, Copy, Debug)]
pub(super) struct Twins {
    pub(super) original: MachineId,
    /// The last of all machines. It is off until the first copy is made.
    pub(super) copy: MachineId,
    /// The one that has last joined.
    tenant: MachineId,
    /// The time at which the copy was switched off for good.
    scrapped_us: Option<u64>,
}

impl Twins {
    pub(super) fn of(scenario: &Scenario) -> Self {
        let original = scenario.controllers;
        Self { original, copy: scenario.machines(), tenant: original, scrapped_us: None }
    }

    /// The machine that stands for the name of this one.
    pub(super) fn tenant_for(self, machine: MachineId) -> MachineId {
        if [self.original, self.copy].contains(&machine) { self.tenant } else { machine }
    }
}

impl World {
    pub(super) fn plan_twin(&mut self) {
        if self.twins.is_some() {
            self.after_about(EVERY_US, Event::Turn(Source::Copy));
        }
    }

    /// Starts a new copy of the original, unless the earlier one has become the node.
    pub(super) fn copy_machine(&mut self) {
        let Some(Twins { original, copy, tenant, .. }) = self.twins.filter(|_| self.is_trouble())
        else {
            return;
        };
        self.plan_twin();
        if tenant == copy {
            return;
        }
        note!(self, "FAULT: n{} is a copy of n{}, which runs on", copy + 1, original + 1);
        self.summary.faults += 1;
        self.power_off(copy);
        let Ok([from, to]) = self.machines.get_disjoint_mut([original, copy]) else { return };
        (to.journal_disk, to.tenancy) = (from.journal_disk.copy(), from.tenancy.clone());
        to.has_damaged_journal = from.has_damaged_journal;
        (to.hardware, to.unplugged_until) = (to.hardware.max(HARDWARE) + 1, from.unplugged_until);
        // No two boots have the same id.
        to.boots = to.boots.max(HARDWARE);
        self.after(1_000, Event::PowerOn(copy));
    }

    /// Notes which of the two has joined, according to this controller's state.
    pub(super) fn follow_twins(&mut self, by: MachineId) {
        let (Some(twins), Some(own)) = (&mut self.twins, &self.machines[by].controller) else {
            return;
        };
        let record = own.core.cluster().nodes().get(&self.machines[twins.copy].name);
        let has_joined = |at: &MachineId| {
            record
                .is_some_and(|it| self.machines[*at].executors_since_loss.contains(&it.incarnation))
        };
        twins.tenant =
            [twins.original, twins.copy].into_iter().find(has_joined).unwrap_or(twins.tenant);
    }

    /// An operator switches the copy off for good.
    pub(super) fn scrap_twin(&mut self) {
        if let Some(twins) = &mut self.twins {
            twins.scrapped_us = Some(self.now);
            let copy = twins.copy;
            self.machines[copy].unplugged_until = FOREVER_US;
            self.power_off(copy);
        }
    }

    /// Whether controllers may still report that the copy waits for its name.
    pub(super) fn may_report_twin(&self) -> bool {
        self.twins.is_some_and(|it| it.scrapped_us.is_none_or(|at| self.now < at + NOTICED_US))
    }

    /// The machines that have the name of this one.
    pub(super) fn with_twin(&self, machine: MachineId) -> Vec<MachineId> {
        let both = self.twins.map(|twins| vec![twins.original, twins.copy]);
        both.filter(|both| both.contains(&machine)).unwrap_or_else(|| vec![machine])
    }
}
