//! What an agent recommends in its meta-data, as an executor reports it.

use std::collections::BTreeMap;

use lockstep_engine::config::advice::{INTERVAL, PROMOTED_INTERVAL, TIMEOUT};
use serde::{Deserialize, Serialize};

use super::{AgentName, Report};

/// The task of a report with advice.
pub(crate) const ADVICE: &str = "meta-data";

/// The actions whose timeouts count.
pub(crate) const TIMED: [&str; 9] = [
    "start",
    "stop",
    "monitor",
    "promote",
    "demote",
    "notify",
    "reload-agent",
    "migrate_to",
    "migrate_from",
];

/// Intervals and timeouts are kept within these bounds, in milliseconds: from a second to a day.
const BOUNDS_MS: (u32, u32) = (1_000, 86_400_000);

/// An agent's intervals and timeouts, in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Advice {
    pub agent: AgentName,
    pub interval_ms: Option<u32>,
    pub promoted_interval_ms: Option<u32>,
    /// By action. Only those that are longer than the default, because a shorter one could fail what works.
    pub timeouts_ms: BTreeMap<String, u32>,
    /// Whether it is a fence agent whose `on` a node needs before it may run anything.
    pub unfences: bool,
}

impl Advice {
    pub(crate) fn of(report: &Report) -> Option<Self> {
        let is_told = report.repeated && report.task == ADVICE;
        is_told.then(|| serde_json::from_str(&report.outcome.output).ok())?
    }

    /// The times, under the names by which the engine reads them.
    pub(crate) fn attributes(&self) -> impl Iterator<Item = (String, u32)> {
        let intervals =
            [(INTERVAL, self.interval_ms), (PROMOTED_INTERVAL, self.promoted_interval_ms)];
        let intervals = intervals.map(|(name, ms)| (name.to_owned(), ms));
        let timeouts =
            TIMED.map(|it| (format!("{it}{TIMEOUT}"), self.timeouts_ms.get(it).copied()));
        let all = intervals.into_iter().chain(timeouts);
        all.filter_map(|(name, ms)| Some((name, ms?.clamp(BOUNDS_MS.0, BOUNDS_MS.1))))
    }
}
