//! Score tables that share memory.

use std::sync::{Arc, OnceLock};

use super::runs::{NodeRange, Runs, overlaps, with_gaps};
use crate::base::id::NodeId;
use crate::base::value::Score;

/// The scores of a resource by node. A node can be missing (in asymmetric clusters, or for removed
/// resources).
///
/// Large clusters have a hundred thousand resources that all start with the same thousand nodes,
/// and differ in a few of them later. So clones of a table share their entries, and changed entries
/// are stored separately as long as they are few. A change of many nodes, for example a ban from
/// all but one, stays small because consecutive nodes with equal entries are stored once.
#[derive(Clone, Debug, Default)]
pub struct ScoreTable {
    shared: Arc<Entries>,
    /// Entries that replace shared ones, sorted by node.
    own: Vec<(NodeId, Option<NodeEntry>)>,
}

/// Upper bound on separate entries. A table with more copies the shared ones.
const FEW: usize = 16;

/// The entries that tables can share.
#[derive(Clone, Debug, Default)]
struct Entries {
    runs: Runs<Option<NodeEntry>>,
    /// Calculated on first use, and reset by every change.
    summary: OnceLock<Summary>,
}

/// Properties that all tables with the same shared entries use.
#[derive(Clone, Copy, Debug)]
struct Summary {
    highest: Score,
    /// Number of nodes with an entry.
    len: usize,
}

impl Entries {
    fn summary(&self) -> Summary {
        *self.summary.get_or_init(|| {
            let runs = || self.runs.iter().filter_map(|(range, slot)| Some((range, (*slot)?)));
            let highest = runs().map(|(_, entry)| entry.score).max();
            Summary {
                highest: highest.unwrap_or(Score::MINUS_INFINITY),
                len: runs().map(|(range, _)| range.len()).sum(),
            }
        })
    }
}

/// One node in a [`ScoreTable`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeEntry {
    pub score: Score,
    /// Number of instances on the node. (Each table counts separately.)
    pub count: i32,
    /// `resource-discovery` of the locations for this node.
    pub probe: ProbeMode,
}

/// `resource-discovery` of locations. The highest value takes precedence.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum ProbeMode {
    #[default]
    Always,
    Never,
    Exclusive,
}

impl ScoreTable {
    /// An empty table.
    #[must_use]
    pub fn new() -> Self {
        ScoreTable::default()
    }

    /// The entry of `node`, if there is one.
    #[must_use]
    pub fn get(&self, node: NodeId) -> Option<&NodeEntry> {
        match place(&self.own, node) {
            Ok(place) => self.own[place].1.as_ref(),
            Err(_) => self.shared.runs.get(node).as_ref(),
        }
    }

    /// The entry of `node` for modification, if there is one.
    pub fn get_mut(&mut self, node: NodeId) -> Option<&mut NodeEntry> {
        self.get(node)?;
        self.slot(node).as_mut()
    }

    /// The score of `node`, if it has an entry.
    #[must_use]
    pub fn score(&self, node: NodeId) -> Option<Score> {
        self.get(node).map(|entry| entry.score)
    }

    /// Sets the score of `node`, and resets the rest of its entry.
    pub fn set(&mut self, node: NodeId, score: Score) {
        *self.slot(node) = Some(NodeEntry::new(score));
    }

    /// The entry of `node`, which is created with `score` if it is missing.
    pub fn entry(&mut self, node: NodeId, score: Score) -> &mut NodeEntry {
        self.slot(node).get_or_insert(NodeEntry::new(score))
    }

    /// Removes the entry of `node`.
    pub fn remove(&mut self, node: NodeId) {
        if self.get(node).is_some() {
            *self.slot(node) = None;
        }
    }

    /// Changes the scores of nodes that have an entry. The ranges must be ascending.
    pub(crate) fn set_scores(&mut self, scores: &[(NodeRange, Score)]) {
        let nodes: usize = scores.iter().map(|(range, _)| range.len()).sum();
        if self.own.len() + nodes > FEW {
            let slots = overlaps(self.slots(), with_gaps(scores.iter().copied()));
            *self = ScoreTable::from_slots(slots.map(|(range, (slot, score))| {
                let changed =
                    |entry: &NodeEntry| NodeEntry { score: score.unwrap_or(entry.score), ..*entry };
                (range, slot.map(changed))
            }));
            return;
        }
        for &(range, score) in scores {
            for node in range.nodes() {
                if let Some(entry) = self.get_mut(node) {
                    entry.score = score;
                }
            }
        }
    }

    /// Changes every entry, in the order of node ids. Unlike [`ScoreTable::iter_mut`], this keeps
    /// the table small.
    pub(crate) fn update(&mut self, mut change: impl FnMut(NodeId, &mut NodeEntry)) {
        *self = ScoreTable::from_slots(self.iter().map(|(node, &(mut entry))| {
            change(node, &mut entry);
            (NodeRange::single(node), Some(entry))
        }));
    }

    /// A table in which each score is changed with the value for its node.
    pub(crate) fn mapped<T: Copy + Default + PartialEq>(
        &self,
        values: &Runs<T>,
        change: impl Fn(T, Score) -> Score,
    ) -> ScoreTable {
        ScoreTable::from_slots(overlaps(self.runs(), values.iter()).map(
            |(range, (entry, &value))| {
                (range, Some(NodeEntry { score: change(value, entry.score), ..*entry }))
            },
        ))
    }

    /// A table with only the entries of these ascending nodes.
    pub(crate) fn only(&self, nodes: &[NodeId]) -> ScoreTable {
        let slots = nodes.iter().map(|&node| (NodeRange::single(node), self.get(node).copied()));
        ScoreTable::from_slots(slots)
    }

    fn from_slots(slots: impl Iterator<Item = (NodeRange, Option<NodeEntry>)>) -> ScoreTable {
        let entries = Entries { runs: slots.collect(), summary: OnceLock::new() };
        ScoreTable { shared: Arc::new(entries), own: Vec::new() }
    }

    /// The entry of a node, stored separately from shared ones.
    fn slot(&mut self, node: NodeId) -> &mut Option<NodeEntry> {
        let is_shared = Arc::strong_count(&self.shared) > 1 || !self.own.is_empty();
        let place = match place(&self.own, node) {
            Ok(place) => place,
            Err(place) if is_shared && self.own.len() < FEW => {
                self.own.insert(place, (node, *self.shared.runs.get(node)));
                place
            }
            Err(_) => return self.unshare().get_mut(node),
        };
        &mut self.own[place].1
    }

    /// Copies shared entries, so that all entries can be changed.
    fn unshare(&mut self) -> &mut Runs<Option<NodeEntry>> {
        if !self.own.is_empty() {
            *self =
                ScoreTable::from_slots(self.slots().map(|(range, slot)| (range, slot.copied())));
        }
        let entries = Arc::make_mut(&mut self.shared);
        entries.summary = OnceLock::new();
        &mut entries.runs
    }

    /// Ranges of nodes with the same entry or without one. They cover every possible node.
    pub(crate) fn slots(&self) -> impl Iterator<Item = (NodeRange, Option<&NodeEntry>)> {
        let own = self.own.iter().map(|(node, slot)| (NodeRange::single(*node), slot));
        overlaps(self.shared.runs.iter(), with_gaps(own))
            .map(|(range, (shared, own))| (range, own.unwrap_or(shared).as_ref()))
    }

    /// Ranges of nodes with the same entry, ascending.
    pub(crate) fn runs(&self) -> impl Iterator<Item = (NodeRange, &NodeEntry)> {
        self.slots().filter_map(|(range, slot)| Some((range, slot?)))
    }

    /// All entries, ordered by node id.
    pub fn iter(&self) -> impl Iterator<Item = (NodeId, &NodeEntry)> {
        self.runs().flat_map(|(range, entry)| range.nodes().map(move |node| (node, entry)))
    }

    /// The nodes with a score that is not negative, ascending.
    pub(crate) fn allowed_nodes(&self) -> impl Iterator<Item = NodeId> {
        let allowed = self.runs().filter(|(_, entry)| !entry.score.is_negative());
        allowed.flat_map(|(range, _)| range.nodes())
    }

    /// All entries for modification, ordered by node id.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = (NodeId, &mut NodeEntry)> {
        self.unshare().values_mut()
    }

    /// The highest shared score, if the shared entries cover all `nodes` nodes of the cluster.
    pub(crate) fn highest_shared(&self, nodes: usize) -> Option<Score> {
        let summary = self.shared.summary();
        (summary.len == nodes).then_some(summary.highest)
    }

    /// An upper bound on the scores in the table.
    pub(crate) fn bound(&self) -> Score {
        let own = self.own.iter().filter_map(|(_, entry)| *entry);
        own.map(|entry| entry.score).fold(self.shared.summary().highest, Score::max)
    }

    /// The nodes with separate entries, ascending.
    pub(crate) fn own(&self) -> impl Iterator<Item = NodeId> {
        self.own.iter().map(|(node, _)| *node)
    }

    /// Whether a node has a separate entry.
    pub(crate) fn has_own(&self, node: NodeId) -> bool {
        place(&self.own, node).is_ok()
    }

    /// A table with only the shared entries.
    pub(crate) fn shared(&self) -> ScoreTable {
        ScoreTable { shared: Arc::clone(&self.shared), own: Vec::new() }
    }

    /// Bans the nodes in the shared entries, unless they are forbidden already. The nodes must be
    /// ascending.
    pub(crate) fn ban_in_common(&mut self, nodes: &[NodeId]) {
        let banned = with_gaps(nodes.iter().map(|&node| (NodeRange::single(node), ())));
        let slots = overlaps(self.slots(), banned).map(|(range, (slot, banned))| match slot {
            Some(entry) if banned.is_some() && !entry.score.is_negative() => {
                (range, Some(NodeEntry { score: Score::MINUS_INFINITY, ..*entry }))
            }
            _ => (range, slot.copied()),
        });
        *self = ScoreTable::from_slots(slots);
    }

    /// Whether both tables share their entries.
    pub(crate) fn shares_with(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.shared, &other.shared)
    }

    /// Replaces the shared entries by those of another table with the same nodes. Separate entries
    /// are kept.
    pub(crate) fn share(&mut self, other: &Self) {
        debug_assert!(
            other.own.is_empty() && other.shared.summary().len == self.shared.summary().len
        );
        self.shared = Arc::clone(&other.shared);
    }

    /// The nodes where two tables with the same shared entries can differ.
    pub(crate) fn own_of_either<'a>(
        &'a self,
        other: &'a Self,
    ) -> Option<impl Iterator<Item = NodeId> + 'a> {
        let own = self.own.iter().chain(&other.own).map(|(node, _)| *node);
        Arc::ptr_eq(&self.shared, &other.shared).then_some(own)
    }

    /// Whether there are no entries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.runs().next().is_none()
    }
}

/// Tables are equal if they have equal entries, no matter how these are stored.
impl PartialEq for ScoreTable {
    fn eq(&self, other: &Self) -> bool {
        match self.own_of_either(other) {
            Some(mut nodes) => nodes.all(|node| self.get(node) == other.get(node)),
            None => overlaps(self.slots(), other.slots()).all(|(_, (a, b))| a == b),
        }
    }
}

impl Eq for ScoreTable {}

/// The position of the entry of `node`, or where to insert it.
fn place(entries: &[(NodeId, Option<NodeEntry>)], node: NodeId) -> Result<usize, usize> {
    entries.binary_search_by_key(&node, |(id, _)| *id)
}

impl NodeEntry {
    fn new(score: Score) -> Self {
        NodeEntry { score, count: 0, probe: ProbeMode::Always }
    }
}
