//! Faults of shared disks, and partitions that last longer than a fencing.

use lockstep_model::sbd::{Disk, Mailbox};
use serde::{Deserialize, Serialize};

use super::super::script::Source;
use super::super::world::{Event, MachineId, World, note};
use super::DiskEvent;
use super::storage::PathFault;

/// Time after which nodes that have started usually watch their disks, in virtual microseconds.
const RECOVERY_US: u64 = 8_000_000;
/// Time for a whole fencing. Most faults last longer, because only a fencing that ends can be wrong.
const FENCING_US: u64 = 22_000_000;
/// Maximum delay of a late answer, and of what follows a partition.
const LATE_US: u64 = 12_000_000;
/// The longest delay of answers that a node can outlive: a lease and a watchdog's timeout, less the time between polls.
const OUTLIVED_US: u64 = 8_000_000;

#[derive(Clone, Copy, Serialize, Deserialize)]
enum DiskFault {
    AllPaths,
    /// Only the paths of the struck machine fail.
    OwnPaths,
    OtherPaths,
    /// Each side keeps the disks that the other one loses.
    Crosswise,
    Format,
    NoWatchdog,
    LateAnswers,
    OnlyNetwork,
}

const DISK_FAULTS: [DiskFault; 10] = {
    use DiskFault::*;
    [
        AllPaths,
        OwnPaths,
        OwnPaths,
        OtherPaths,
        Crosswise,
        Crosswise,
        Format,
        NoWatchdog,
        LateAnswers,
        OnlyNetwork,
    ]
};

impl World {
    pub(crate) fn plan_disk_fault(&mut self) {
        if self.shared_disks.is_some() {
            self.after(RECOVERY_US, Event::Turn(Source::SharedDisks));
        }
    }

    pub(crate) fn strike_disks(&mut self) {
        if !self.is_trouble() || self.shared_disks.is_none() {
            return;
        }
        self.summary.faults += 1;
        let machines = self.machines.len();
        let victim = self.draw(machines as u64) as usize;
        let victim = self.choices.machine("machine", victim, machines);
        let others: Vec<MachineId> = (0..machines).filter(|other| *other != victim).collect();
        let all = self.disks().storage.all();
        let one = self.draw(all.len() as u64) as usize;
        let one = self.choices.detail_if("disk", one, |disk| all.contains(disk));
        let length = if self.draw(5) == 0 { self.draw(FENCING_US) } else { FENCING_US };
        let length = self.choices.detail("for_us", length);
        // Some faults overlap, or strike while nodes recover.
        let span = length + RECOVERY_US;
        let pause = if self.draw(4) == 0 { self.draw(span) } else { span };
        self.after(pause, Event::Turn(Source::SharedDisks));
        let drawn = DISK_FAULTS[self.draw(DISK_FAULTS.len() as u64) as usize];
        match self.choices.detail("what", drawn) {
            DiskFault::AllPaths => self.break_paths(&Vec::from_iter(0..machines), all, length),
            DiskFault::OwnPaths => self.break_paths(&[victim], all, length),
            DiskFault::OtherPaths => self.break_paths(&others, all, length),
            DiskFault::Crosswise => {
                self.break_paths(&[victim], [one], length);
                self.break_paths(&others, all.filter(|disk| *disk != one), length);
            }
            DiskFault::Format => {
                note!(self, "FAULT: disk {one} is formatted again");
                self.disks().storage.format(one);
            }
            DiskFault::NoWatchdog => {
                note!(self, "FAULT: the watchdog of n{} cannot be opened", victim + 1);
                self.disks().watcher(victim).no_watchdog_until = self.now + length;
                if self.may_lose_machines() {
                    self.lose_power(victim, false);
                }
            }
            DiskFault::LateAnswers => {
                let fault = PathFault::AnswersLate(OUTLIVED_US - self.draw(1_000_000));
                note!(self, "FAULT: all disks of n{}: {fault:?} for {length} µs", victim + 1);
                let until = self.now + length;
                all.for_each(|disk| self.disks().storage.break_path((victim, disk), fault, until));
            }
            DiskFault::OnlyNetwork => {}
        }
        let is_cut_off = self.may_lose_machines() && self.draw(6) > 0;
        if self.choices.detail("cut_off", is_cut_off) {
            self.isolate(victim, false, length);
            let restarts = self.draw(3) == 0;
            if self.choices.detail("restart", restarts) {
                let wait = self.draw(LATE_US);
                let wait = self.choices.detail("restart_us", wait);
                self.after(wait, Event::Restart(victim));
            }
        }
    }

    /// Whether a fault of a disk or a watchdog lasts. These outlast the time of trouble.
    pub(crate) fn has_disk_fault(&self) -> bool {
        self.shared_disks.as_ref().is_some_and(|disks| {
            disks.storage.has_fault(self.now)
                || disks.watchers.values().any(|watcher| self.now < watcher.no_watchdog_until)
        })
    }

    fn break_paths(
        &mut self,
        machines: &[MachineId],
        disks: impl IntoIterator<Item = usize>,
        length: u64,
    ) {
        let fault = match self.draw(4) {
            0 => PathFault::Lost,
            1 => PathFault::Hangs,
            2 => PathFault::AnswersLate(self.draw(LATE_US)),
            _ => PathFault::DropsWrites,
        };
        let fault = self.choices.detail("path", fault);
        let until = self.now + length;
        for disk in disks {
            for machine in machines {
                note!(self, "FAULT: disk {disk} of n{}: {fault:?} for {length} µs", machine + 1);
                self.disks().storage.break_path((*machine, disk), fault, until);
            }
        }
    }

    /// Now and then, an operator erases a pill right after it was sent.
    pub(super) fn plan_erasure(&mut self, target: MachineId) {
        if !self.is_trouble() {
            return;
        }
        let drawn = (self.draw(4) == 0).then(|| self.draw(500_000));
        let cue = || format!("pill to n{}", target + 1);
        if let Some(wait) = self.choices.on_cue(Source::Erasure, self.now, cue, drawn) {
            self.after_disks(wait, DiskEvent::Erase(target));
        }
    }

    pub(super) fn erase_messages(&mut self, machine: MachineId) {
        let name = self.machines[machine].name.clone();
        note!(self, "FAULT: the messages to {name} are erased");
        let storage = &mut self.disks().storage;
        for disk in storage.all() {
            if let Ok(mut disk) = Disk::open(storage.access(disk, None))
                && let Ok(Some(slot)) = disk.find(&name)
            {
                disk.post(slot, &Mailbox::empty()).expect("memory does not fail");
            }
        }
    }

    pub(super) fn draw(&mut self, below: u64) -> u64 {
        self.disks().random.below(below)
    }
}
