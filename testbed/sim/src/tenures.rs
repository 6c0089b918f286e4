//! What follows on a machine when a tenure ends, as the daemon, systemd and an operator have it.

use lockstep_model::cluster::event::What;
use lockstep_model::controller::{Halt, Input};
use lockstep_model::orders::tenure::End;

use super::excuses::Excuse;
use super::members::Membership;
use super::runbooks::Unit;
use super::world::{Event, MachineId, Part, World, note};

/// The longest time until an operator starts Lockstep again, in microseconds.
const OPERATOR_US: u64 = 6_000_000;
/// The longest time until a controller notices that its executor has ended, in microseconds.
const SUPERVISOR_US: u64 = 500_000;

impl World {
    /// An executor ends by its own decision.
    pub(super) fn executor_leaves(&mut self, machine: MachineId) {
        let executor = self.machines[machine].executor.as_ref();
        let end = executor.and_then(|executor| executor.core.tenancy()?.end.clone());
        self.end_process(machine, Part::Executor, true);
        match end {
            Some(End::Superseded { .. }) => {
                note!(self, "executor n{} begins another tenure", machine + 1);
                return self.after(1_000, Event::StartExecutor(machine));
            }
            Some(End::SignedOff(_)) | None => {
                note!(self, "executor n{} leaves in order", machine + 1);
                self.note_sign_off(machine);
            }
            Some(end) => note!(self, "executor n{} ends: {end:?}", machine + 1),
        }
        self.machines[machine].left = true;
        self.after_about(SUPERVISOR_US / 2, Event::StartExecutor(machine));
        self.come_back_later(machine);
    }

    /// Whether a machine's controller keeps its executor from starting. It is told why.
    pub(super) fn has_tenure_ended(&mut self, machine: MachineId) -> bool {
        let state = &self.machines[machine];
        let both = state.controller.as_ref().zip(state.tenancy.as_ref());
        let end = both.and_then(|(own, tenancy)| tenancy.end_since(own.tenancy_at_start.as_ref()));
        let Some(end) = end.cloned() else { return false };
        self.core_hears(machine, Input::TenureEnded(end));
        let state = &mut self.machines[machine];
        match &mut state.controller {
            Some(own) if !own.has_heard_all() => {
                self.after(SUPERVISOR_US, Event::StartExecutor(machine))
            }
            Some(own) if own.core.departure().is_none() => {
                (own.tenancy_at_start, state.left) = (state.tenancy.clone(), false);
                return false;
            }
            _ => {}
        }
        true
    }

    /// A controller ends at once, and so does its executor.
    pub(super) fn halt(&mut self, machine: MachineId, halt: Halt) {
        note!(self, "controller {} halts: {halt:?}", machine + 1);
        self.machines[machine].unit = Unit::Stopped;
        self.end_process(machine, Part::Executor, true);
        self.end_process(machine, Part::Controller, true);
        self.come_back_later(machine);
    }

    pub(super) fn come_back_later(&mut self, machine: MachineId) {
        let wait = SUPERVISOR_US + self.random.below(OPERATOR_US);
        self.after(wait, Event::ComeBack(machine));
    }

    /// An operator starts what has ended.
    pub(super) fn come_back(&mut self, machine: MachineId) {
        if self.machines[machine].unit == Unit::Running {
            self.machines[machine].left = false;
            self.start_executor(machine);
        } else {
            self.start_unit(machine);
        }
    }

    /// Has an operator confirm a machine whose fencing has failed, if it has no controller. Such a machine has no
    /// watchdog, and watches no disks.
    pub(super) fn call_operator(&mut self, leader: MachineId, what: &What) {
        let has_failed =
            matches!(what, What::Done { key, expected: false, .. } if key.starts_with("stonith"));
        let controller = self.machines[leader].controller.as_ref().filter(|_| has_failed);
        let fencing = controller.and_then(|own| own.core.cluster().fencings().iter().next_back());
        let Some(target) = fencing.and_then(|fencing| self.machine_of(&fencing.target)) else {
            return;
        };
        let state = &self.machines[target];
        let is_unguarded = state.membership != Membership::Member
            || self.configuration.removed.contains(&state.name);
        if !self.has_fence_devices() && is_unguarded && !self.is_trouble() {
            self.checks.excuses.count(Excuse::UnguardedConfirmed);
            self.after(0, Event::ConfirmDown(target));
        }
    }
}
