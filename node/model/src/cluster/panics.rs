//! The inputs whose decisions have ended with a panic.
//!
//! Such a leader hands over, because the next one may have another program. An input is set aside when no controller is
//! left to try it.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use lockstep_base::codec;

use super::command::{Command, Epoch};
use super::plan::policy::Digest;
use super::{Cluster, digest_of, status};

/// Upper bound on the panics that are kept.
const KEPT: usize = 16;
/// Time after which an input is tried again, and no longer shown, in seconds.
const FORGOTTEN_S: i64 = 3_600;

/// The latest panics, by the digests of their inputs.
pub(super) type Panics = BTreeMap<Digest, Panic>;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Panic {
    /// The input in words, without its values.
    pub what: String,
    /// The time of the latest attempt, in seconds since the epoch.
    at: i64,
    /// The nodes whose controllers have tried it.
    pub failed_on: BTreeSet<String>,
    pub is_set_aside: bool,
}

/// What a leader is deciding about.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Subject<'a> {
    /// `None` for a round of its own work: the orders and commands that are due.
    pub(crate) command: Option<&'a Command>,
    pub(crate) state: StateVersion,
}

/// The number of plans, and the counters of the CIB.
pub(crate) type StateVersion = (u64, Epoch, u64);

impl Cluster {
    /// The inputs that have led to a panic during the hour before `now`, in seconds since the epoch.
    pub fn panics(&self, now: i64) -> impl Iterator<Item = &Panic> {
        self.panics.values().filter(move |it| it.is_recent(now))
    }

    /// The earlier panic for the same input.
    pub(crate) fn panic_for(&self, subject: Subject<'_>, now: i64) -> Option<&Panic> {
        // Almost always, nothing has to be encoded.
        self.panics(now).next()?;
        self.panics.get(&subject.digest()).filter(|it| it.is_recent(now))
    }

    /// Records a panic on a node. Returns the one of `others` that has to try next.
    pub(crate) fn note_panic<'n>(
        &mut self,
        subject: Subject<'_>,
        now: i64,
        node: &str,
        mut others: impl Iterator<Item = &'n String>,
    ) -> Option<&'n String> {
        self.panics.retain(|_, it| it.is_recent(now));
        let digest = subject.digest();
        let mut failed_on = self.panics.remove(&digest).map(|it| it.failed_on).unwrap_or_default();
        if self.panics.len() >= KEPT {
            let oldest = self.panics.values().map(|it| it.at).min();
            self.panics.retain(|_, it| Some(it.at) != oldest);
        }
        // A second panic on one node shows that the lead has not moved.
        let is_first = failed_on.insert(node.to_owned());
        let next = others.find(|other| is_first && !failed_on.contains(*other));
        let panic =
            Panic { what: subject.words(), at: now, failed_on, is_set_aside: next.is_none() };
        self.panics.insert(digest, panic);
        next
    }

    pub(crate) fn state_version(&self) -> StateVersion {
        (self.planned(), self.epoch(), status::number(&self.cib, "num_updates"))
    }
}

impl Panic {
    fn is_recent(&self, now: i64) -> bool {
        now.saturating_sub(self.at) < FORGOTTEN_S
    }
}

impl Subject<'_> {
    /// A plan and a round have the state as their input, so any change of it is worth another attempt.
    fn digest(self) -> Digest {
        digest_of(&match self.command {
            Some(command) if !command.is_plan() => codec::encode(command),
            _ => codec::encode(&(self.words(), self.state)),
        })
    }

    fn words(self) -> String {
        let Some(command) = self.command else { return "the leader's next step".to_owned() };
        match command {
            Command::Plan { .. } | Command::Overtake { .. } => "the next plan".to_owned(),
            Command::Report { node, report, .. } => {
                format!("the result of {} of {} on {node}", report.task, report.resource)
            }
            Command::Life { node, .. } | Command::NodeLost { node, .. } => {
                format!("the arrival or loss of {node}")
            }
            Command::ReplaceConfig { .. } | Command::PatchConfig { .. } => {
                "a change of the configuration".to_owned()
            }
            _ => "a command".to_owned(),
        }
    }
}
