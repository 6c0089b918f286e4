//! Scripts: runs that are written down by names and times, so that they outlast changes of the simulator.
//!
//! A seed stands for a sequence of random numbers, and one more draw anywhere makes another run of it. A script names
//! its cluster and its events instead. Only the details that it leaves open stay random, such as the delays of
//! messages. So it is played several times.

mod choices;
mod events;
mod shrink;
#[cfg(test)]
mod tests;
mod text;

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use toml::Table;

use crate::cases::Case;
use crate::mode::Mode;
use crate::{Bug, Report, Simulation};
pub(crate) use choices::Choices;
pub(crate) use shrink::{TRIAL_RUNS, shrink};

/// A cluster, and the events that once made it break a rule.
#[derive(Clone, Debug)]
pub(crate) struct Script {
    /// The rule that was broken.
    pub(crate) rule: String,
    mode: Mode,
    /// The name of the file with its configuration, unless the story has the resources.
    pub(crate) case_name: Option<String>,
    /// That configuration, once it has been read.
    pub(crate) case: Option<Arc<Case>>,
    /// The planted bug with which the rule still has to break.
    pub(crate) plant: Option<Bug>,
    /// The seed of the first run. Further runs count up from it.
    seed: u64,
    pub(crate) runs: u64,
    story: Story,
}

/// The choices of a run that do not depend on its seed.
#[derive(Clone, Debug, Default, PartialEq)]
struct Story {
    /// Settings that every cluster has. A missing one is random.
    cluster: Table,
    /// Resources and optional features. A missing one is absent.
    with: Table,
    events: Vec<ScriptEvent>,
}

/// A fault, or an act of an operator.
#[derive(Clone, Debug, PartialEq)]
struct ScriptEvent {
    trigger: Trigger,
    source: Source,
    /// Whether it may stay out, because the fix has removed its cue.
    is_optional: bool,
    details: Table,
}

/// The time of an event.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Trigger {
    pub(crate) at_us: u64,
    /// The cue that it waits for from then on, for example `Stop of r1 on n2`.
    pub(crate) cue: Option<String>,
    /// The time between the cue and the event.
    pub(crate) delay_us: u64,
}

impl Trigger {
    pub(crate) fn at(at_us: u64) -> Self {
        Self { at_us, ..Self::default() }
    }
}

/// The parts of the simulator that cause events. The last three wait for cues.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Source {
    Fault,
    Operation,
    Runbook,
    Ambush,
    HalfBroken,
    SharedDisks,
    FailedSync,
    Overtaking,
    Copy,
    Harmless,
    Wear,
    Aimed,
    Agent,
    Erasure,
}

/// The reason for which a script fails.
#[derive(Debug)]
pub(crate) enum Failure {
    /// This run breaks a rule.
    Finding(Box<Report>),
    /// No run has used these parts of the script.
    Unused(BTreeSet<String>),
    /// No run breaks the script's rule with this planted bug.
    Misses(Bug),
}

impl Script {
    /// Plays all runs. They have to keep the rules, unless the script's bug is planted.
    pub(crate) fn check(&self) -> Result<(), Failure> {
        let mut used = BTreeSet::new();
        let mut play = |seed, bug| {
            let (report, choices) = self.play(&Simulation { bug, ..self.simulation(seed) });
            used.extend(choices.into_used());
            report
        };
        let seeds = (0..self.runs).map(|run| self.seed.wrapping_add(run));
        let mut reports = seeds.clone().map(|seed| play(seed, None));
        if let Some(report) = reports.find(|report| report.finding.is_some()) {
            return Err(Failure::Finding(Box::new(report)));
        }
        let missed = self.plant.filter(|bug| {
            let mut findings = seeds.filter_map(|seed| play(seed, Some(*bug)).finding);
            !findings.any(|finding| finding.rule == self.rule)
        });
        // An unused part is the likelier cause of a missed bug.
        let unused = self.unused_parts(&used);
        if !unused.is_empty() {
            return Err(Failure::Unused(unused));
        }
        missed.map_or(Ok(()), |bug| Err(Failure::Misses(bug)))
    }

    /// One of its runs, without a planted bug.
    pub(crate) fn simulation(&self, seed: u64) -> Simulation {
        Simulation::new(seed, self.mode)
    }

    pub(crate) fn play(&self, simulation: &Simulation) -> (Report, Choices) {
        simulation.run_on(self.case.as_ref(), Choices::following(self.story.clone()))
    }

    pub(crate) fn event_count(&self) -> usize {
        self.story.events.len()
    }

    /// The names of the parts that should have had an effect, and are not among the used ones.
    pub(crate) fn unused_parts(&self, used: &BTreeSet<String>) -> BTreeSet<String> {
        let Story { cluster, with, events } = &self.story;
        let mut parts = BTreeSet::from_iter(cluster.keys().map(|key| Section::Cluster.part(key)));
        parts.extend(with.keys().map(|key| Section::With.part(key)));
        for (index, event) in events.iter().enumerate() {
            let section = Section::Event(index);
            if used.contains(&section.part("do")) {
                parts.extend(event.details.keys().map(|key| section.part(key)));
            } else if !event.is_optional {
                parts.insert(format!(
                    "event {}: its time or its cue has not come within `trouble_us`",
                    index + 1
                ));
            }
        }
        &parts - used
    }
}

impl Story {
    fn table(&mut self, section: Section) -> &mut Table {
        match section {
            Section::Cluster => &mut self.cluster,
            Section::With => &mut self.with,
            Section::Event(index) => &mut self.events[index].details,
        }
    }
}

/// A table of a story.
#[derive(Clone, Copy, Debug)]
enum Section {
    Cluster,
    With,
    Event(usize),
}

impl Section {
    /// The name of one of its keys, for messages.
    fn part(self, key: &str) -> String {
        match self {
            Self::Cluster => format!("`{key}` in [cluster]"),
            Self::With => format!("`{key}` in [with]"),
            Self::Event(index) => format!("`{key}` of event {}", index + 1),
        }
    }
}
