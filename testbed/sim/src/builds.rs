//! Runs a cluster with two programs that decide differently, and with bugs that end a decision with a panic.
//!
//! The second program numbers its actions otherwise, so neither repeats a plan of the other. All rules hold nevertheless.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::codec;
use lockstep_consensus::random::Random;
use lockstep_engine::encode;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::command::Command;
use lockstep_model::cluster::plan::policy::{ActionResult, Planned, Policy, Reached};
use lockstep_model::cluster::plan::prospects::Prospects;

use super::Simulation;
use super::mode::Setup;
use super::script::Choices;
use super::world::{MachineId, World};

/// Runs with panics, per thousand.
const WITH_PANICS: u64 = 500;
/// In those, one of this many commands meets a bug.
const COMMANDS_PER_PANIC: u32 = 200;

/// The programs of a run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Builds {
    has_panics: bool,
}

/// The bugs of one controller.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Panics {
    are_planted: bool,
}

pub(super) fn world(simulation: &Simulation, setup: Setup, mut choices: Choices) -> World {
    let drawn = Random::new(simulation.seed ^ 0x0b01_1d5e).per_mille(WITH_PANICS);
    let has_panics = choices.feature("panics", drawn);
    let mut world = World::new(simulation, setup, choices);
    world.builds = Some(Builds { has_panics });
    world
}

impl World {
    /// Every other machine has the second program.
    pub(super) fn build_of(&self, machine: MachineId) -> u64 {
        self.builds.map_or(0, |_| machine as u64 % 2)
    }

    pub(super) fn of_build(&self, machine: MachineId, policy: Box<dyn Policy>) -> Box<dyn Policy> {
        if self.build_of(machine) == 0 { policy } else { Box::new(Renumbering(policy)) }
    }

    /// Only the first program has bugs.
    pub(super) fn panics_of(&self, machine: MachineId) -> Panics {
        let has_panics = self.builds.is_some_and(|builds| builds.has_panics);
        Panics { are_planted: has_panics && self.build_of(machine) == 0 }
    }
}

impl Panics {
    pub(super) fn strike(self, command: &Command) {
        let is_hit = || crc32fast::hash(&codec::encode(command)).is_multiple_of(COMMANDS_PER_PANIC);
        if self.are_planted && is_hit() {
            // Unlike `panic!`, this prints nothing.
            std::panic::resume_unwind(Box::new("a planted bug"));
        }
    }
}

/// Numbers the actions of each graph backwards.
struct Renumbering(Box<dyn Policy>);

#[deny(clippy::missing_trait_methods)]
impl Policy for Renumbering {
    fn plan(&self, cib: &Document, transition: u64, now: Timestamp) -> Result<Planned, String> {
        let mut graph = self.0.plan(cib, transition, now)?.graph;
        let last = graph.synapses.iter().map(|synapse| synapse.action.id).max().unwrap_or(0);
        graph.synapses.iter_mut().for_each(|it| it.action.id = last + 1 - it.action.id);
        Ok(Planned { digest: encode::digest(&graph).0, graph })
    }

    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult) {
        self.0.record(cib, action, result);
    }

    fn record_fencing(&self, cib: &mut Document, node: &str, operation: &str) {
        self.0.record_fencing(cib, node, operation);
    }

    fn remote_nodes(&self, cib: &Document) -> BTreeMap<String, Reached> {
        self.0.remote_nodes(cib)
    }

    fn ample_nodes(
        &self,
        cib: &Document,
        now: Timestamp,
        arrivals: &BTreeSet<(&str, &str)>,
    ) -> BTreeSet<String> {
        self.0.ample_nodes(cib, now, arrivals)
    }

    fn migratable(&self, cib: &Document) -> BTreeSet<String> {
        self.0.migratable(cib)
    }

    fn independent_clones(&self, cib: &Document, now: Timestamp) -> BTreeSet<String> {
        self.0.independent_clones(cib, now)
    }

    fn comes_to_rest(&self, cib: &Document, now: Timestamp) -> bool {
        self.0.comes_to_rest(cib, now)
    }

    fn prospects(&self, cib: &Document, now: Timestamp) -> Prospects {
        self.0.prospects(cib, now)
    }
}
