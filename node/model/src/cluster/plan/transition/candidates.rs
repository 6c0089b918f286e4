//! Walks through the due synapses of a transition, and skips those of full nodes without looking at them.

use std::collections::{BTreeMap, BTreeSet, btree_set};

use crate::cluster::plan::urgency::Ranked;

/// Merges queues of synapses, the most urgent first.
#[derive(Default)]
pub struct Candidates<'t> {
    /// The queues that are not used up, by their next synapse.
    queues: BTreeMap<Ranked, Queue<'t>>,
}

struct Queue<'t> {
    /// The node on which all of its synapses need room.
    node: Option<&'t str>,
    rest: btree_set::Iter<'t, Ranked>,
}

impl<'t> Candidates<'t> {
    /// Adds synapses that are in no other queue.
    pub(super) fn add(&mut self, node: Option<&'t str>, synapses: &'t BTreeSet<Ranked>) {
        self.advance(Queue { node, rest: synapses.iter() });
    }

    /// The next synapse whose node has room. A node that was full once is not asked about again.
    pub fn next_with_room(&mut self, mut has_room: impl FnMut(&str) -> bool) -> Option<u32> {
        loop {
            let ((_, synapse), queue) = self.queues.pop_first()?;
            if queue.node.is_none_or(&mut has_room) {
                self.advance(queue);
                return Some(synapse);
            }
        }
    }

    fn advance(&mut self, mut queue: Queue<'t>) {
        if let Some(next) = queue.rest.next() {
            self.queues.insert(*next, queue);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::plan::urgency::Urgency;

    #[test]
    fn the_work_does_not_grow_with_the_queues_of_full_nodes() {
        for count in [100, 20_000] {
            let (even, odd) = (0..count)
                .map(|at| (Urgency::Usual, at))
                .partition(|(_, synapse)| synapse % 2 == 0);
            let elsewhere = BTreeSet::from([(Urgency::Usual, count)]);
            let mut candidates = Candidates::default();
            candidates.add(None, &elsewhere);
            candidates.add(Some("n1"), &even);
            candidates.add(Some("n2"), &odd);

            let mut asked = BTreeMap::new();
            let mut takes_two = |node: &str| {
                let times = asked.entry(node.to_owned()).or_insert(0);
                *times += 1;
                *times <= 2
            };
            let found = std::iter::from_fn(|| candidates.next_with_room(&mut takes_two));
            assert_eq!(found.collect::<Vec<_>>(), [0, 1, 2, 3, count]);
            assert_eq!(asked.values().sum::<u32>(), 6);
        }
    }
}
