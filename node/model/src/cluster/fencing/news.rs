//! What every controller has to know for the waits between fencings, because any of them may lead before those end.

use bincode::{Decode, Encode};

use crate::cluster::command::{Command, NodeNews};
use crate::orders::{FENCE, Report};

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum FencingNews {
    /// An executor has reported on a fencing or an unfencing, at this date.
    Result { at: i64, executor: String, report: Box<Report> },
    /// Something has changed that may let a fencing succeed.
    MayMend,
}

impl FencingNews {
    pub(crate) fn of(at: i64, command: &Command) -> Option<Self> {
        match command {
            Command::Report { node, report, .. } if report.task == FENCE => {
                Some(Self::Result { at, executor: node.clone(), report: Box::new(report.clone()) })
            }
            Command::ReplaceConfig { .. }
            | Command::PatchConfig { .. }
            | Command::Disable { .. }
            | Command::Life { news: NodeNews::Hello { .. }, .. }
            | Command::SetAttribute { .. }
            | Command::Cleanup { .. }
            | Command::Fence { .. }
            | Command::Ticket { .. } => Some(Self::MayMend),
            _ => None,
        }
    }
}
