//! The kind and the size of the run that a seed stands for.

use lockstep_consensus::random::Random;

use lockstep_model::controller::Patience;

use super::faults::FAULTS;
use super::mode::{Faults, Fencing, Operator, Setup, Size};
use super::operations::{OPERATIONS, RENAME};
use super::script::Choices;

/// Kinds of runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profile {
    /// Anything may go wrong, and operators are at work.
    Mixed,
    /// Nothing goes wrong, and operators are at work.
    Calm,
    /// A settled cluster; only controllers, and the network between them, are in trouble: nothing
    /// that runs may end.
    ControlPlane,
    /// As `Mixed`, with hundreds of nodes.
    Large,
}

/// Everything that follows from a seed before time begins.
#[derive(Clone, Debug)]
pub(super) struct Scenario {
    pub(super) profile: Profile,
    /// Machines that have a controller at first.
    pub(super) voters: usize,
    /// Machines that may have one: the first ones.
    pub(super) controllers: usize,
    pub(super) workers: usize,
    /// Duration of the time with faults, in virtual microseconds.
    pub(super) trouble_us: u64,
    /// Time limit for the cluster to converge once the faults are over, in virtual microseconds.
    pub(super) settle_us: u64,
    /// Mean time between two faults, in virtual microseconds.
    pub(super) fault_us: u64,
    /// Indices into [`FAULTS`] of the faults that strike.
    pub(super) faults: Vec<usize>,
    /// Mean time between two operations, in virtual microseconds.
    pub(super) operation_us: u64,
    /// Indices into [`OPERATIONS`] of the operations that operators do.
    pub(super) operations: Vec<usize>,
    /// Messages between controllers that are lost, per thousand.
    pub(super) loss: u64,
    /// Messages between controllers that arrive twice, per thousand.
    pub(super) duplication: u64,
    /// Messages between controllers that are very late, per thousand.
    pub(super) delay: u64,
    /// Runs of agents that go wrong, per thousand.
    pub(super) agents: u64,
    /// Calls of fence devices that go wrong, per thousand.
    pub(super) fencing: u64,
    /// Greatest error of a clock's speed, in parts per million.
    pub(super) drift_ppm: u64,
    /// Greatest error of a clock at the beginning, in seconds.
    pub(super) clock_offset_s: u64,
    /// Number of entries after which a snapshot is made.
    pub(super) snapshot_entries: u64,
    /// Time after which an absent executor counts as lost, in milliseconds.
    pub(super) node_lost_ms: u64,
    /// Time that a controller waits without a quorum.
    pub(super) without_quorum: Patience,
    /// Number of entries between two comparisons of the whole state.
    pub(super) compare_every: u64,
}

impl Scenario {
    /// Draws a scenario that fits a setup, and has the given profile.
    pub(super) fn draw(random: &mut Random, profile: Option<Profile>, setup: Setup) -> Self {
        let profile = profile.or((setup.size == Size::Huge).then_some(Profile::Large));
        let has_watchdogs = setup.fencing == Fencing::Watchdogs;
        let mut scenario = Self::of(&mut random.fork());
        while profile.is_some_and(|profile| scenario.profile != profile) {
            scenario = Self::of(&mut random.fork());
        }
        // These setups end services even if only controllers fail: machines are reset, fenced or stopped.
        let ends_services =
            has_watchdogs || setup.size == Size::Halves || setup.operator == Operator::Runbooks;
        while ends_services && !matches!(scenario.profile, Profile::Mixed | Profile::Calm) {
            scenario = Self::of(&mut random.fork());
        }
        match setup.size {
            Size::Odd => {}
            Size::Halves => {
                // Watchdogs cannot fence in a pair.
                let is_pair = random.fork().per_mille(700) && !has_watchdogs;
                scenario.voters = if is_pair { 2 } else { 4 };
                scenario.controllers = scenario.voters;
            }
            Size::Huge => {
                scenario.workers = 200;
                // The state is much larger, so it is copied less often.
                scenario.snapshot_entries = 20_000;
                scenario.compare_every = 10_000;
            }
        }
        if has_watchdogs {
            // Only nodes with a controller have a watchdog.
            scenario.workers = 0;
            scenario.controllers = scenario.voters;
        }
        scenario
    }

    /// Records the scenario, or takes that of a script.
    pub(super) fn choose(&mut self, setup: Setup, choices: &mut Choices) {
        let profiles = [Profile::Mixed, Profile::Calm, Profile::ControlPlane, Profile::Large];
        self.profile = choices.variant("profile", self.profile, &profiles);
        let spares = choices.feature("spares", self.controllers - self.voters);
        self.voters = choices.setting_if("voters", self.voters, |voters| (2..=7).contains(voters));
        self.controllers = self.voters + spares;
        self.workers = choices.feature("workers", self.workers);
        for (name, value) in [
            ("lost_messages", &mut self.loss),
            ("doubled_messages", &mut self.duplication),
            ("late_messages", &mut self.delay),
            ("drift_ppm", &mut self.drift_ppm),
            ("clock_offset_s", &mut self.clock_offset_s),
        ] {
            *value = choices.feature(name, *value);
        }
        self.snapshot_entries = choices.setting("snapshot_entries", self.snapshot_entries);
        let Patience { lost_ms, stop_ms } = &mut self.without_quorum;
        *stop_ms = choices.setting("quorum_stop_ms", *stop_ms);
        // Harmless faults test the product's own timers, so a script must not keep those.
        if setup.faults != Faults::Harmless {
            *lost_ms = choices.setting("quorum_lost_ms", *lost_ms);
            self.node_lost_ms = choices.setting("node_lost_ms", self.node_lost_ms);
        }
        if choices.is_scripted() {
            let has = |name| choices.mentions("what", name);
            self.faults = (0..FAULTS.len()).filter(|at| has(FAULTS[*at].name)).collect();
            self.operations =
                (0..OPERATIONS.len()).filter(|at| has(OPERATIONS[*at].name)).collect();
        }
    }

    /// The number of machines with a name of their own.
    pub(super) fn machines(&self) -> usize {
        self.controllers + self.workers
    }

    pub(super) fn of(random: &mut Random) -> Self {
        let profile = match random.below(400) {
            0 => Profile::Large,
            1..16 => Profile::Calm,
            16..76 => Profile::ControlPlane,
            _ => Profile::Mixed,
        };
        let voters = match random.below(20) {
            0 => 7,
            1..4 => 5,
            _ => 3,
        };
        let workers = match profile {
            Profile::Large => 50 + random.below(151) as usize,
            _ => random.below(4) as usize,
        };
        let spares = match profile {
            Profile::Mixed | Profile::Calm if random.per_mille(300) => 1 + random.below(2) as usize,
            _ => 0,
        };
        let mixed = matches!(profile, Profile::Mixed | Profile::Large);
        let quiet = profile == Profile::ControlPlane;
        let rarely = |random: &mut Random, yes: bool, most: u64| {
            if yes && random.per_mille(500) { random.below(most) } else { 0 }
        };
        // Each seed has its own choice of faults: some need to be left alone to do harm.
        let candidates: Vec<usize> = (0..FAULTS.len())
            .filter(|&at| mixed || (quiet && FAULTS[at].spares_services))
            .collect();
        let faults: Vec<usize> =
            candidates.iter().copied().filter(|_| random.per_mille(600)).collect();
        let operations: Vec<usize> =
            (0..RENAME).filter(|_| !quiet && random.per_mille(700)).collect();
        let large = profile == Profile::Large;
        Self {
            profile,
            voters,
            controllers: voters + spares,
            workers,
            trouble_us: (if large { 10 } else { 15 } + random.below(25)) * 1_000_000,
            settle_us: 300_000_000,
            fault_us: 300_000 + random.below(4_000_000),
            faults,
            operation_us: 500_000 + random.below(5_000_000),
            operations,
            loss: rarely(random, mixed || quiet, 80),
            duplication: rarely(random, mixed || quiet, 50),
            delay: rarely(random, mixed || quiet, 30),
            agents: rarely(random, mixed, 60),
            fencing: rarely(random, mixed, 500),
            drift_ppm: rarely(random, mixed || quiet, 20_000),
            clock_offset_s: rarely(random, true, 30),
            // The amount to copy and compare grows with the cluster.
            snapshot_entries: if large { 500 } else { 20 } + random.below(400),
            node_lost_ms: 900 + random.below(1_500),
            without_quorum: Patience {
                lost_ms: 500 + random.below(3_000),
                stop_ms: 2_000 + random.below(8_000),
            },
            compare_every: match random.per_mille(100) {
                _ if large => 100,
                true => 1,
                false => 16,
            },
        }
    }
}
