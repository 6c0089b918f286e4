//! Machines that lack the software of a service, and an operator who deals with that.
//!
//! The operator keeps such machines from being probed, tries new resources in maintenance, deletes them, and cleans up.
//! [Rule 16](super::check) watches what the cluster makes of that. All software is installed when the faults end.

use lockstep_consensus::random::Random;
use lockstep_model::cluster::command::{Cleanup, Command};
use lockstep_model::orders::{Outcome, ResultCode, Status};
use serde::{Deserialize, Serialize};

use super::Simulation;
use super::check::primitive_of;
use super::cib::Discovery;
use super::mode::Setup;
use super::operations::{OPERATIONS, RENAME};
use super::scenario::Profile;
use super::script::Choices;
use super::world::{MachineId, World, note};

/// Runs without faults, per thousand. Faults often end a doubt before it can do harm.
const CALM: u64 = 500;
/// Mean time between two operations, in microseconds.
const OPERATION_US: u64 = 1_000_000;
/// New resources that work on no machine, per thousand.
const EVERYWHERE: u64 = 400;

/// The missing part of a service's software.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Lack {
    Agent,
    /// The agent says "not installed".
    Program,
    /// The agent ends with an error, so it does not tell whether the service runs.
    Library,
}

/// A machine on which all calls for a primitive fail, without an effect.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Gap {
    primitive: String,
    machine: MachineId,
    lack: Lack,
}

#[derive(Default)]
pub(super) struct Lacking {
    gaps: Vec<Gap>,
    /// The resource that the operator is trying, and the remaining steps, the next one last.
    trial: Option<(String, Vec<Step>)>,
}

/// What an operator does after the probes of a new resource have failed.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Step {
    Delete,
    Exclude,
    CleanUp,
    EndMaintenance,
}

const TRIALS: &[&[Step]] = {
    use Step::*;
    &[
        &[Delete, CleanUp, EndMaintenance],
        &[Exclude, CleanUp, EndMaintenance],
        &[CleanUp, Delete, CleanUp, EndMaintenance],
        &[Exclude, Delete, CleanUp, CleanUp, EndMaintenance],
    ]
};

/// A cluster for [`Mode::Lacking`](super::mode::Mode::Lacking).
pub(super) fn world(simulation: &Simulation, setup: Setup, choices: Choices) -> World {
    let mut random = Random::new(simulation.seed ^ 0x01ac_4149);
    let profile = Some(if random.per_mille(CALM) { Profile::Calm } else { Profile::Mixed });
    let mut world = World::new(&Simulation { profile, ..simulation.clone() }, setup, choices);
    if !world.choices.is_scripted() {
        world.scenario.operations.extend(RENAME + 1..OPERATIONS.len());
        world.scenario.operation_us = OPERATION_US;
    }
    let nodes = world.configuration.nodes.len() as u64;
    let gaps = world.configuration.limits.keys().filter_map(|primitive| {
        let lack = match random.below(20) {
            0..6 => Lack::Agent,
            6..12 => Lack::Program,
            12 => Lack::Library,
            _ => return None,
        };
        Some(Gap { primitive: primitive.clone(), machine: random.below(nodes) as usize, lack })
    });
    world.lacking.gaps = world.choices.feature("gaps", Vec::from_iter(gaps));
    world
}

impl Lack {
    pub(super) fn outcome(self) -> Outcome {
        match self {
            Self::Agent => Outcome::not_installed("no such agent"),
            Self::Program => Outcome::new(ResultCode::NOT_INSTALLED, Status::Done, "no program"),
            Self::Library => Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Done, "no library"),
        }
    }
}

impl World {
    /// What a machine lacks for a resource.
    pub(super) fn lack(&self, machine: MachineId, resource: &str) -> Option<Lack> {
        let is_meant = |it: &&Gap| it.machine == machine && it.primitive == primitive_of(resource);
        self.lacking.gaps.iter().find(is_meant).filter(|_| !self.is_over()).map(|gap| gap.lack)
    }

    pub(super) fn exclude_from_some_resource(&mut self) {
        if let Some(resource) = self.some_resource() {
            self.exclude(&resource);
        }
    }

    /// Bans a resource from the machines that lack its software, and ends its probes there.
    fn exclude(&mut self, resource: &str) {
        let primitives = self.configuration.primitives_of(resource);
        let gaps = self.lacking.gaps.iter().filter(|gap| primitives.contains(&gap.primitive));
        let lacking = Vec::from_iter(gaps.map(|gap| self.machines[gap.machine].name.clone()));
        let is_exclusive = self.detail_per_mille("exclusive", 300);
        note!(self, "{resource} is kept from {lacking:?}");
        for node in self.configuration.nodes.clone() {
            let discovery = match (is_exclusive, lacking.contains(&node)) {
                (false, true) => Discovery::Never,
                (true, false) => Discovery::Exclusive,
                _ => continue,
            };
            self.configuration.limit_probes(resource, &node, discovery);
        }
        self.replace_configuration();
    }

    pub(super) fn clean_up_all(&mut self) {
        let node = self.detail_per_mille("on_one_node", 200).then(|| self.some_node());
        let everything = self.detail_per_mille("refresh", 400);
        let what = Cleanup { node, everything, ..Cleanup::default() };
        self.submit_soon(Command::Cleanup { what });
    }

    /// Adds a resource in maintenance, or takes the next step with that resource.
    pub(super) fn try_resource(&mut self) {
        let Some((resource, mut steps)) = self.lacking.trial.take() else {
            return self.begin_trial();
        };
        let Some(step) = steps.pop() else { return };
        note!(self, "the trial of {resource} goes on: {step:?}");
        match step {
            Step::Delete => {
                self.configuration.remove_resource(&resource);
                self.replace_configuration();
            }
            Step::Exclude => self.exclude(&resource),
            Step::CleanUp => self.clean_up_all(),
            Step::EndMaintenance => _ = self.set_maintenance(false),
        }
        self.lacking.trial = Some((resource, steps));
    }

    fn begin_trial(&mut self) {
        if !self.may_leave_services_behind() {
            return;
        }
        let mut random = self.random.fork();
        let drawn = self.configuration.draw_resource(&mut random);
        let resource = self.choices.detail("resource", drawn);
        let id = resource.id.clone();
        self.configuration.add_resource(resource);

        let lacks = [Lack::Agent, Lack::Program, Lack::Library, Lack::Library];
        let lack = self.choices.detail("lack", *random.pick(&lacks).expect("there are lacks"));
        let count = self.configuration.nodes.len();
        let only = (!self.detail_per_mille("everywhere", EVERYWHERE))
            .then(|| self.detail_machine("machine", count));
        let primitives = self.configuration.primitives_of(&id);
        let Some(primitive) = self.detail_among("primitive", &primitives) else { return };
        note!(self, "{primitive} is tried without its {lack:?}");
        let machines = (0..count).filter(|machine| only.is_none_or(|only| only == *machine));
        let gaps = machines.map(|machine| Gap { primitive: primitive.clone(), machine, lack });
        self.lacking.gaps.extend(gaps);

        let steps = random.pick(TRIALS).expect("there are trials").to_vec();
        let steps = self.choices.detail("steps", steps).into_iter().rev().collect();
        self.lacking.trial = Some((id, steps));
        self.set_maintenance(true);
    }
}
