//! The latest changes of the configuration, with their authors.
//!
//! It has the objects that differ, not words about them, so versions that word a change differently still agree on the
//! state. Promotion scores, and nodes that join or are removed, are not recorded.

use std::collections::VecDeque;
use std::sync::Arc;

use bincode::{Decode, Encode};
use lockstep_engine::parse::{Document, ElementId};

use super::Cluster;
use super::command::{Command, Epoch, Lifetime};
use super::levels::feature::Feature;
use crate::edit;
use crate::edit::difference::{self, DRBD_CONSTRAINT, Difference, Objects, is_promotion_score};
use crate::edit::meta::BEFORE_DELETION;

/// Upper bound on the changes that are kept.
const MAX_CHANGES: usize = 1000;
/// Upper bound on those of them that agents made.
const MAX_BY_AGENTS: usize = 100;
/// Upper bound on their XML, in bytes. The latest change is always kept.
const MAX_BYTES: usize = 8 << 20;

/// The user behind an agent's changes.
pub const AGENT: &str = "an agent";

/// One change of the configuration.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Change {
    /// Its index in the log.
    pub index: u64,
    /// Its time, in seconds since the epoch.
    pub at: i64,
    pub from: Epoch,
    pub to: Epoch,
    /// The user, and the node on which that user was.
    pub author: Option<(String, String)>,
    pub differences: Arc<[Difference]>,
}

/// The changes, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Changelog(VecDeque<Change>);

/// Why a configuration cannot be restored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CannotRevert {
    #[error("the history has no change that could be undone")]
    Empty,
    #[error("version {wanted} is not in the history, which goes from {oldest} to {present}")]
    Unknown { wanted: Epoch, oldest: Epoch, present: Epoch },
}

impl Change {
    /// The kernel calls DRBD's handler, so its changes bear the name of root.
    pub fn is_by_agent(&self) -> bool {
        self.author.as_ref().is_some_and(|(user, _)| user == AGENT)
            || self.differences.iter().all(|one| one.id.starts_with(DRBD_CONSTRAINT))
    }

    fn only_prepares(&self, next: &Self) -> bool {
        let is_marked = |text: &Option<String>| {
            text.as_ref().is_some_and(|text| text.contains(BEFORE_DELETION))
        };
        self.differences.iter().any(|one| !is_marked(&one.before) && is_marked(&one.after))
            && next.differences.iter().any(|one| is_marked(&one.before) && !is_marked(&one.after))
    }

    fn bytes(&self) -> usize {
        self.differences.iter().map(Difference::bytes).sum()
    }
}

impl Changelog {
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Change> {
        self.0.iter()
    }

    /// Undoes in the cluster's CIB what operators have changed since a version, or their latest change. Returns that version.
    ///
    /// # Errors
    /// If the history does not reach that far.
    pub fn revert(
        &self,
        cib: &mut Document,
        version: Option<Epoch>,
    ) -> Result<Epoch, CannotRevert> {
        let by_operators = || self.iter().rev().filter(|change| !change.is_by_agent());
        let latest = by_operators().next().ok_or(CannotRevert::Empty)?;
        let preparation = by_operators().nth(1).filter(|earlier| earlier.only_prepares(latest));
        let wanted = version.unwrap_or(preparation.unwrap_or(latest).from);
        let (oldest, present) = (self.0[0].from, super::status::epoch(cib));
        if !(oldest..=present).contains(&wanted) {
            return Err(CannotRevert::Unknown { wanted, oldest, present });
        }
        for change in by_operators().take_while(|change| change.to > wanted) {
            difference::undo(cib, &change.differences);
        }
        Ok(wanted)
    }

    fn add(&mut self, change: Change) {
        if self.iter().filter(|one| one.is_by_agent()).count() >= MAX_BY_AGENTS
            && let Some(oldest) = self.0.iter().position(Change::is_by_agent)
        {
            self.0.remove(oldest);
        }
        let mut bytes: usize = self.iter().chain([&change]).map(Change::bytes).sum();
        while (self.0.len() >= MAX_CHANGES || bytes > MAX_BYTES)
            && let Some(oldest) = self.0.pop_front()
        {
            bytes -= oldest.bytes();
        }
        self.0.push_back(change);
    }

    pub(super) fn sign(&mut self, index: u64, user: &str, node: &str) {
        if let Some(change) = self.0.iter_mut().rfind(|change| change.index == index) {
            change.author = Some((user.to_owned(), node.to_owned()));
        }
    }
}

/// The part of the configuration that a command may change, as it was before.
pub(super) struct Original {
    scope: Scope,
    epoch: Epoch,
    objects: Objects,
}

#[derive(Clone, Copy)]
enum Scope {
    All,
    Around(Option<ElementId>),
}

impl Scope {
    fn read(self, cib: &Document) -> Objects {
        match self {
            Self::All => Objects::all(cib),
            Self::Around(element) => Objects::around(cib, element),
        }
    }
}

impl Cluster {
    /// The latest changes of the configuration.
    pub fn changelog(&self) -> &Changelog {
        &self.additions.changelog
    }

    /// `None` if the command is not recorded.
    pub(super) fn original_for(&self, command: &Command) -> Option<Original> {
        let cib = &self.cib;
        let scope = match command {
            _ if !Feature::RecordsChanges.is_in(self.versions.level()) => return None,
            Command::ReplaceConfig { .. } | Command::PatchConfig { .. } => Scope::All,
            Command::Disable { resource } => Scope::Around(edit::resource(cib, resource)),
            Command::SetAttribute { node, name, lifetime: Lifetime::Permanent, .. }
                if !is_promotion_score(name) =>
            {
                Scope::Around(
                    cib.children(edit::section(cib, "nodes")?)
                        .find(|e| cib.attr(*e, "uname") == Some(node)),
                )
            }
            _ => return None,
        };
        Some(Original { scope, epoch: self.epoch(), objects: scope.read(cib) })
    }

    pub(super) fn record_change(&mut self, Original { scope, epoch: from, objects }: Original) {
        let differences: Arc<[_]> = objects.differences(scope.read(&self.cib)).into();
        if !differences.is_empty() {
            let change = Change {
                index: self.index,
                at: self.clock,
                from,
                to: self.epoch(),
                author: None,
                differences,
            };
            self.additions.changelog.add(change);
        }
    }
}
