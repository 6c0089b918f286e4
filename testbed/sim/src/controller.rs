//! A controller as a process: the group and the controller's core, with the wiring that the daemon
//! has around them.

mod core;
mod group;
mod proposals;
mod take_over;
mod writes;

use std::collections::{BTreeMap, VecDeque};

use lockstep_consensus::group::Input::Witness;
use lockstep_consensus::group::{Group, GroupConfig, Persist};
use lockstep_consensus::log::{Identity, LogStore, StoreError};
use lockstep_consensus::types::RoleChange;
use lockstep_daemon::host::executor::tenancy::Tenancy;
use lockstep_model::cluster::command::RequestId;
use lockstep_model::controller::health::Measured;
use lockstep_model::controller::{Controller, Input, Settings};

use super::bugs::Bug;
use super::disk::Disk;
use super::grey::Grey;
use super::members::Membership;
use super::network::LinkId;
use super::policy::SharedClock;
use super::runbooks::{StartUp, Unit};
use super::watchdog::SelfFencing;
use super::world::{Event, MachineId, Part, Process, TICK_US, World, note};
use writes::open_log;

pub(super) const CLUSTER: &str = "sim";
/// Time without a leader after which a controller asks for an election, in milliseconds.
pub(super) const ELECTION_MS: u64 = 1_000;
/// Time that machines get to start, in milliseconds.
pub(super) const JOIN_WAIT_MS: u64 = 4_000;

/// The one who waits for the result of a proposal to the group.
enum Open {
    /// This controller, for a record of its own.
    Own,
    /// This controller, which wants to take over without the others.
    TakeOver,
}

/// A request that was passed on to the leader.
struct PassedOn {
    to: MachineId,
    request: RequestId,
    until_us: u64,
}

/// A controller that runs.
pub(super) struct ControllerProcess {
    pub(super) group: Group,
    store: LogStore<Disk>,
    /// Batches for the disk; the first `writing` of them are being written.
    writes: VecDeque<Persist>,
    writing: usize,
    pub(super) disk_full: bool,
    eligible: bool,
    pub(super) core: Controller,
    clock: SharedClock,
    /// Inputs that the core has not taken yet.
    pub(super) inbox: VecDeque<Input>,
    busy_until: u64,
    pub(super) role: RoleChange,
    /// Since when it knows the present leader, or knows that there is none.
    pub(super) leader_since: u64,
    open: BTreeMap<u64, Open>,
    passed_on: BTreeMap<u64, PassedOn>,
    /// The requests of other controllers, each with its connection and its number there.
    forwarded: BTreeMap<RequestId, (LinkId, u64)>,
    /// Connections on which proposals are passed on.
    pub(super) lines: BTreeMap<MachineId, LinkId>,
    /// What the core has been told about its machine.
    pub(super) measured: Vec<Measured>,
    snapshot_at: u64,
    incarnation: u64,
    pub(super) self_fencing: SelfFencing,
    pub(super) tenancy_at_start: Option<Tenancy>,
    /// Open questions to the group about what is decided: the time of each, by request, in
    /// milliseconds by the machine's own count.
    pub(super) asked: BTreeMap<u64, u64>,
    /// The latest of these questions that it has answered, until the self-fencing is told.
    pub(super) knows_decided_at_ms: Option<u64>,
    pub(super) start_up: Option<StartUp>,
}

impl ControllerProcess {
    /// Whether the core has taken in all that it was told.
    pub(super) fn has_heard_all(&self) -> bool {
        self.inbox.is_empty()
    }
}

impl World {
    pub(super) fn start_controller(&mut self, machine: MachineId) {
        let state = &self.machines[machine];
        let member = state.membership == Membership::Member;
        if !state.on || !member || state.unit != Unit::Running || state.controller.is_some() {
            return;
        }
        if self.greys.has(Grey::ReadOnly(machine)) || self.greys.frozen_since(machine).is_some() {
            return self.after(500_000, Event::StartController(machine));
        }
        let id = machine as u64 + 1;
        self.machines[machine].lives[Part::Controller as usize] += 1;
        let process = self.process(machine, Part::Controller);
        let identity = Identity { cluster_id: CLUSTER.into(), node_id: id };
        let folder = self.machines[machine].log_disk.clone();
        let opened =
            open_log(folder, &identity, self.scenario.voters as u64, self.damage.concerns(machine));
        let (store, mut recovered) = match opened {
            Ok(opened) => opened,
            // As a process that ends with an error and is started again.
            Err(StoreError::Full { .. } | StoreError::Io { .. }) => {
                self.machines[machine].log_disk.lose_process();
                self.after(500_000, Event::StartController(machine));
                return;
            }
            Err(error) => {
                let what = format!("controller {id} cannot read back its log: {error}");
                return self.violate("3 (nothing acknowledged is lost)", what);
            }
        };
        if self.bug == Some(Bug::ForgetVote) {
            recovered.hard_state.vote = 0;
        }
        let config = GroupConfig {
            election_ticks: (ELECTION_MS * 1_000 / TICK_US) as u32,
            heartbeat_ticks: 5,
            stagger_ticks: 3,
            ..GroupConfig::new(id, self.random.draw(), process.life)
        };
        let mut group = match Group::new(config, recovered) {
            Ok(group) => group,
            Err(error) => {
                let what = format!("controller {id} cannot start from its log: {error}");
                return self.violate("3 (nothing acknowledged is lost)", what);
            }
        };
        self.doubt_copy(machine, &mut group);
        // Microseconds by its clock, as the daemon has it: clocks may have jumped back meanwhile.
        let incarnation = self.date(machine) as u64 * 1_000_000 + self.now % 1_000_000;
        let settings = Settings {
            cluster: CLUSTER.into(),
            id,
            incarnation,
            build: self.build_of(machine),
            voters: self.scenario.voters,
            node_lost_ms: self.scenario.node_lost_ms,
            join_wait_ms: JOIN_WAIT_MS,
            patience_ms: 6_000,
        };
        let clock = SharedClock::default();
        let policy = match self.hostile {
            Some(engine) => Box::new(super::policy::Sharing::new(engine, self.plans.clone())),
            None => super::policy::of(self.bug, machine, &clock, self.plans.clone()),
        };
        let policy = self.of_build(machine, self.with_switches(policy));
        let name = &self.machines[machine].name;
        let core =
            Controller::new(settings, policy.into()).intercepted_by(self.interceptor(machine));
        let core =
            if self.machines[machine].has_restored_file { core.without_plans() } else { core };
        let is_witness = self.is_witness(machine);
        let core = if is_witness {
            core.on_machine(name)
        } else {
            core.on_node(name, self.scenario.without_quorum)
        };
        let core = core.on_host(self.machines[machine].host());
        let core = core.with_tenancy(self.machines[machine].tenancy.as_ref());
        self.machines[machine].controller = Some(ControllerProcess {
            group,
            store,
            writes: VecDeque::new(),
            writing: 0,
            disk_full: false,
            eligible: true,
            core,
            clock,
            inbox: VecDeque::new(),
            busy_until: 0,
            role: RoleChange::default(),
            leader_since: self.now,
            open: BTreeMap::new(),
            passed_on: BTreeMap::new(),
            forwarded: BTreeMap::new(),
            lines: BTreeMap::new(),
            measured: Vec::new(),
            snapshot_at: 0,
            incarnation,
            self_fencing: self.self_fencing(machine),
            tenancy_at_start: self.machines[machine].tenancy.clone(),
            asked: BTreeMap::new(),
            knows_decided_at_ms: None,
            start_up: self.machines[machine].has_restored_file.then(StartUp::default),
        });
        self.damage.was_read(machine);
        self.checks.log.controller_starts(machine);
        note!(self, "controller {id} starts, life {}", process.life);
        let jitter = self.random.below(super::world::TICK_US);
        self.after(jitter, Event::Tick(process));
        self.after(jitter, Event::CoreTick(process));
        for other in (0..self.scenario.controllers).filter(|other| *other != machine) {
            let wait = self.random.below(5_000);
            self.after(wait, Event::Dial(process, other));
        }
        self.peers_connect(machine);
        self.step_group(machine, is_witness.then_some(Witness(true)));
    }

    /// Holds back all inputs of a controller's core for this many microseconds.
    pub(super) fn hold_up_core(&mut self, process: Process, for_us: u64) {
        let until = self.now + for_us;
        if let Some(controller) = self.controller(process.machine) {
            controller.busy_until = until;
            self.after(for_us, Event::CoreWake(process));
        }
    }

    pub(super) fn controller(&mut self, machine: MachineId) -> Option<&mut ControllerProcess> {
        self.machines[machine].controller.as_mut()
    }
}
