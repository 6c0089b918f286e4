//! Upgrades controllers one after the other, during the run.
//!
//! In some runs all controllers begin as the older version: one that understands the commands up to
//! the version before this one's, and stops at anything newer. They are upgraded one after the other
//! while things go wrong. Now and then the older program is put back on a machine: when the others
//! have gone on without it, it is to say that it is too old, and to stay out.
//!
//! The newer program's engine decides otherwise than the older one's did: it numbers actions from the
//! other end, so that a result means another action to a controller that has another plan.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lockstep_consensus::random::Random;
use lockstep_consensus::types::NodeId;
use lockstep_engine::encode;
use lockstep_engine::graph::{Graph, GraphAction};
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::command::{Command, NodeNews, VERSION};
use lockstep_model::cluster::levels::versions::TooEarly;
use lockstep_model::cluster::plans::policy::{ActionResult, Planned, Policy, Reached};
use lockstep_model::cluster::plans::prospects::Prospects;
use lockstep_model::controller::Controller;
use serde::{Deserialize, Serialize};

use super::bugs::Bug;
use super::excuses::Excuse;
use super::operations::OPERATIONS;
use super::script::Choices;
use super::world::{Event, MachineId, Part, World, note};

/// The version of the older program, with which an upgrade begins.
const FOUNDED: u16 = VERSION - 1;
/// Runs that begin with the older program, per thousand.
const UPGRADED: u64 = 150;
/// Upgrades that are undone for a while, per thousand.
const PUT_BACK: u64 = 150;
/// Pause until a controller that stopped because it is too old is started again, as services are.
const AGAIN_US: u64 = 2_000_000;

/// The version of a controller's program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Program {
    /// A program that knows the commands up to the version before this one's.
    Older,
    /// The program under test.
    Newer,
}

impl Program {
    fn knows(self) -> u16 {
        match self {
            Self::Older => FOUNDED,
            Self::Newer => VERSION,
        }
    }
}

/// The state of an upgrade. It has its own dice: runs without one are what they would be anyway.
#[derive(Debug)]
pub(super) struct Upgrade {
    random: Random,
    /// Machines on which the older program was put back.
    put_back: Vec<MachineId>,
    /// The latest voters that any controller knows, with their index in the log.
    voters: (u64, BTreeSet<NodeId>),
}

impl Upgrade {
    /// Whether there is one in a run, as its seed says.
    pub(super) fn of(seed: u64, choices: &mut Choices) -> Option<Self> {
        let mut random = Random::new(seed ^ 0x0bad_cafe);
        choices.feature("upgrade", random.per_mille(UPGRADED)).then(|| Self {
            random,
            put_back: Vec::new(),
            voters: Default::default(),
        })
    }
}

impl World {
    /// Plans the upgrade of all controllers, one after the other.
    pub(super) fn begin_upgrade(&mut self) {
        let Some(upgrade) = &mut self.upgrade else {
            return;
        };
        let mut at = upgrade.random.below(self.scenario.trouble_us / 3);
        let mut installs = Vec::new();
        for machine in 0..self.scenario.controllers {
            at += upgrade.random.below(self.scenario.trouble_us / 5);
            installs.push((at, machine, Program::Newer));
            // A controller that is too old stays out, which is not a harmless fault.
            if upgrade.random.per_mille(PUT_BACK) && self.harmless.is_none() {
                let later = at + upgrade.random.below(10_000_000);
                installs.push((later, machine, Program::Older));
            }
        }
        let count = self.scenario.controllers;
        let fits =
            |all: &Vec<(_, MachineId, _)>| all.iter().all(|(_, machine, _)| *machine < count);
        for (at, machine, program) in self.choices.feature_if("installs", installs, fits) {
            self.after(at, Event::Install(machine, program));
        }
    }

    /// A controller is another program from its next start on, and that is now.
    pub(super) fn install(&mut self, machine: MachineId, program: Program) {
        if self.is_over() || self.machines[machine].program == program {
            return;
        }
        note!(self, "controller {} is to be {program:?}", machine + 1);
        self.machines[machine].program = program;
        match (program, &mut self.upgrade) {
            (Program::Older, Some(upgrade)) => upgrade.put_back.push(machine),
            _ => self.summary.upgrades += 1,
        }
        self.restart_controller(machine);
        if self.bug == Some(Bug::IgnoreLevel) {
            // No operator's command needs the newest version.
            let node = self.machines[machine].name.clone();
            self.submit_soon(Command::Life { node, news: NodeNews::Unseen { process: 0 } });
        }
    }

    /// Upgrades the remaining controllers; those that ran are started again.
    pub(super) fn end_upgrade(&mut self) {
        for machine in 0..self.machines.len() {
            if std::mem::replace(&mut self.machines[machine].program, Program::Newer)
                == Program::Older
            {
                self.end_process(machine, Part::Controller, true);
            }
        }
    }

    /// Whether services may be unmanaged now. Without fencing, only if no node leaves in this run.
    pub(super) fn may_leave_services_behind(&self) -> bool {
        let leaves = |at: &usize| OPERATIONS[*at].name == "leave";
        self.configuration.is_fenced()
            || self.runbooks.is_none() && !self.scenario.operations.iter().any(leaves)
    }

    /// A controller's core as the program has it that is installed there.
    pub(super) fn with_version(&self, machine: MachineId, core: Controller) -> Controller {
        let program = self.machines[machine].program;
        match self.upgrade {
            Some(_) => core.of_versions(FOUNDED, program.knows()),
            None => core,
        }
    }

    /// The engine that a controller plans with. In runs with an upgrade the newer program's engine
    /// decides otherwise.
    pub(super) fn with_decisions(
        &self,
        machine: MachineId,
        policy: Box<dyn Policy>,
    ) -> Arc<dyn Policy> {
        if self.upgrade.is_none() {
            return Arc::from(policy);
        }
        let early =
            self.bug == Some(Bug::DecideEarly) && self.machines[machine].program == Program::Newer;
        let since = if early { FOUNDED } else { VERSION };
        Arc::new(Revised { policy, since })
    }

    /// Whether a controller would have a command replicated now.
    pub(super) fn permits(&self, machine: MachineId, command: &Command) -> Result<(), TooEarly> {
        match &self.machines[machine].controller {
            Some(controller) if self.bug != Some(Bug::IgnoreLevel) => {
                controller.core.cluster().versions().permit(command)
            }
            _ => Ok(()),
        }
    }

    /// Records the voters that a controller has at an index.
    pub(super) fn record_voters(&mut self, index: u64, voters: &BTreeSet<NodeId>) {
        if let Some(upgrade) = &mut self.upgrade
            && index >= upgrade.voters.0
        {
            upgrade.voters = (index, voters.clone());
        }
    }

    /// A controller says that it is too old, and stops. That may only happen to a learner, or where the
    /// older program was put back.
    pub(super) fn is_too_old(&mut self, machine: MachineId, level: u16, knows: u16) {
        let number = machine as NodeId + 1;
        note!(self, "controller {number} stops: it knows {knows}, and the others are at {level}");
        let is_excused = self.upgrade.as_ref().is_some_and(|upgrade| {
            upgrade.put_back.contains(&machine) || !upgrade.voters.1.contains(&number)
        });
        if !self.checks.excuses.grant(Excuse::ProgramTooOld, is_excused && knows != VERSION) {
            let what = format!(
                "controller {number} knows version {knows} and is told something of version {level}"
            );
            return self.violate("3 (a group of mixed versions works)", what);
        }
        self.summary.too_old += 1;
        self.end_process(machine, Part::Controller, true);
        self.after(AGAIN_US, Event::StartController(machine));
    }
}

/// An engine that decides otherwise from some level on.
struct Revised {
    policy: Box<dyn Policy>,
    since: u16,
}

#[deny(clippy::missing_trait_methods)]
impl Policy for Revised {
    fn plan(
        &self,
        cib: &Document,
        transition: u64,
        now: Timestamp,
        level: u16,
    ) -> Result<Planned, String> {
        let mut planned = self.policy.plan(cib, transition, now, level)?;
        if level >= self.since {
            number_from_the_end(&mut planned.graph);
            planned.digest = encode::digest(&planned.graph).0;
        }
        Ok(planned)
    }

    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult) {
        self.policy.record(cib, action, result);
    }

    fn record_fencing(&self, cib: &mut Document, node: &str, operation: &str) {
        self.policy.record_fencing(cib, node, operation);
    }

    fn remote_nodes(&self, cib: &Document) -> BTreeMap<String, Reached> {
        self.policy.remote_nodes(cib)
    }

    fn ample_nodes(
        &self,
        cib: &Document,
        now: Timestamp,
        arrivals: &BTreeSet<(&str, &str)>,
    ) -> BTreeSet<String> {
        self.policy.ample_nodes(cib, now, arrivals)
    }

    fn migratable(&self, cib: &Document) -> BTreeSet<String> {
        self.policy.migratable(cib)
    }

    fn independent_clones(&self, cib: &Document, now: Timestamp) -> BTreeSet<String> {
        self.policy.independent_clones(cib, now)
    }

    fn comes_to_rest(&self, cib: &Document, now: Timestamp) -> bool {
        self.policy.comes_to_rest(cib, now)
    }

    fn prospects(&self, cib: &Document, now: Timestamp) -> Prospects {
        self.policy.prospects(cib, now)
    }
}

fn number_from_the_end(graph: &mut Graph) {
    let numbers = graph.synapses.iter().map(|synapse| synapse.action.id);
    let sum = numbers.clone().min().unwrap_or(0) + numbers.max().unwrap_or(0);
    for synapse in &mut graph.synapses {
        synapse.action.id = sum - synapse.action.id;
    }
}
