//! Changes the scores of many resources in the same way, so that their tables stay shared.

use super::colocation::ScoreFunction;
use crate::plan::score::{Runs, ScoreTable};

/// A change of the score on each node.
pub(super) struct SharedChange {
    nodes: Runs<ScoreFunction>,
    /// The latest shared scores, before and after the change.
    latest: Option<(ScoreTable, ScoreTable)>,
}

impl SharedChange {
    pub(super) fn new(nodes: Runs<ScoreFunction>) -> Self {
        SharedChange { nodes, latest: None }
    }

    /// The changed table. Nodes without an entry do not get one.
    pub(super) fn apply(&mut self, table: &ScoreTable) -> ScoreTable {
        self.latest.take_if(|(before, _)| !before.shares_with(table));
        let (_, after) = self.latest.get_or_insert_with(|| {
            (table.shared(), table.shared().mapped(&self.nodes, ScoreFunction::apply))
        });
        let mut changed = table.clone();
        changed.share(after);
        for node in table.own() {
            if let Some(entry) = changed.get_mut(node) {
                entry.score = self.nodes.get(node).apply(entry.score);
            }
        }
        changed
    }
}
