//! Faults that must do no harm: machines pause for less than their timers allow, or one of two links is cut.
//!
//! Operators keep changing the configuration meanwhile. No node may be lost, and no controller may act on a lost quorum.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_consensus::random::Random;
use lockstep_daemon::host::config::Timers;
use lockstep_model::cluster::event::{Event, What};
use lockstep_model::controller::Effect;
use serde::{Deserialize, Serialize};

use super::Simulation;
use super::bugs::Bug;
use super::mode::Fencing;
use super::network::SILENCE_US;
use super::operations::OPERATIONS;
use super::scenario::{Profile, Scenario};
use super::script::{Choices, Source};
use super::world::{MachineId, World, note};

/// The time by which the controllers have found each other.
const FIRST_FAULT_US: u64 = 5_000_000;
/// Time after which a controller knows that a link is down.
const NOTICED_US: u64 = SILENCE_US * 3 / 5;
/// The values of `node_lost_ms` on hypervisors and clouds.
const PLATFORMS_MS: [u64; 3] = [5_000, 20_000, 30_000];
/// The part of `node_lost_ms` that a machine needs after a pause, to connect again and to elect a leader.
const RETURN_US: u64 = 2_000_000;
/// Operations that end processes themselves.
const DISRUPTIVE: [&str; 3] =
    ["leave", "a controller is removed", "restart one controller after the other"];

/// One of the two networks between machines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Cable {
    #[default]
    First,
    Second,
}

#[derive(Clone, Copy)]
enum Disturbance {
    Cuts,
    Pauses { longest_us: u64 },
}

/// The directions in which one network carries nothing.
#[derive(Default)]
struct Outage {
    cable: Cable,
    ways: BTreeSet<(MachineId, MachineId)>,
    since_us: u64,
    until_us: u64,
}

pub(super) struct Harmless {
    random: Random,
    disturbance: Disturbance,
    next_us: u64,
    outage: Outage,
    /// The network on which one member of the group sends to another one.
    used: BTreeMap<(MachineId, MachineId), Cable>,
}

impl Harmless {
    /// Takes all other faults out of the scenario, and gives it the product's timers.
    pub(super) fn new(
        simulation: &Simulation,
        fencing: Fencing,
        scenario: &mut Scenario,
        choices: &mut Choices,
    ) -> Self {
        let mut random = Random::new(simulation.seed ^ 0x2_11c5);
        let platform_ms = PLATFORMS_MS[random.below(PLATFORMS_MS.len() as u64) as usize];
        let has_pauses = match simulation.bug {
            Some(Bug::FirstLinkOnly) => false,
            Some(Bug::ShortTimers) => true,
            // A watchdog resets a machine that pauses.
            _ => simulation.seed & 1 == 1 && fencing == Fencing::Devices,
        };
        let (mut disturbance, mut timers) = (Disturbance::Cuts, Timers::default());
        if choices.setting("pauses", has_pauses) {
            let platform_ms =
                choices.setting_if("platform_ms", platform_ms, |it| PLATFORMS_MS.contains(it));
            disturbance = Disturbance::Pauses { longest_us: platform_ms * 1_000 - RETURN_US };
            if simulation.bug != Some(Bug::ShortTimers) {
                timers = Timers::with_node_lost_ms(platform_ms);
            }
        }
        let Scenario { voters, controllers, .. } = *scenario;
        while scenario.profile != Profile::Calm {
            *scenario = Scenario { voters, controllers, ..Scenario::of(&mut random.fork()) };
        }
        if fencing != Fencing::Devices {
            scenario.workers = 0;
        }
        scenario.operations.retain(|at| !DISRUPTIVE.contains(&OPERATIONS[*at].name));
        scenario.node_lost_ms = timers.node_lost_ms;
        scenario.without_quorum.lost_ms = timers.quorum_lost_ms;
        scenario.trouble_us += timers.node_lost_ms * 1_000;
        let (outage, used) = Default::default();
        Self { random, disturbance, next_us: FIRST_FAULT_US, outage, used }
    }
}

impl World {
    /// Starts the next fault when it is due. They never overlap.
    pub(super) fn disturb_if_due(&mut self) {
        if self.is_trouble() && self.harmless.as_ref().is_some_and(|it| it.next_us <= self.now) {
            self.take_turn(Source::Harmless);
        }
    }

    pub(super) fn disturb(&mut self) {
        let (now, count) = (self.now, self.machines.len());
        let Some(harmless) = &mut self.harmless else { return };
        let random = &mut harmless.random;
        let victim = self.choices.machine("machine", random.below(count as u64) as usize, count);
        let until_us = match harmless.disturbance {
            Disturbance::Pauses { longest_us } => {
                let pause_us = self.choices.detail("for_us", random.below(longest_us));
                note!(self, "FAULT: n{} pauses for {pause_us} µs", victim + 1);
                self.machines[victim].frozen_until = now + pause_us;
                now + pause_us
            }
            Disturbance::Cuts => {
                let cable = if random.per_mille(500) { Cable::First } else { Cable::Second };
                let cable = self.choices.detail("cable", cable);
                // A switch, a cable, or one direction of a cable.
                let extent = self.choices.detail("extent", random.below(3));
                let is_cut = |&(from, to): &(MachineId, MachineId)| {
                    from != to && (extent == 0 || from == victim || extent == 1 && to == victim)
                };
                let all = (0..count).flat_map(|from| (0..count).map(move |to| (from, to)));
                let ways = all.filter(is_cut).collect();
                let until_us = now + self.choices.detail("for_us", random.below(8_000_000));
                note!(self, "FAULT: the {cable:?} link is cut until {until_us} µs: {ways:?}");
                harmless.outage = Outage { cable, ways, since_us: now, until_us };
                until_us
            }
        };
        harmless.next_us = until_us + RETURN_US + random.below(3_000_000);
        self.summary.faults += 1;
    }

    /// Whether a network carries data from one machine to another.
    pub(super) fn carries(&self, cable: Cable, from: MachineId, to: MachineId) -> bool {
        self.harmless.as_ref().is_none_or(|Harmless { outage, .. }| {
            outage.cable != cable
                || self.now >= outage.until_us
                || !outage.ways.contains(&(from, to))
        })
    }

    /// The network on which a new connection comes about.
    pub(super) fn working_cable(&self, from: MachineId, to: MachineId) -> Option<Cable> {
        let known = if self.bug == Some(Bug::FirstLinkOnly) { 1 } else { 2 };
        let works =
            |cable: &Cable| self.carries(*cable, from, to) && self.carries(*cable, to, from);
        [Cable::First, Cable::Second].into_iter().take(known).find(works)
    }

    /// Whether a message between members arrives. Their connection moves once its link is known to be down.
    pub(super) fn carries_packets(&mut self, from: MachineId, to: MachineId) -> bool {
        let working = self.working_cable(from, to);
        let Some(Harmless { outage, used, .. }) = &mut self.harmless else { return true };
        let used = used.entry((from, to)).or_default();
        if (outage.since_us + NOTICED_US..outage.until_us).contains(&self.now)
            && *used == outage.cable
        {
            *used = working.unwrap_or(*used);
        }
        let used = *used;
        self.carries(used, from, to)
    }

    /// Checks that a controller's effect is not a reaction to a harmless fault.
    pub(super) fn check_unharmed(&mut self, machine: MachineId, effect: &Effect) {
        let is_harm = matches!(
            effect,
            Effect::Event(Event { what: What::NodeLost { clean: false, .. }, .. })
                | Effect::WithoutQuorum(_)
                | Effect::FencesToTakeOver { .. }
        );
        if is_harm && self.harmless.is_some() {
            self.violate(
                "harmless faults lose no node",
                format!("controller {}: {effect:?}", machine + 1),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::{SimSettings, run};
    use super::*;

    #[test]
    #[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
    fn cuts_and_pauses_lose_no_node() {
        for seed in 0..4 {
            let report =
                run(&SimSettings { harmless: true, halves: seed > 1, ..SimSettings::new(seed) });
            assert_eq!(report.finding, None, "seed {seed}");
            assert!(report.summary.faults > 0 && report.summary.plans > 2, "seed {seed}");
        }
    }

    #[test]
    #[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
    fn they_would_without_the_second_link_or_the_longer_timers() {
        for bug in [Bug::FirstLinkOnly, Bug::ShortTimers, Bug::SilentMeansOff] {
            let planted =
                |seed| run(&SimSettings { bug: Some(bug), ..SimSettings::new(seed) }).finding;
            let rule = (0..10).find_map(planted).map(|finding| finding.rule);
            assert_eq!(rule, Some("harmless faults lose no node"), "{}", bug.name());
        }
    }
}
