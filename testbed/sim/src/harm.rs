//! Plays each seed with the improvements that act by themselves, and without them. They must do no harm.
//!
//! Both runs are equal until the cluster has settled. Then the same faults strike the same targets at the same times.
//! Only what clients would see is compared: fencings, interruptions and outages.
//!
//! A seed has two stories: one for the improvements that act in any cluster, and one for a single [`Subject`].

mod conditions;
#[cfg(test)]
mod improvements;
mod play;
mod story;
mod subjects;
mod switches;
mod verdict;

use std::collections::BTreeMap;
use std::ops::ControlFlow::{Break, Continue};

pub(super) use self::conditions::Conditions;
use self::play::{Trial, play};
use self::subjects::Subject;
use self::switches::{Improvements, Side};
use self::verdict::Harm;
use super::campaign::in_parallel;
use super::output::say;
use super::{Finding, Simulation};

/// The result of one story.
enum Comparison {
    /// The configuration moves its services with each plan, so interruptions prove nothing.
    Restless,
    BrokenRule(Finding),
    Compared(Box<[Trial; 2]>),
}

#[derive(Default)]
struct Tally {
    seeds: usize,
    restless: usize,
    /// The seeds with each harm.
    harms: BTreeMap<Harm, Vec<u64>>,
    findings: BTreeMap<u64, String>,
    /// These two are sums with the improvements, and without.
    outage_us: [u64; 2],
    fencings: [u64; 2],
}

fn compare(simulation: &Simulation, subject: Option<Subject>) -> Comparison {
    let side = |improvements| Side { improvements, subject };
    let both = || {
        let Some(with) = play(simulation, side(Improvements::With), None)? else { return Ok(None) };
        let without = play(simulation, side(Improvements::Without), Some(with.end_us))?;
        Ok(without.map(|without| Box::new([with, without])))
    };
    let mut trials = None;
    match super::find(|| both().map(|played| trials = played)) {
        Some(finding) => Comparison::BrokenRule(finding),
        None => trials.map_or(Comparison::Restless, Comparison::Compared),
    }
}

/// Compares seeds until `enough` have findings, and prints the result. Returns whether none has one.
pub(super) fn run(simulations: &[Simulation], jobs: usize, enough: usize) -> bool {
    let stories = simulations.iter().flat_map(|it| [(it, None), (it, Some(Subject::of(it.seed)))]);
    let mut tallies = BTreeMap::<_, Tally>::new();
    let work = |&(simulation, subject): &_| compare(simulation, subject);
    in_parallel(&Vec::from_iter(stories), jobs, work, |(simulation, subject), comparison| {
        tallies.entry(*subject).or_default().add(simulation.seed, comparison);
        let found: usize = tallies.values().map(|tally| tally.findings.len()).sum();
        if found < enough { Continue(()) } else { Break(()) }
    });
    for (subject, tally) in &tallies {
        tally.print(subject.map_or("the improvements of any cluster", Subject::name));
    }
    tallies.values().all(|tally| tally.findings.is_empty())
}

impl Tally {
    fn add(&mut self, seed: u64, comparison: Comparison) {
        self.seeds += 1;
        let trials = match comparison {
            Comparison::Restless => return self.restless += 1,
            Comparison::BrokenRule(Finding { rule, what }) => {
                self.findings.insert(seed, format!("rule {rule} does NOT hold: {what}"));
                return;
            }
            Comparison::Compared(trials) => trials,
        };
        for (at, trial) in trials.iter().enumerate() {
            self.outage_us[at] += trial.services.values().map(|it| it.outage_us).sum::<u64>();
            self.fencings[at] += trial.fencings;
        }
        let [with, without] = &*trials;
        for (harm, what) in verdict::harms(with, without) {
            self.harms.entry(harm).or_default().push(seed);
            if harm.is_finding() {
                let text = format!("{}: {what}\n  {}", harm.text(), with.story);
                self.findings.entry(seed).or_insert(text);
            }
        }
    }

    fn print(&self, subject: &str) {
        let Self { seeds, restless, findings, fencings, .. } = self;
        let [with_s, without_s] = self.outage_us.map(|outage_us| outage_us / 1_000_000);
        say!("{subject}: {seeds} seeds, {} with findings, {restless} without rest", findings.len());
        say!("  with: {with_s} s of outage, {} fencings", fencings[0]);
        say!("  without: {without_s} s of outage, {} fencings", fencings[1]);
        for (harm, seeds) in &self.harms {
            let example = seeds.iter().min().map(|seed| format!(", first in seed {seed}"));
            say!("{:>5} {}{}", seeds.len(), harm.text(), example.unwrap_or_default());
        }
        for (seed, what) in findings {
            say!("\nseed {seed}: {what}");
        }
        if let Some(seed) = findings.keys().next() {
            let options = format!("--with-and-without --replay {seed} --trace");
            say!("again: cargo run --profile ci -p lockstep-sim -- {options}");
        }
    }
}
