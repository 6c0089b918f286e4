//! Compares documents and makes patches.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{COUNTERS, path};
use crate::cib::parse::{Document, ElementId};

/// The patch that turns `old` into `new`; `None` if they are the same. The order of attributes does
/// not matter.
#[must_use]
pub fn make(old: &Document, new: &Document) -> Option<Document> {
    compare(old, new, false)
}

/// The same, but an attribute that changed its place counts as changed.
#[must_use]
pub fn make_ordered(old: &Document, new: &Document) -> Option<Document> {
    compare(old, new, true)
}

fn compare(old: &Document, new: &Document, is_ordered: bool) -> Option<Document> {
    let mut diff = Document::new("diff");
    let root = diff.root();
    diff.set_attr(root, "format", "2");
    let version = diff.append(root, "version");
    for (name, of) in [("source", old), ("target", new)] {
        let counters = diff.append(version, name);
        for counter in COUNTERS {
            let value = of.attr(of.root(), counter).unwrap_or("1");
            diff.set_attr(counters, counter, value);
        }
    }
    let (pairs, moved) = (BTreeMap::new(), BTreeSet::new());
    let mut comparison = Comparison { old, new, is_ordered, diff, pairs, moved };
    comparison.compare();
    comparison.write_changes();
    let diff = comparison.diff;
    let changed = diff.child(diff.root(), "change").is_some();
    changed.then_some(diff)
}

struct Comparison<'d> {
    old: &'d Document,
    new: &'d Document,
    /// Whether the order of attributes matters.
    is_ordered: bool,
    diff: Document,
    /// By new element: the corresponding old one.
    pairs: BTreeMap<ElementId, ElementId>,
    /// New elements whose position among their siblings has changed.
    moved: BTreeSet<ElementId>,
}

impl<'d> Comparison<'d> {
    /// Pairs corresponding elements, and lists deletions.
    fn compare(&mut self) {
        enum Step {
            Enter(ElementId, ElementId),
            /// With the position among what is left.
            Delete(ElementId, usize),
        }
        self.pairs.insert(self.new.root(), self.old.root());
        let mut open = vec![Step::Enter(self.old.root(), self.new.root())];
        while let Some(step) = open.pop() {
            let (old_parent, new_parent) = match step {
                Step::Enter(old, new) => (old, new),
                Step::Delete(gone, position) => {
                    let change = self.change("delete", &path::of(self.old, gone));
                    if self.old.is_comment(gone) {
                        self.diff.set_attr(change, "position", &position.to_string());
                    }
                    continue;
                }
            };
            let pairs = self.pair_children(old_parent, new_parent);
            let mut kept = Vec::with_capacity(pairs.len());
            let mut steps = Vec::with_capacity(pairs.len());
            for (old, new) in pairs {
                match new {
                    Some(new) => {
                        self.pairs.insert(new, old);
                        kept.push((old, new));
                        steps.push(Step::Enter(old, new));
                    }
                    None => steps.push(Step::Delete(old, kept.len())),
                }
            }
            self.find_moved(&kept, new_parent);
            // Depth first, in document order.
            open.extend(steps.into_iter().rev());
        }
    }

    /// The old children, each with the new one that corresponds to it.
    fn pair_children(
        &self,
        old_parent: ElementId,
        new_parent: ElementId,
    ) -> Vec<(ElementId, Option<ElementId>)> {
        let mut by_key: BTreeMap<_, VecDeque<ElementId>> = BTreeMap::new();
        for e in self.new.children(new_parent) {
            let key = (self.new.name(e), self.new.id(e));
            by_key.entry(key).or_default().push_back(e);
        }
        let mut new_nodes = self.new.nodes(new_parent);
        let paired = self.old.nodes(old_parent).map(|old| {
            let opposite = new_nodes.next();
            let Some(text) = self.old.comment(old) else {
                let key = (self.old.name(old), self.old.id(old));
                return (old, by_key.get_mut(&key).and_then(VecDeque::pop_front));
            };
            let same = opposite.filter(|new| {
                let comment = self.new.comment(*new);
                comment.is_some_and(|comment| comment.eq_ignore_ascii_case(text))
            });
            (old, same)
        });
        paired.collect()
    }

    /// Finds the remaining children whose position has changed. A child that moved back is no
    /// longer counted for its old followers, one that moved forward no longer for its new ones.
    fn find_moved(&mut self, kept: &[(ElementId, ElementId)], parent: ElementId) {
        let place: BTreeMap<ElementId, usize> =
            (0..).zip(kept).map(|(at, (_, new))| (*new, at)).collect();
        let mut old_places = Counts::new(kept.len());
        let mut new_place = 0;
        for e in self.new.nodes(parent) {
            let Some(&at) = place.get(&e) else { continue };
            let old_place = old_places.before(at);
            if old_place > new_place {
                old_places.drop(at);
                new_place += 1;
                self.moved.insert(e);
            } else if old_place < new_place {
                self.moved.insert(e);
            } else {
                new_place += 1;
            }
        }
    }

    fn change(&mut self, operation: &str, path: &str) -> ElementId {
        let root = self.diff.root();
        let change = self.diff.append(root, "change");
        self.diff.set_attr(change, "operation", operation);
        self.diff.set_attr(change, "path", path);
        change
    }

    /// Lists modifications, creations and moves in the order of the new document.
    fn write_changes(&mut self) {
        enum Step {
            Enter(ElementId, usize),
            Leave(ElementId, usize),
        }
        let new = self.new;
        let mut open = vec![Step::Enter(new.root(), 0)];
        while let Some(step) = open.pop() {
            match step {
                Step::Enter(e, position) => match self.pairs.get(&e).copied() {
                    Some(old) => {
                        self.write_modification(old, e);
                        open.push(Step::Leave(e, position));
                        let children: Vec<_> = new.nodes(e).enumerate().collect();
                        let steps = children.into_iter().rev();
                        open.extend(steps.map(|(at, child)| Step::Enter(child, at)));
                    }
                    None => {
                        let parent = new.parent(e).unwrap_or(e);
                        let change = self.change("create", &path::of(new, parent));
                        self.diff.set_attr(change, "position", &position.to_string());
                        self.diff.copy_from(new, e, change);
                    }
                },
                Step::Leave(e, position) => {
                    if self.moved.contains(&e) {
                        let change = self.change("move", &path::of(new, e));
                        self.diff.set_attr(change, "position", &position.to_string());
                    }
                }
            }
        }
    }

    /// New values of attributes that were set or, if the order matters, moved; none for those that were removed.
    fn changed_attributes(&self, old: ElementId, e: ElementId) -> Vec<(&'d str, Option<&'d str>)> {
        let moved = if self.is_ordered { self.moved_attributes(old, e) } else { BTreeSet::new() };
        let set = self.new.attrs(e);
        let set = set.filter(|(name, value)| {
            self.old.attr(old, name) != Some(value) || moved.contains(name)
        });
        let unset = self.old.attrs(old).filter(|(name, _)| self.new.attr(e, name).is_none());
        let set = set.map(|(name, value)| (name, Some(value)));
        set.chain(unset.map(|(name, _)| (name, None))).collect()
    }

    /// Attributes that changed their place, as [`Comparison::find_moved`] finds elements.
    fn moved_attributes(&self, old: ElementId, e: ElementId) -> BTreeSet<&'d str> {
        let mut old_names: Vec<&str> = self.old.attrs(old).map(|(name, _)| name).collect();
        let mut new_names: Vec<&str> = self.new.attrs(e).map(|(name, _)| name).collect();
        let mut moved = BTreeSet::new();
        for (name, value) in self.old.attrs(old) {
            if self.new.attr(e, name) != Some(value) {
                continue;
            }
            let place = |names: &[&str]| names.iter().position(|one| *one == name);
            let (Some(before), Some(now)) = (place(&old_names), place(&new_names)) else {
                continue;
            };
            if before != now {
                moved.insert(name);
                // What moved forward no longer counts among the old ones, what moved back not among the new ones.
                let names = if before > now { &mut old_names } else { &mut new_names };
                names.retain(|one| *one != name);
            }
        }
        moved
    }

    fn write_modification(&mut self, old: ElementId, e: ElementId) {
        if self.new.is_comment(e) {
            return;
        }
        let after = self.new;
        let changed = self.changed_attributes(old, e);
        if changed.is_empty() {
            return;
        }
        let change = self.change("modify", &path::of(after, e));
        let list = self.diff.append(change, "change-list");
        for (name, value) in changed {
            let attribute = self.diff.append(list, "change-attr");
            self.diff.set_attr(attribute, "name", name);
            let operation = if value.is_some() { "set" } else { "unset" };
            self.diff.set_attr(attribute, "operation", operation);
            if let Some(value) = value {
                self.diff.set_attr(attribute, "value", value);
            }
        }
        let result = self.diff.append(change, "change-result");
        let result = self.diff.append(result, after.name(e));
        for (name, value) in after.attrs(e) {
            self.diff.set_attr(result, name, value);
        }
    }
}

/// Counts the remaining elements before a position (a Fenwick tree).
struct Counts(Vec<usize>);

impl Counts {
    fn new(len: usize) -> Self {
        Self((0..=len).map(usize::isolate_lowest_one).collect())
    }

    fn before(&self, at: usize) -> usize {
        let mut sum = 0;
        let mut at = at;
        while at > 0 {
            sum += self.0[at];
            at &= at - 1;
        }
        sum
    }

    fn drop(&mut self, at: usize) {
        let mut at = at + 1;
        while at < self.0.len() {
            self.0[at] -= 1;
            at += at.isolate_lowest_one();
        }
    }
}
