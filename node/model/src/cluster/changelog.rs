//! The latest changes of the configuration, with their authors.
//!
//! It has the objects that differ, not words about them, so versions that word a change differently still agree on the
//! state. Promotion scores, and nodes that join or are removed, are not recorded.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bincode::{Decode, Encode};
use lockstep_engine::parse::{Document, ElementId};

use super::Cluster;
use super::command::{Command, Epoch, Lifetime, Signature};
use super::event::What;
use crate::edit;
use crate::edit::difference::{
    self, DRBD_CONSTRAINT, Difference, HoldChange, Objects, is_promotion_score,
};
use crate::edit::hold::Purpose;

/// Upper bound on the changes that are kept.
const MAX_CHANGES: usize = 1000;

/// Upper bound on those of them that agents made.
const MAX_BY_AGENTS: usize = 100;

/// Upper bound on their XML, in bytes. The latest change is always kept.
const MAX_BYTES: usize = 8 << 20;

/// The user behind an agent's changes.
pub const AGENT: &str = "an agent";

/// The messages of the recorded changes, by the log indexes of those.
pub type Messages = BTreeMap<u64, String>;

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
    /// Empty for the beginning of a rolling restart.
    pub differences: Arc<[Difference]>,
}

/// What a change means to an operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// Its differences say what it is. Only such a change can be undone.
    Edit,
    /// The restart of this resource.
    Restart(String),
    /// The stop of this resource, whose deletion has not followed yet.
    StopForDeletion(String),
    RollingRestart,
    /// The service of this deleted resource has left the cluster without a stop.
    Release(String),
}

/// The changes, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Changelog(pub(super) VecDeque<Change>);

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
            || !self.differences.is_empty()
                && self.differences.iter().all(|one| one.id.starts_with(DRBD_CONSTRAINT))
    }

    /// `None` for the release of a hold.
    fn meaning(&self) -> Option<Meaning> {
        if let Some(id) = self.differences.iter().find_map(Difference::released) {
            return Some(Meaning::Release(id.to_owned()));
        }
        let holds: Option<Vec<_>> = self.differences.iter().map(Difference::of_holds).collect();
        match holds {
            None => Some(Meaning::Edit),
            Some(holds) if holds.is_empty() => Some(Meaning::RollingRestart),
            Some(holds) => holds.into_iter().find_map(|hold| match hold {
                HoldChange::Set(Purpose::Restart, id) => Some(Meaning::Restart(id)),
                HoldChange::Set(Purpose::Deletion, id) => Some(Meaning::StopForDeletion(id)),
                HoldChange::Released => None,
            }),
        }
    }

    fn shares_object(&self, other: &Self) -> bool {
        self.differences.iter().any(|own| other.differences.iter().any(|one| one.id == own.id))
    }

    fn bytes(&self) -> usize {
        self.differences.iter().map(Difference::bytes).sum()
    }
}

impl Changelog {
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Change> {
        self.0.iter()
    }

    /// One change for each operation, with its meaning. The other steps of restarts and deletions are left out.
    pub fn operations(&self) -> impl DoubleEndedIterator<Item = (&Change, Meaning)> {
        self.0.iter().enumerate().filter_map(|(at, change)| {
            let meaning = change.meaning()?;
            let is_continued = || self.0.range(at + 1..).any(|later| change.shares_object(later));
            let is_part = matches!(meaning, Meaning::StopForDeletion(_)) && is_continued();
            (!is_part).then_some((change, meaning))
        })
    }

    /// The user who began or continued the latest rolling restart, and the node on which that user was.
    pub fn author_of_rollout(&self) -> Option<&(String, String)> {
        self.iter().rfind(|change| change.differences.is_empty())?.author.as_ref()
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
        let by_operators = || {
            let edits = self.operations().rev().filter(|(_, meaning)| *meaning == Meaning::Edit);
            edits.map(|(change, _)| change).filter(|change| !change.is_by_agent())
        };
        let latest = by_operators().next().ok_or(CannotRevert::Empty)?;
        let wanted = version.unwrap_or(latest.from);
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
        &self.changelog
    }

    pub fn messages(&self) -> &Messages {
        &self.messages
    }

    /// Records who has asked for the present change, and why.
    pub(super) fn sign(&mut self, Signature { author, message }: Signature, news: &mut Vec<What>) {
        let index = self.index;
        if let Some(message) = message {
            self.annotate(index, message);
        }
        if let Some((user, node)) = author {
            self.changelog.sign(index, &user, &node);
            news.push(What::Signed { index, user, node });
        }
    }

    /// Also drops the messages of changes that are no longer recorded.
    pub(super) fn annotate(&mut self, index: u64, message: String) {
        self.messages.insert(index, message);
        let changelog = &self.changelog;
        self.messages.retain(|index, _| changelog.iter().any(|change| change.index == *index));
    }

    /// `None` if the command is not recorded.
    pub(super) fn original_for(&self, command: &Command) -> Option<Original> {
        let cib = &self.cib;
        let scope = match command {
            Command::ReplaceConfig { .. }
            | Command::PatchConfig { .. }
            | Command::Rename { .. } => Scope::All,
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
            self.add_change(from, differences);
        }
    }

    /// Gives the beginning of a rolling restart an entry, for its author.
    pub(super) fn record_rollout(&mut self) {
        self.add_change(self.epoch(), Arc::default());
    }

    /// Gives the release of a service one entry, whatever the number of its nodes.
    pub(super) fn record_release(&mut self, resource: &str) {
        if self.changelog.iter().next_back().is_none_or(|latest| latest.index != self.index) {
            self.add_change(self.epoch(), [Difference::of_release(resource)].into());
        }
    }

    fn add_change(&mut self, from: Epoch, differences: Arc<[Difference]>) {
        let (index, at, to) = (self.index, self.cib.time, self.epoch());
        self.changelog.add(Change { index, at, from, to, author: None, differences });
    }
}
