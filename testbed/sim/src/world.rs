//! Machines, time, and the order of events. What runs on machines is in `controller` and `executor`,
//! what lies between them in `network`, what goes wrong in `faults`.

mod clocks;
mod event;
mod machine;
mod outline;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::sync::Arc;

use lockstep_consensus::random::Random;

use super::aftermath::Aftermath;
use super::agents::{AgentRun, RunNumber};
use super::ambushes::Ambushes;
use super::broken_agents::BrokenAgents;
use super::bugs::Bug;
use super::cases::Case;
use super::check::{Checks, NEVER_TWICE};
use super::cib::Configuration;
use super::damage::Decay;
use super::failed_syncs::FailedSyncs;
use super::grey::Greys;
use super::half_open::HalfOpen;
use super::harm::Conditions;
use super::harmless::Harmless;
use super::hostile::Hostile;
use super::lacking::Lacking;
use super::memory::Memory;
use super::mode::{Faults, Fencing, Operator, Setup, Size};
use super::moments::Aim;
use super::network::{Link, LinkId, Network};
use super::operations::Client;
use super::overtaken::Overtaking;
use super::policy::SharedPlans;
use super::renames::{self, Aliases};
use super::runbooks::Runbooks;
use super::scenario::{Profile, Scenario};
use super::script::{Choices, Source};
use super::shared_disks::SharedDisks;
use super::situations::Situations;
use super::trace::Trace;
use super::twins::Twins;
use super::variants::Variant;
use super::{Finding, Simulation, Summary};
pub(super) use event::Event;
pub(super) use machine::{Machine, Part, Process, ServiceRole};
use outline::Outline;

/// Place of a machine in [`World::machines`]. The first ones have controllers, numbered from 1.
pub(super) type MachineId = usize;

/// Raft's unit of time.
pub(super) const TICK_US: u64 = 20_000;
/// A time that no run reaches.
pub(super) const FOREVER_US: u64 = u64::MAX / 4;
/// Time between two ticks of a controller's core, in microseconds.
const CORE_TICK_US: u64 = 100_000;
/// Time between two looks at the connections, in microseconds.
const PULSE_US: u64 = 100_000;
/// Time between two looks whether the cluster has converged, in microseconds.
const LOOK_US: u64 = 500_000;
/// Time until the first ambush, in microseconds: services have to run first.
const FIRST_AMBUSH_US: u64 = 5_000_000;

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
    pub(super) choices: Choices,
    pub(super) now: u64,
    pub(super) until_us: Option<u64>,
    queue: BinaryHeap<Reverse<Scheduled>>,
    scheduled: u64,
    pub(super) machines: Vec<Machine>,
    pub(super) network: Network,
    pub(super) links: BTreeMap<LinkId, Link>,
    pub(super) half_open: HalfOpen,
    pub(super) greys: Greys,
    pub(super) damage: Decay,
    pub(super) harmless: Option<Harmless>,
    /// The troubles of a run with or without the improvements.
    pub(super) conditions: Option<Conditions>,
    pub(super) hostile: Option<Hostile>,
    pub(super) lacking: Lacking,
    /// Whether the entries that name the workers are lost. Only scripts ask for that, whose faults need exact times.
    pub(super) has_unnamed_workers: bool,
    pub(super) builds: Option<super::builds::Builds>,
    pub(super) next_number: u64,
    pub(super) runs: BTreeMap<RunNumber, AgentRun>,
    /// The log indexes and machines of the services that have left the cluster.
    pub(super) releases: BTreeSet<(u64, MachineId)>,
    /// The time until which no fence device can be reached.
    pub(super) no_fencing_until: u64,
    /// A machine that no fence device can switch, even after the end of the run.
    pub(super) broken_plug: Option<MachineId>,
    pub(super) twins: Option<Twins>,
    pub(super) overtaking: Option<Overtaking>,
    pub(super) failed_syncs: Option<FailedSyncs>,
    pub(super) memory: Option<Memory>,
    pub(super) aim: Option<Aim>,
    pub(super) aftermath: Option<Aftermath>,
    pub(super) broken_agents: Option<BrokenAgents>,
    pub(super) ambushes: Option<Ambushes>,
    pub(super) shared_disks: Option<SharedDisks>,
    pub(super) plans: Option<SharedPlans>,
    pub(super) situations: Situations,
    pub(super) configuration: Configuration,
    pub(super) aliases: Aliases,
    /// Whether the agents of promotable clones give one node a higher score.
    pub(super) agents_have_favourites: bool,
    /// Whether they set their scores in probes, too. Not every agent does.
    pub(super) probes_set_scores: bool,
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

impl World {
    pub(super) fn new(simulation: &Simulation, setup: Setup, choices: Choices) -> Self {
        Self::with(simulation, setup, choices, None)
    }

    pub(super) fn of_case(simulation: &Simulation, case: &Arc<Case>, mut choices: Choices) -> Self {
        let simulation = Simulation { profile: Some(Profile::Mixed), ..simulation.clone() };
        let setup = case.setup(simulation.seed).0.chosen(&mut choices);
        Self::with(&simulation, setup, choices, Some(case))
    }

    fn with(
        simulation: &Simulation,
        setup: Setup,
        mut choices: Choices,
        case: Option<&Arc<Case>>,
    ) -> Self {
        let seed = simulation.seed;
        let mut random = Random::new(seed ^ 0x10c5_7e90);
        let mut scenario = Scenario::draw(&mut random, simulation.profile, setup);
        let shared_disks = (setup.fencing == Fencing::Disks)
            .then(|| SharedDisks::new(seed, &mut scenario, &mut choices));
        let harmless = (setup.faults == Faults::Harmless)
            .then(|| Harmless::new(simulation, setup.fencing, &mut scenario, &mut choices));
        renames::allow(simulation, &mut scenario);
        scenario.choose(setup, &mut choices);
        let variant = match case {
            Some(case) => case.fit(seed, setup, &mut scenario, &mut choices),
            None => Variant::of(simulation, setup, &mut scenario, &mut choices),
        };
        let has_runbooks = setup.operator == Operator::Runbooks;
        let runbooks = has_runbooks.then(|| Runbooks::new(seed, simulation.bug, &mut scenario));
        scenario.trouble_us = choices.setting("trouble_us", scenario.trouble_us);
        let twins = (variant == Some(Variant::Twins)).then(|| Twins::of(&scenario));
        let mut outline = Outline {
            simulation,
            setup,
            scenario: &scenario,
            variant,
            case,
            choices: &mut choices,
        };
        let machines = outline.machines(&mut random.fork(), twins);
        let mut configuration = outline.configuration(&mut random, &machines);
        let probes_set_scores = outline.probes_set_scores();
        let has_unnamed_workers = outline.choices.feature("unnamed_workers", false);
        configuration.shared_disks = shared_disks.as_ref().map(SharedDisks::paths);
        let is_aimed = setup.faults == Faults::Aimed;
        let ambushes = is_aimed.then(|| Ambushes::new(seed, &mut configuration));
        configuration.choose(&mut choices);
        let checks = Checks::new(scenario.compare_every);
        let quiet = scenario.profile == Profile::ControlPlane;
        Self {
            aftermath: Aftermath::of(simulation, setup, &scenario, &mut choices),
            broken_agents: BrokenAgents::of(simulation, setup, &scenario, &mut choices),
            memory: Memory::of(simulation, &scenario, &mut choices),
            network: Network::default(),
            links: BTreeMap::new(),
            half_open: HalfOpen::new(),
            greys: Greys::of(simulation, setup, &scenario, &mut choices),
            damage: Decay::default(),
            harmless,
            conditions: None,
            hostile: None,
            lacking: Lacking::default(),
            has_unnamed_workers,
            builds: None,
            next_number: 1,
            runs: BTreeMap::new(),
            releases: BTreeSet::new(),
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
            aliases: Aliases::default(),
            agents_have_favourites: true,
            probes_set_scores,
            checks,
            twins,
            overtaking: Overtaking::of(seed, &mut choices),
            failed_syncs: FailedSyncs::of(seed, &mut choices),
            aim: is_aimed.then(|| Aim::new(seed)),
            ambushes,
            // The plans of a huge cluster would fill the memory.
            plans: SharedPlans::of(seed).filter(|_| setup.size != Size::Huge),
            situations: Situations::default(),
            shared_disks,
            choices,
        }
    }

    /// Runs to the end. The error is the first broken rule.
    pub(super) fn run(&mut self) -> Result<(), Finding> {
        note!(self, "{:?}, {:?}, {:?}", self.setup, self.configuration.variant, self.scenario);
        self.plan_script();
        self.plan_grey_fault();
        let (count, newcomers) = (self.scenario.machines(), self.configuration.newcomers);
        for machine in 0..count {
            let most = if machine < count - newcomers { 1_500_000 } else { 15_000_000 };
            let wait = self.random.below(most);
            self.after(wait, Event::PowerOn(machine));
        }
        self.after(PULSE_US, Event::Pulse);
        self.after(LOOK_US, Event::Look);
        self.after(1_000_000, Event::Turn(Source::Operation));
        let faulty = self.scenario.profile != Profile::Calm;
        if faulty && self.phase == Phase::Trouble {
            self.begin_trouble();
        } else if self.phase == Phase::Trouble {
            self.after(self.scenario.trouble_us, Event::Heal);
        }
        self.plan_disk_fault();
        self.plan_first_runbook();
        self.configure_first();
        self.grant_tickets();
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
                self.note_open_actions();
                note!(self, "VIOLATED {rule}: {what}");
                return Err(Finding { rule, what });
            }
        }
        self.summary.time_us = self.now;
        if self.hostile.is_some() {
            (self.summary.entries, self.summary.plans) =
                (self.checks.log.last(), self.count_plans());
        }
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
        self.plan_overtaking();
        self.plan_twin();
        self.plan_failed_sync();
        self.plan_strike();
        if self.ambushes.is_some() {
            self.after(FIRST_AMBUSH_US, Event::Turn(Source::Ambush));
        }
        let wait = self.random.below(2 * self.scenario.fault_us);
        self.after(wait, Event::Turn(Source::Fault));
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

    pub(super) fn into_parts(mut self) -> (Summary, Situations, Trace, Choices) {
        self.summary.events = self.scheduled;
        self.summary.excuses = self.checks.excuses.into_counts();
        (self.summary, self.situations, self.trace, self.choices)
    }

    /// Notes that a rule is broken; the first one counts.
    pub(super) fn violate(&mut self, rule: &'static str, what: String) {
        if self.hostile.is_none() || rule == NEVER_TWICE {
            self.violation.get_or_insert((rule, what));
        }
    }

    pub(super) fn after(&mut self, delay: u64, event: Event) {
        self.scheduled += 1;
        let at = (self.now + delay, self.scheduled);
        self.queue.push(Reverse(Scheduled { at, event: Box::new(event) }));
    }

    /// Ends the connections between all controllers, with the packets that are under way or unread.
    pub(super) fn drop_packets(&mut self) {
        self.queue.retain(|Reverse(scheduled)| !matches!(*scheduled.event, Event::Packet(_)));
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
        let Some(number) = name.strip_prefix('n').and_then(|it| it.parse::<usize>().ok()) else {
            return self.machines.iter().position(|machine| machine.name == name);
        };
        let machine = (1..=self.scenario.machines()).contains(&number).then(|| number - 1)?;
        Some(self.twins.map_or(machine, |twins| twins.tenant_for(machine)))
    }

    pub(super) fn is_witness(&self, machine: MachineId) -> bool {
        self.configuration.witness.as_ref() == Some(&self.machines[machine].name)
    }

    /// The machines that the cluster's nodes stand for, with their places.
    pub(super) fn nodes(&self) -> impl Iterator<Item = (MachineId, &Machine)> {
        let all = self.machines.iter().enumerate();
        all.filter(|(at, it)| self.machine_of(&it.name) == Some(*at) && !self.is_witness(*at))
    }
}
