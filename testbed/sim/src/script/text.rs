//! Reads and writes scripts as TOML, with one event on each line.

use std::fmt;
use std::str::FromStr;

use serde::Deserialize;
use toml::{Table, Value};

use super::{Script, ScriptEvent, Section, Source, Story, Trigger};
use crate::Bug;
use crate::mode::{Mode, Setup};

/// Upper bound on the runs of a script.
pub(super) const MAX_RUNS: u64 = 200;
/// Upper bound on all times, in microseconds.
const HOUR_US: i64 = 3_600_000_000;
/// Upper bound on each kind of machine, and on the members or instances of a resource.
const MAX_COUNT: i64 = 250;
const COUNTS: [&str; 7] =
    ["voters", "spares", "workers", "unguarded_workers", "Group", "Clone", "Promotable"];

/// The reason for which a text is not a script.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ScriptError {
    #[error(transparent)]
    Syntax(#[from] toml::de::Error),
    #[error(
        "scripts have no mode '{0}': write \"\", \"--mixed\", \"--worn\", \"--grey\", \"--hostile\", \"--builds\" or \"--lacking\", and the rest in [cluster]"
    )]
    Mode(String),
    #[error("no bug '{0}' can be planted; `--plant list` names those that can")]
    Bug(String),
    #[error("`runs` has to be from 1 to {MAX_RUNS}")]
    Runs,
    #[error("{0} is out of range: times go up to an hour, and counts up to {MAX_COUNT}")]
    Range(String),
    #[error(
        "event {0}: \"aimed\", \"agent\" and \"erasure\" need `after`, and no other event takes that or `optional`; \
         only \"aimed\" takes `delay_us`"
    )]
    Cue(usize),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    rule: String,
    mode: String,
    case: Option<String>,
    plant: Option<String>,
    seed: u64,
    runs: u64,
    events: Vec<Line>,
    with: Table,
    cluster: Table,
}

#[derive(Deserialize)]
struct Line {
    /// In seconds, as in the trace.
    at: f64,
    after: Option<String>,
    #[serde(default)]
    delay_us: u32,
    r#do: Source,
    #[serde(default)]
    optional: bool,
    #[serde(flatten)]
    details: Table,
}

impl FromStr for Script {
    type Err = ScriptError;

    fn from_str(text: &str) -> Result<Self, ScriptError> {
        let File { rule, mode, case, plant, seed, runs, events, with, cluster } =
            toml::from_str(text)?;
        let mode = read_mode(&mode).ok_or(ScriptError::Mode(mode))?;
        let plant = plant.map(|name| Bug::by_name(&name).ok_or(ScriptError::Bug(name)));
        if !(1..=MAX_RUNS).contains(&runs) {
            return Err(ScriptError::Runs);
        }
        check_ranges(Section::Cluster, &cluster)?;
        check_ranges(Section::With, &with)?;
        let events = events.into_iter().enumerate().map(read_event).collect::<Result<_, _>>()?;
        let story = Story { cluster, with, events };
        Ok(Self {
            rule,
            mode,
            case_name: case,
            case: None,
            plant: plant.transpose()?,
            seed,
            runs,
            story,
        })
    }
}

fn read_mode(options: &str) -> Option<Mode> {
    let modes = [
        Mode::Cluster(Setup::default()),
        Mode::Mixed,
        Mode::Worn,
        Mode::Grey,
        Mode::Hostile,
        Mode::Lacking,
        Mode::Builds,
    ];
    modes.into_iter().find(|mode| mode.options().trim() == options)
}

fn read_event((index, line): (usize, Line)) -> Result<ScriptEvent, ScriptError> {
    let Line { at, after, delay_us, r#do: source, optional, details } = line;
    let at_us = (at * 1e6).round();
    if !(0.0..=HOUR_US as f64).contains(&at_us) {
        return Err(ScriptError::Range(Section::Event(index).part("at")));
    }
    check_ranges(Section::Event(index), &details)?;
    let needs_cue = matches!(source, Source::Aimed | Source::Agent | Source::Erasure);
    if needs_cue != after.is_some()
        || optional && !needs_cue
        || delay_us > 0 && source != Source::Aimed
    {
        return Err(ScriptError::Cue(index + 1));
    }
    let trigger = Trigger { at_us: at_us as u64, cue: after, delay_us: delay_us.into() };
    Ok(ScriptEvent { trigger, source, is_optional: optional, details })
}

/// Refuses numbers with which a run would fill the memory, or never end.
fn check_ranges(section: Section, table: &Table) -> Result<(), ScriptError> {
    fn fits(key: &str, value: &Value) -> bool {
        match value {
            Value::Table(table) => table.iter().all(|(key, value)| fits(key, value)),
            Value::Array(values) => values.iter().all(|value| fits(key, value)),
            Value::Integer(count) if COUNTS.contains(&key) => (0..=MAX_COUNT).contains(count),
            Value::Integer(number) => (-HOUR_US..=HOUR_US).contains(number),
            _ => true,
        }
    }
    let wrong = table.iter().find(|(key, value)| !fits(key, value));
    wrong.map_or(Ok(()), |(key, _)| Err(ScriptError::Range(section.part(key))))
}

impl fmt::Display for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "rule = {}", Value::from(self.rule.as_str()))?;
        writeln!(f, "mode = \"{}\"", self.mode.options().trim())?;
        if let Some(name) = &self.case_name {
            writeln!(f, "case = {}", Value::from(name.as_str()))?;
        }
        if let Some(bug) = self.plant {
            writeln!(f, "plant = \"{}\"", bug.name())?;
        }
        writeln!(f, "seed = {}\nruns = {}", self.seed, self.runs)?;
        write_list(f, "events", &self.story.events)?;
        for (name, table) in [("with", &self.story.with), ("cluster", &self.story.cluster)] {
            writeln!(f, "\n[{name}]")?;
            for (key, value) in table {
                match value {
                    Value::Array(values) => write_list(f, key, values)?,
                    _ => writeln!(f, "{key} = {value}")?,
                }
            }
        }
        Ok(())
    }
}

fn write_list(f: &mut fmt::Formatter<'_>, key: &str, items: &[impl fmt::Display]) -> fmt::Result {
    writeln!(f, "{key} = [")?;
    items.iter().try_for_each(|item| writeln!(f, "    {item},"))?;
    writeln!(f, "]")
}

impl fmt::Display for ScriptEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Trigger { at_us, cue, delay_us } = &self.trigger;
        write!(f, "{{ at = {:.6}", *at_us as f64 / 1e6)?;
        if let Some(cue) = cue {
            write!(f, ", after = {}", Value::from(cue.as_str()))?;
        }
        if *delay_us > 0 {
            write!(f, ", delay_us = {delay_us}")?;
        }
        write!(f, ", do = {}", Value::try_from(self.source).map_err(|_| fmt::Error)?)?;
        let mut details = Vec::from_iter(&self.details);
        details.sort_by_key(|(key, _)| *key != "what");
        details.iter().try_for_each(|(key, value)| write!(f, ", {key} = {value}"))?;
        f.write_str(if self.is_optional { ", optional = true }" } else { " }" })
    }
}
