//! Fence devices that are asked whether a silent machine is off. Some answer late, wrongly, or not at all.

use lockstep_consensus::random::Random;
use lockstep_model::controller::{Input, PowerQuery, PowerStatus};

use super::bugs::Bug;
use super::world::{Event, MachineId, Part, Process, World, note};

impl World {
    pub(super) fn ask_for_power(&mut self, asker: MachineId, query: PowerQuery) {
        let Some(target) = self.machine_of(&query.node) else { return };
        let mut random = Random::new(self.now + target as u64);
        // A device that calls a running machine off has it fenced. That is safe, but not harmless.
        let may_lie = self.is_trouble() && self.harmless.is_none();
        let says_off = if self.machines[target].on {
            may_lie && random.per_mille(200) || self.bug == Some(Bug::SilentMeansOff)
        } else {
            random.per_mille(800)
        };
        let longest_us = if random.per_mille(250) { 20_000_000 } else { 300_000 };
        let other = if self.machines[target].on { PowerStatus::On } else { PowerStatus::Unknown };
        let status = if says_off { PowerStatus::Off } else { other };
        let answers = query.devices().map(|call| (call.resource.clone(), status));
        let says_off = query.is_proved_off(&answers.collect());
        let answer =
            Event::PowerAnswer { asker: self.process(asker, Part::Controller), query, says_off };
        self.after(1_000 + random.below(longest_us), answer);
    }

    pub(super) fn device_answers(&mut self, asker: Process, query: PowerQuery, is_off: bool) {
        if !self.lives(asker) {
            return;
        }
        if is_off {
            note!(self, "controller {} hears that {} is off", asker.machine + 1, query.node);
        }
        self.core_hears(asker.machine, Input::Power { query, is_off });
    }
}
