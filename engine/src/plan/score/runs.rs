//! Values by node, stored as runs of consecutive nodes with the same value.
//!
//! Most resources treat nearly all nodes alike. Work on runs depends on the number of differences
//! between nodes, not on the size of the cluster.
//!
//! Iterators of `(NodeRange, value)` are ascending, and their ranges do not overlap.

use std::iter::from_fn;

use crate::base::id::NodeId;

/// Consecutive nodes. A range is never empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NodeRange {
    start: u32,
    /// The first id after the range.
    end: u32,
}

/// Higher than the id of any node.
const END: u32 = u32::MAX;

impl NodeRange {
    pub(crate) fn single(node: NodeId) -> Self {
        NodeRange { start: node.0, end: node.0 + 1 }
    }

    pub(crate) fn len(self) -> usize {
        (self.end - self.start) as usize
    }

    pub(crate) fn nodes(self) -> impl Iterator<Item = NodeId> {
        (self.start..self.end).map(NodeId)
    }
}

/// A value for every possible node. Nodes have the default value until it is changed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Runs<T> {
    /// The end and the value of each run. A run starts where the previous one ends.
    runs: Vec<(u32, T)>,
    /// The value after the last run: always the default.
    rest: T,
    /// The run that [`Runs::get_mut`] has returned last. It may be equal to its neighbours.
    edited: usize,
}

impl<T: Copy + Default + PartialEq> Runs<T> {
    pub(crate) fn get(&self, node: NodeId) -> &T {
        self.runs.get(self.position(node.0)).map_or(&self.rest, |(_, value)| value)
    }

    /// The value of a node, which gets a run of its own until the next call.
    pub(crate) fn get_mut(&mut self, node: NodeId) -> &mut T {
        self.join_at(self.edited + 1);
        self.join_at(self.edited);
        if self.runs.last().is_none_or(|&(end, _)| end <= node.0) {
            self.push(node.0 + 1, self.rest);
        }
        let mut position = self.position(node.0);
        let start = position.checked_sub(1).map_or(0, |previous| self.runs[previous].0);
        let (end, value) = self.runs[position];
        if start < node.0 {
            self.runs.insert(position, (node.0, value));
            position += 1;
        }
        if node.0 + 1 < end {
            self.runs.insert(position, (node.0 + 1, value));
        }
        self.edited = position;
        &mut self.runs[position].1
    }

    /// All runs. They cover every possible node.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (NodeRange, &T)> {
        let mut runs = self.runs.iter();
        let mut next = 0;
        from_fn(move || {
            let (end, value) = runs.next().map_or((END, &self.rest), |(end, value)| (*end, value));
            let start = std::mem::replace(&mut next, end);
            (start < end).then_some((NodeRange { start, end }, value))
        })
    }

    /// The index of the run that contains a node.
    fn position(&self, node: u32) -> usize {
        self.runs.partition_point(|&(end, _)| end <= node)
    }

    /// Joins a run with the previous one if their values are equal.
    fn join_at(&mut self, position: usize) {
        if (1..self.runs.len()).contains(&position)
            && self.runs[position - 1].1 == self.runs[position].1
        {
            self.runs.remove(position - 1);
        }
    }

    /// Gives a value to the nodes from the last run up to `end`.
    fn push(&mut self, end: u32, value: T) {
        match self.runs.last_mut() {
            Some(last) if last.1 == value => last.0 = end,
            _ => self.runs.push((end, value)),
        }
    }
}

impl<T: Copy + PartialEq> Runs<Option<T>> {
    /// All values for modification. Each node with a value gets a run of its own.
    pub(crate) fn values_mut(&mut self) -> impl Iterator<Item = (NodeId, &mut T)> {
        let mut runs = Vec::new();
        for (range, &value) in self.iter() {
            match value {
                Some(_) => runs.extend(range.nodes().map(|node| (node.0 + 1, value))),
                None => runs.push((range.end, None)),
            }
        }
        self.runs = runs;
        self.runs.iter_mut().filter_map(|(end, value)| Some((NodeId(*end - 1), value.as_mut()?)))
    }
}

/// Nodes outside the ranges get the default value.
impl<T: Copy + Default + PartialEq> FromIterator<(NodeRange, T)> for Runs<T> {
    fn from_iter<I: IntoIterator<Item = (NodeRange, T)>>(ranges: I) -> Self {
        let mut runs = Runs::default();
        let mut next = 0;
        for (range, value) in ranges {
            debug_assert!(next <= range.start);
            if next < range.start {
                runs.push(range.start, T::default());
            }
            runs.push(range.end, value);
            next = range.end;
        }
        runs
    }
}

/// The ranges that both iterators cover, with both values.
pub(crate) fn overlaps<A: Copy, B: Copy>(
    mut a: impl Iterator<Item = (NodeRange, A)>,
    mut b: impl Iterator<Item = (NodeRange, B)>,
) -> impl Iterator<Item = (NodeRange, (A, B))> {
    let (mut next_a, mut next_b) = (a.next(), b.next());
    from_fn(move || {
        loop {
            let ((range_a, value_a), (range_b, value_b)) = (next_a?, next_b?);
            let (start, end) = (range_a.start.max(range_b.start), range_a.end.min(range_b.end));
            if range_a.end == end {
                next_a = a.next();
            }
            if range_b.end == end {
                next_b = b.next();
            }
            if start < end {
                return Some((NodeRange { start, end }, (value_a, value_b)));
            }
        }
    })
}

/// Adds the gaps around ranges as `None`, so that every possible node is covered.
pub(crate) fn with_gaps<T>(
    ranges: impl Iterator<Item = (NodeRange, T)>,
) -> impl Iterator<Item = (NodeRange, Option<T>)> {
    let mut ranges = ranges.peekable();
    let mut next = 0;
    from_fn(move || {
        let start = next;
        let end = ranges.peek().map_or(END, |(range, _)| range.start);
        let (range, value) = if start < end {
            (NodeRange { start, end }, None)
        } else {
            ranges.next().map(|(range, value)| (range, Some(value)))?
        };
        next = range.end;
        Some((range, value))
    })
}

#[cfg(test)]
mod tests;
