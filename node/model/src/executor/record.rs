//! What an executor has to remember across a restart.

use bincode::{Decode, Encode};
use lockstep_base::process::Process;

use crate::orders::{Order, OrderKey, Report};

/// An entry of the journal.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Record {
    /// The highest term seen.
    Term(u64),
    /// An order was accepted; from here on it counts as run.
    Began(Order),
    /// The order's agent has a process group.
    Started { key: OrderKey, process: Process },
    /// An order ended, or a recurring operation has news.
    Ended(Report),
    /// The leader has all reports up to this one.
    Acknowledged(u64),
    /// Orders of transitions before this one are not accepted any more.
    Newest(u64),
}

impl Record {
    /// Whether it must be on disk before anything else happens. The others only save work or
    /// questions after a restart.
    pub fn is_urgent(&self) -> bool {
        matches!(self, Self::Term(_) | Self::Began(_) | Self::Ended(_))
    }
}
