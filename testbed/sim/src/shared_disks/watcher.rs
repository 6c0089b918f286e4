//! Gives each controller's self-fencing its shared disks, and checks what it promises.

use lockstep_model::cluster::Cluster;
use lockstep_model::controller::alone::self_fencing::{self, Answer};
use lockstep_model::controller::{DiskGuard, Promise};
use lockstep_model::sbd::{Announcement, Mailbox, Poll, Reading, Trouble};

use super::super::bugs::Bug;
use super::super::controller::ELECTION_MS;
use super::super::world::{MachineId, Part, Process, World, note};
use super::DiskEvent;
use super::storage::{LATENCY_US, PathFault};

/// One machine's part.
#[derive(Default)]
pub(super) struct Watcher {
    /// What is stored until the next boot.
    promise: Option<Promise>,
    pub(super) no_watchdog_until: u64,
}

/// A process's access to the disks. The world carries out what was asked for after each call.
#[derive(Default)]
pub(crate) struct Disks {
    polls: Vec<Poll>,
    answers: Vec<Answer>,
    promise: Option<Promise>,
    pill: Option<Mailbox>,
    /// When a majority last trusted this process, in milliseconds by its clock: as of its latest tick, and since.
    trusted_ms: Option<u64>,
    newly_trusted_ms: Option<u64>,
}

impl self_fencing::Disks for Disks {
    fn begin(&mut self, poll: Poll) -> Result<(), String> {
        self.polls.push(poll);
        Ok(())
    }

    fn answers(&mut self) -> Vec<Answer> {
        self.trusted_ms = self.newly_trusted_ms;
        std::mem::take(&mut self.answers)
    }

    fn store(&mut self, promise: Option<&Promise>) -> Result<(), String> {
        self.promise = promise.cloned();
        Ok(())
    }

    fn obey(&mut self, pill: &Mailbox) {
        self.pill = Some(pill.clone());
    }

    fn daemon(&self) -> Option<Trouble> {
        None
    }
}

impl World {
    /// The disks of a controller that starts, if this run has any.
    pub(crate) fn disks_of(&self, machine: MachineId) -> Option<(DiskGuard, Disks)> {
        let promise =
            self.shared_disks.as_ref()?.watchers.get(&machine).and_then(|it| it.promise.clone());
        let promise = promise.filter(|_| self.bug != Some(Bug::ForgetPromise));
        let guard =
            DiskGuard::new(&self.machines[machine].name, ELECTION_MS, Vec::new(), promise.clone());
        Some((guard, Disks { promise, ..Disks::default() }))
    }

    fn own_disks(&mut self, machine: MachineId) -> Option<&mut Disks> {
        self.controller(machine)?.self_fencing.hardware().1
    }

    /// Carries out what a controller has asked of its disks.
    pub(crate) fn use_disks(&mut self, machine: MachineId) {
        let Some(own) = self.own_disks(machine) else { return };
        let (polls, pill, promise) =
            (std::mem::take(&mut own.polls), own.pill.take(), own.promise.clone());
        self.disks().watcher(machine).promise = promise;
        let (now, process) = (self.now, self.process(machine, Part::Controller));
        for poll in polls {
            let delay = self.disks().storage.delay((machine, disk_of(&poll)), now);
            self.after_disks(delay, DiskEvent::Poll(process, poll));
        }
        if let Some(pill) = pill {
            self.obey(machine, &pill);
        }
    }

    fn obey(&mut self, machine: MachineId, pill: &Mailbox) {
        note!(self, "n{} obeys the pill of {}", machine + 1, pill.sender);
        // Otherwise the kernel refuses the reset, and the watchdog has to do it.
        if self.draw(2) == 0 {
            return self.lose_power(machine, false);
        }
        self.end_process(machine, Part::Executor, true);
        self.end_process(machine, Part::Controller, true);
        let own = self.runs.iter().filter(|(_, run)| run.machine == machine);
        for run in own.map(|(number, _)| *number).collect::<Vec<_>>() {
            self.cut_short(run);
        }
    }

    pub(super) fn poll_disk(&mut self, process: Process, mut poll: Poll) {
        if !self.lives(process) {
            return;
        }
        poll.clears_pill &= self.bug != Some(Bug::KeepOldPill);
        let (now, disk) = (self.now, disk_of(&poll));
        let storage = &mut self.disks().storage;
        let fault = storage.fault((process.machine, disk), now);
        let answer = poll.run(storage.access(disk, fault)).map_err(|error| error.to_string());
        let late = if let Some(PathFault::AnswersLate(delay)) = fault { Some(delay) } else { None };
        let disks = self.disks();
        disks.late_read_at = disks.late_read_at.max(late.map(|delay| now + delay));
        self.after_disks(late.unwrap_or(LATENCY_US), DiskEvent::Polled(process, poll, answer));
    }

    pub(super) fn disk_answers(
        &mut self,
        process: Process,
        mut poll: Poll,
        answer: Result<Option<Reading>, String>,
    ) {
        if self.bug == Some(Bug::LateReadIsFresh) {
            poll.began_ms = self.monotonic_us(process.machine) / 1_000;
        }
        if self.lives(process)
            && let Some(own) = self.own_disks(process.machine)
        {
            own.answers.push((poll, answer));
        }
    }

    /// Whether a fault keeps a machine's watchdog from being opened.
    pub(crate) fn is_watchdog_busy(&self, machine: MachineId) -> bool {
        self.shared_disks
            .as_ref()
            .and_then(|disks| disks.watchers.get(&machine))
            .is_some_and(|watcher| self.now < watcher.no_watchdog_until)
    }

    /// A machine loses its power.
    pub(crate) fn forget_disks(&mut self, machine: MachineId) {
        if let Some(disks) = &mut self.shared_disks {
            disks.watcher(machine).promise = None;
        }
    }

    /// A controller has applied everything that was committed at `asked_ms`.
    pub(crate) fn note_trust(&mut self, machine: MachineId, asked_ms: u64) {
        let state = &self.machines[machine];
        let is_trusted =
            state.controller.as_ref().is_some_and(|own| own.core.cluster().is_trusted(&state.name));
        if let Some(own) = self.own_disks(machine).filter(|_| is_trusted) {
            own.newly_trusted_ms = Some(asked_ms);
        }
    }

    /// Checks that a watchdog does not reset a node that a majority has just trusted.
    pub(crate) fn check_reset(&mut self, machine: MachineId) {
        let now_ms = self.monotonic_us(machine) / 1_000;
        let Some(fencing) = self.controller(machine).map(|own| &mut own.self_fencing) else {
            return;
        };
        let is_meant = fencing.is_let_go();
        if let (device, Some(disks)) = fencing.hardware()
            && self_fencing::Device::is_armed(device)
            && !is_meant
            && disks.trusted_ms.is_some_and(|trusted_ms| now_ms < trusted_ms + 1_000)
        {
            let what = format!("n{} is reset, although a majority trusts it", machine + 1);
            self.violate("7 (a storage outage ends nothing)", what);
        }
    }

    /// A node that takes part, and does not watch all disks.
    pub(crate) fn unwatched_node(&self, cluster: &Cluster) -> Option<&str> {
        self.shared_disks.as_ref()?;
        let watches = |node: &str| match cluster.disk_announcement(node) {
            Some(Announcement::Watching(watch)) => watch.slots.iter().all(Option::is_some),
            _ => false,
        };
        let machines = self.members().into_iter().filter(|at| !self.is_witness(*at));
        machines
            .map(|at| &self.machines[at])
            .filter(|machine| !machine.left && !cluster.is_removed(&machine.name))
            .map(|machine| &*machine.name)
            .find(|node| !watches(node))
    }
}

fn disk_of(poll: &Poll) -> usize {
    poll.path.parse().expect("the path of a disk is its number")
}
