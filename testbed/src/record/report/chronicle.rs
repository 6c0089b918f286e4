//! The events of a run with their times, as the testbed itself saw them.

use std::sync::{Arc, Mutex, PoisonError};

use lockstep_base::clock::Clock;
use serde::{Deserialize, Serialize};

use crate::base::output::say;

/// Kinds of events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// The scenario continues with its next step.
    Step,
    /// Something was broken.
    Fault,
    /// A fault was repaired.
    Heal,
    /// A host was switched on or off.
    Power,
    /// Another controller leads.
    Leader,
    /// There is a new plan.
    Plan,
    /// A check found something that must not be.
    Violation,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChronicleEntry {
    /// Microseconds since the epoch.
    pub at_us: u64,
    pub kind: Kind,
    /// The host concerned, if it is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// A description in words.
    pub text: String,
}

/// All events; clones write into the same.
#[derive(Clone, Debug)]
pub struct Chronicle {
    clock: Clock,
    began_us: u64,
    entries: Arc<Mutex<Vec<ChronicleEntry>>>,
    /// Whether each is printed as well.
    aloud: bool,
}

impl Chronicle {
    /// Begins an empty chronicle. With `aloud`, every event is printed as well.
    #[must_use]
    pub fn begin(aloud: bool) -> Self {
        let clock = Clock::start();
        Self { clock, began_us: clock.unix_us(), entries: Arc::default(), aloud }
    }

    /// Writes down an event that happens now.
    pub fn note(&self, kind: Kind, node: Option<&str>, text: impl Into<String>) {
        let entry = ChronicleEntry {
            at_us: self.clock.unix_us(),
            kind,
            node: node.map(str::to_owned),
            text: text.into(),
        };
        if self.aloud {
            let ms = entry.at_us.saturating_sub(self.began_us) / 1000;
            let node = entry.node.as_deref().unwrap_or("");
            let kind = format!("{kind:?}").to_lowercase();
            say!("{:4}.{:03}  {kind:9} {node:3} {}", ms / 1000, ms % 1000, entry.text);
        }
        let mut entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        entries.push(entry);
    }

    /// Everything so far.
    #[must_use]
    pub fn entries(&self) -> Vec<ChronicleEntry> {
        let entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        entries.clone()
    }

    /// Microseconds since the epoch of its begin.
    #[must_use]
    pub fn began_us(&self) -> u64 {
        self.began_us
    }
}
