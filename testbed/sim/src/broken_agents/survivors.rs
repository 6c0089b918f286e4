//! Agents that survive their kill, and what the executor's shell does about them (`host/executor/survivors.rs`).

use lockstep_model::orders::{Operation, Outcome};

use super::super::bugs::Bug;
use super::super::world::{Event, MachineId, World, note};
use super::defects::Course;

/// A process that hangs in the kernel. It ends with its machine, or when its storage answers.
#[derive(Clone, Debug)]
pub(super) struct Survivor {
    machine: MachineId,
    boots: u64,
    operation: Operation,
    ends_us: u64,
}

impl World {
    fn survivors(&self) -> impl Iterator<Item = &Survivor> {
        self.broken_agents
            .iter()
            .flat_map(|stage| &stage.survivors)
            .filter(|one| self.is_alive(one))
    }

    fn is_alive(&self, survivor: &Survivor) -> bool {
        let machine = &self.machines[survivor.machine];
        machine.on && machine.boots == survivor.boots
    }

    /// The course of a run that hangs for `hangs_us`, which is longer than its timeout.
    pub(super) fn play_survivor(
        &mut self,
        machine: MachineId,
        operation: &Operation,
        hangs_us: u64,
        timeout_us: u64,
    ) -> Course {
        let (boots, ends_us) = (self.machines[machine].boots, self.now + hangs_us);
        if let Some(stage) = &mut self.broken_agents {
            stage.survivors.push(Survivor {
                machine,
                boots,
                operation: operation.clone(),
                ends_us,
            });
        }
        self.after(hangs_us, Event::StorageAnswers);
        let takes_us = if self.bug == Some(Bug::WaitForProcess) { hangs_us } else { timeout_us };
        (None, takes_us, Some(unkillable(operation)))
    }

    /// The time until the survivors of a resource have ended, and the failure of a run that waits for them in vain.
    /// Notifications do not wait.
    pub(super) fn wait_for_survivors(
        &self,
        machine: MachineId,
        operation: &Operation,
    ) -> Option<(u64, Outcome)> {
        let is_ignored = operation.task == "notify" || self.bug == Some(Bug::ForgetSurvivor);
        let own = self
            .survivors()
            .filter(|one| one.machine == machine && one.operation.resource == operation.resource);
        let last = own.max_by_key(|one| one.ends_us).filter(|_| !is_ignored)?;
        Some((last.ends_us.saturating_sub(self.now), unkillable(&last.operation)))
    }

    /// Lets the survivors complete their call whose time ends by `until_us`.
    pub(crate) fn end_survivors(&mut self, until_us: u64) {
        let Some(stage) = &mut self.broken_agents else { return };
        let ended: Vec<_> = stage.survivors.extract_if(.., |one| one.ends_us <= until_us).collect();
        for survivor in ended {
            let Survivor { machine, operation, .. } = &survivor;
            if self.is_alive(&survivor) {
                note!(
                    self,
                    "the killed {} of {} on n{} completes",
                    operation.task,
                    operation.resource,
                    machine + 1
                );
                self.change_service(*machine, operation);
            }
        }
    }
}

fn unkillable(operation: &Operation) -> Outcome {
    Outcome::unkillable(&operation.task, 1)
}
