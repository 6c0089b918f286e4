//! What a node tells the cluster about its disks. The values are JSON in transient attributes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Whether a node can be fenced through disks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Announcement {
    /// Its watchdog is armed, and it obeys pills.
    Watching(Watch),
    /// It is about to stop watching.
    Withdrawing,
    /// It does not watch.
    Idle,
}

impl Announcement {
    /// The name of the attribute.
    pub const ATTRIBUTE: &str = "#sbd";

    /// The watch in the value of that attribute, if it announces one.
    pub fn watch_in(text: &str) -> Option<Watch> {
        match serde_json::from_str(text) {
            Ok(Self::Watching(watch)) => Some(watch),
            _ => None,
        }
    }
}

/// The slots that a node watches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Watch {
    /// The name in the slots.
    pub name: String,
    /// One entry for each configured disk; `None` if the node has not reached that disk yet.
    pub slots: Vec<Option<Slot>>,
    /// The node is off this long after a pill has reached most of the disks, in milliseconds.
    pub off_within_ms: u64,
}

/// A slot on a certain disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slot {
    /// The disk's UUID in hexadecimal digits. Paths differ between machines.
    pub disk: String,
    pub index: u8,
}

/// What an operator has to repair on a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trouble {
    /// The number of configured disks is not between one and three.
    DiskCount(usize),
    /// Paths of disks that cannot be used, with the reasons.
    Disks(BTreeMap<String, String>),
    /// The watchdog cannot be armed, for this reason.
    Watchdog(String),
    /// The daemon `sbd` runs, and owns the slots and the watchdog.
    DaemonRuns,
    /// The daemon `sbd` will run after the next boot.
    DaemonEnabled,
}

impl Trouble {
    /// The name of the attribute.
    pub const ATTRIBUTE: &str = "#sbd-trouble";
}
