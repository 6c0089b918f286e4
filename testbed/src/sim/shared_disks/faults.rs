//! Faults of shared disks, and partitions that last longer than a fencing.

use lockstep_node::sbd::{Disk, Mailbox};

use super::super::world::{Event, MachineId, World, note};
use super::DiskEvent;
use super::storage::PathFault;

/// Maximum time between two faults, in virtual microseconds.
const PAUSE_US: u64 = 30_000_000;
/// Maximum length of a fault.
const LENGTH_US: u64 = 40_000_000;
/// Maximum delay of a late answer, and of what follows a partition.
const LATE_US: u64 = 12_000_000;

impl World {
    pub(in crate::sim) fn plan_disk_fault(&mut self) {
        if self.shared_disks.is_some() {
            let wait = self.draw(PAUSE_US);
            self.after_disks(wait, DiskEvent::Fault);
        }
    }

    pub(super) fn strike_disks(&mut self) {
        if !self.is_trouble() {
            return;
        }
        self.plan_disk_fault();
        self.summary.faults += 1;
        let machines = self.machines.len();
        let victim = self.draw(machines as u64) as usize;
        let others: Vec<MachineId> = (0..machines).filter(|other| *other != victim).collect();
        let all = self.disks().storage.all();
        let one = self.draw(all.len() as u64) as usize;
        let length = self.draw(LENGTH_US);
        match self.draw(8) {
            0 => self.break_paths(&Vec::from_iter(0..machines), all, length),
            1 | 2 => self.break_paths(&[victim], all, length),
            3 => self.break_paths(&others, all, length),
            // Each side keeps the disks that the other one loses.
            4 | 5 => {
                self.break_paths(&[victim], [one], length);
                self.break_paths(&others, all.filter(|disk| *disk != one), length);
            }
            6 => {
                note!(self, "FAULT: disk {one} is formatted again");
                self.disks().storage.format(one);
            }
            _ => {
                note!(self, "FAULT: the watchdog of n{} cannot be opened", victim + 1);
                self.disks().watchers[victim].no_watchdog_until = self.now + length;
                if self.may_lose_machines() {
                    self.lose_power(victim, false);
                }
            }
        }
        if self.may_lose_machines() && self.draw(4) > 0 {
            self.isolate(victim, false, length);
            if self.draw(3) == 0 {
                let wait = self.draw(LATE_US);
                self.after(wait, Event::Restart(victim));
            }
        }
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
        if self.is_trouble() && self.draw(8) == 0 {
            let wait = self.draw(500_000);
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
