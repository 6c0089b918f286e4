//! Writes the log to the disk: everything that waits at the same time goes in one write.

use lockstep_consensus::group::{Input as GroupInput, bootstrap, bootstrapped};
use lockstep_consensus::log::{Batch, Identity, LogSizes, LogStore, Recovered, Store, StoreError};
use lockstep_consensus::types::Members;
use lockstep_model::controller::Input;
use lockstep_model::controller::health::{self, Measured};

use super::super::bugs::Bug;
use super::super::disk::Disk;
use super::super::grey::Grey;
use super::super::world::{Event, MachineId, Part, Process, World, note};
use super::ControllerProcess;

/// Small, so that a short run has several segments.
const SIZES: LogSizes = LogSizes { segment_bytes: 96 << 10, grow_bytes: 8 << 10 };

impl World {
    /// Everything that waits for the disk is written together.
    pub(super) fn begin_write(&mut self, machine: MachineId) {
        let slow = self.random.per_mille(10) && self.is_trouble();
        let delay = 200 + self.random.below(if slow { 200_000 } else { 2_000 });
        let delay = delay * self.machines[machine].disk_slowness;
        let process = self.process(machine, Part::Controller);
        let lies = self.bug == Some(Bug::AckBeforeWrite);
        let Some(controller) = self.controller(machine) else {
            return;
        };
        if controller.writing > 0 || controller.writes.is_empty() {
            return;
        }
        controller.writing = controller.writes.len();
        let upto = controller.writes.back().map_or(0, |last| last.number);
        self.after(delay, Event::LogWritten(process));
        if lies {
            let input = GroupInput::Persisted { upto };
            self.after(1, Event::GroupInput(process, input));
        }
    }

    pub(in super::super) fn log_written(&mut self, process: Process) {
        if !self.lives(process) {
            return;
        }
        let machine = process.machine;
        if self.greys.frozen_since(machine).is_some() {
            return self.after(100_000, Event::LogWritten(process));
        }
        if self.greys.has(Grey::ReadOnly(machine)) {
            return self.lose_disk(machine, "Read-only file system".into());
        }
        let Some(controller) = self.controller(machine) else {
            return;
        };
        let batches = controller.batches_in_writing();
        match controller.store.persist(&batches) {
            Ok(()) => {}
            Err(error) if error.is_full() => {
                // The very same write again, later.
                if !std::mem::replace(&mut controller.disk_full, true) {
                    self.summary.full_disks += 1;
                    self.set_eligible(machine);
                }
                self.after(200_000, Event::LogWritten(process));
                return;
            }
            Err(error) => return self.lose_disk(machine, error.to_string()),
        }
        let upto =
            controller.writes.drain(..controller.writing).next_back().map_or(0, |last| last.number);
        controller.writing = 0;
        if std::mem::replace(&mut controller.disk_full, false) {
            self.set_eligible(machine);
        }
        self.step_group(machine, Some(GroupInput::Persisted { upto }));
    }

    /// A controller tells the others that its disk has failed, and stops. An operator starts it again.
    fn lose_disk(&mut self, machine: MachineId, error: String) {
        note!(self, "controller {} stops: {error}", machine + 1);
        self.step_core(machine, Input::Measured(Measured::Disk(health::Disk::Fails(error))));
        self.end_process(machine, Part::Controller, true);
        let wait = 200_000 + self.random.below(2_000_000);
        self.after(wait, Event::StartController(machine));
    }

    /// Crashes in the middle of a write: only the first `changes` changes of the disk happen.
    pub(in super::super) fn write_until_death(&mut self, machine: MachineId, changes: u64) {
        let disk = self.machines[machine].log_disk.clone();
        let Some(controller) = self.controller(machine) else {
            return;
        };
        if controller.writing > 0 {
            disk.die_after(changes);
            let batches = controller.batches_in_writing();
            // Only how far it gets matters; its answer is dropped.
            let _ = controller.store.persist(&batches);
        }
    }

    /// A leader that cannot write would hold everyone up.
    pub(super) fn set_eligible(&mut self, machine: MachineId) {
        let Some(controller) = self.controller(machine) else {
            return;
        };
        let eligible = controller.eligible && !controller.disk_full;
        self.step_group(machine, Some(GroupInput::Eligible(eligible)));
    }
}

impl ControllerProcess {
    fn batches_in_writing(&self) -> Vec<Batch> {
        let writing = self.writes.iter().take(self.writing);
        writing.map(|persist| persist.batch.clone()).collect()
    }
}

type Opened = (LogStore<Disk>, Recovered);

/// The log as it was left, or that of a new member of a new group.
pub(super) fn open_log(
    folder: Disk,
    identity: &Identity,
    voters: u64,
    is_damaged: bool,
) -> Result<Opened, StoreError> {
    // No crash may look like damage.
    let (mut store, mut recovered) = if is_damaged {
        let (store, recovered, _) = LogStore::open_mending(folder, identity, SIZES)?;
        (store, recovered)
    } else {
        LogStore::open_with(folder, identity, SIZES)?
    };
    // One that joins waits for the leader's snapshot.
    if recovered.snapshot.is_none() && !recovered.hard_state.is_lost() && identity.node_id <= voters
    {
        let members = (1..=voters).map(|id| (id, format!("n{id}")));
        let batch = bootstrap(Members::of_voters(members));
        store.persist(std::slice::from_ref(&batch))?;
        recovered = bootstrapped(&batch);
    }
    Ok((store, recovered))
}

impl ControllerProcess {
    pub(crate) fn is_writing(&self) -> bool {
        !self.writes.is_empty()
    }

    /// Reads the log back and repairs it, unless a write is under way. Returns whether the log is sound.
    pub(crate) fn scrub(&mut self) -> bool {
        !self.is_writing() && self.store.scrub().is_ok()
    }
}
