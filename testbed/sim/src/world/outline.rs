//! Draws the machines and the first configuration of a run.

use std::sync::Arc;

use lockstep_consensus::random::Random;

use super::clocks::MachineClock;
use super::{FOREVER_US, Machine};
use crate::bugs::Bug;
use crate::cases::Case;
use crate::cib::Configuration;
use crate::members::Membership;
use crate::mode::{Fencing, Setup, Size};
use crate::scenario::{Profile, Scenario};
use crate::script::Choices;
use crate::twins::Twins;
use crate::variants::Variant;
use crate::watchdog::Timer;
use crate::{Simulation, storage_fencing, supplies};

/// Runs in which some resources are not probed on the node that they prefer, per thousand.
const SKIPS_PROBES: u64 = 150;
/// Runs with faults of machines in which probes set promotion scores, per thousand.
const PROBES_SET_SCORES: u64 = 700;
/// Runs of the mixed mode in which resources have `on-fail` and `requires`, per thousand.
const REACTIONS: u64 = 150;
/// Runs of the mixed mode in which failed stops have `on-fail=block`, per thousand.
const BLOCKS: u64 = 100;
/// Runs of the mixed mode in which operators unmanage one member of a group, per thousand.
const SINGLE_MEMBERS: u64 = 400;
/// Runs with a fencing level that have a second one, per thousand.
const SECOND_LEVEL: u64 = 500;

/// The choices from which machines and configuration follow.
pub(super) struct Outline<'a> {
    pub(super) simulation: &'a Simulation,
    pub(super) setup: Setup,
    pub(super) scenario: &'a Scenario,
    pub(super) variant: Option<Variant>,
    pub(super) case: Option<&'a Arc<Case>>,
    pub(super) choices: &'a mut Choices,
}

impl Outline<'_> {
    pub(super) fn machines(&mut self, random: &mut Random, twins: Option<Twins>) -> Vec<Machine> {
        let (scenario, bug) = (self.scenario, self.simulation.bug);
        let draw = |number| {
            let given = self.case.and_then(|case| case.name_of(number - 1, scenario));
            let name = given.cloned().unwrap_or_else(|| format!("n{number}"));
            let clock = MachineClock {
                drift_ppm: random.below(2 * scenario.drift_ppm + 1) as i64
                    - scenario.drift_ppm as i64,
                offset_s: random.below(scenario.clock_offset_s + 1) as i64,
            };
            let timer = Timer::new(&name, random, self.choices);
            Machine::new(name, clock, timer, bug)
        };
        let mut machines = Vec::from_iter((1..=scenario.machines()).map(draw));
        for machine in &mut machines[..scenario.voters] {
            machine.membership = Membership::Member;
        }
        if let Some(Machine { name, clock, watchdog, .. }) = twins.map(|it| &machines[it.original])
        {
            let copy = Machine::new(name.clone(), *clock, *watchdog, bug);
            machines.push(Machine { unplugged_until: FOREVER_US, ..copy });
        }
        machines
    }

    pub(super) fn configuration(
        &mut self,
        random: &mut Random,
        machines: &[Machine],
    ) -> Configuration {
        let Self { setup, scenario, variant, .. } = *self;
        let (seed, name) = (self.simulation.seed, |at: usize| machines[at].name.clone());
        // A worker that is not in the configuration, and joins.
        let newcomers = usize::from(scenario.workers > 1 && self.case.is_none());
        let nodes = (0..scenario.machines() - newcomers).map(name).collect();
        let is_dated = scenario.profile != Profile::ControlPlane;
        let mut configuration = Configuration::new(&mut random.fork(), nodes, is_dated);
        configuration.newcomers = newcomers;
        if setup.size == Size::Huge {
            configuration.fill(&mut random.fork());
        }
        configuration.variant = variant;
        configuration.watchdogs = setup.fencing == Fencing::Watchdogs;
        configuration.remote =
            (variant == Some(Variant::Remote)).then(|| name(scenario.controllers));
        configuration.witness =
            (variant == Some(Variant::Witness)).then(|| name(scenario.voters - 1));
        if let Some(case) = self.case {
            configuration.take_case(case);
            return configuration;
        }
        configuration.trusts_old_logs = self.simulation.bug == Some(Bug::TrustOldLog);
        let has_levels = variant == Some(Variant::Levels);
        configuration.has_second_level =
            has_levels && self.has("second_level", 0x2e7e_1000, SECOND_LEVEL);
        configuration.double_supplies =
            has_levels || self.choices.feature("double_supplies", supplies::are_double(seed));
        if self.simulation.mode.is_mixed() {
            configuration.has_reactions = self.has("reactions", 0x04fa_1100, REACTIONS);
            configuration.blocks_stops = self.has("blocking_stops", 0x0b10_c500, BLOCKS);
            // Groups have two or three members.
            let member = self.draws(0x3e3b_e400, SINGLE_MEMBERS).then_some((seed % 6) as usize);
            configuration.unmanaged_member = self.choices.feature("unmanaged_member", member);
        }
        configuration.fences_storage =
            configuration.is_fenced() && storage_fencing::is_used(seed, setup, self.choices);
        configuration.skips_probes = self.has("skipped_probes", 0xd15c, SKIPS_PROBES);
        configuration
    }

    pub(super) fn probes_set_scores(&mut self) -> bool {
        self.scenario.profile != Profile::ControlPlane
            && self.has("scores_in_probes", 0x05c0_4e50, PROBES_SET_SCORES)
    }

    /// Whether the run has a feature that `share` of a thousand seeds have.
    fn has(&mut self, feature: &str, salt: u64, share: u64) -> bool {
        self.choices.feature(feature, self.draws(salt, share))
    }

    fn draws(&self, salt: u64, share: u64) -> bool {
        Random::new(self.simulation.seed ^ salt).per_mille(share)
    }
}
