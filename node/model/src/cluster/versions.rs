//! The group's level: the highest [format](super::command::VERSION) of entries and snapshots that all voters understand.
//!
//! A controller that understands more announces it to the leader. When the last one has done so, the level rises, for all
//! controllers at the same index. It never falls. Learners do not count, so a leader gives no vote to a learner that is
//! older than itself. While an operator [holds](is_level_held) the level, no controller announces more.
//!
//! The level is about formats only. No decision depends on it.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use lockstep_engine::parse::Document;
use lockstep_engine::value::boolean;

use crate::cluster::command::ControllerId;
use crate::cluster::status;

/// The level of an empty log. The first leader raises it by [`Command::Found`](super::command::Command::Found).
const FIRST: u16 = 0;

/// Whether an operator holds the level. The level never falls, so a mistyped value holds it, too.
pub fn is_level_held(cib: &Document) -> bool {
    status::option(cib, HOLD).is_some_and(|value| boolean(value) != Some(false))
}

/// The name of that option.
pub const HOLD: &str = "hold-level";

/// The versions of commands that the voters understand.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Versions {
    pub(super) level: u16,
    voters: BTreeSet<ControllerId>,
    /// Announced versions above the level, by controller.
    pub(super) said: BTreeMap<ControllerId, u16>,
}

impl Default for Versions {
    fn default() -> Self {
        Self::founded_at(FIRST)
    }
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

    /// Whether the group is still at the level of its empty log.
    pub(crate) fn is_first(&self) -> bool {
        self.level == FIRST
    }

    /// Counts all voters as understanding this version. Returns the new level, if it rises.
    pub(in crate::cluster) fn found(&mut self, level: u16) -> Option<u16> {
        for voter in &self.voters {
            let said = self.said.entry(*voter).or_default();
            *said = level.max(*said);
        }
        self.rise()
    }

    /// Counts all voters as understanding this version, and no later one.
    pub(in crate::cluster) fn begin_at(&mut self, level: u16) {
        self.level = level;
        self.said.clear();
    }

    /// Changes the voters. The leader then has the level [rise](Self::rise).
    pub(crate) fn is_voter(&self, id: ControllerId) -> bool {
        self.voters.contains(&id)
    }

    pub(in crate::cluster) fn set_voters(&mut self, voters: BTreeSet<ControllerId>) {
        self.voters = voters;
    }

    /// Returns the new level, if all voters understand a higher one.
    pub(in crate::cluster) fn rise(&mut self) -> Option<u16> {
        let least = self.voters.iter().map(|id| self.of(*id)).min()?;
        let rises = least > self.level;
        self.level = least;
        let (level, voters) = (self.level, &self.voters);
        self.said.retain(|id, version| *version > level && voters.contains(id));
        rises.then_some(least)
    }
}

#[cfg(test)]
mod tests;
