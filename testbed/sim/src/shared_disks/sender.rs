//! Sends pills, as an executor does.

use std::collections::BTreeMap;

use lockstep_model::orders::{Outcome, ResultCode, Status};
use lockstep_model::sbd::{DiskError, Pill, Slot};

use super::super::agents::RunNumber;
use super::super::bugs::Bug;
use super::super::world::{MachineId, World, note};
use super::{DiskEvent, SharedDisks};

/// Time for the disks to answer, in virtual microseconds.
const ANSWER_US: u64 = 4_000_000;
/// Maximum of the random delay that keeps two nodes from fencing each other.
const DELAY_US: u64 = 3_000_000;
/// Time within which a machine reads a pill on a sound disk.
const READ_WITHIN_US: u64 = 1_500_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Deliver,
    Confirm,
}

/// A pill on its way. It outlasts its run, because a write that hangs still arrives.
pub(super) struct Sending {
    machine: MachineId,
    pill: Pill,
    /// The time after which a write of the pill has hung.
    due_us: u64,
    /// The step whose answers count.
    step: Option<Step>,
    /// The disks on which that step has succeeded.
    reached: BTreeMap<usize, Slot>,
}

fn success() -> Outcome {
    Outcome::new(ResultCode::OK, Status::Done, "")
}

impl World {
    pub(crate) fn send_pill(&mut self, run: RunNumber) {
        let machine = self.runs[&run].machine;
        match Pill::for_order(&self.runs[&run].operation, &self.machines[machine].name) {
            Ok(pill) => {
                let delay = self.draw(DELAY_US);
                let due_us = self.now + delay + ANSWER_US;
                let sending =
                    Sending { machine, pill, due_us, step: None, reached: BTreeMap::new() };
                self.disks().sendings.insert(run, sending);
                self.after_disks(delay, DiskEvent::Begin(run, Step::Deliver));
            }
            Err(_) if self.bug == Some(Bug::TrustUnwatched) => self.end_pill(run, success()),
            Err(error) => self.end_pill(run, Outcome::error(error.to_string())),
        }
    }

    pub(super) fn begin_step(&mut self, run: RunNumber, step: Step) {
        if step == Step::Confirm && self.bug == Some(Bug::SkipConfirmation) {
            return self.end_pill(run, success());
        }
        let (now, is_running) = (self.now, self.runs.contains_key(&run));
        let SharedDisks { sendings, storage, .. } = self.disks();
        let Some(sending) = sendings.get_mut(&run).filter(|_| is_running) else {
            return;
        };
        sending.step = Some(step);
        let reached = std::mem::take(&mut sending.reached);
        let disks =
            storage.all().filter(|disk| step == Step::Deliver || reached.contains_key(disk));
        let delays: Vec<_> =
            disks.map(|disk| (disk, storage.delay((sending.machine, disk), now))).collect();
        for (disk, delay) in delays {
            self.after_disks(delay, DiskEvent::Access(run, step, disk));
        }
        self.after_disks(ANSWER_US, DiskEvent::Deadline(run, step));
    }

    pub(super) fn access_disk(&mut self, run: RunNumber, step: Step, disk: usize) {
        let (now, bug) = (self.now, self.bug);
        let SharedDisks { sendings, storage, late_pill_at, .. } = self.disks();
        let Some(sending) = sendings.get_mut(&run) else {
            return;
        };
        let (machine, pill) = (sending.machine, sending.pill.clone());
        let access = storage.access(disk, storage.fault((machine, disk), now));
        let answer = match step {
            Step::Deliver => pill.deliver(access),
            Step::Confirm => pill.confirm(access),
        };
        let slot = match answer {
            Err(DiskError::NotKept | DiskError::Erased) if bug == Some(Bug::SkipReadBack) => {
                pill.watch.slots[disk].clone()
            }
            answer => answer.ok(),
        };
        if step == Step::Deliver && slot.is_some() && now > sending.due_us {
            *late_pill_at = Some(now);
        }
        let Some(slot) = slot.filter(|_| sending.step == Some(step)) else {
            return;
        };
        sending.reached.insert(disk, slot);
        if pill.is_enough(sending.reached.values()) || bug == Some(Bug::OneDiskIsEnough) {
            sending.step = None;
            match step {
                Step::Deliver => self.wait_for_target(run, machine, &pill),
                Step::Confirm => self.end_pill(run, success()),
            }
        }
    }

    /// Whether a write or a read that hung may still keep a pill from its target.
    pub(crate) fn is_pill_late(&self) -> bool {
        let at =
            self.shared_disks.as_ref().and_then(|disks| disks.late_pill_at.max(disks.late_read_at));
        at.is_some_and(|at| self.now < at + READ_WITHIN_US)
    }

    fn wait_for_target(&mut self, run: RunNumber, machine: MachineId, pill: &Pill) {
        note!(self, "n{} has sent a pill to {}", machine + 1, pill.watch.name);
        let mut wait = self.local(machine, pill.watch.off_within_ms * 1_000);
        if self.bug == Some(Bug::WaitTooShort) {
            wait /= 2;
        }
        self.after_disks(wait, DiskEvent::Begin(run, Step::Confirm));
        // That bug has to show by lost writes alone.
        if self.bug != Some(Bug::SkipReadBack)
            && let Some(target) = self.machine_of(&pill.watch.name)
        {
            self.plan_erasure(target);
        }
    }

    pub(super) fn step_times_out(&mut self, run: RunNumber, step: Step) {
        let sending = self.disks().sendings.get_mut(&run);
        if sending.is_some_and(|sending| sending.step.take_if(|open| *open == step).is_some()) {
            self.end_pill(run, Outcome::error("too few shared disks have the message"));
        }
    }
}
