//! The operator's runbooks: what is done to machines on purpose. Each seed has its own choice of them.

mod addresses;
mod backups;
mod losses;
mod maintenance;
mod rolling;
mod snapshots;
mod stopping;
mod workers;

use std::collections::BTreeSet;

use lockstep_consensus::random::Random;
use lockstep_model::cluster::command::{Cleanup, Command};
use lockstep_model::controller::{ByHand, CONFIRMATION_MS, Input};

use super::bugs::Bug;
use super::members::{FEWEST, Membership};
use super::scenario::Scenario;
use super::script::Source;
use super::world::{Event, MachineId, Part, Process, World, note};
use backups::Backup;
pub(super) use backups::StartUp;
use rolling::Rolling;
use snapshots::Snapshot;
pub(super) use stopping::Unit;

/// Time until the first runbook, in microseconds: services have to run first.
const FIRST_US: u64 = 6_000_000;
/// Mean time between two runbooks, in microseconds.
const EVERY_US: u64 = 15_000_000;
/// Additional time with faults and operators, in microseconds.
const LONGER_US: u64 = 15_000_000;
/// A runbook's name, and its first step.
type Runbook = (&'static str, fn(&mut World));

const RUNBOOKS: &[Runbook] = &[
    ("stop all nodes at once", |w| _ = w.stop_cluster(300_000)),
    ("stop one node after the other", |w| _ = w.stop_cluster(6_000_000)),
    ("stop a node", |w| _ = w.stop_some_node()),
    ("fence a node", |w| {
        let machine = w.any_machine();
        w.fence_by_hand(machine);
    }),
    ("stop a node, and fence it", World::stop_and_fence),
    ("switch a node off, and confirm that with or without a quorum", World::confirm_to_survivor),
    ("remove a machine that comes back", |w| {
        let machine = w.any_machine();
        w.remove_machine(machine);
    }),
    ("stop all nodes during maintenance", World::stop_cluster_in_maintenance),
    ("stop a node during maintenance", World::stop_node_in_maintenance),
    ("let held nodes in", World::let_held_nodes_in),
];

/// Runbooks for machines that are lost for good. A seed has all of them or none.
const AFTER_LOSSES: &[Runbook] = &[
    ("remove a worker, and let a new machine join under its name", World::replace_by_token),
    ("go on by force with one controller", World::lose_all_controllers_but_one),
];

/// A seed that has it takes it in half of its turns.
const OUTDATED_SURVIVOR: Runbook =
    ("go on by force with a controller that was off", World::lose_survivor_first);

const RESTORE: Runbook = ("restore a backup", World::stop_and_restore);

/// Runbooks that change the files of stopped machines. A seed has all of them or none.
const WHILE_STOPPED: &[Runbook] = &[
    ("give all machines new addresses", World::move_cluster),
    ("give a machine a new address", World::move_some_node),
    RESTORE,
];

/// Runbooks whose steps follow from the status. A seed that has them takes them in half of its turns.
const BY_STATUS: &[Runbook] = &[
    ("restart one machine after the other", World::begin_rollout),
    ("stop a worker", World::stop_some_worker),
];

/// The steps of an upgrade in which no service moves. A seed that has them takes them in half of its turns.
const IN_PLACE: Runbook =
    ("restart Lockstep on a node in maintenance", World::restart_node_in_maintenance);

/// A seed that has it takes it in half of its turns.
const OLD_DISKS: Runbook =
    ("take a snapshot of all controllers' disks, and put it back later", World::prepare_snapshot);

const ALL: &[&[Runbook]] =
    &[RUNBOOKS, AFTER_LOSSES, WHILE_STOPPED, BY_STATUS, &[OUTDATED_SURVIVOR, IN_PLACE, OLD_DISKS]];

/// The state of the operator. Seeds without runbooks run as if they did not exist.
pub(super) struct Runbooks {
    random: Random,
    chosen: Vec<&'static Runbook>,
    backup: Backup,
    snapshot: Option<Snapshot>,
    /// Whether the operator has gone on by force.
    is_forced: bool,
    /// The log indexes of the removals of nodes.
    removals: BTreeSet<u64>,
    /// `None` before the first rolling restart begins.
    rolling: Option<Rolling>,
}

/// A step of a runbook.
#[derive(Debug)]
pub(super) enum RunbookEvent {
    /// Stop Lockstep on a machine.
    Stop(MachineId),
    /// Start Lockstep on a machine, once it has stopped there.
    Start(MachineId),
    Fence(MachineId),
    /// Tell a controller without a quorum that a machine is down.
    Confirm {
        target: MachineId,
        asked: MachineId,
    },
    NewAddress(MachineId),
    Restore,
    StopAllInMaintenance,
    /// Refresh all resources, drop a stopped machine from the configuration, or remove it.
    Tidy(MachineId),
    EndMaintenance,
    EndNodeMaintenance,
    /// A new machine joins under the name of a removed one.
    Join(MachineId),
    /// All other controllers are lost for good.
    LoseAllBut(MachineId),
    /// Tell the last controller to go on by force.
    Force(MachineId),
    TakeSnapshot,
    PutSnapshotBack,
    Rollout,
    /// A worker that leaves asks for the status. It has last seen an action at this time.
    WorkerLooks {
        worker: Process,
        busy_us: u64,
    },
}

impl Runbooks {
    /// Chooses the runbooks of a seed, and makes room for them in its scenario.
    pub(super) fn new(seed: u64, bug: Option<Bug>, scenario: &mut Scenario) -> Self {
        let mut random = Random::new(seed ^ 0x0b00_c5ed);
        let mut chosen: Vec<_> = RUNBOOKS.iter().filter(|_| random.per_mille(500)).collect();
        if Random::new(seed ^ 0x0bad_1b5e).per_mille(350) {
            chosen.extend(WHILE_STOPPED);
        } else if Random::new(seed ^ 0x1055_e500).per_mille(300) {
            chosen.extend(AFTER_LOSSES);
        } else if Random::new(seed ^ 0x057a_1e00).per_mille(300) {
            chosen.resize(2 * chosen.len(), &OUTDATED_SURVIVOR);
        } else if Random::new(seed ^ 0x01dd_15c5).per_mille(400) {
            chosen.resize(2 * chosen.len(), &OLD_DISKS);
        }
        if Random::new(seed ^ 0x0019_1ace).per_mille(250) {
            chosen.resize(2 * chosen.len(), &IN_PLACE);
        } else if Random::new(seed ^ 0x0b75_7a75).per_mille(200) {
            chosen.extend(BY_STATUS.iter().cycle().take(chosen.len()));
        }
        // These planted bugs only do harm in one runbook.
        match bug {
            Some(Bug::IgnoreBackup) => chosen = vec![&RESTORE],
            Some(Bug::TrustOldLog) => chosen = vec![&OLD_DISKS],
            _ => {}
        }
        scenario.trouble_us += LONGER_US;
        scenario.fault_us *= 3;
        Self {
            random,
            chosen,
            backup: Backup::default(),
            snapshot: None,
            is_forced: false,
            removals: BTreeSet::new(),
            rolling: None,
        }
    }
}

impl World {
    pub(super) fn plan_first_runbook(&mut self) {
        if self.runbooks.is_some() {
            self.make_backup();
            self.after(FIRST_US, Event::Turn(Source::Runbook));
        }
    }

    pub(super) fn runbook_event(&mut self, event: RunbookEvent) {
        match event {
            RunbookEvent::Start(machine) => self.start_unit(machine),
            RunbookEvent::Force(machine) => self.force(machine),
            RunbookEvent::Rollout => self.look_at_rollout(),
            RunbookEvent::WorkerLooks { worker, busy_us } => self.worker_looks(worker, busy_us),
            _ if self.is_over() => {}
            RunbookEvent::Join(machine) => self.join_by_token(machine),
            RunbookEvent::LoseAllBut(survivor) => self.lose_all_controllers_but(survivor),
            RunbookEvent::Stop(machine) => self.stop_unit(machine),
            RunbookEvent::Fence(machine) => self.fence_by_hand(machine),
            RunbookEvent::NewAddress(machine) => self.give_new_address(machine),
            RunbookEvent::StopAllInMaintenance => self.stop_all_in_maintenance(),
            RunbookEvent::Tidy(machine) => self.tidy(machine),
            RunbookEvent::EndMaintenance => _ = self.set_maintenance(false),
            RunbookEvent::EndNodeMaintenance => self.set_node_maintenance(None),
            RunbookEvent::TakeSnapshot => self.take_snapshot(),
            RunbookEvent::PutSnapshotBack => self.put_snapshot_back(),
            RunbookEvent::Restore => self.restore_backup(),
            RunbookEvent::Confirm { target, asked } => self.confirm_without_quorum(target, asked),
        }
    }

    pub(super) fn begin_runbook(&mut self) {
        let is_over = self.is_over();
        let Some(Runbooks { random, chosen, .. }) = self.runbooks.as_mut().filter(|_| !is_over)
        else {
            return;
        };
        let (wait, drawn) = (random.below(2 * EVERY_US), random.pick(chosen).copied());
        self.after(wait, Event::Turn(Source::Runbook));
        let all = ALL.iter().copied().flatten();
        if let Some(&(name, begin)) = self.choices.entry("what", drawn, all, |it| it.0.into()) {
            note!(self, "RUNBOOK: {name}");
            self.summary.operations += 1;
            self.note_trouble(name);
            begin(self);
        }
    }

    fn fence_by_hand(&mut self, machine: MachineId) {
        let node = self.machines[machine].name.clone();
        self.submit_soon(Command::Fence { node, action: None });
    }

    /// Unplugs a machine. A controller without a leader gets the confirmation itself, as from the command line.
    fn confirm_to_survivor(&mut self) {
        let target = self.any_machine();
        let asked = self.operator_picks("asked", self.scenario.controllers);
        self.confirm_down(target);
        let wait = 2_000_000 + self.operator_draws("tell_us", 3_000_000);
        self.after_step(wait, RunbookEvent::Confirm { target, asked });
    }

    fn confirm_without_quorum(&mut self, target: MachineId, asked: MachineId) {
        let controller = self.machines[asked].controller.as_ref();
        if controller.is_some_and(|controller| controller.role.leader.is_none()) {
            let node = self.machines[target].name.clone();
            note!(self, "controller {} is told that {node} is down", asked + 1);
            // The plug stays out for as long as the confirmation holds.
            for machine in self.with_twin(target) {
                let plug = &mut self.machines[machine].unplugged_until;
                *plug = (*plug).max(self.now + CONFIRMATION_MS * 1_100);
            }
            self.core_hears(asked, Input::ByHand(ByHand::IsDown { node }));
        }
    }

    /// Removes a worker, or a controller that the group can spare. The machine keeps its data and its programs.
    fn remove_machine(&mut self, machine: MachineId) {
        let is_member = self.machines[machine].membership == Membership::Member;
        let is_needed = self.is_guest(machine) || is_member && self.members().len() <= FEWEST;
        if !self.configuration.removed.is_empty() || is_needed {
            return;
        }
        if self.operator_draws("stays_on", 2) == 0 {
            self.machines[machine].unplugged_until =
                self.machines[machine].unplugged_until.max(self.now + EVERY_US);
            self.lose_power(machine, false);
        }
        let node = self.machines[machine].name.clone();
        self.submit_soon(Command::RemoveNode { node });
    }

    /// The log says that a node was removed: its operator takes it out of the files, and its controller out of the group.
    pub(super) fn node_is_removed(&mut self, node: &str, index: u64) {
        let Some(machine) = self.machine_of(node) else { return };
        // A controller that reads the log again repeats its events.
        let is_news = self.runbooks.as_mut().is_some_and(|it| it.removals.insert(index));
        if is_news && self.configuration.removed.insert(node.to_owned()) {
            self.checks.commands.removed(
                machine,
                index,
                self.process(machine, Part::Executor).life,
            );
            self.remove_member(machine);
        }
    }

    /// Admits the nodes that are held out after repeated fencing.
    pub(super) fn let_held_nodes_in(&mut self) {
        let Some(leader) =
            self.leader().and_then(|leader| self.machines[leader].controller.as_ref())
        else {
            return;
        };
        let names = self.machines.iter().map(|machine| &machine.name);
        let held: Vec<String> =
            names.filter(|node| leader.core.cluster().is_held(node)).cloned().collect();
        for node in held {
            note!(self, "OPERATOR: let {node} in");
            self.submit_soon(Command::Cleanup {
                what: Cleanup { node: Some(node), ..Cleanup::default() },
            });
        }
    }

    /// Whether the controller of a machine answers a question of another one.
    fn answers(&self, asker: MachineId, machine: MachineId) -> bool {
        self.machines[machine].controller.is_some()
            && !self.stands_still(machine, Part::Controller)
            && self.network.connects(asker, machine)
    }

    fn any_machine(&mut self) -> MachineId {
        self.operator_picks("machine", self.machines.len())
    }

    /// Draws one of the first `count` machines.
    fn operator_picks(&mut self, detail: &str, count: usize) -> MachineId {
        let drawn = self.operator_number(count as u64) as MachineId;
        self.choices.machine(detail, drawn, count)
    }

    fn operator_draws(&mut self, detail: &str, below: u64) -> u64 {
        let drawn = self.operator_number(below);
        self.choices.detail_if(detail, drawn, |number| *number < below)
    }

    fn operator_number(&mut self, below: u64) -> u64 {
        self.runbooks.as_mut().map_or(0, |runbooks| runbooks.random.below(below))
    }

    fn after_step(&mut self, delay: u64, event: RunbookEvent) {
        self.after(delay, Event::Runbook(event));
    }
}
