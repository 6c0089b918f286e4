//! Holds simulated agents in the middle of an action, so that a check can interrupt a plan however busy the machine is.
//!
//! The gate is a file beside the agents' records. While it exists, only the orders that it lists may end.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Pause between two looks of a held agent at the gate.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The gate of one local cluster.
#[derive(Debug)]
pub struct Gate(PathBuf);

impl Gate {
    pub fn beside(witness: &Path) -> Self {
        Self(witness.with_extension("gate"))
    }

    /// Whether a closed gate holds this task. Monitors always pass.
    pub fn concerns(task: &str) -> bool {
        matches!(task, "start" | "stop" | "promote" | "demote")
    }

    pub fn close(&self) -> io::Result<()> {
        fs::write(&self.0, "")
    }

    /// Lets one order through the closed gate.
    pub fn release(&self, order: &str) -> io::Result<()> {
        OpenOptions::new().append(true).open(&self.0)?.write_all(format!("{order}\n").as_bytes())
    }

    pub fn open(&self) -> io::Result<()> {
        fs::remove_file(&self.0)
    }

    pub fn holds(&self, order: &str) -> bool {
        fs::read_to_string(&self.0).is_ok_and(|released| released.lines().all(|line| line != order))
    }
}
