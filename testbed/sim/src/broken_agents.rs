//! Breaks agents for good on a cluster that has settled, while [rule 13](super::check) watches its progress.
//!
//! An operator then makes changes that need those agents. At last the agents are repaired, and the cluster has to
//! settle again.

mod defects;
mod steps;
mod survivors;

use lockstep_consensus::random::Random;
use lockstep_model::cluster::command::{Cleanup, Command};

use super::Simulation;
use super::bugs::Bug;
use super::mode::{Faults, Setup};
use super::scenario::{Profile, Scenario};
use super::script::Choices;
use super::world::{Phase, World, note};
pub(super) use defects::Course;
use defects::Defect;
use steps::Step;
use survivors::Survivor;

/// Runs of the mixed mode in which agents break, per thousand. Runs with an aftermath are left out.
const SHARE: u64 = 400;

/// Time in which the resources start whose agents will break, in microseconds.
const PREPARATION_US: u64 = 4_000_000;

/// Greatest time between two steps, in microseconds.
const STEP_US: u64 = 10_000_000;

/// The state of this part of a run. It has dice of its own, so that a seed's run up to here does not depend on it.
pub(super) struct BrokenAgents {
    random: Random,
    defects: Vec<Defect>,
    survivors: Vec<Survivor>,
    /// The steps that are still to come, the next one last.
    steps: Vec<Step>,
    next_step_us: u64,
}

impl BrokenAgents {
    pub(super) fn of(
        simulation: &Simulation,
        setup: Setup,
        scenario: &Scenario,
        choices: &mut Choices,
    ) -> Option<Self> {
        let mut random = Random::new(simulation.seed ^ 0x0b20_4e4a);
        let is_drawn = simulation.mode.is_mixed() && random.per_mille(SHARE);
        let is_wanted = is_drawn || simulation.bug.is_some_and(Bug::needs_broken_agents);
        let may_fail = matches!(scenario.profile, Profile::Mixed | Profile::Calm)
            && setup.faults != Faults::Harmless;
        (may_fail && choices.feature("broken_agents", is_wanted)).then_some(Self {
            random,
            defects: Vec::new(),
            survivors: Vec::new(),
            steps: Vec::new(),
            next_step_us: 0,
        })
    }
}

impl World {
    /// Continues a run that has settled, if agents break in it.
    pub(super) fn begin_broken_agents(&mut self) {
        let Some(mut stage) = self.broken_agents.take().filter(|_| self.phase == Phase::Done)
        else {
            return;
        };
        self.phase = Phase::BrokenAgents;
        let has_second = self.choices.feature("second_defect", stage.random.per_mille(250));
        for at in 0..1 + usize::from(has_second) {
            let defect =
                Defect::draw(&mut stage.random, &mut self.configuration, &mut self.choices);
            stage.steps.extend(Step::draw_all(&mut stage.random, at, &defect));
            stage.defects.push(defect);
        }
        let fits = |steps: &Vec<Step>| steps.iter().all(|step| step.defect < stage.defects.len());
        stage.steps = self.choices.feature_if("steps", stage.steps, fits);
        stage.steps.reverse();
        stage.next_step_us = self.now + PREPARATION_US;
        self.broken_agents = Some(stage);
        self.configuration.has_default_timeout = true;
        self.replace_configuration();
        self.restart_progress();
    }

    pub(super) fn follow_broken_agents(&mut self) {
        let has_verdict = self.check_progress();
        let Some(stage) =
            self.broken_agents.as_mut().filter(|stage| self.now >= stage.next_step_us)
        else {
            return;
        };
        match stage.steps.pop() {
            Some(step) => {
                stage.next_step_us =
                    self.now + self.choices.setting("step_us", stage.random.below(STEP_US));
                self.take_step(step);
                self.restart_progress();
            }
            None if has_verdict => self.repair_agents(),
            None => {}
        }
    }

    /// How often the `failure-timeout` of broken resources has their broken machines tried again within this time.
    pub(super) fn attempts_asked_for(&self, seconds: u64) -> u64 {
        let defects = self.broken_agents.iter().flat_map(|stage| &stage.defects);
        let attempts = defects.filter_map(|defect| {
            let resource =
                self.configuration.resources.iter().find(|it| it.id == defect.resource)?;
            Some(defect.machines.len() as u64 * seconds / resource.failure_timeout_s?)
        });
        attempts.sum()
    }

    fn repair_agents(&mut self) {
        note!(self, "OPERATOR: repairs all agents");
        self.end_survivors(u64::MAX);
        self.broken_agents = None;
        self.configuration.resources.iter_mut().for_each(|resource| resource.is_misspelt = false);
        self.submit_soon(Command::Cleanup { what: Cleanup::default() });
        self.heal();
    }
}
