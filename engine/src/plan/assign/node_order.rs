//! Compares nodes as candidates for a resource.
//!
//! Scores come first; unavailable nodes are last. The other criteria depend on the placement
//! strategy: free capacity (`balanced`), number of resources (except `minimal`), the current node,
//! and the name.

use std::cmp::{Ordering, Reverse};

use super::assigner::{Assigned, Assigner, Scratch};
use super::hash_order::iteration_order;
use super::nodes::Nodes;
use super::ranking::{Rank, Ranking};
use super::types::Placement;
use super::utilization::Capacity;
use crate::base::id::{NodeId, ResourceId};
use crate::base::merge_sort::{first_of_sorted, merge_sort};
use crate::base::value::Score;
use crate::plan::config::PlacementStrategy;
use crate::plan::score::{NodeEntry, ScoreTable, overlaps};
use crate::plan::world::World;

/// Number of ranked nodes that are checked for the highest score before falling back to a search.
const TRIED: usize = 16;

/// The candidate nodes of a resource.
#[derive(Clone, Copy)]
pub(super) struct Candidates<'a> {
    table: &'a ScoreTable,
    /// The nodes of [`Scratch::inserted`].
    inserted: &'a [NodeId],
    /// The count in [`Scratch::copies`].
    copies: u32,
}

impl Scratch {
    pub(super) fn candidates(&self) -> Candidates<'_> {
        Candidates { table: &self.table, inserted: &self.inserted, copies: self.copies }
    }
}

/// The order of nodes at this point of the assignment.
#[derive(Clone, Copy)]
pub(super) struct NodeOrder<'a> {
    world: World<'a>,
    nodes: &'a Nodes,
    capacity: &'a Capacity,
    /// Nodes by rank, in large clusters.
    ranking: Option<&'a Ranking>,
    /// The current node of the resource that is being assigned.
    active: Option<NodeId>,
}

impl Assigner<'_> {
    pub(super) fn node_order(&self, active: Option<NodeId>) -> NodeOrder<'_> {
        NodeOrder {
            world: self.world,
            nodes: &self.nodes,
            capacity: &self.capacity,
            ranking: self.ranking.as_ref(),
            active,
        }
    }

    /// Updates rank and caches after the condition, load or capacity of a node has changed.
    pub(super) fn refresh_node(&mut self, node: NodeId) {
        let rank = self.node_order(None).rank(node);
        if let Some(ranking) = &mut self.ranking {
            ranking.update(node, rank);
            self.full_nodes.update(&self.nodes, &self.capacity, node);
        }
    }

    pub(super) fn strategy(&self) -> PlacementStrategy {
        self.world.config.options.placement_strategy
    }
}

/// Loads of nodes, updated when assignments are revoked.
#[derive(Clone, Debug)]
pub struct Loads {
    nodes: Nodes,
    capacity: Capacity,
}

impl Loads {
    /// The loads after assignment.
    #[must_use]
    pub fn of(placement: &Placement) -> Self {
        Loads { nodes: placement.loads.clone(), capacity: placement.capacity.clone() }
    }

    /// Removes the load of a primitive that will not run after all.
    pub fn give_up(&mut self, node: NodeId, resource: ResourceId) {
        self.nodes.change_load(node, -1);
        self.capacity.release(node, resource);
    }
}

impl Placement {
    /// The best of the `wanted` nodes that are allowed. `loads` replaces the loads after
    /// assignment.
    #[must_use]
    pub fn best_node(
        &self,
        world: World<'_>,
        allowed: &ScoreTable,
        loads: Option<&Loads>,
        wanted: impl Fn(NodeId) -> bool,
    ) -> Option<NodeId> {
        let (nodes, capacity) = match loads {
            Some(loads) => (&loads.nodes, &loads.capacity),
            None => (&self.loads, &self.capacity),
        };
        let order = NodeOrder { world, nodes, capacity, ranking: None, active: None };
        let candidates = Candidates { table: allowed, inserted: &[], copies: 0 };
        order.best_of(candidates, wanted).map(|best| best.node)
    }
}

/// The properties that decide the order of nodes.
#[derive(Clone, Copy)]
struct NodeKey {
    candidate: Assigned,
    /// The score; −INFINITY if the node is unavailable.
    score: Score,
    load: i32,
    is_active: bool,
    name_rank: u32,
}

impl NodeOrder<'_> {
    /// The best node.
    pub(super) fn best(&self, candidates: Candidates<'_>) -> Option<Assigned> {
        if !self.may_be_cyclic() {
            let table = candidates.table;
            let Some(best) = self.best_by_ranking(table).or_else(|| self.best_by_runs(table))
            else {
                return self.best_of(candidates, |_| true);
            };
            debug_assert_eq!(Some(best), self.best_of(candidates, |_| true));
            return Some(best);
        }
        let Some(best) = self.best_by_score_alone(candidates.table) else {
            return self.best_in_cyclic_order(candidates);
        };
        debug_assert_eq!(Some(best), self.best_in_cyclic_order(candidates));
        Some(best)
    }

    fn best_in_cyclic_order(&self, candidates: Candidates<'_>) -> Option<Assigned> {
        let nodes = self.hash_ordered(candidates).into_iter().rev();
        let keys: Vec<NodeKey> = nodes.map(|candidate| self.key(candidate)).collect();
        first_of_sorted(&keys, &mut |a, b| self.compare(a, b)).map(|key| key.candidate)
    }

    /// The available node with a higher score than all others. It wins each comparison, so it is the
    /// best one in a cyclic order, too.
    fn best_by_score_alone(&self, table: &ScoreTable) -> Option<Assigned> {
        let (mut highest, mut alone) = (Score::MINUS_INFINITY, None);
        for (range, (entry, available)) in overlaps(table.runs(), self.nodes.availability()) {
            if available && entry.score >= highest {
                alone = range.nodes().next().filter(|_| entry.score > highest && range.len() == 1);
                highest = entry.score;
            }
        }
        alone.map(|node| Assigned { node, score: highest })
    }

    /// Finds the best node without comparing all. It is the first ranked node with the highest
    /// shared score, the current node, or a node whose score is not shared. `None` if this does not
    /// apply.
    fn best_by_ranking(&self, table: &ScoreTable) -> Option<Assigned> {
        let highest = table.highest_shared(self.world.state.nodes.len())?;
        if highest.is_minus_infinite() {
            return None; // unavailable nodes would be equal
        }
        let is_highest =
            |node: &NodeId| !table.has_own(*node) && table.score(*node) == Some(highest);
        let first = self.ranking?.nodes().take(TRIED).find(is_highest)?;
        self.best_among(table, table.own().chain(self.active).chain([first]))
    }

    /// Finds the best node among the available ones with the highest score. `None` if there is no
    /// ranking, or if all available nodes are banned.
    fn best_by_runs(&self, table: &ScoreTable) -> Option<Assigned> {
        let ranking = self.ranking?;
        let scores = || {
            overlaps(table.runs(), self.nodes.availability())
                .filter_map(|(range, (entry, available))| available.then_some((range, entry.score)))
        };
        let highest = scores().map(|(_, score)| score).max()?;
        if highest.is_minus_infinite() {
            return None; // unavailable nodes would be equal
        }
        let tied = || scores().filter(|(_, score)| *score == highest).map(|(range, _)| range);
        // A longer search in the ranking would be slower than comparing the tied nodes.
        let tried = tied().map(|range| range.len()).sum();
        match ranking.nodes().take(tried).find(|&node| table.score(node) == Some(highest)) {
            Some(first) => self.best_among(table, self.active.into_iter().chain([first])),
            None => self.best_among(table, tied().flat_map(|range| range.nodes())),
        }
    }

    /// The best of some nodes. The order must not be cyclic.
    fn best_among(
        &self,
        table: &ScoreTable,
        nodes: impl Iterator<Item = NodeId>,
    ) -> Option<Assigned> {
        nodes
            .filter_map(|node| Some(self.key(candidate((node, table.get(node)?)))))
            .min_by(|a, b| self.compare(a, b))
            .map(|key| key.candidate)
    }

    /// The rank of a node among nodes with the same score. `None` if it is unavailable.
    fn rank(&self, node: NodeId) -> Option<Rank> {
        if self.ranking.is_none() || self.may_be_cyclic() || !self.nodes.available(node) {
            return None;
        }
        let NodeKey { load, name_rank, .. } = self.key(self.nodes.at_base_score(node));
        let strategy = self.strategy();
        let room = match strategy {
            PlacementStrategy::Balanced => self.capacity.first_left(node),
            _ => 0,
        };
        let load = match strategy {
            PlacementStrategy::Minimal => 0,
            _ => load,
        };
        Some((Reverse(room), load, name_rank))
    }

    /// The best of the wanted nodes.
    fn best_of(
        &self,
        candidates: Candidates<'_>,
        wanted: impl Fn(NodeId) -> bool,
    ) -> Option<Assigned> {
        if self.may_be_cyclic() {
            // In a cyclic order, the other nodes affect the result.
            return self.sorted(candidates).into_iter().find(|candidate| wanted(candidate.node));
        }
        candidates
            .table
            .iter()
            .filter(|(node, _)| wanted(*node))
            .map(|entry| self.key(candidate(entry)))
            .min_by(|a, b| self.compare(a, b))
            .map(|key| key.candidate)
    }

    /// All candidates, best first.
    pub(super) fn sorted(&self, candidates: Candidates<'_>) -> Vec<Assigned> {
        if self.may_be_cyclic() {
            // In a cyclic order, the initial order affects the result.
            return self.sort(self.hash_ordered(candidates).into_iter().rev());
        }
        self.sort(candidates.table.iter().map(candidate))
    }

    /// All nodes of the cluster, best first, compared by their base scores.
    pub(super) fn sorted_cluster(&self) -> Vec<NodeId> {
        let names = self.world.state.nodes_by_name.iter();
        let nodes = self.sort(names.map(|&node| self.nodes.at_base_score(node)));
        nodes.into_iter().map(|candidate| candidate.node).collect()
    }

    /// All candidates in the iteration order of Pacemaker's hash table.
    pub(super) fn hash_ordered(&self, candidates: Candidates<'_>) -> Vec<Assigned> {
        let from_start = self.world.state.nodes_by_name.iter();
        let nodes: Vec<Assigned> = from_start
            .filter(|node| !candidates.inserted.contains(node))
            .chain(candidates.inserted)
            .filter_map(|&node| Some(candidate((node, candidates.table.get(node)?))))
            .collect();
        let hashes = nodes.iter().map(|candidate| self.nodes.get(candidate.node).id_hash);
        let hashes: Vec<u32> = hashes.collect();
        iteration_order(&hashes, candidates.copies).into_iter().map(|index| nodes[index]).collect()
    }

    fn strategy(&self) -> PlacementStrategy {
        self.world.config.options.placement_strategy
    }

    /// Whether the order of nodes can be cyclic. Comparing several capacities at once makes that
    /// possible; otherwise the names decide in the end.
    fn may_be_cyclic(&self) -> bool {
        self.strategy() == PlacementStrategy::Balanced && self.capacity.attributes() > 1
    }

    fn sort(&self, candidates: impl Iterator<Item = Assigned>) -> Vec<Assigned> {
        let mut keys: Vec<NodeKey> = candidates.map(|candidate| self.key(candidate)).collect();
        if self.may_be_cyclic() {
            merge_sort(&mut keys, |a, b| self.compare(a, b));
        } else {
            keys.sort_by(|a, b| self.compare(a, b));
        }
        keys.into_iter().map(|key| key.candidate).collect()
    }

    fn key(&self, candidate: Assigned) -> NodeKey {
        let node = self.nodes.get(candidate.node);
        let available = self.nodes.available(candidate.node);
        NodeKey {
            candidate,
            score: if available { candidate.score } else { Score::MINUS_INFINITY },
            load: node.load,
            is_active: Some(candidate.node) == self.active,
            name_rank: node.name_rank,
        }
    }

    fn compare(&self, a: &NodeKey, b: &NodeKey) -> Ordering {
        let strategy = self.strategy();
        let by_score = b.score.cmp(&a.score);
        if strategy == PlacementStrategy::Minimal {
            return by_score.then(a.name_rank.cmp(&b.name_rank));
        }
        by_score
            .then_with(|| match strategy {
                PlacementStrategy::Balanced => {
                    self.capacity.compare(a.candidate.node, b.candidate.node)
                }
                _ => Ordering::Equal,
            })
            .then(a.load.cmp(&b.load))
            .then(b.is_active.cmp(&a.is_active))
            .then(a.name_rank.cmp(&b.name_rank))
    }
}

fn candidate((node, entry): (NodeId, &NodeEntry)) -> Assigned {
    Assigned { node, score: entry.score }
}
