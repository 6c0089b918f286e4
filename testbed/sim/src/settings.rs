//! Describes a run by flags, as the command line does.

use super::mode::{Faults, Fencing, Mode, Operator, Setup, Size};
use super::{Bug, Profile, Report, Simulation, Tracing};

/// The settings of a run, with a flag for each mode. A [`Simulation`] cannot contradict itself, and has more modes.
#[derive(Clone, Debug)]
pub struct SimSettings {
    /// Seed of everything random in the run.
    pub seed: u64,
    /// A bug to plant.
    pub bug: Option<Bug>,
    /// The kind of run; the seed chooses it if it is not given.
    pub profile: Option<Profile>,
    /// Whether there are two or four controllers, of which half may go on alone.
    pub halves: bool,
    /// Whether each machine has a watchdog that the others count on, and no device fences any.
    pub watchdogs: bool,
    /// Whether machines are fenced through shared disks.
    pub disks: bool,
    /// Whether faults also strike when something is half done, not only at random times.
    pub aimed: bool,
    /// Whether the only faults are those that must do no harm: short pauses, or cuts of one of two links.
    pub harmless: bool,
    /// Whether the cluster has 200 workers and 5,000 resources.
    pub huge: bool,
    /// Whether machines found a cluster from `corosync.conf`, instead of running one.
    pub founding: bool,
    /// When to stop and look, in virtual microseconds.
    pub until_us: Option<u64>,
    /// The lines of the trace that are kept or printed.
    pub tracing: Tracing,
}

impl SimSettings {
    /// A run of the seed's choice.
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            bug: None,
            profile: None,
            halves: false,
            watchdogs: false,
            disks: false,
            aimed: false,
            harmless: false,
            huge: false,
            founding: false,
            until_us: None,
            tracing: Tracing::Last,
        }
    }
}

impl From<&SimSettings> for Simulation {
    fn from(settings: &SimSettings) -> Self {
        let SimSettings { seed, bug, profile, until_us, tracing, .. } = *settings;
        let size = match settings {
            SimSettings { huge: true, .. } => Size::Huge,
            SimSettings { halves: true, .. } => Size::Halves,
            _ => Size::Odd,
        };
        let fencing = match settings {
            SimSettings { disks: true, .. } => Fencing::Disks,
            SimSettings { watchdogs: true, .. } => Fencing::Watchdogs,
            _ => Fencing::Devices,
        };
        let faults = match settings {
            SimSettings { harmless: true, .. } => Faults::Harmless,
            SimSettings { aimed: true, .. } => Faults::Aimed,
            _ => Faults::Random,
        };
        let setup = Setup { size, fencing, faults, operator: Operator::Everyday };
        let mode = if settings.founding { Mode::Founding } else { Mode::Cluster(setup) };
        Self { seed, mode, bug, profile, until_us, tracing }
    }
}

/// Runs one seed, like [`Simulation::run`].
pub fn run(settings: &SimSettings) -> Report {
    Simulation::from(settings).run()
}
