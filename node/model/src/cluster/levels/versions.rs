//! The group's level, which lets controllers of different versions work together.
//!
//! A group is upgraded one controller at a time, and each controller must understand every entry of
//! the log. The level is the highest version of commands that all voters are known to understand.
//! A controller that understands more announces it in an entry. When the last one has done so, the
//! level rises, for all controllers at the same index. It never falls, because the log and snapshots
//! then contain entries of that level; an older controller can no longer take part. Learners do not
//! count, so a leader gives no vote to a learner that is older than itself. While an operator
//! [holds](is_level_held) the level, no controller announces more.
//!
//! Everything on which controllers must agree depends on the level, not on the program:
//!
//! - which commands are proposed: [`Command::since`];
//! - changes in the behaviour of the replicated state: [`Feature`](super::feature::Feature) lists them;
//! - the layout of snapshots, so that a member that lags behind can read them: [`Versions::layout`];
//! - the engine's decisions: [`crate::cluster::plans::policy::Policy::plan`] is given the level. If a version changes the engine's
//!   decisions, the change applies from a new level on. So all controllers make the same plan at each index, also when
//!   they read the log or a snapshot later. The old behaviour can be removed in a release to which no group upgrades
//!   from below that level.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use lockstep_engine::parse::Document;
use lockstep_engine::value::boolean;

use crate::cluster::command::{Command, ControllerId};
use crate::cluster::status;

/// The level of an empty log: the commands of the first release. The first leader raises it by [`Command::Found`].
pub const FIRST: u16 = 2;

/// The lowest level at which a leader manages services. Logs of lower levels are only replayed.
pub const OLDEST_RUNNING: u16 = 6;

/// Whether an operator holds the level. That is an option, because older controllers have to replicate it. The level
/// never falls, so a mistyped value holds it, too.
pub fn is_level_held(cib: &Document) -> bool {
    status::option(cib, HOLD).is_some_and(|value| boolean(value) != Some(false))
}

/// The name of that option.
pub const HOLD: &str = "hold-level";

/// The versions of commands that the voters understand.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Versions {
    level: u16,
    voters: BTreeSet<ControllerId>,
    /// Announced versions above the level, by controller.
    said: BTreeMap<ControllerId, u16>,
}

impl Default for Versions {
    fn default() -> Self {
        Self::founded_at(FIRST)
    }
}

/// A command that not every controller understands yet.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "not before every controller is upgraded: this needs version {needed} of the commands, and \
     up to version {level} only is known to {behind}. If the level is held, finish the upgrade first"
)]
pub struct TooEarly {
    /// The version that the command needs.
    pub needed: u16,
    /// The version that all controllers understand.
    pub level: u16,
    /// The controllers that have not announced a higher version.
    pub behind: String,
}

impl Versions {
    /// For a group whose first members all understood commands up to this version.
    pub fn founded_at(level: u16) -> Self {
        Self { level, voters: BTreeSet::new(), said: BTreeMap::new() }
    }

    /// The version up to which all voters understand commands.
    pub fn level(&self) -> u16 {
        self.level
    }

    /// The latest layout of snapshots that all members can read. A new layout belongs to a new
    /// level; the previous one is written as long as the level requires it.
    pub fn layout(&self) -> u16 {
        match self.level {
            0 | 1 => 4,
            2..=4 => 5,
            // Layout 6 stands for compression.
            5 => 7,
            6 => 8,
            _ => 9,
        }
    }

    /// The highest announced version of a controller.
    pub fn of(&self, controller: ControllerId) -> u16 {
        let said = self.said.get(&controller).copied();
        said.unwrap_or_default().max(self.level)
    }

    /// A copy for people to read, with further versions of controllers, and the same level.
    #[must_use]
    pub fn with(mut self, versions: impl IntoIterator<Item = (ControllerId, u16)>) -> Self {
        self.said.extend(versions);
        self
    }

    /// Whether a voter that understands this version has not announced it yet.
    pub fn awaits(&self, controller: ControllerId, knows: u16) -> bool {
        self.voters.contains(&controller) && self.of(controller) != knows
    }

    /// Whether the group has voters, and this controller is not one of them.
    pub(crate) fn is_learner(&self, controller: ControllerId) -> bool {
        !self.voters.is_empty() && !self.voters.contains(&controller)
    }

    /// Checks that all controllers understand this command.
    ///
    /// # Errors
    /// Names the controllers that may not.
    pub fn permit(&self, command: &Command) -> Result<(), TooEarly> {
        let needed = command.since();
        if needed <= self.level {
            return Ok(());
        }
        let behind = self.voters.iter().filter(|id| self.of(**id) < needed);
        let behind: Vec<String> = behind.map(|id| format!("controller {id}")).collect();
        Err(TooEarly { needed, level: self.level, behind: behind.join(" and ") })
    }

    /// Records an announcement. Returns the new level, if it rises.
    pub(in crate::cluster) fn says(
        &mut self,
        controller: ControllerId,
        version: u16,
    ) -> Option<u16> {
        self.said.insert(controller, version);
        self.rise()
    }

    /// The level at which a new group may begin: the lowest announced version, once a majority has announced one.
    pub(crate) fn founding_level(&self) -> Option<u16> {
        let said = || self.voters.iter().filter_map(|id| self.said.get(id).copied());
        said().min().filter(|_| said().count() * 2 > self.voters.len())
    }

    /// Whether the group has voters, and is still at the level of its empty log.
    pub(in crate::cluster) fn is_first(&self) -> bool {
        self.level == FIRST && !self.voters.is_empty()
    }

    /// Counts all voters as understanding this version. Returns the new level, if it rises.
    pub(in crate::cluster) fn found(&mut self, level: u16) -> Option<u16> {
        for voter in &self.voters {
            let said = self.said.entry(*voter).or_default();
            *said = level.max(*said);
        }
        self.rise()
    }

    /// Changes the voters. Returns the new level, if it rises.
    pub(in crate::cluster) fn set_voters(&mut self, voters: BTreeSet<ControllerId>) -> Option<u16> {
        self.voters = voters;
        self.rise()
    }

    fn rise(&mut self) -> Option<u16> {
        let least = self.voters.iter().map(|id| self.of(*id)).min()?;
        let rises = least > self.level;
        self.level = least;
        let (level, voters) = (self.level, &self.voters);
        self.said.retain(|id, version| *version > level && voters.contains(id));
        rises.then_some(least)
    }
}

/// The levels at which earlier plans were decided. A repeated plan must have the same result.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Earlier {
    /// The last plan at each level.
    last: BTreeMap<u16, u64>,
}

impl Earlier {
    /// Ends the present level.
    pub(in crate::cluster) fn leaves(&mut self, level: u16, planned: u64) {
        self.last.insert(level, planned);
    }

    /// The level at which a plan was decided, in a group whose level is now `present`.
    pub fn level_of(&self, plan: u64, present: u16) -> u16 {
        let mut levels = self.last.iter();
        let earlier = levels.find(|(_, last)| plan <= **last);
        earlier.map_or(present, |(level, _)| *level)
    }
}

#[cfg(test)]
mod tests;
