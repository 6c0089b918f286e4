//! Fencing through shared disks, with `--disks`.
//!
//! The guard, the polls and the pills are the real ones, and work on sectors in memory.

mod faults;
mod sender;
mod storage;
#[cfg(test)]
mod tests;
mod watcher;

use std::collections::BTreeMap;

use lockstep_consensus::random::Random;
use lockstep_model::sbd::{Poll, Reading};

use super::agents::RunNumber;
use super::scenario::{Profile, Scenario};
use super::script::Choices;
use super::world::{Event, MachineId, Process, World};
use sender::{Sending, Step};
use storage::Storage;
pub(super) use watcher::Disks;
use watcher::Watcher;

/// Additional time with faults, in virtual microseconds: each fencing takes a quarter of a minute.
const LONGER_US: u64 = 40_000_000;

/// The disks, and everything that uses them.
pub(super) struct SharedDisks {
    random: Random,
    storage: Storage,
    watchers: BTreeMap<MachineId, Watcher>,
    sendings: BTreeMap<RunNumber, Sending>,
    /// When a disk has last taken a pill whose sender no longer waited for that.
    late_pill_at: Option<u64>,
    /// When the last read returns that a fault has delayed. Until then, its node reads nothing more from that disk.
    late_read_at: Option<u64>,
}

#[derive(Debug)]
pub(super) enum DiskEvent {
    /// An operator erases the messages to a machine.
    Erase(MachineId),
    /// A poll reaches its disk.
    Poll(Process, Poll),
    /// Its answer reaches the controller.
    Polled(Process, Poll, Result<Option<Reading>, String>),
    /// The sender of a pill begins a step.
    Begin(RunNumber, Step),
    /// That step reaches a disk.
    Access(RunNumber, Step, usize),
    /// Its time is over.
    Deadline(RunNumber, Step),
}

impl SharedDisks {
    /// The disks of a run. Adapts the scenario, because only nodes with a controller watch disks.
    pub(super) fn new(seed: u64, scenario: &mut Scenario, choices: &mut Choices) -> Self {
        let mut random = Random::new(seed ^ 0x05bd_d15c);
        while !matches!(scenario.profile, Profile::Mixed | Profile::Calm) {
            *scenario = Scenario::of(&mut random.fork());
        }
        scenario.workers = 0;
        scenario.controllers = scenario.voters;
        scenario.trouble_us += LONGER_US;
        // Other faults interrupt fencings, so most seeds have few.
        scenario.fault_us *= if random.per_mille(300) { 3 } else { 30 };
        scenario.operation_us *= 3;
        Self {
            storage: Storage::new(choices.setting_if(
                "disks",
                1 + random.below(3) as usize,
                |count| (1..=3).contains(count),
            )),
            watchers: BTreeMap::new(),
            sendings: BTreeMap::new(),
            late_pill_at: None,
            late_read_at: None,
            random,
        }
    }

    fn watcher(&mut self, machine: MachineId) -> &mut Watcher {
        self.watchers.entry(machine).or_default()
    }

    /// The parameter `devices`. The path of a disk is its number.
    pub(super) fn paths(&self) -> String {
        self.storage.all().map(|disk| disk.to_string()).collect::<Vec<_>>().join(",")
    }
}

/// The fence device for these disks.
pub(super) fn fence_device(paths: &str) -> String {
    format!(
        r#"<primitive id="fence0" class="stonith" type="fence_sbd"><instance_attributes id="fence0-i"><nvpair id="fence0-d" name="devices" value="{paths}"/></instance_attributes></primitive>"#
    )
}

impl World {
    pub(super) fn disk_event(&mut self, event: DiskEvent) {
        match event {
            DiskEvent::Erase(machine) => self.erase_messages(machine),
            DiskEvent::Poll(process, poll) => self.poll_disk(process, poll),
            DiskEvent::Polled(process, poll, answer) => self.disk_answers(process, poll, answer),
            DiskEvent::Begin(run, step) => self.begin_step(run, step),
            DiskEvent::Access(run, step, disk) => self.access_disk(run, step, disk),
            DiskEvent::Deadline(run, step) => self.step_times_out(run, step),
        }
    }

    fn after_disks(&mut self, delay: u64, event: DiskEvent) {
        self.after(delay, Event::SharedDisks(event));
    }

    fn disks(&mut self) -> &mut SharedDisks {
        self.shared_disks.as_mut().expect("only runs with shared disks get here")
    }
}
