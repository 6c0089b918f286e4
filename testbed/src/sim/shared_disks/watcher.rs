//! Runs each controller's [`DiskGuard`], as the driver does, and checks what the guard promises.

use lockstep_node::cluster::command::Entry;
use lockstep_node::cluster::event::What;
use lockstep_node::cluster::{Cluster, status};
use lockstep_node::controller::{Controller, DiskAct, DiskGuard, Promise};
use lockstep_node::sbd::{Announcement, Poll, Reading};

use super::super::bugs::Bug;
use super::super::controller::ELECTION_MS;
use super::super::runbooks::Unit;
use super::super::world::{MachineId, Part, Process, World, note};
use super::DiskEvent;
use super::storage::{LATENCY_US, PathFault};

/// One machine's part.
#[derive(Default)]
pub(super) struct Watcher {
    guard: Option<DiskGuard>,
    /// Whether the present process has the watchdog open.
    is_open: bool,
    /// Whether the present process wants the machine to be reset.
    has_given_up: bool,
    /// When that process last asked a majority, and last was trusted by one, in milliseconds by its clock.
    asked_ms: Option<u64>,
    trusted_ms: Option<u64>,
    /// What is stored until the next boot.
    promise: Option<Promise>,
    /// Whether the node has taken part in the cluster since that boot.
    has_joined: bool,
    pub(super) no_watchdog_until: u64,
}

impl World {
    /// Lets the guard of a machine decide, and carries that out.
    pub(in crate::sim) fn guard_disks(&mut self, machine: MachineId) {
        let state = &self.machines[machine];
        let is_let_go = state.reset_at.is_some_and(|(_, is_fed)| !is_fed);
        if is_let_go || self.stands_still(machine, Part::Controller) {
            return;
        }
        let (now_ms, bug, name) =
            (self.monotonic_us(machine) / 1_000, self.bug, state.name.clone());
        let controller = state.controller.as_ref().filter(|controller| controller.has_heard_all());
        let asked_ms = controller.and_then(|controller| controller.knows_decided_at_ms);
        let Some((watcher, core)) = self.watcher(machine).filter(|(own, _)| !own.has_given_up)
        else {
            return;
        };
        let guard = watcher.guard.get_or_insert_with(|| {
            DiskGuard::new(&name, ELECTION_MS, Vec::new(), watcher.promise.clone())
        });
        let mut acts = Vec::new();
        if let Some(asked_ms) = asked_ms.filter(|ms| watcher.asked_ms.replace(*ms) != Some(*ms)) {
            acts = guard.in_touch(core, if bug == Some(Bug::IgnoreTrust) { 0 } else { asked_ms });
            if core.cluster().is_trusted(&name) {
                watcher.trusted_ms = Some(asked_ms);
                watcher.has_joined |= core.has_joined(&name);
            }
        }
        acts.extend(guard.tick(core, now_ms));
        if bug == Some(Bug::FeedWithoutLease) && watcher.is_open {
            acts.insert(0, DiskAct::Feed);
        }
        for act in acts {
            self.carry_out_for_disks(machine, act);
        }
    }

    fn watcher(&mut self, machine: MachineId) -> Option<(&mut Watcher, &Controller)> {
        let core = &self.machines[machine].controller.as_ref()?.core;
        Some((&mut self.shared_disks.as_mut()?.watchers[machine], core))
    }

    fn carry_out_for_disks(&mut self, machine: MachineId, act: DiskAct) {
        let (now, now_ms) = (self.now, self.monotonic_us(machine) / 1_000);
        let is_stopping = self.machines[machine].unit != Unit::Running;
        let watcher = &mut self.disks().watchers[machine];
        let Some(guard) = &mut watcher.guard else {
            return;
        };
        match act {
            DiskAct::Poll(poll) => {
                let delay = self.disks().storage.delay((machine, disk_of(&poll)), now);
                let process = self.process(machine, Part::Controller);
                self.after_disks(delay, DiskEvent::Poll(process, poll));
            }
            DiskAct::Arm { .. } if now < watcher.no_watchdog_until => {
                guard.failed("it is busy".to_owned(), now_ms);
            }
            DiskAct::Arm { timeout_ms } => {
                watcher.is_open = guard.armed(timeout_ms).is_ok();
                self.machines[machine].runs_down_us = self.local(machine, timeout_ms * 1_000);
                self.arm(machine, true);
            }
            DiskAct::Feed => self.feed(machine),
            DiskAct::Store(promise) => {
                watcher.promise = Some(promise.clone());
                guard.stored(promise);
            }
            DiskAct::Release => {
                (watcher.promise, watcher.is_open) = (None, false);
                // A node that has stopped without a quorum is fenced later. Nothing runs there.
                watcher.has_joined &= !is_stopping;
                self.machines[machine].reset_at = None;
                note!(self, "n{} no longer watches the disks", machine + 1);
            }
            DiskAct::Say(command) => {
                let at = self.date(machine);
                self.propose(machine, Entry { at, request: None, command: *command });
            }
            DiskAct::Obey(pill) => {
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
        }
    }

    fn feed(&mut self, machine: MachineId) {
        let state = &mut self.machines[machine];
        if let Some((at, _)) = &mut state.reset_at {
            *at = self.now + state.runs_down_us;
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
        let delay =
            if let Some(PathFault::AnswersLate(delay)) = fault { delay } else { LATENCY_US };
        self.after_disks(delay, DiskEvent::Polled(process, poll, answer));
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
            && let Some(guard) = &mut self.disks().watchers[process.machine].guard
        {
            guard.polled(&poll, answer);
        }
    }

    /// Whether only the guard of the disks may feed a machine's watchdog.
    pub(in crate::sim) fn is_watchdog_for_disks(&self, machine: MachineId) -> bool {
        let watcher = self.shared_disks.as_ref().map(|disks| &disks.watchers[machine]);
        watcher.is_some_and(|watcher| watcher.is_open || watcher.promise.is_some())
    }

    /// A node without a quorum cannot stop its services.
    pub(in crate::sim) fn give_up_disks(&mut self, machine: MachineId) {
        self.disks().watchers[machine].has_given_up = true;
    }

    /// A controller ends. The kernel feeds a watchdog when it is closed.
    pub(in crate::sim) fn end_disk_guard(&mut self, machine: MachineId) {
        let forgets = self.bug == Some(Bug::ForgetPromise);
        let Some((watcher, _)) = self.watcher(machine) else {
            return;
        };
        let Watcher { is_open, promise, has_joined, no_watchdog_until, .. } =
            std::mem::take(watcher);
        let promise = promise.filter(|_| !forgets);
        *watcher = Watcher { promise, has_joined, no_watchdog_until, ..Watcher::default() };
        if is_open {
            self.feed(machine);
        }
    }

    /// A machine loses its power.
    pub(in crate::sim) fn forget_disks(&mut self, machine: MachineId) {
        if let Some(disks) = &mut self.shared_disks {
            disks.watchers[machine].promise = None;
            disks.watchers[machine].has_joined = false;
        }
    }

    /// A controller has applied an entry with this effect.
    pub(in crate::sim) fn disk_guard_hears(&mut self, machine: MachineId, what: &What) {
        let own = self.machines[machine].name.clone();
        let Some((watcher, core)) = self.watcher(machine) else {
            return;
        };
        let cluster = core.cluster();
        let is_fencing = match what {
            What::NodeLost { node, clean: true } if *node == own && !watcher.has_given_up => {
                if let Some(act) = watcher.guard.as_mut().and_then(|guard| guard.left(cluster)) {
                    self.carry_out_for_disks(machine, act);
                }
                return;
            }
            What::Done { key, expected: true, .. } => key.starts_with("stonith"),
            what => matches!(what, What::SwitchedOff { .. }),
        };
        let fenced = cluster.fencings().iter().last().map(|fencing| fencing.target.clone());
        let fenced = fenced.filter(|node| is_fencing && !status::is_expected(cluster.cib(), node));
        let index = cluster.index();
        if let Some(target) = fenced.and_then(|node| self.machine_of(&node)) {
            self.check_fenced(target, index);
        }
    }

    /// Checks that a machine was off, when the first controller counts it as fenced.
    fn check_fenced(&mut self, target: MachineId, index: u64) {
        if index <= self.disks().checked {
            return;
        }
        self.disks().checked = index;
        self.summary.fencings += 1;
        self.machines[target].died_with.clear();
        if self.disks().watchers[target].has_joined {
            let what = format!("n{} counts as fenced, and was never off", target + 1);
            self.violate("2 (fenced before it is recovered)", what);
        }
    }

    /// Checks that a watchdog does not reset a node that a majority has just trusted.
    pub(in crate::sim) fn check_reset(&mut self, machine: MachineId) {
        let now_ms = self.monotonic_us(machine) / 1_000;
        if let Some((watcher, _)) = self.watcher(machine)
            && watcher.is_open
            && !watcher.has_given_up
            && watcher.trusted_ms.is_some_and(|trusted_ms| now_ms < trusted_ms + 1_000)
        {
            let what = format!("n{} is reset, although a majority trusts it", machine + 1);
            self.violate("7 (a storage outage ends nothing)", what);
        }
    }

    /// A node that takes part, and does not watch all disks.
    pub(in crate::sim) fn unwatched_node(&self, cluster: &Cluster) -> Option<&str> {
        self.shared_disks.as_ref()?;
        let watches = |node: &str| match cluster.disk_announcement(node) {
            Some(Announcement::Watching(watch)) => watch.slots.iter().all(Option::is_some),
            _ => false,
        };
        let machines = self.members().into_iter().map(|machine| &self.machines[machine]);
        machines
            .filter(|machine| {
                !machine.left && !cluster.is_removed(&machine.name)
            })
            .map(|machine| &*machine.name)
            .find(|node| !watches(node))
    }
}

fn disk_of(poll: &Poll) -> usize {
    poll.path.parse().expect("the path of a disk is its number")
}
