//! Runs many seeds on several threads.

use std::ops::ControlFlow::{self, Break, Continue};
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::selection::Candidate;
use super::{Report, SimSettings, Simulation, Summary};

/// The findings of many seeds.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// Number of seeds that were run.
    pub seeds: u64,
    /// The sum of all summaries.
    pub total: Summary,
    /// Reports of the seeds that found something, by seed.
    pub found: Vec<Report>,
    /// The other seeds, with the situations that they reached.
    pub candidates: Vec<Candidate>,
}

/// Runs seeds with these settings until `enough` have findings. `tell` gets the number of finished ones from time to time.
pub fn run_all(
    settings: &SimSettings,
    seeds: Range<u64>,
    jobs: usize,
    enough: usize,
    tell: &(dyn Fn(u64, usize) + Sync),
) -> Outcome {
    let runs: Vec<_> = seeds.map(|seed| SimSettings { seed, ..settings.clone() }).collect();
    run_list(&runs, jobs, enough, tell)
}

/// Runs a list of seeds, each with its own settings, until `enough` have findings.
pub fn run_list(
    runs: &[SimSettings],
    jobs: usize,
    enough: usize,
    tell: &(dyn Fn(u64, usize) + Sync),
) -> Outcome {
    let runs: Vec<_> = runs.iter().map(Simulation::from).collect();
    run_simulations(&runs, jobs, enough, tell)
}

/// Runs simulations until `enough` have findings. `tell` gets the numbers of finished runs and of findings.
pub fn run_simulations(
    runs: &[Simulation],
    jobs: usize,
    enough: usize,
    tell: &(dyn Fn(u64, usize) + Sync),
) -> Outcome {
    let mut outcome = Outcome::default();
    in_parallel(runs, jobs, Simulation::run, |_, report| {
        outcome.add(report);
        tell(outcome.seeds, outcome.found.len());
        if outcome.found.len() < enough { Continue(()) } else { Break(()) }
    });
    outcome.found.sort_by_key(|report| report.seed);
    outcome.candidates.sort_by_key(|candidate| candidate.seed);
    outcome
}

/// Works on the items in several threads, and passes each result to `collect`. After a break, no further item is begun.
pub(crate) fn in_parallel<T: Sync, R>(
    items: &[T],
    jobs: usize,
    work: impl Fn(&T) -> R + Sync,
    collect: impl FnMut(&T, R) -> ControlFlow<()> + Send,
) {
    let (next, collect) = (AtomicUsize::new(0), Mutex::new(collect));
    let job = || {
        while let Some(item) = items.get(next.fetch_add(1, Ordering::Relaxed)) {
            let result = work(item);
            let Ok(mut collect) = collect.lock() else { return };
            if collect(item, result).is_break() {
                next.store(items.len(), Ordering::Relaxed);
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..jobs.max(1) {
            scope.spawn(job);
        }
    });
}

impl Outcome {
    pub(crate) fn add(&mut self, report: Report) {
        self.seeds += 1;
        self.total.add(&report.summary);
        if report.finding.is_some() {
            self.found.push(report);
        } else {
            self.candidates.push(Candidate::of(report));
        }
    }
}

impl Summary {
    fn add(&mut self, other: &Summary) {
        self.events += other.events;
        self.time_us += other.time_us;
        self.faults += other.faults;
        self.operations += other.operations;
        self.elections += other.elections;
        self.entries += other.entries;
        self.acknowledged += other.acknowledged;
        self.snapshots += other.snapshots;
        self.restores += other.restores;
        self.plans += other.plans;
        self.runs += other.runs;
        self.fencings += other.fencings;
        self.take_overs += other.take_overs;
        self.resets += other.resets;
        self.membership_changes += other.membership_changes;
        self.full_disks += other.full_disks;
        self.restless += other.restless;
        self.previews += other.previews;
        self.previews_in_trouble += other.previews_in_trouble;
        self.previews_excused += other.previews_excused;
        self.damaged_files += other.damaged_files;
        self.restored_memories += other.restored_memories;
        self.wrong_clocks += other.wrong_clocks;
        self.grey_faults += other.grey_faults;
        self.manifests += other.manifests;
        self.renames += other.renames;
        self.waits += other.waits;
        self.first_remedies += other.first_remedies;
        for (excuse, uses) in &other.excuses {
            *self.excuses.entry(*excuse).or_default() += uses;
        }
    }
}
