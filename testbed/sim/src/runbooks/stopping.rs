//! Stops and starts Lockstep on machines, as systemd does. The core decides each step of a departure.

use lockstep_model::controller::votes::{Farewell, SUCCESSOR_MS, VOTE_BACK_MS};
use lockstep_model::controller::{Departure, EXECUTOR_ENDS_MS, Input};

use super::super::world::{Event, MachineId, Part, World, note};
use super::RunbookEvent;

/// Time between the last stop and the first start, in microseconds.
const DOWNTIME_US: u64 = 10_000_000;
/// Additional time for which a missing machine stays stopped, in microseconds.
const MISSING_US: u64 = 20_000_000;
/// Pause before a start is tried again because the stop has not ended, in microseconds.
const START_AGAIN_US: u64 = 1_000_000;

/// The state of Lockstep's units on a machine. Only running units are restarted when their process ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unit {
    Running,
    /// The node leaves the cluster.
    Stopping,
    /// The node has left at this time, and its controller takes its last steps.
    Ending {
        since_us: u64,
    },
    Stopped,
}

impl World {
    /// Stops all machines with a controller, with pauses of up to `gap_us`, and starts them again. Often one is missing.
    /// Returns the time until the last moment before the first start.
    pub(super) fn stop_cluster(&mut self, gap_us: u64) -> u64 {
        let count = self.scenario.controllers;
        let first = self.operator_picks("first", count);
        let mut wait = 0;
        for machine in (0..count).map(|at| (first + at) % count) {
            self.after_step(wait, RunbookEvent::Stop(machine));
            wait += self.operator_draws("gap_us", gap_us);
        }
        let missing = self.operator_picks("missing", 2 * count);
        for machine in 0..count {
            let late =
                if machine == missing { MISSING_US } else { self.operator_number(2_000_000) };
            self.after_step(wait + DOWNTIME_US + late, RunbookEvent::Start(machine));
        }
        wait + DOWNTIME_US - 1
    }

    /// Stops a machine, and starts it again. Returns it, and the time until the last moment before its start.
    pub(super) fn stop_some_node(&mut self) -> (MachineId, u64) {
        let machine = self.operator_picks("machine", self.scenario.controllers);
        self.stop_unit(machine);
        let wait = self.operator_draws("for_us", 2 * DOWNTIME_US);
        self.after_step(wait, RunbookEvent::Start(machine));
        (machine, wait.saturating_sub(1))
    }

    pub(super) fn stop_and_fence(&mut self) {
        let machine = self.operator_picks("machine", self.scenario.controllers);
        self.stop_unit(machine);
        let wait = self.operator_draws("fence_us", DOWNTIME_US / 2);
        self.after_step(wait, RunbookEvent::Fence(machine));
        self.after_step(DOWNTIME_US + MISSING_US, RunbookEvent::Start(machine));
    }

    pub(crate) fn stop_unit(&mut self, machine: MachineId) {
        let state = &mut self.machines[machine];
        if state.unit == Unit::Running && state.controller.is_some() {
            state.unit = Unit::Stopping;
            let node = state.name.clone();
            note!(self, "{node} is told to stop");
            self.core_hears(machine, Input::Leave { node });
        }
    }

    pub(crate) fn start_unit(&mut self, machine: MachineId) {
        let state = &mut self.machines[machine];
        match state.unit {
            Unit::Running => {}
            Unit::Stopping | Unit::Ending { .. } => {
                self.after_step(START_AGAIN_US, RunbookEvent::Start(machine))
            }
            Unit::Stopped => {
                (state.unit, state.left) = (Unit::Running, false);
                note!(self, "n{} is told to start", machine + 1);
                self.after(1_000, Event::StartController(machine));
                self.after(2_000, Event::StartExecutor(machine));
            }
        }
    }

    /// Continues the stop of a machine, after a tick of its controller.
    pub(crate) fn watch_departure(&mut self, machine: MachineId) {
        let state = &self.machines[machine];
        let Some(controller) =
            state.controller.as_ref().filter(|_| !self.stands_still(machine, Part::Controller))
        else {
            return;
        };
        let voters = &controller.group.members().voters;
        let farewell = Farewell::next(machine as u64 + 1, voters, controller.role.leader);
        let (has_executor, ends_executor) =
            (state.executor.is_some(), controller.core.has_to_end_executor());
        match (state.unit, controller.core.departure().cloned()) {
            (Unit::Running, Some(_)) => {
                note!(self, "n{} finds that it is to leave", machine + 1);
                self.machines[machine].unit = Unit::Stopping;
                self.come_back_later(machine);
            }
            (Unit::Stopping, Some(Departure::Done)) => {
                note!(self, "n{} has left", machine + 1);
                if ends_executor {
                    self.end_process(machine, Part::Executor, true);
                }
                self.machines[machine].unit = Unit::Ending { since_us: self.now };
                self.check_departed(machine);
            }
            (Unit::Stopping, Some(Departure::GivesUp(reason))) => {
                note!(self, "n{} gives up leaving: {reason}", machine + 1);
                self.end_process(machine, Part::Controller, true);
            }
            (Unit::Ending { since_us }, _) => match (farewell, (self.now - since_us) / 1_000) {
                (_, ..EXECUTOR_ENDS_MS) if has_executor => {}
                (Farewell::GiveVoteBack, ..VOTE_BACK_MS) if !has_executor => {
                    self.give_vote_back(machine)
                }
                (Farewell::AwaitSuccessor, waited_ms)
                    if waited_ms < VOTE_BACK_MS + SUCCESSOR_MS => {}
                _ => self.end_process(machine, Part::Controller, true),
            },
            _ => {}
        }
    }
}
