//! Decides whether a starting cluster takes its configuration from a `cib.xml`, and from which one. No I/O.
//!
//! A controller that finds a `cib.xml` which it did not write offers that file. Each controller with an offer asks the
//! others for theirs, and calls [`Round::next_step`]. The controller with the highest version proposes its file.
//!
//! | the file is | it is used if |
//! |---|---|
//! | left by Pacemaker on a first member | the cluster has no configuration, or an older one without resources |
//! | restored on a member | no controller that answers still has the copy that it wrote |
//! | on a machine that joined | the cluster has no configuration |

#[cfg(test)]
mod tests;

use lockstep_consensus::types::Members;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::{Cluster, status};
use lockstep_model::edit;
use serde::{Deserialize, Serialize};

/// A configured cluster continues after this multiple of `join_wait_ms`, even if the controllers have not agreed on a file.
const MAX_JOIN_WAITS: u64 = 3;

/// `admin_epoch`, `epoch` and `num_updates`, compared in this order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CibVersion(pub(crate) u64, pub(crate) u64, pub(crate) u64);

impl CibVersion {
    pub(crate) fn of(cib: &Document) -> Self {
        let number = |counter| status::number(cib, counter);
        Self(number("admin_epoch"), number("epoch"), number("num_updates"))
    }

    /// The part that counts changes of the configuration.
    fn epoch(self) -> (u64, u64) {
        (self.0, self.1)
    }
}

impl std::fmt::Display for CibVersion {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}.{}.{}", self.0, self.1, self.2)
    }
}

/// What a controller has found in place of its `cib.xml`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Offer {
    /// It accepts the cluster's configuration. `used` is the version of the file that this came from at this start.
    Settled {
        used: Option<CibVersion>,
    },
    /// It has no file.
    Nothing,
    File(OfferedFile),
}

impl Default for Offer {
    fn default() -> Self {
        Self::Settled { used: None }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OfferedFile {
    pub source: Source,
    /// The lowest one if the file is not XML.
    pub version: CibVersion,
    /// Why the file cannot be a configuration.
    pub refusal: Option<String>,
}

/// How a file came to its machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Source {
    /// It was there when the machine founded the cluster.
    Founder,
    /// It was there when the machine joined.
    Newcomer,
    /// It has replaced the copy that the controller wrote.
    Restored,
}

/// The configuration that the cluster has now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Present {
    Unconfigured,
    WithoutResources(CibVersion),
    InUse,
}

impl Present {
    pub fn of(cluster: &Cluster) -> Self {
        let cib = cluster.cib();
        let resources = edit::section(cib, "resources");
        if !cluster.is_configured() {
            Self::Unconfigured
        } else if resources.is_some_and(|section| cib.children(section).next().is_some()) {
            Self::InUse
        } else {
            Self::WithoutResources(CibVersion::of(cib))
        }
    }
}

/// What a controller with a quorum knows after it has asked the others.
#[derive(Debug)]
pub struct Round<'r> {
    /// The offers by node, this controller's first.
    pub offers: &'r [(String, Offer)],
    pub members: &'r Members,
    pub present: Present,
    /// Time since it first had a quorum.
    pub waited_ms: u64,
    /// Time that the others get to start.
    pub join_wait_ms: u64,
}

impl Round<'_> {
    /// Whether a configured cluster has waited too long for an agreement.
    pub fn is_overdue(&self) -> bool {
        self.waited_ms / MAX_JOIN_WAITS >= self.join_wait_ms
            && self.present != Present::Unconfigured
    }

    /// Decides what the controller with the first offer does.
    pub fn next_step(&self) -> Step {
        let &Self { offers, members, present, waited_ms, join_wait_ms } = self;
        if self.is_overdue() {
            Step::Accept { used: None }
        } else if 2 * offers.len() > members.voters.len() {
            let is_complete = offers.len() >= members.ids().len() || waited_ms >= join_wait_ms;
            next_step(&Poll { offers, is_complete, present })
        } else {
            Step::Wait
        }
    }
}

/// A round in which a majority has answered in time.
struct Poll<'p> {
    /// The offers by node, this controller's first.
    offers: &'p [(String, Offer)],
    /// Whether all controllers have answered, or the time for them to start is over.
    is_complete: bool,
    present: Present,
}

/// What a controller with an offer does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Ask again.
    Wait,
    /// Ask again. The newest file is refused, so an operator has to act.
    Blocked { node: String, refusal: String },
    /// Propose the own file.
    Propose,
    /// Propose a configuration without resources.
    BeginEmpty,
    /// Accept the cluster's configuration.
    Accept { used: Option<CibVersion> },
}

impl Poll<'_> {
    /// The highest version that a settled controller knows to be in use; `None` inside if they know of no file.
    fn settled(&self) -> Option<Option<CibVersion>> {
        let used = self.offers.iter().filter_map(|(_, offer)| match offer {
            Offer::Settled { used } => Some(*used),
            Offer::Nothing | Offer::File(_) => None,
        });
        used.max()
    }

    fn may_use(&self, file: &OfferedFile) -> bool {
        match (self.present, file.source) {
            (Present::Unconfigured, _) => true,
            _ if file.refusal.is_some() => false,
            (_, Source::Restored) => self.settled().is_none(),
            (Present::WithoutResources(version), Source::Founder) => {
                file.version > version && Some(file.version) > self.settled().flatten()
            }
            (Present::InUse, Source::Founder) | (_, Source::Newcomer) => false,
        }
    }
}

fn next_step(poll: &Poll<'_>) -> Step {
    let files = poll.offers.iter().filter_map(|(node, offer)| match offer {
        Offer::File(file) if poll.may_use(file) => Some((node, file)),
        _ => None,
    });
    let best = files.max_by_key(|(node, file)| (file.version, file.refusal.is_none(), *node));
    let Some((node, file)) = best else {
        return match (poll.present, poll.settled()) {
            (Present::Unconfigured, _) => Step::BeginEmpty,
            // The file may have been restored on a machine that is still starting.
            (Present::InUse, None) if !poll.is_complete => Step::Wait,
            (_, used) => Step::Accept { used: used.flatten() },
        };
    };
    match &file.refusal {
        Some(refusal) => Step::Blocked { node: node.clone(), refusal: refusal.clone() },
        None if poll.is_complete && poll.offers.first().is_some_and(|(own, _)| own == node) => {
            Step::Propose
        }
        None => Step::Wait,
    }
}

/// How a file that was not used compares with the configuration that was.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unused {
    Same,
    Older,
    /// The file is newer, or the versions say nothing.
    Other,
}

impl Unused {
    pub(crate) fn of(file: &OfferedFile, used: Option<CibVersion>) -> Self {
        match used.filter(|_| file.refusal.is_none()).map(CibVersion::epoch) {
            Some(used) if file.version.epoch() == used => Self::Same,
            Some(used) if file.version.epoch() < used => Self::Older,
            _ => Self::Other,
        }
    }
}
