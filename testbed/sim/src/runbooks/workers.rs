//! Stops Lockstep on a worker. Its real decision reads the status.

use lockstep_daemon::host::executor::departure::{Next, next};
use lockstep_model::cluster::attributes::SHUTDOWN;

use super::super::world::{MachineId, Part, Process, World, note};
use super::RunbookEvent;

/// Pause between two queries of the status, in microseconds.
const POLL_US: u64 = 500_000;
/// Time without an action after which a worker ends with its services running, in microseconds.
const IDLE_US: u64 = 10_000_000;

impl World {
    pub(super) fn stop_some_worker(&mut self) {
        if self.scenario.workers > 0 {
            let at = self.operator_draws("worker", self.scenario.workers as u64) as MachineId;
            self.stop_worker(self.scenario.controllers + at);
        }
    }

    pub(super) fn stop_worker(&mut self, machine: MachineId) {
        let worker = self.process(machine, Part::Executor);
        if self.lives(worker) {
            note!(self, "worker n{} is told to stop", machine + 1);
            self.machines[machine].stopping_worker = Some(worker);
            self.agent_says(machine, SHUTDOWN.into(), Some(&self.date(machine).to_string()));
            self.after_step(POLL_US, RunbookEvent::WorkerLooks { worker, busy_us: self.now });
        }
    }

    pub(super) fn worker_looks(&mut self, worker: Process, busy_us: u64) {
        if !self.lives(worker) {
            return;
        }
        let machine = worker.machine;
        let asked = self.leader().filter(|leader| self.answers(machine, *leader));
        let status = asked.and_then(|leader| self.api_status(leader, false));
        let busy_us = match status.map_or(Next::Idle, |it| next(&it, &self.machines[machine].name))
        {
            Next::Wait => self.now,
            Next::Idle if self.now - busy_us < IDLE_US => busy_us,
            last => {
                note!(self, "worker n{} ends: {last:?}", machine + 1);
                self.end_process(machine, Part::Executor, true);
                self.machines[machine].left = true;
                return self.come_back_later(machine);
            }
        };
        self.after_step(POLL_US, RunbookEvent::WorkerLooks { worker, busy_us });
    }
}
