//! Machines, time, and the order of events. What runs on machines is in `controller` and `executor`,
//! what lies between them in `network`, what goes wrong in `faults`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use lockstep_consensus::group;
use lockstep_consensus::message::Message;
use lockstep_consensus::random::Random;
use lockstep_node::controller::Input;
use lockstep_node::controller::PowerQuery;
use lockstep_node::controller::health::Health;
use lockstep_node::executor::tenancy::{Host, Tenancy};

use super::aftermath::Aftermath;
use super::agents::{AgentRun, RunNumber};
use super::ambushes::{Ambush, Ambushes};
use super::broken_agents::BrokenAgents;
use super::bugs::Bug;
use super::check::Checks;
use super::cib::{Configuration, EPOCH};
use super::controller::ControllerProcess;
use super::damage::Decay;
use super::disk::Disk;
use super::executor::ExecutorProcess;
use super::failed_syncs::FailedSyncs;
use super::faults::WEAR;
use super::grey::{GreyEvent, Greys};
use super::half_open::HalfOpen;
use super::harmless::Harmless;
use super::members::Membership;
use super::mode::{Faults, Fencing, Operator, Setup, Size};
use super::moments::{Aim, Moment, Target};
use super::network::{End, Link, LinkId, Network};
use super::operations::Client;
use super::overtaken::Overtaking;
use super::policy::SharedPlans;
use super::runbooks::{RunbookEvent, Runbooks, Unit};
use super::scenario::{Profile, Scenario};
use super::shared_disks::{DiskEvent, SharedDisks};
use super::situations::Situations;
use super::trace::Trace;
use super::upgrade::{Program, Upgrade};
use super::variants::Variant;
use super::watchdog::Timer;
use super::{Finding, Simulation, Summary};
use super::{storage_fencing, supplies};

/// Place of a machine in [`World::machines`]. The first ones have controllers, numbered from 1.
pub(super) type MachineId = usize;

/// Raft's unit of time.
pub(super) const TICK_US: u64 = 20_000;
/// Time between two ticks of a controller's core, in microseconds.
const CORE_TICK_US: u64 = 100_000;
/// Time between two looks at the connections, in microseconds.
const PULSE_US: u64 = 100_000;
/// Time between two looks whether the cluster has converged, in microseconds.
const LOOK_US: u64 = 500_000;
/// Time until the first ambush, in microseconds: services have to run first.
const FIRST_AMBUSH_US: u64 = 5_000_000;

/// Runs in which some resources are not probed on the node that they prefer, per thousand.
const SKIPS_PROBES: u64 = 150;

/// The two processes of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    Controller,
    Executor,
}

/// A process of a machine in one of its lives: an event for an earlier life is void.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Process {
    pub(super) machine: MachineId,
    pub(super) part: Part,
    pub(super) life: u64,
}

/// The role of a running service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ServiceRole {
    Started,
    Promoted,
}

/// The clock of a machine.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct MachineClock {
    /// Parts in a million by which it is fast.
    pub(super) drift_ppm: i64,
    /// Seconds by which its date is ahead.
    pub(super) offset_s: i64,
}

/// A machine: what it remembers, and what runs on it.
pub(super) struct Machine {
    pub(super) name: String,
    pub(super) on: bool,
    pub(super) clock: MachineClock,
    pub(super) log_disk: Disk,
    pub(super) has_damaged_journal: bool,
    pub(super) journal_disk: Disk,
    /// Factor by which writes take longer.
    pub(super) disk_slowness: u64,
    pub(super) controller: Option<ControllerProcess>,
    pub(super) executor: Option<ExecutorProcess>,
    /// Number of starts so far, of the controller and of the executor.
    pub(super) lives: [u64; 2],
    /// Time until which each of the two stands still.
    pub(super) paused_until: [u64; 2],
    /// Time until which its agents and services stand still.
    pub(super) frozen_until: u64,
    /// Services that really run here, by resource and the agent that started them.
    pub(super) services: BTreeMap<String, ServiceRole>,
    /// Services that ran here when the power failed and that the cluster may still believe to run:
    /// no node may assume that they have stopped until the machine is fenced or back.
    pub(super) died_with: BTreeMap<String, ServiceRole>,
    /// Services on an earlier machine of this name, which is cut off and has not been fenced.
    pub(super) on_predecessor: BTreeMap<String, ServiceRole>,
    /// Number of earlier machines of this name.
    pub(super) hardware: u64,
    /// Whether its services reach their data. A fence device may have taken that away.
    pub(super) has_storage: bool,
    /// The executor process that ran when the storage was taken, unless another machine has given it back.
    pub(super) cut_off_process: Option<u64>,
    /// Services that the older version has migrated here since this machine began to stop without a leader.
    pub(super) pushed_in: BTreeSet<String>,
    /// Services that the older version has migrated here, and for which no agent has been called here since.
    pub(super) unannounced: BTreeSet<String>,
    /// Whether the machine was started since an executor last was.
    pub(super) booted: bool,
    /// Number of times that it was switched on.
    pub(super) boots: u64,
    /// What its executor has stored besides the journal.
    pub(super) tenancy: Option<Tenancy>,
    /// Fence devices that are known here.
    pub(super) devices: BTreeSet<String>,
    /// Its relation to the group of controllers.
    pub(super) membership: Membership,
    /// The version of its controller's program.
    pub(super) program: Program,
    /// Time until which it cannot be switched on.
    pub(super) unplugged_until: u64,
    pub(super) watchdog: Timer,
    /// Whether it left the cluster in order. It comes back when its operator wants it.
    pub(super) left: bool,
    pub(super) unit: Unit,
    /// The ids of the executor's processes since the machine was switched on.
    pub(super) executors_since_boot: Vec<u64>,
    /// Its address, if that is not the one with which it joined.
    pub(super) new_address: Option<String>,
    /// Whether an operator has replaced its `cib.xml`, and its controller has not dealt with that yet.
    pub(super) has_restored_file: bool,
}

impl Machine {
    pub(super) fn host(&self) -> Host {
        Host { machine: self.hardware, boot: self.boots }
    }

    fn new(name: String, clock: MachineClock, watchdog: Timer, bug: Option<Bug>) -> Self {
        Self {
            name,
            on: false,
            clock,
            log_disk: Disk::for_log(bug),
            journal_disk: Disk::for_journal(bug),
            disk_slowness: 1,
            controller: None,
            executor: None,
            lives: [0, 0],
            paused_until: [0, 0],
            frozen_until: 0,
            services: BTreeMap::new(),
            died_with: BTreeMap::new(),
            on_predecessor: BTreeMap::new(),
            hardware: 0,
            has_storage: true,
            cut_off_process: None,
            pushed_in: BTreeSet::new(),
            unannounced: BTreeSet::new(),
            booted: false,
            boots: 0,
            has_damaged_journal: false,
            tenancy: None,
            devices: BTreeSet::new(),
            membership: Membership::Spare,
            program: Program::Newer,
            unplugged_until: 0,
            watchdog,
            left: false,
            unit: Unit::Running,
            executors_since_boot: Vec::new(),
            new_address: None,
            has_restored_file: false,
        }
    }
}

/// Something that happens at some time.
#[derive(Debug)]
pub(super) enum Event {
    PowerOn(MachineId),
    StartController(MachineId),
    StartExecutor(MachineId),
    /// A tick of Raft's clock.
    Tick(Process),
    /// A tick of the core's clock.
    CoreTick(Process),
    /// The core is done with what kept it busy.
    CoreWake(Process),
    /// A fence device answers a controller.
    PowerAnswer {
        asker: Process,
        query: PowerQuery,
        says_off: bool,
    },
    /// A message between groups arrives.
    Packet(Message),
    GroupInput(Process, group::Input),
    LogWritten(Process),
    JournalWritten(Process),
    ExecutorWake(Process, u64),
    Dial(Process, MachineId),
    /// A controller finds that its connection to another machine's controller is over.
    GiveUp(Process, MachineId),
    /// Something on a connection may have arrived.
    Arrival(LinkId),
    /// A controller ends a connection.
    HangUp(LinkId),
    Pulse,
    /// A run of an agent goes on.
    Agent(RunNumber),
    /// Something that did not get into the log is asked for again.
    ClientAgain(u64),
    /// A controller is started again on purpose.
    Restart(MachineId),
    /// A node that left comes back.
    ComeBack(MachineId),
    /// A controller gets the newer program, or the older one back.
    Install(MachineId, Program),
    /// A controller hears that it was removed.
    Leave(Process),
    /// A watchdog may have run down.
    Watchdog(MachineId),
    SharedDisks(DiskEvent),
    Operate,
    Runbook(RunbookEvent),
    Fault,
    FaultEnds(super::faults::Ending),
    Grey(GreyEvent),
    /// The fault with this index in [`WEAR`] strikes.
    Wear(usize),
    /// The report of another controller arrives.
    Health(Process, Box<Health>),
    /// A leader is to be overtaken.
    Overtake,
    /// Let a sync fail.
    FailSync,
    /// Cut the power of a machine.
    CutPower(MachineId),
    /// The next strike waits for a moment from here on.
    Aim,
    /// What is half done is struck.
    Strike(Moment, Target),
    /// The cause of an ambush strikes.
    LayAmbush,
    /// The moment of an ambush has come, on this machine.
    Ambush(&'static Ambush, MachineId),
    /// An operator switches a machine off, and confirms that.
    ConfirmDown(MachineId),
    /// An agent that has survived its kill may complete its call.
    StorageAnswers,
    Heal,
    Look,
}

struct Scheduled {
    at: (u64, u64),
    /// Boxed, because the queue moves its elements all the time.
    event: Box<Event>,
}

impl PartialEq for Scheduled {
    fn eq(&self, other: &Self) -> bool {
        self.at == other.at
    }
}

impl Eq for Scheduled {}

impl PartialOrd for Scheduled {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Scheduled {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.at.cmp(&other.at)
    }
}

/// Phases of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    /// The cluster is left alone until it is settled.
    Settling,
    /// Faults strike the cluster.
    Trouble,
    /// No more faults strike; the cluster must be well by `until`.
    Healed { until: u64 },
    /// The cluster was well in time, and the promises of its status are being tested.
    Aftermath,
    /// The cluster was well in time, and now agents break for good.
    BrokenAgents,
    /// The cluster was well in time.
    Done,
}

pub(super) struct World {
    setup: Setup,
    pub(super) scenario: Scenario,
    pub(super) bug: Option<Bug>,
    pub(super) random: Random,
    pub(super) now: u64,
    until_us: Option<u64>,
    queue: BinaryHeap<Reverse<Scheduled>>,
    scheduled: u64,
    pub(super) machines: Vec<Machine>,
    pub(super) network: Network,
    pub(super) links: BTreeMap<LinkId, Link>,
    pub(super) half_open: HalfOpen,
    pub(super) greys: Greys,
    pub(super) damage: Decay,
    pub(super) harmless: Option<Harmless>,
    pub(super) next_number: u64,
    pub(super) runs: BTreeMap<RunNumber, AgentRun>,
    /// The time until which no fence device can be reached.
    pub(super) no_fencing_until: u64,
    /// A machine that no fence device can switch, even after the end of the run.
    pub(super) broken_plug: Option<MachineId>,
    pub(super) upgrade: Option<Upgrade>,
    pub(super) overtaking: Option<Overtaking>,
    pub(super) failed_syncs: Option<FailedSyncs>,
    pub(super) aim: Option<Aim>,
    pub(super) aftermath: Option<Aftermath>,
    pub(super) broken_agents: Option<BrokenAgents>,
    pub(super) ambushes: Option<Ambushes>,
    pub(super) shared_disks: Option<SharedDisks>,
    pub(super) plans: Option<SharedPlans>,
    pub(super) situations: Situations,
    pub(super) configuration: Configuration,
    /// Whether the agents of promotable clones give one node a higher score.
    pub(super) agents_have_favourites: bool,
    pub(super) client: Client,
    pub(super) runbooks: Option<Runbooks>,
    pub(super) checks: Checks,
    pub(super) phase: Phase,
    pub(super) trace: Trace,
    pub(super) summary: Summary,
    /// The first rule that was broken, and how.
    violation: Option<(&'static str, String)>,
}

/// Adds a line to the trace.
macro_rules! note {
    ($world:expr, $($text:tt)*) => {
        $world.trace.note($world.now, format_args!($($text)*))
    };
}
pub(super) use note;

/// Number of workers that are not in the configuration: they join.
fn newcomers(scenario: &Scenario) -> usize {
    usize::from(scenario.workers > 1)
}

impl World {
    pub(super) fn new(simulation: &Simulation, setup: Setup) -> Self {
        let mut random = Random::new(simulation.seed ^ 0x10c5_7e90);
        let mut scenario = Scenario::draw(&mut random, simulation.profile, setup);
        let shared_disks = (setup.fencing == Fencing::Disks)
            .then(|| SharedDisks::new(simulation.seed, &mut scenario));
        let harmless = (setup.faults == Faults::Harmless)
            .then(|| Harmless::new(simulation, setup.fencing, &mut scenario));
        // A watchdog resets a machine whose controller is too old to start.
        let may_upgrade = setup.faults != Faults::Harmless || setup.fencing == Fencing::Devices;
        let upgrade = Upgrade::of(simulation.seed).filter(|_| may_upgrade);
        let variant = Variant::of(simulation.seed, setup, &mut scenario);
        let is_unfenced = variant == Some(Variant::Unfenced);
        let has_runbooks = setup.operator == Operator::Runbooks;
        let runbooks = has_runbooks.then(|| Runbooks::new(simulation.seed, &mut scenario));
        let is_aimed = setup.faults == Faults::Aimed;
        let mut clocks = random.fork();
        let count = scenario.controllers + scenario.workers;
        let mut machines: Vec<Machine> = (1..=count)
            .map(|number| {
                let clock = MachineClock {
                    drift_ppm: clocks.below(2 * scenario.drift_ppm + 1) as i64
                        - scenario.drift_ppm as i64,
                    offset_s: clocks.below(scenario.clock_offset_s + 1) as i64,
                };
                Machine::new(format!("n{number}"), clock, Timer::new(&mut clocks), simulation.bug)
            })
            .collect();
        for machine in &mut machines[..scenario.voters] {
            machine.membership = Membership::Member;
        }
        let nodes = machines[..count - newcomers(&scenario)]
            .iter()
            .map(|machine| machine.name.clone())
            .collect();
        let quiet = scenario.profile == Profile::ControlPlane;
        let mut configuration = Configuration::new(&mut random.fork(), nodes, !quiet);
        if setup.size == Size::Huge {
            configuration.fill(&mut random.fork());
        }
        configuration.variant = variant;
        configuration.remote =
            (variant == Some(Variant::Remote)).then(|| machines[scenario.controllers].name.clone());
        let has_levels = variant == Some(Variant::Levels);
        configuration.double_supplies = has_levels || supplies::are_double(simulation.seed);
        // The older level would unfence a node that still runs its services, and relies on probes after any restart.
        if upgrade.is_none() {
            configuration.fences_storage =
                !has_levels && !is_unfenced && storage_fencing::is_used(simulation.seed, setup);
            configuration.skips_probes =
                Random::new(simulation.seed ^ 0xd15c).per_mille(SKIPS_PROBES);
        }
        configuration.watchdogs = setup.fencing == Fencing::Watchdogs;
        configuration.shared_disks = shared_disks.as_ref().map(SharedDisks::paths);
        let ambushes = is_aimed.then(|| Ambushes::new(simulation.seed, &mut configuration));
        let checks = Checks::new(scenario.compare_every);
        if upgrade.is_some() {
            for machine in &mut machines {
                machine.program = Program::Older;
            }
        }
        Self {
            aftermath: Aftermath::of(simulation, setup, &scenario).filter(|_| !is_unfenced),
            broken_agents: BrokenAgents::of(simulation, setup, &scenario).filter(|_| !is_unfenced),
            network: Network::default(),
            links: BTreeMap::new(),
            half_open: HalfOpen::new(),
            greys: Greys::of(simulation, setup, &scenario),
            damage: Decay::default(),
            harmless,
            next_number: 1,
            runs: BTreeMap::new(),
            no_fencing_until: 0,
            broken_plug: None,
            client: Client::default(),
            runbooks,
            phase: if quiet { Phase::Settling } else { Phase::Trouble },
            trace: Trace::new(simulation.tracing),
            summary: Summary::default(),
            bug: simulation.bug,
            now: 0,
            until_us: simulation.until_us,
            queue: BinaryHeap::new(),
            scheduled: 0,
            violation: None,
            random,
            setup,
            scenario,
            machines,
            configuration,
            agents_have_favourites: true,
            checks,
            upgrade,
            overtaking: Overtaking::of(simulation.seed),
            failed_syncs: FailedSyncs::of(simulation.seed).filter(|_| !is_unfenced),
            aim: is_aimed.then(|| Aim::new(simulation.seed)),
            ambushes,
            // The plans of a huge cluster would fill the memory.
            plans: SharedPlans::of(simulation.seed).filter(|_| setup.size != Size::Huge),
            situations: Situations::default(),
            shared_disks,
        }
    }

    /// Runs to the end. The error is the first broken rule.
    pub(super) fn run(&mut self) -> Result<(), Finding> {
        note!(self, "{:?}, {:?}, {:?}", self.setup, self.configuration.variant, self.scenario);
        self.plan_grey_fault();
        let (count, newcomers) = (self.machines.len(), newcomers(&self.scenario));
        for machine in 0..self.machines.len() {
            let most = if machine < count - newcomers { 1_500_000 } else { 15_000_000 };
            let wait = self.random.below(most);
            self.after(wait, Event::PowerOn(machine));
        }
        self.after(PULSE_US, Event::Pulse);
        self.after(LOOK_US, Event::Look);
        self.after(1_000_000, Event::Operate);
        let faulty = self.scenario.profile != Profile::Calm;
        if faulty && self.phase == Phase::Trouble {
            self.begin_trouble();
        } else if self.phase == Phase::Trouble {
            self.begin_upgrade();
            self.after(self.scenario.trouble_us, Event::Heal);
        }
        self.plan_disk_fault();
        self.plan_first_runbook();
        self.configure_first();
        while self.phase != Phase::Done {
            let Some(Reverse(Scheduled { at, event })) = self.queue.pop() else {
                break;
            };
            if self.until_us.is_some_and(|until| at.0 > until) {
                break;
            }
            self.now = at.0;
            self.trace.mix(at.0 ^ at.1.rotate_left(32));
            self.happen(*event);
            if let Some((rule, what)) = self.violation.take() {
                note!(self, "VIOLATED {rule}: {what}");
                return Err(Finding { rule, what });
            }
        }
        self.summary.time_us = self.now;
        Ok(())
    }

    /// Lets one more event happen after the end of a run.
    pub(super) fn try_step(&mut self) -> Result<(), Finding> {
        let Reverse(Scheduled { at, event }) = self.queue.pop().expect("clocks keep ticking");
        self.now = at.0;
        self.happen(*event);
        self.violation.take().map_or(Ok(()), |(rule, what)| Err(Finding { rule, what }))
    }

    #[cfg(test)]
    pub(super) fn step(&mut self) {
        assert_eq!(self.try_step(), Ok(()));
    }

    pub(super) fn begin_trouble(&mut self) {
        self.phase = Phase::Trouble;
        self.begin_upgrade();
        self.plan_overtaking();
        self.plan_failed_sync();
        self.plan_strike();
        if self.ambushes.is_some() {
            self.after(FIRST_AMBUSH_US, Event::LayAmbush);
        }
        let wait = self.random.below(2 * self.scenario.fault_us);
        self.after(wait, Event::Fault);
        self.after(self.scenario.trouble_us, Event::Heal);
    }

    /// The leader's CIB, or the latest one if no controller leads.
    pub(super) fn latest_cib(&self) -> Option<String> {
        let leader = self.leader().and_then(|leader| self.machines[leader].controller.as_ref());
        let latest = || {
            let running = self.machines.iter().filter_map(|machine| machine.controller.as_ref());
            running.max_by_key(|controller| controller.core.cluster().index())
        };
        Some(leader.or_else(latest)?.core.cluster().cib().to_xml())
    }

    pub(super) fn into_parts(mut self) -> (Summary, Situations, Trace) {
        self.summary.events = self.scheduled;
        (self.summary, self.situations, self.trace)
    }

    /// Notes that a rule is broken; the first one counts.
    pub(super) fn violate(&mut self, rule: &'static str, what: String) {
        self.violation.get_or_insert((rule, what));
    }

    pub(super) fn after(&mut self, delay: u64, event: Event) {
        self.scheduled += 1;
        let at = (self.now + delay, self.scheduled);
        self.queue.push(Reverse(Scheduled { at, event: Box::new(event) }));
    }

    /// Schedules an event after a random time with this mean.
    pub(super) fn after_about(&mut self, mean: u64, event: Event) {
        let delay = 1 + self.random.below(2 * mean);
        self.after(delay, event);
    }

    pub(super) fn number(&mut self) -> u64 {
        self.next_number += 1;
        self.next_number
    }

    fn happen(&mut self, event: Event) {
        match event {
            Event::PowerOn(machine) => self.power_on(machine),
            Event::StartController(machine) => self.start_controller(machine),
            Event::StartExecutor(machine) => self.start_executor(machine),
            Event::Tick(process) => self.raft_tick(process),
            Event::CoreTick(process) => {
                if self.lives(process) {
                    let wait = self.local(process.machine, CORE_TICK_US);
                    self.after(wait, Event::CoreTick(process));
                    self.core_tick(process.machine);
                }
            }
            Event::PowerAnswer { asker, query, says_off } => {
                self.device_answers(asker, query, says_off)
            }
            Event::CoreWake(process) => {
                if self.lives(process) {
                    self.pump_core(process.machine);
                }
            }
            Event::Packet(message) => self.packet_arrives(message),
            Event::GroupInput(process, input) => {
                if self.lives(process) {
                    self.step_group(process.machine, vec![input]);
                }
            }
            Event::LogWritten(process) => self.log_written(process),
            Event::JournalWritten(process) => self.journal_written(process),
            Event::ExecutorWake(process, at) => self.executor_wakes(process, at),
            Event::Dial(process, to) => self.dial(process, to),
            Event::GiveUp(process, to) => self.give_up(process, to),
            Event::Arrival(link) => self.drain(link),
            Event::HangUp(link) => self.close(link, End::Callee),
            Event::Pulse => {
                self.after(PULSE_US, Event::Pulse);
                self.pulse();
            }
            Event::Agent(run) => self.agent_goes_on(run),
            Event::ClientAgain(change) => self.ask(change),
            Event::Restart(machine) => self.restart_controller(machine),
            Event::ComeBack(machine) => self.come_back(machine),
            Event::Install(machine, program) => self.install(machine, program),
            Event::Leave(process) => {
                if self.lives(process) {
                    self.end_process(process.machine, Part::Controller, true);
                }
            }
            Event::Watchdog(machine) => self.watchdog_looks(machine),
            Event::SharedDisks(event) => self.disk_event(event),
            Event::Operate => self.operate(),
            Event::Runbook(event) => self.runbook_event(event),
            Event::Wear(kind) => self.strike_once(&WEAR[kind]),
            Event::Grey(event) => self.grey_happens(event),
            Event::Health(process, report) if self.lives(process) => {
                self.core_hears(process.machine, Input::Health(report));
            }
            Event::Health(..) => {}
            Event::Fault => self.strike(),
            Event::FaultEnds(ending) => self.fault_ends(ending),
            Event::Overtake => self.overtaking_is_due(),
            Event::FailSync => self.fail_sync(),
            Event::CutPower(machine) => self.cut_power(machine),
            Event::Aim => self.take_aim(),
            Event::Strike(moment, target) => self.strike_at(moment, target),
            Event::LayAmbush => self.lay_ambush(),
            Event::Ambush(ambush, machine) => self.strike_from_ambush(ambush, machine),
            Event::ConfirmDown(machine) => self.confirm_down(machine),
            Event::StorageAnswers => self.end_survivors(self.now),
            Event::Heal => self.heal(),
            Event::Look => {
                self.after(LOOK_US, Event::Look);
                self.look();
            }
        }
    }

    /// The true length of a time that a machine's own clock measures.
    pub(super) fn local(&self, machine: MachineId, time_us: u64) -> u64 {
        let drift = self.machines[machine].clock.drift_ppm;
        (time_us as i64 - time_us as i64 * drift / 1_000_000).max(1) as u64
    }

    /// A machine's own count of microseconds.
    pub(super) fn monotonic_us(&self, machine: MachineId) -> u64 {
        let drift = self.machines[machine].clock.drift_ppm;
        (self.now as i64 + self.now as i64 * drift / 1_000_000).max(0) as u64
    }

    /// A machine's date, in seconds since the epoch.
    pub(super) fn date(&self, machine: MachineId) -> i64 {
        self.true_date() + self.machines[machine].clock.offset_s
    }

    /// The date that a synchronised clock shows, whatever its own speed is.
    pub(super) fn true_date(&self) -> i64 {
        EPOCH + (self.now / 1_000_000) as i64
    }

    /// The date that a machine's controller gives its entries.
    pub(super) fn agreed_date(&self, machine: MachineId) -> i64 {
        let (own, controller) = (self.moment(machine), self.machines[machine].controller.as_ref());
        controller.map_or(own, |controller| controller.core.agreed(own)).at
    }

    /// The present time by a machine's clocks.
    pub(super) fn moment(&self, machine: MachineId) -> lockstep_node::controller::Moment {
        let monotonic_ms = self.monotonic_us(machine) / 1_000;
        lockstep_node::controller::Moment { monotonic_ms, at: self.date(machine), utc_offset: 0 }
    }

    /// Whether devices cut the power of machines. Otherwise machines reset themselves.
    pub(super) fn has_fence_devices(&self) -> bool {
        self.setup.fencing == Fencing::Devices
    }

    /// Whether machines may lose their power: by a fault, or by the hand of an operator.
    pub(super) fn may_lose_machines(&self) -> bool {
        matches!(self.scenario.profile, Profile::Mixed | Profile::Large)
    }

    pub(super) fn is_quiet_profile(&self) -> bool {
        self.scenario.profile == Profile::ControlPlane
    }

    /// Whether nothing new is to happen any more.
    pub(super) fn is_over(&self) -> bool {
        matches!(
            self.phase,
            Phase::Healed { .. } | Phase::Aftermath | Phase::BrokenAgents | Phase::Done
        )
    }

    pub(super) fn is_trouble(&self) -> bool {
        self.phase == Phase::Trouble
    }

    pub(super) fn machine_of(&self, name: &str) -> Option<MachineId> {
        let number: usize = name.strip_prefix('n')?.parse().ok()?;
        (1..=self.machines.len()).contains(&number).then(|| number - 1)
    }

    /// Whether this very process still runs.
    pub(super) fn lives(&self, process: Process) -> bool {
        let machine = &self.machines[process.machine];
        let runs = match process.part {
            Part::Controller => machine.controller.is_some(),
            Part::Executor => machine.executor.is_some(),
        };
        runs && machine.lives[process.part as usize] == process.life
    }

    /// The present process of a part of a machine.
    pub(super) fn process(&self, machine: MachineId, part: Part) -> Process {
        let life = self.machines[machine].lives[part as usize];
        Process { machine, part, life }
    }

    /// The time until which a part of a machine stands still.
    pub(super) fn still_until(&self, machine: MachineId, part: Part) -> u64 {
        let machine = &self.machines[machine];
        machine.paused_until[part as usize].max(machine.frozen_until)
    }

    pub(super) fn stands_still(&self, machine: MachineId, part: Part) -> bool {
        self.still_until(machine, part) > self.now
    }

    fn power_on(&mut self, machine: MachineId) {
        if self.machines[machine].on {
            return;
        }
        let unplugged = self.machines[machine].unplugged_until;
        if unplugged > self.now {
            self.after(unplugged - self.now, Event::PowerOn(machine));
            return;
        }
        self.machines[machine].on = true;
        self.machines[machine].booted = true;
        self.machines[machine].boots += 1;
        self.refuse_repetitions(machine);
        note!(self, "n{} is switched on", machine + 1);
        if machine < self.scenario.controllers {
            let boot = self.random.below(500_000);
            self.after(boot, Event::StartController(machine));
        }
        let boot = self.random.below(800_000);
        self.after(boot, Event::StartExecutor(machine));
    }

    /// The power of a machine goes: everything on it ends at once, and what was not synced is lost.
    /// Callers note whether the cluster learns of it (its fencing) or not.
    pub(super) fn power_off(&mut self, machine: MachineId) {
        if !self.machines[machine].on {
            return;
        }
        let here = self.runs.iter().filter(|(_, run)| run.machine == machine);
        for number in here.map(|(number, _)| *number).collect::<Vec<_>>() {
            self.cut_short(number);
        }
        let mut random = self.random.fork();
        self.leave_half_open(machine);
        self.drop_processes(machine, false);
        self.forget_disks(machine);
        let state = &mut self.machines[machine];
        state.on = false;
        state.log_disk.lose_power(&mut random);
        state.journal_disk.lose_power(&mut random);
        state.log_disk.set_room(None);
        state.journal_disk.set_room(None);
        state.paused_until = [0, 0];
        state.frozen_until = 0;
        state.disk_slowness = 1;
        state.devices.clear();
        state.watchdog.stop();
        state.left = false;
        state.unit = Unit::Running;
        state.executors_since_boot.clear();
        let died = std::mem::take(&mut state.services);
        state.died_with.extend(died.into_iter().filter(|_| state.has_storage));
        state.pushed_in.clear();
    }

    /// Drops both processes of a machine. With `said`, their connections are closed; else the other
    /// sides hear nothing.
    fn drop_processes(&mut self, machine: MachineId, said: bool) {
        for part in [Part::Controller, Part::Executor] {
            self.end_process(machine, part, said);
        }
    }

    /// A process ends. With `said`, its connections say so.
    pub(super) fn end_process(&mut self, machine: MachineId, part: Part, said: bool) {
        let process = self.process(machine, part);
        if !self.lives(process) {
            return;
        }
        match part {
            Part::Controller => {
                self.close_watchdog(machine);
                self.machines[machine].controller = None;
                if self.machines[machine].unit != Unit::Running {
                    self.machines[machine].unit = Unit::Stopped;
                }
                self.half_open.retain(|(writer, _), _| *writer != machine);
                self.machines[machine].log_disk.lose_process();
            }
            Part::Executor => {
                self.machines[machine].executor = None;
                self.machines[machine].journal_disk.lose_process();
            }
        }
        self.machines[machine].paused_until[part as usize] = 0;
        self.hang_up(process, said);
        if part == Part::Controller && said {
            self.peers_notice(machine);
        }
    }
}
