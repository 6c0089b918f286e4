//! Cuts the run of a finding down to the events and resources that it needs.

use std::sync::Arc;

use toml::Value;

use super::text::MAX_RUNS;
use super::{Choices, Script, Story};
use crate::cases::Case;
use crate::mode::{Mode, Setup};
use crate::{Finding, Simulation};

/// The number of runs with which a shorter story is tried.
const TRIES: usize = 6;
/// A story that breaks the rule in this many of those runs is reliable. Shrinking never makes a story less so.
const RELIABLE: usize = 3;
/// The number of further runs which measure how often the final script breaks the rule.
pub(crate) const TRIAL_RUNS: u64 = 40;
/// The accepted chance that all runs of a script miss its fault.
const MISSES: f64 = 0.01;
const MIN_RUNS: u64 = 3;

/// A script, and the number of trial runs that broke its rule. Their seeds had no part in the shrinking.
pub(crate) struct Shrunk {
    pub(crate) script: Script,
    pub(crate) events_before: usize,
    pub(crate) hits: usize,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ShrinkError {
    #[error(
        "founding, previews and huge clusters have no scripts: write a test in the crate at fault"
    )]
    Mode,
    #[error("this seed breaks no rule: give the options with which it was found")]
    NoFinding,
    #[error(
        "the events of this seed do not break the rule as a script: one of its faults bypasses `Choices`, or the \
         order within one microsecond matters"
    )]
    NotRepeated,
}

/// Records a run that breaks a rule, and removes parts for as long as that rule breaks. Shows each step to `progress`.
pub(crate) fn shrink(
    simulation: &Simulation,
    case: Option<(String, Arc<Case>)>,
    progress: &dyn Fn(&Script),
) -> Result<Shrunk, ShrinkError> {
    let Simulation { seed, mode, bug, .. } = *simulation;
    if !mode.has_scripts() || !simulation.adapted_mode().has_scripts() {
        return Err(ShrinkError::Mode);
    }
    let (case_name, case) = case.unzip();
    let (report, choices) = simulation.run_on(case.as_ref(), Choices::recording());
    let finding = report.finding.ok_or(ShrinkError::NoFinding)?;
    let story = choices.into_recorded();
    let events_before = story.events.len();
    let rule = finding.rule.to_owned();
    // The story has the setup.
    let mode = if let Mode::Cluster(_) = mode { Mode::Cluster(Setup::default()) } else { mode };
    let script = Script { rule, mode, case_name, case, plant: bug, seed, runs: MIN_RUNS, story };
    let seeds = Vec::from_iter((0..TRIES as u64).map(|run| seed.wrapping_add(run)));
    let mut shrinker = Shrinker { script, finding, seeds, hits: 1, progress };
    if !shrinker.accept(shrinker.script.story.clone()) {
        return Err(ShrinkError::NotRepeated);
    }
    while shrinker.drop_events() | shrinker.drop_features() {}
    let trial = (0..TRIAL_RUNS).map(|run| seed.wrapping_add(TRIES as u64 + run));
    let hits = trial.filter_map(|seed| shrinker.breaks(&shrinker.script.story, seed)).count();
    let script = Script { runs: runs_for(hits), ..shrinker.script };
    Ok(Shrunk { script, events_before, hits })
}

/// The number of runs that a script needs, even after a change has given each seed another timing.
fn runs_for(hits: usize) -> u64 {
    let miss = 1.0 - hits as f64 / TRIAL_RUNS as f64;
    if hits == 0 { MIN_RUNS } else { (MISSES.log(miss).ceil() as u64).clamp(MIN_RUNS, MAX_RUNS) }
}

struct Shrinker<'a> {
    script: Script,
    finding: Finding,
    /// The seeds to try. The first `hits` of them break the rule with the present story.
    seeds: Vec<u64>,
    hits: usize,
    progress: &'a dyn Fn(&Script),
}

impl Shrinker<'_> {
    /// Drops all events, then halves of them, and so on down to single ones. Returns whether any went.
    fn drop_events(&mut self) -> bool {
        let before = self.script.event_count();
        let mut length = before;
        while length > 0 {
            // Later events go first, because that leaves the timing of earlier ones alone.
            let mut end = self.script.event_count();
            while end > 0 {
                let start = end.saturating_sub(length);
                let mut story = self.script.story.clone();
                story.events.drain(start..end);
                self.accept(story);
                end = start.min(self.script.event_count());
            }
            length = (length / 2).min(self.script.event_count());
        }
        self.script.event_count() < before
    }

    /// Drops features, and single items of their lists. Returns whether any went.
    fn drop_features(&mut self) -> bool {
        let before = self.script.story.with.clone();
        for (key, value) in &before {
            let mut story = self.script.story.clone();
            if story.with.remove(key).is_none() || self.accept(story) {
                continue;
            }
            for item in value.as_array().filter(|items| items.len() > 1).into_iter().flatten() {
                let mut story = self.script.story.clone();
                if let Some(Value::Array(items)) = story.with.get_mut(key) {
                    items.retain(|other| other != item);
                    self.accept(story);
                }
            }
        }
        self.script.story.with != before
    }

    /// Goes on with a story if it breaks the rule at least as reliably. Keeps only the parts that a run has used.
    fn accept(&mut self, story: Story) -> bool {
        let (mut hits, mut used) = (Vec::new(), None);
        for (tried, &seed) in self.seeds.iter().enumerate() {
            if hits.len() == RELIABLE || hits.len() + TRIES - tried < self.hits {
                break;
            }
            if let Some(recorded) = self.breaks(used.as_ref().unwrap_or(&story), seed) {
                hits.push(seed);
                used.get_or_insert(recorded);
            }
        }
        let Some(used) = used.filter(|_| hits.len() >= self.hits) else { return false };
        self.seeds.sort_by_key(|seed| !hits.contains(seed));
        (self.script.story, self.hits) = (used, hits.len());
        self.script.seed = self.seeds[0];
        (self.progress)(&self.script);
        true
    }

    /// The story as a run has recorded it, if that run breaks the rule.
    fn breaks(&self, story: &Story, seed: u64) -> Option<Story> {
        let simulation = Simulation { bug: self.script.plant, ..self.script.simulation(seed) };
        let choices = Choices::following(story.clone());
        let (report, choices) = simulation.run_on(self.script.case.as_ref(), choices);
        is_same(&report.finding?, &self.finding).then(|| choices.into_recorded())
    }
}

/// All panics have one rule, so their words count, too.
fn is_same(one: &Finding, other: &Finding) -> bool {
    let words = |finding: &Finding| finding.what.replace(char::is_numeric, "");
    one.rule == other.rule && (one.rule != "robustness" || words(one) == words(other))
}
