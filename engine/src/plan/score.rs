//! Scores of nodes for resources, and a ledger of their changes.
//!
//! A [`ScoreTable`] has the scores of one resource; nodes without an entry are not available to it.
//! The [`Ledger`] records how assignment has changed the scores.

mod runs;
mod table;

pub(crate) use runs::{NodeRange, Runs, overlaps};
pub(crate) use table::{NodeEntry, ProbeMode, ScoreTable};

use crate::base::id::{NodeId, ResourceId};
use crate::base::value::Score;

/// All changes of scores during assignment, in order. `explain` filters and shows them.
///
/// The initial scores are those in `State`. A score results from applying its changes in order,
/// which matters because infinities are final.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    entries: Vec<LedgerEntry>,
    records: bool,
    /// Resources whose scores have changed since the last call of `take_changed`.
    changed: Vec<ResourceId>,
}

/// A change of a score.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LedgerEntry {
    pub resource: ResourceId,
    /// The node whose score changes.
    pub node: NodeId,
    pub change: Change,
    pub cause: Cause,
}

/// How a score changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    Add(Score),
    Set(Score),
}

impl Change {
    /// The score after this change.
    #[must_use]
    pub fn apply(self, score: Score) -> Score {
        match self {
            Change::Add(delta) => score + delta,
            Change::Set(score) => score,
        }
    }

    /// The change from one score to another: an addition if possible.
    #[must_use]
    pub fn between(from: Score, to: Score) -> Change {
        let delta = Score::from(to.value() - from.value());
        if from + delta == to { Change::Add(delta) } else { Change::Set(to) }
    }
}

/// Why a score changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// A location, index into `Constraints::locations`.
    Location(u32),
    /// A colocation, index into `Placement::colocations`. The change follows from the node of the
    /// primary, or from the preferences of dependents.
    Colocation(u32),
    /// A missing ticket, index into `Constraints::tickets`.
    Ticket(u32),
    /// The resource is active on the node and has a stickiness.
    Stickiness,
    /// The resource has reached its `migration-threshold` on the node.
    FailureThreshold,
    /// The resource has exclusive discovery on other nodes.
    ExclusiveDiscovery,
    /// The resource is locked to another node that was shut down.
    ShutdownLock,
    /// The resource needs another kind of node: connections and fence devices cannot run on remote
    /// nodes, and launched resources run only on their guest.
    NodeKind,
    /// The node has not enough capacity, index into `Placement::shortages`.
    Utilization(u32),
    /// The resource is to be stopped.
    TargetRole,
    /// The clone or bundle cannot have (more) instances on the node.
    InstanceLimit(Limit),
    /// The agent's promotion score, or the promotion priority of an instance.
    Promotion,
    /// The resource is part of a bundle and runs only on its own bundle node.
    Bundle,
    /// A trial assignment was reverted, or a colocation that would have left no node.
    Undone,
}

/// Why a node cannot have (more) instances of a clone or bundle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// The maximum number of instances is reached.
    Max,
    /// The maximum number of instances per node is reached.
    PerNode,
    /// The node is not available.
    NodeUnavailable,
    /// The scores of the clone or bundle forbid the node.
    Forbidden,
    /// The instance exceeds the configured number.
    Surplus,
}

impl Ledger {
    /// A ledger that records all changes. The default ledger does not, because only explanations
    /// need them.
    #[must_use]
    pub fn recording() -> Ledger {
        Ledger { records: true, ..Ledger::default() }
    }

    /// Changes the score of a resource. Assignment changes scores only through the methods of
    /// the ledger.
    pub fn change(
        &mut self,
        (resource, node): (ResourceId, NodeId),
        entry: &mut NodeEntry,
        change: Change,
        cause: Cause,
    ) {
        entry.score = change.apply(entry.score);
        self.note_changed(resource);
        if self.records {
            self.entries.push(LedgerEntry { resource, node, change, cause });
        }
    }

    /// Bans a resource from ranges of nodes, except where it is banned already or has no entry.
    pub(crate) fn ban(
        &mut self,
        resource: ResourceId,
        table: &mut ScoreTable,
        bans: &[(NodeRange, Cause)],
    ) {
        let change = Change::Set(Score::MINUS_INFINITY);
        let mut scores = Vec::new();
        for (range, (entry, cause)) in overlaps(table.runs(), bans.iter().copied()) {
            if entry.score.is_minus_infinite() {
                continue;
            }
            scores.push((range, Score::MINUS_INFINITY));
            self.note_changed(resource);
            if self.records {
                let entries =
                    range.nodes().map(|node| LedgerEntry { resource, node, change, cause });
                self.entries.extend(entries);
            }
        }
        table.set_scores(&scores);
    }

    /// Changes a copy of a score, and records the difference. The caller changes the table itself.
    pub(crate) fn record(
        &mut self,
        (resource, node): (ResourceId, NodeId),
        score: &mut Score,
        new: Score,
        cause: Cause,
    ) {
        if self.records && *score != new {
            let change = Change::between(*score, new);
            self.entries.push(LedgerEntry { resource, node, change, cause });
        }
        *score = new;
    }

    /// Replaces a score table, and records the differences.
    pub fn replace(
        &mut self,
        resource: ResourceId,
        table: &mut ScoreTable,
        new: ScoreTable,
        cause: Cause,
    ) {
        let written = self.records.then(|| overlaps(table.slots(), new.runs()));
        for (range, (old, entry)) in written.into_iter().flatten() {
            let change = match old {
                Some(old) if old.score == entry.score => continue,
                Some(old) => Change::between(old.score, entry.score),
                None => Change::Set(entry.score),
            };
            let entries = range.nodes().map(|node| LedgerEntry { resource, node, change, cause });
            self.entries.extend(entries);
        }
        if *table != new {
            self.changed.push(resource);
        }
        *table = new;
    }

    /// Whether changes are recorded.
    pub(crate) fn records(&self) -> bool {
        self.records
    }

    /// Marks the scores of a resource as changed without recording a change.
    pub(crate) fn note_changed(&mut self, resource: ResourceId) {
        if self.changed.last() != Some(&resource) {
            self.changed.push(resource);
        }
    }

    /// Returns the resources whose scores have changed since the last call. Works without
    /// recording, too.
    pub(crate) fn take_changed(&mut self) -> Vec<ResourceId> {
        std::mem::take(&mut self.changed)
    }

    /// All changes in order.
    #[must_use]
    pub fn entries(&self) -> &[LedgerEntry] {
        &self.entries
    }
}

#[cfg(test)]
mod tests;
