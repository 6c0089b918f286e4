//! Simulates whole clusters in one thread, in virtual time and under faults; everything follows from a seed.
//!
//! ```text
//!                     ┌──────────── one machine ─────────────┐
//!   other controllers │ group ─── controller      executor   │   what really runs
//!  ◀──── messages ────┼─▶ │           │  ▲            │  ▲   │
//!                     │ log disk      └──┼─ links ────┘  │   │
//!                     │                  ▼        agents ┼───┼──▶ services, fencing
//!                     └──────────────────────────────────────┘
//! ```
//!
//! The cores are the real thing: `consensus::group` on `LogStore`, `model::controller` on
//! `model::cluster` with the real engine, `model::executor` on its journal. The simulator is what the
//! shells are in a running cluster: clocks, disks, connections, processes, agents.

mod aftermath;
mod agents;
mod ambushes;
mod broken_agents;
mod bugs;
mod builds;
pub mod campaign;
mod cases;
mod check;
mod cib;
pub mod cli;
mod controller;
mod damage;
mod disk;
#[cfg(test)]
mod drills;
#[cfg(test)]
mod exceptions;
mod excuses;
mod executor;
mod failed_syncs;
mod faults;
mod founding;
mod grey;
mod half_open;
mod harm;
mod harmless;
mod hostile;
mod lacking;
mod manifests;
mod members;
mod memory;
pub mod mode;
mod moments;
mod namesakes;
mod network;
mod operations;
pub mod output;
mod overtaken;
pub mod policy;
mod power_status;
mod previews;
mod renames;
mod runbooks;
mod scenario;
mod script;
pub mod seed_list;
pub mod selection;
mod settings;
mod shared_disks;
mod situations;
mod status;
mod storage_fencing;
mod supplies;
mod tenures;
mod trace;
mod twins;
mod variants;
mod watchdog;
mod world;

#[cfg(test)]
mod tests;

// Cargo.toml says why this is a dependency.
use tracing_subscriber as _;

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

pub use bugs::{BUGS, Bug};
pub use excuses::Excuse;
pub use moments::Moment;
pub use scenario::Profile;
pub use settings::{SimSettings, run};
pub use situations::{Ending, Situation};
pub use trace::Tracing;

use cases::Case;
use founding::Site;
use mode::Mode;
use script::Choices;
use world::World;

/// One run of the simulator.
#[derive(Clone, Debug)]
pub struct Simulation {
    /// Seed of everything random in the run.
    pub seed: u64,
    pub mode: Mode,
    /// A bug to plant.
    pub bug: Option<Bug>,
    /// The kind of run; the seed chooses it if it is not given.
    pub profile: Option<Profile>,
    /// When to stop and look, in virtual microseconds.
    pub until_us: Option<u64>,
    /// The lines of the trace that are kept or printed.
    pub tracing: Tracing,
}

impl Simulation {
    /// A whole run of the seed's choice, without a planted bug.
    pub fn new(seed: u64, mode: Mode) -> Self {
        Self { seed, mode, bug: None, profile: None, until_us: None, tracing: Tracing::Last }
    }

    /// Plays the run. A panic of a core is a finding.
    pub fn run(&self) -> Report {
        self.run_with(Choices::default()).0
    }

    /// The mode in which the planted bug can do harm.
    fn adapted_mode(&self) -> Mode {
        self.bug.map_or(self.mode, |bug| bug.adapt(self.mode, self.seed))
    }

    fn run_with(&self, mut choices: Choices) -> (Report, Choices) {
        let (seed, mode) = (self.seed, self.adapted_mode());
        let Some(setup) = mode.setup(seed) else {
            let mut site = Site::new(self);
            let finding = find(|| site.run());
            let (trace, fingerprint) = site.trace.into_parts();
            let (summary, situations, cib) = (site.summary, BTreeSet::new(), None);
            return (
                Report { seed, summary, situations, finding, trace, cib, fingerprint },
                choices,
            );
        };
        let setup = setup.chosen(&mut choices);
        let mut world = match mode {
            Mode::Previews | Mode::Manifests => previews::world(self),
            Mode::Advice => aftermath::world(self, setup, choices),
            Mode::Worn => damage::worn_world(self, setup, choices),
            Mode::Grey => grey::world(self, setup, choices),
            Mode::Hostile => hostile::world(self, setup, choices),
            Mode::Builds => builds::world(self, setup, choices),
            Mode::Lacking => lacking::world(self, setup, choices),
            _ => World::new(self, setup, choices),
        };
        let finding = find(|| match mode {
            Mode::Previews => previews::run(&mut world),
            Mode::Manifests => manifests::run(&mut world),
            _ => world.run(),
        });
        self.report(world, finding)
    }

    /// Plays the run on a given configuration.
    fn run_case(&self, case: &Arc<Case>) -> Report {
        self.run_on(Some(case), Choices::default()).0
    }

    /// Plays the run on a given configuration, or else on one that the choices make.
    fn run_on(&self, case: Option<&Arc<Case>>, choices: Choices) -> (Report, Choices) {
        let Some(case) = case else { return self.run_with(choices) };
        let mut world = World::of_case(&Self { mode: Mode::Mixed, ..self.clone() }, case, choices);
        let finding = find(|| world.run());
        self.report(world, finding)
    }

    fn report(&self, world: World, finding: Option<Finding>) -> (Report, Choices) {
        let cib = world.latest_cib();
        let (summary, situations, trace, choices) = world.into_parts();
        let situations = situations.into_reached();
        let (trace, fingerprint) = trace.into_parts();
        (Report { seed: self.seed, summary, situations, finding, trace, cib, fingerprint }, choices)
    }
}

/// Counts of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    /// Events that the simulator played: what the run cost.
    pub events: u64,
    /// Length in virtual microseconds.
    pub time_us: u64,
    /// Faults that struck.
    pub faults: u64,
    /// Operations of operators.
    pub operations: u64,
    /// Elections that a controller won.
    pub elections: u64,
    /// Entries of the log.
    pub entries: u64,
    /// Changes that were acknowledged.
    pub acknowledged: u64,
    pub snapshots: u64,
    /// Snapshots taken up.
    pub restores: u64,
    pub plans: u64,
    /// Runs of agents.
    pub runs: u64,
    pub fencings: u64,
    /// Times that half of the controllers went on without the others.
    pub take_overs: u64,
    /// Nodes that fenced themselves.
    pub resets: u64,
    /// Controllers that joined or were removed.
    pub membership_changes: u64,
    /// Writes that found a disk full.
    pub full_disks: u64,
    /// Configurations under which the engine alone never comes to rest.
    pub restless: u64,
    /// Previews that were compared with what happened.
    pub previews: u64,
    /// Those of them that were made in the middle of a plan, or with a lost machine.
    pub previews_in_trouble: u64,
    /// Those of them that did not come true, because an assumption that they had named did not hold.
    pub previews_excused: u64,
    /// Manifests that were applied with success, and changed something.
    pub manifests: u64,
    /// Renames that the cluster has accepted.
    pub renames: u64,
    /// Times that a status has advised to wait, and the problem has ended in time.
    pub waits: u64,
    /// First remedies of a status that an operator has followed.
    pub first_remedies: u64,
    /// Files of logs and journals that were flipped, cut or deleted.
    pub damaged_files: u64,
    /// Workers that were put back to a snapshot with their memory.
    pub restored_memories: u64,
    /// Times that a clock was set wrong.
    pub wrong_clocks: u64,
    /// Times that a machine or a path became half broken.
    pub grey_faults: u64,
    /// Times that each excuse was used.
    pub excuses: BTreeMap<Excuse, u64>,
}

/// A rule that was broken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The rule's number and a few words.
    pub rule: &'static str,
    pub what: String,
}

/// A run and what came of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub seed: u64,
    pub summary: Summary,
    /// What was half done when something went wrong, and how it ended.
    pub situations: BTreeSet<Situation>,
    /// The broken rule, if one was found.
    pub finding: Option<Finding>,
    /// The last lines of the trace, or all.
    pub trace: Vec<String>,
    /// The CIB at the end, as the leader has it.
    pub cib: Option<String>,
    /// Digest of the whole trace and of every event's time: equal runs have equal ones.
    pub fingerprint: u64,
}

/// The rule that a run breaks, if any.
fn find(run: impl FnOnce() -> Result<(), Finding>) -> Option<Finding> {
    let outcome = catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().cloned();
        let text = text.or_else(|| panic.downcast_ref::<&str>().map(|s| (*s).to_owned()));
        Err(Finding { rule: "robustness", what: format!("panic: {}", text.unwrap_or_default()) })
    });
    outcome.err()
}
