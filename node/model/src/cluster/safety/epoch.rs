//! Keeps a log that may be old from trusting what it knows about nodes.
//!
//! In entries that such a log lacks, any node may have returned and started anything. So a new *epoch* makes each node a
//! *stranger*. One that is present is probed. An absent one is fenced, however it has left. No earlier fencing counts.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};

/// The time since the log last may have lost entries. It is unrelated to the `epoch` of a CIB.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct LogEpoch {
    /// It answers the take-overs by force up to this index.
    covers: u64,
    /// The last plan before it.
    after_plan: u64,
    strangers: BTreeMap<String, Stranger>,
    /// By node: the last plan before the log has learned afresh what runs there.
    known_after: BTreeMap<String, u64>,
}

/// A node whose executor this epoch has not met.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
enum Stranger {
    /// The next plan waits for it.
    Awaited,
    /// It counts as lost, although its last known tenure has ended.
    Missing,
    /// It is off, or nothing would fence it.
    Excused,
}

impl LogEpoch {
    pub(crate) fn begin<'n>(
        &mut self,
        covers: u64,
        after_plan: u64,
        nodes: impl Iterator<Item = &'n String>,
    ) {
        (self.covers, self.after_plan) = (self.covers.max(covers), after_plan);
        for node in nodes {
            if !self.is_missing(node) {
                self.strangers.insert(node.clone(), Stranger::Awaited);
            }
        }
    }

    pub(crate) fn covers(&self, forced_at: u64) -> bool {
        self.covers >= forced_at
    }

    pub(crate) fn has_plan(&self, planned: u64) -> bool {
        planned > self.after_plan
    }

    pub(crate) fn is_stranger(&self, node: &str) -> bool {
        self.strangers.contains_key(node)
    }

    pub(crate) fn is_awaited(&self, node: &str) -> bool {
        self.strangers.get(node) == Some(&Stranger::Awaited)
    }

    pub(crate) fn is_missing(&self, node: &str) -> bool {
        self.strangers.get(node) == Some(&Stranger::Missing)
    }

    /// The last plan before a node was [met](Self::meet), or [found to be off](Self::find_off).
    pub(crate) fn known_after(&self, node: &str) -> u64 {
        self.known_after.get(node).copied().unwrap_or(0)
    }

    /// The highest number that any executor is known to have seen. They refuse the orders of lower ones.
    pub(crate) fn last_known_plan(&self) -> u64 {
        self.known_after.values().copied().max().unwrap_or(0)
    }

    /// Whether a node's report may be about an order of a lost plan, or may have been in a lost entry.
    pub(crate) fn may_be_stale(&self, reporter: Option<&str>, plan: u64) -> bool {
        !self.has_plan(plan)
            || reporter.is_some_and(|it| self.is_stranger(it) || plan <= self.known_after(it))
    }

    /// All resources are probed on a node, whose executor knows no later plan than this one.
    pub(crate) fn meet(&mut self, node: &str, plan: u64) {
        self.strangers.remove(node);
        self.note_known(node, plan);
    }

    /// No plan has ordered this proof, so the next one has yet to see it.
    pub(crate) fn find_off(&mut self, node: &str, plan: u64) {
        self.excuse(node);
        self.note_known(node, plan);
    }

    fn note_known(&mut self, node: &str, plan: u64) {
        self.known_after.insert(node.to_owned(), plan.max(self.known_after(node)));
    }

    /// Trusts the absence of a node again.
    pub(crate) fn excuse(&mut self, node: &str) {
        if let Some(stranger) = self.strangers.get_mut(node) {
            *stranger = Stranger::Excused;
        }
    }

    /// Lets an absent node count as lost. Returns whether that is new.
    pub(crate) fn miss(&mut self, node: &str) -> bool {
        self.strangers.insert(node.to_owned(), Stranger::Missing) != Some(Stranger::Missing)
    }

    /// A leader only plans once each node is missing that it can fence.
    pub(crate) fn end_waits(&mut self) {
        let awaited = self.strangers.values_mut().filter(|it| **it == Stranger::Awaited);
        awaited.for_each(|stranger| *stranger = Stranger::Excused);
    }

    pub(crate) fn forget(&mut self, node: &str) {
        self.strangers.remove(node);
        self.known_after.remove(node);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn begun_after(plan: u64) -> LogEpoch {
        let mut epoch = LogEpoch::default();
        epoch.begin(40, plan, ["n1".to_owned(), "n2".to_owned()].iter());
        epoch
    }

    #[test]
    fn a_report_is_stale_unless_its_order_follows_the_meeting_with_its_node() {
        let mut epoch = begun_after(10);
        epoch.meet("n1", 10);
        assert!(epoch.may_be_stale(None, 10) && epoch.may_be_stale(Some("n1"), 10));
        assert!(!epoch.may_be_stale(None, 11) && !epoch.may_be_stale(Some("n1"), 11));
        epoch.excuse("n2");
        assert!(epoch.may_be_stale(Some("n2"), 11));
        epoch.meet("n2", 14);
        assert!(epoch.may_be_stale(Some("n2"), 14) && !epoch.may_be_stale(Some("n2"), 15));
        assert_eq!(epoch.last_known_plan(), 14);
    }

    #[test]
    fn the_next_epoch_awaits_an_excused_node_and_still_misses_a_missing_one() {
        let mut epoch = begun_after(10);
        assert!(epoch.miss("n1") && !epoch.miss("n1"));
        epoch.end_waits();
        assert!(epoch.is_missing("n1") && !epoch.is_awaited("n2"));
        epoch.begin(50, 12, ["n1".to_owned(), "n2".to_owned()].iter());
        assert!(epoch.is_missing("n1") && epoch.is_awaited("n2"));
    }
}
