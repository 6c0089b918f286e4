//! Damages files at rest, and sets clocks wrong by years.

use std::collections::BTreeSet;

use super::check::LatePlan;
use super::controller::ControllerProcess;
use super::faults::WEAR;
use super::mode::Setup;
use super::script::Choices;
use super::world::{Event, MachineId, World, note};
use super::{Profile, Simulation};

const YEAR_S: i64 = 365 * 86_400;

/// The number of times that each kind of wear strikes in a run of the mode `--worn`.
const ROUNDS: usize = 2;

/// What has happened to logs and clocks.
#[derive(Debug, Default)]
pub(super) struct Decay {
    /// Since when all clocks are right.
    pub(super) clocks_right_us: u64,
    /// The machines whose logs were damaged.
    ever: BTreeSet<MachineId>,
    /// The machine whose controller has not read its damaged log yet.
    unread: Option<MachineId>,
    /// Whether a log may have a take-over that no controller has applied. Half of the voters are then all voters.
    pub(super) is_taking_over: bool,
}

impl Decay {
    pub(super) fn concerns(&self, machine: MachineId) -> bool {
        self.ever.contains(&machine)
    }

    pub(super) fn was_read(&mut self, machine: MachineId) {
        self.unread.take_if(|unread| *unread == machine);
    }
}

/// A world in which every kind of wear strikes, at random times of its trouble.
pub(super) fn worn_world(simulation: &Simulation, setup: Setup, choices: Choices) -> World {
    let simulation = Simulation { profile: Some(Profile::Mixed), ..simulation.clone() };
    let mut world = World::new(&simulation, setup, choices);
    for turn in 0..ROUNDS * WEAR.len() {
        let wait = world.random.below(world.scenario.trouble_us);
        world.after(wait, Event::Wear(turn % WEAR.len()));
    }
    world.checks.late_plan = LatePlan::Wanted;
    world
}

impl World {
    /// Lets logs be damaged at random times of the faults.
    pub(super) fn plan_damaged_logs(&mut self) {
        for _ in 0..ROUNDS {
            let wait = self.random.below(self.scenario.trouble_us);
            self.after(wait, Event::Wear(0));
        }
    }

    /// Damages a file of a controller's log. The controller finds that while it runs, or at its next start.
    ///
    /// Without a sound majority, the cluster may never recover. That only happens in runs that ask for nothing but safety.
    pub(super) fn damage_log(&mut self, victim: MachineId) {
        if self.hostile.is_none() && !self.has_sound_majority_without(victim) {
            return;
        }
        let is_scrubbed = self.detail_per_mille("while_running", 300);
        if !is_scrubbed {
            self.kill_controller(victim, false);
        }
        let Some(damage) = self.machines[victim].log_disk.damage(&mut self.random) else { return };
        note!(self, "in the log of n{}, {damage}", victim + 1);
        self.summary.damaged_files += 1;
        self.damage.ever.insert(victim);
        if !self.controller(victim).is_some_and(ControllerProcess::scrub) {
            self.damage.unread = Some(victim);
            self.kill_controller(victim, false);
        }
    }

    /// Whether the other voters have sound logs, and are a majority by the members that any controller knows.
    fn has_sound_majority_without(&self, victim: MachineId) -> bool {
        let is_sound = |machine: &MachineId| {
            let controller = self.machines[*machine].controller.as_ref();
            controller.is_some_and(|it| !it.group.is_recovering() && !it.is_writing())
        };
        let mut controllers =
            self.machines.iter().filter_map(|it| it.controller.as_ref()).peekable();
        self.damage.unread.is_none()
            && self.damage.ever.iter().filter(|machine| **machine != victim).all(is_sound)
            && !self.damage.is_taking_over
            && controllers.peek().is_some()
            && controllers.all(|controller| controller.group.members().voters.len() > 2)
    }

    /// A machine loses its power, and its executor's journal is damaged while it is off.
    pub(super) fn damage_journal(&mut self, victim: MachineId) {
        // Only an executor that has stored its tenure can tell that the machine has booted.
        if self.machines[victim].tenancy.is_none() {
            return;
        }
        self.lose_power(victim, false);
        if let Some(damage) = self.machines[victim].journal_disk.damage(&mut self.random) {
            note!(self, "in the executor's folder of n{}, {damage}", victim + 1);
            self.summary.damaged_files += 1;
            self.machines[victim].has_damaged_journal = true;
        }
    }

    /// Sets a machine's date wrong: by a minute, by hours, or by years.
    pub(super) fn set_clock_wrong(&mut self, victim: MachineId) {
        let limit_s = [60, 60, 12 * 3_600, 20 * YEAR_S][self.random.below(4) as usize];
        let offset_s = self.random.below(2 * limit_s as u64) as i64 - limit_s;
        let offset_s = self.choices.detail("offset_s", offset_s);
        note!(self, "the clock of n{} is wrong by {offset_s} s", victim + 1);
        self.summary.wrong_clocks += 1;
        self.machines[victim].clock.offset_s = offset_s;
    }
}
