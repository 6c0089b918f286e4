//! Records of what really happened, written outside of all hosts.
//!
//! Agents, the power switch and the testbed append their actions to one file. Each line is written
//! at once, so the order of lines is the order of events, whatever the clocks say.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use lockstep_base::clock::Clock;
use serde::{Deserialize, Serialize};

/// An event that an agent, the power switch or the testbed wrote down.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Testimony {
    /// Microseconds since the epoch.
    pub at_us: u64,
    /// The host concerned.
    pub node: String,
    /// The resource concerned; "" if the event is about a host.
    #[serde(default)]
    pub resource: String,
    /// `start`, `stop`, `monitor`, `promote`, `demote` of agents; `off`, `on`, `confirmed` of
    /// hosts.
    pub action: String,
    /// `begin` or `end` of an agent's action. For hosts the cause: `fence` or `fault`.
    pub phase: String,
    /// The agent's exit code.
    #[serde(default)]
    pub code: i32,
}

/// The file into which events are written.
#[derive(Clone, Debug)]
pub struct Witness {
    path: PathBuf,
    clock: Clock,
}

impl Witness {
    /// The file in a folder that all hosts see.
    #[must_use]
    pub fn in_folder(shared: &Path) -> Self {
        Self { path: shared.join("witness.jsonl"), clock: Clock::start() }
    }

    /// Writes down that something was done to a host.
    ///
    /// # Errors
    /// If that cannot be written.
    pub fn host(&self, node: &str, action: &str, phase: &str) -> io::Result<()> {
        let testimony = Testimony {
            at_us: self.clock.unix_us(),
            node: node.to_owned(),
            resource: String::new(),
            action: action.to_owned(),
            phase: phase.to_owned(),
            code: 0,
        };
        let line = serde_json::to_string(&testimony)? + "\n";
        let mut file = OpenOptions::new().create(true).append(true).open(&self.path)?;
        file.write_all(line.as_bytes())
    }

    /// All events so far, in order.
    ///
    /// # Errors
    /// If the file cannot be read, or a line is none of these.
    pub fn read(&self) -> io::Result<Vec<Testimony>> {
        let text = match std::fs::read_to_string(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            read => read?,
        };
        // A line that is being written right now has no end yet.
        let whole = text.rfind('\n').map_or("", |end| &text[..end]);
        whole.lines().map(|line| serde_json::from_str(line).map_err(io::Error::other)).collect()
    }
}
