//! Merges the scores of dependents into those of their primary.
//!
//! The best score of each dependent on a matching node is added to the primary's score. It is
//! weighted with the colocation's score divided by INFINITY. The dependents' dependents are merged
//! recursively. Weights are `f32` and rounded at each step like in Pacemaker, because users see the
//! results.

use std::cell::OnceCell;

use super::lists::Side;
use super::{Link, SumCache};
use crate::base::id::{IdSet, NodeId, ResourceId};
use crate::base::stack;
use crate::base::value::Score;
use crate::plan::assign::assigner::Assigner;
use crate::plan::config::Variant;
use crate::plan::score::{NodeEntry, NodeRange, Runs, ScoreTable, overlaps};

/// A copy of a score table into which the scores of colocated resources are merged.
#[derive(Clone)]
pub(in crate::plan::assign) struct MergedScores {
    table: ScoreTable,
    /// Nodes that would have become forbidden although `nonnegative` is set. They are ignored until
    /// the level that found them is finished, and get a score of 1 then.
    frozen: IdSet<NodeId>,
    copies: u32,
}

/// Selects which scores are merged.
#[derive(Clone, Copy)]
pub(in crate::plan::assign) struct MergeOptions {
    /// Scores must not become negative.
    pub(in crate::plan::assign) nonnegative: bool,
    /// Scores that leave no usable node are dropped.
    pub(in crate::plan::assign) droppable: bool,
    /// Follow the colocations in which a resource is the dependent, instead of the primary.
    pub(in crate::plan::assign) this_with: bool,
}

/// The state of a primary, as far as it decides which dependents have influence.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Standing {
    Inactive,
    HealthyOnOneNode,
    /// Failed, or active on several nodes.
    Active,
}

/// The weight of a direct colocation.
pub(super) fn factor(score: Score) -> f32 {
    score.value() as f32 / INFINITY
}

/// The weight of an indirect colocation.
pub(super) fn deeper_factor(factor: f32, score: Score) -> f32 {
    factor * score.value() as f32 / INFINITY
}

/// Multiplies a score by a weight, rounded half away from zero. A nonzero score does not become 0.
fn weaken(factor: f32, score: Score) -> Score {
    let product = f64::from(factor * score.value() as f32);
    // The conversion truncates.
    let rounded = if product < 0.0 { product - 0.5 } else { product + 0.5 } as i64;
    if rounded == 0 && score != Score::ZERO {
        if factor > 0.0 {
            return Score::new(1);
        } else if factor < 0.0 {
            return Score::new(-1);
        }
    }
    Score::new(rounded)
}

/// Upper bound on the colocations that are followed in a plan for a number of resources. A
/// colocation counts once for each path that leads to it. If a dozen resources are all colocated
/// with each other, there are too many paths to follow.
pub(in crate::plan::assign) fn max_merge_steps(resources: usize) -> u64 {
    100_000_000 + 20_000 * resources as u64
}

const INFINITY: f32 = Score::INFINITY.value() as f32;

impl MergedScores {
    pub(in crate::plan::assign) fn new(table: ScoreTable, copies: u32) -> Self {
        MergedScores { table, frozen: IdSet::new(), copies }
    }

    pub(in crate::plan::assign) fn into_table(self) -> ScoreTable {
        self.table
    }

    /// Number of times that Pacemaker would have copied the table.
    pub(in crate::plan::assign) fn copies(&self) -> u32 {
        self.copies
    }

    pub(super) fn table(&self) -> &ScoreTable {
        &self.table
    }

    pub(super) fn any_frozen(&self) -> bool {
        !self.frozen.is_empty()
    }

    pub(super) fn set_scores(&mut self, scores: &[(NodeRange, Score)]) {
        self.table.set_scores(scores);
    }

    pub(super) fn count_copies(&mut self, copies: u32) {
        self.copies += copies;
    }

    fn release_frozen(&mut self) {
        for node in self.frozen.iter() {
            if let Some(entry) = self.table.get_mut(node) {
                entry.score = Score::new(1);
            }
        }
        self.frozen.clear();
    }
}

impl Assigner<'_> {
    /// Whether the dependent of a colocation influences the placement of its primary. `primary` can
    /// be an instance of the colocation's primary.
    pub(in crate::plan::assign) fn has_influence(&self, link: Link, primary: ResourceId) -> bool {
        self.has_influence_at(link, self.standing(primary))
    }

    pub(super) fn has_influence_at(&self, link: Link, standing: Standing) -> bool {
        match standing {
            Standing::Inactive => true,
            // Connections into bundles move easily, so a healthy container does not move for them.
            Standing::HealthyOnOneNode => {
                link.influence && !self.configured(link.dependent).meta.remote_nesting_allowed
            }
            Standing::Active => link.influence,
        }
    }

    pub(super) fn standing(&self, primary: ResourceId) -> Standing {
        match self.active_on(primary) {
            [] => Standing::Inactive,
            [_] if !self.resources[primary].failed => Standing::HealthyOnOneNode,
            _ => Standing::Active,
        }
    }

    /// Merges the scores of `source`, one end of a colocation, and of the resources behind it.
    pub(in crate::plan::assign) fn add_colocated_scores(
        &mut self,
        merged: &mut MergedScores,
        source: ResourceId,
        target: ResourceId,
        index: u32,
        options: MergeOptions,
    ) {
        let factor = factor(self.lists.link(index).score);
        self.merge(target, |merge| merge.add(merged, source, index, factor, options));
    }

    /// The scores of a resource merged with those of its primaries, recursively. They decide the
    /// order of resources with a placement strategy.
    pub(in crate::plan::assign) fn combined_scores(
        &mut self,
        resource: ResourceId,
    ) -> MergedScores {
        let mut source = resource;
        // The last member depends on all the others.
        while let Variant::Group(_) = self.configured(source).variant
            && let Some(&last) = self.configured(source).children.last()
        {
            source = last;
        }
        let mut merged = MergedScores::new(self.resources[source].table.clone(), 1);
        let options = MergeOptions { nonnegative: false, droppable: false, this_with: true };
        self.merge(source, |merge| {
            merge.merging.insert(resource);
            merge.merging.insert(source);
            merge.add_further(&mut merged, source, 1.0, options);
            merge.merging.remove(source);
            merge.merging.remove(resource);
        });
        merged
    }

    pub(super) fn merge(&mut self, target: ResourceId, act: impl FnOnce(&mut Merge<'_, '_>)) {
        let merging = std::mem::take(&mut self.merging);
        let mut cache = std::mem::take(&mut self.sum_cache);
        let seen = (self.colocations.len(), self.nodes.changes());
        cache.remove_changed(&self.ledger.take_changed(), seen);
        let mut merge = Merge {
            assigner: self,
            target,
            merging,
            cache,
            changed: Vec::new(),
            left: self.merge_steps_left,
        };
        act(&mut merge);
        let Merge { merging, cache, left, .. } = merge;
        (self.merging, self.sum_cache) = (merging, cache);
        if left == 0 && self.merge_steps_left > 0 {
            let message = "Colocations form too many paths between resources: not all paths are \
                           followed to their ends";
            self.add_error(target, message.to_owned());
        }
        self.merge_steps_left = left;
    }

    /// The scores of a group member, including the group's locations. `None` if they do not apply:
    /// only if a member other than the first is itself the dependent of a configured colocation.
    pub(super) fn with_group_locations(
        &self,
        member: ResourceId,
        link: Link,
    ) -> Option<ScoreTable> {
        if member != link.dependent || !link.explicit {
            return None;
        }
        let group = self.configured(member).parent.filter(|&parent| self.is_group(parent))?;
        if self.configured(group).children.first() == Some(&member) {
            return None;
        }
        let mut table = self.resources[member].table.clone();
        for &index in &self.resources[group].locations {
            let location = &self.world.constraints.locations[index as usize];
            if location.role.is_some_and(|role| role != self.resources[member].next_role) {
                continue;
            }
            for &(node, score) in &location.nodes {
                match table.get_mut(node) {
                    Some(entry) => entry.score += score,
                    None => table.set(node, score),
                }
            }
        }
        Some(table)
    }

    /// A function that weights a score of a colocated resource. It returns `None` for scores that
    /// do not count.
    pub(super) fn weigher(&self, link: Link, factor: f32) -> impl Fn(Score) -> Option<Score> {
        // If a dependent avoids its primary and also avoids a node, that does not make the node
        // attractive for the primary. The exception is a dependent that can run on one node only.
        let stuck = OnceCell::new();
        move |score| {
            let counts_when_negative = || {
                factor >= 0.0
                    || self.configured(link.primary).meta.stickiness < -score.value()
                        && *stuck.get_or_init(|| {
                            self.has_influence(link, link.primary)
                                && self.allowed_on_one(link.dependent)
                        })
            };
            let counts = score > Score::ZERO || score.is_negative() && counts_when_negative();
            counts.then(|| weaken(factor, score))
        }
    }

    /// Whether a resource is allowed on exactly one node.
    fn allowed_on_one(&self, resource: ResourceId) -> bool {
        self.resources[resource].table.allowed_nodes().take(2).count() == 1
    }
}

/// A merge of scores into those of one resource.
pub(super) struct Merge<'a, 'w> {
    pub(super) assigner: &'a Assigner<'w>,
    /// The resource that the scores are merged for. It decides which nodes match.
    pub(super) target: ResourceId,
    /// Resources on the current path, to detect cycles.
    pub(super) merging: IdSet<ResourceId>,
    pub(super) cache: SumCache,
    /// A reused buffer for changed scores.
    changed: Vec<(NodeRange, Score)>,
    /// Number of colocations that may still be followed.
    pub(super) left: u64,
}

impl Merge<'_, '_> {
    pub(super) fn add(
        &mut self,
        merged: &mut MergedScores,
        source: ResourceId,
        index: u32,
        factor: f32,
        options: MergeOptions,
    ) {
        if self.left == 0 {
            return;
        }
        self.left -= 1;
        if !self.merging.insert(source) {
            return; // a cycle
        }
        let configured = self.assigner.configured(source);
        if self.add_sum(merged, source, index, factor, options) {
            // The cached sum includes everything.
        } else if let Variant::Group(_) = configured.variant {
            // The other members follow the first one.
            if let Some(&first) = configured.children.first() {
                self.add(merged, first, index, factor, options);
            }
        } else {
            let mut work = merged.clone();
            work.copies += 1;
            self.add_matching(&mut work, source, index, factor, options.nonnegative);
            if self.add_further(&mut work, source, factor, options) {
                *merged = work;
            }
        }
        self.merging.remove(source);
    }

    /// Merges the scores of the resources behind `source`. Returns false if the scores merged so
    /// far must be dropped.
    fn add_further(
        &mut self,
        work: &mut MergedScores,
        source: ResourceId,
        factor: f32,
        options: MergeOptions,
    ) -> bool {
        let assigner = self.assigner;
        if self.any_usable(work) {
            let side = if options.this_with { Side::ThisWith } else { Side::WithThis };
            let (world, facts) = (assigner.world, &assigner.resources);
            let behind = assigner.lists.effective(world, facts, side, source);
            let options = MergeOptions { droppable: true, ..options };
            for &index in behind.iter() {
                let link = assigner.lists.link(index);
                let other = match side {
                    Side::ThisWith => link.primary,
                    Side::WithThis if assigner.has_influence(link, link.primary) => link.dependent,
                    Side::WithThis => continue,
                };
                let factor = deeper_factor(factor, link.score);
                stack::deeper(|| self.add(work, other, index, factor, options));
            }
        } else if options.droppable {
            return false;
        }
        if options.nonnegative {
            work.release_frozen();
        }
        true
    }

    fn any_usable(&self, merged: &MergedScores) -> bool {
        let nodes = &self.assigner.nodes;
        merged
            .table
            .allowed_nodes()
            .any(|node| nodes.available(node) && !merged.frozen.contains(node))
    }

    /// Adds the best score of `source` on a matching node to each node.
    fn add_matching(
        &mut self,
        work: &mut MergedScores,
        source: ResourceId,
        index: u32,
        factor: f32,
        nonnegative: bool,
    ) {
        if factor == 0.0 {
            return; // the weight was rounded to 0
        }
        let assigner = self.assigner;
        let link = assigner.lists.link(index);
        let nodes = work.table.iter().map(|(node, _)| node);
        let scores = self.best_scores(source, link, nodes, self.target);
        let weigh = assigner.weigher(link, factor);
        self.changed.clear();
        let any_frozen = work.any_frozen();
        for (range, (entry, &score)) in overlaps(work.table.runs(), scores.iter()) {
            let Some(weighted) = weigh(score) else { continue };
            let new = entry.score + weighted;
            if nonnegative && new.is_negative() && entry.score >= Score::ZERO {
                if entry.score > Score::ZERO {
                    work.frozen.extend(range.nodes());
                }
            } else if new != entry.score && any_frozen {
                let others = range.nodes().filter(|&node| !work.frozen.contains(node));
                self.changed.extend(others.map(|node| (NodeRange::single(node), new)));
            } else if new != entry.score {
                self.changed.push((range, new));
            }
        }
        work.table.set_scores(&self.changed);
    }

    /// For each of the ascending `nodes` of `target`: the best score of `source` on an available
    /// node that matches it. The values for other nodes have no meaning.
    pub(super) fn best_scores(
        &self,
        source: ResourceId,
        link: Link,
        nodes: impl Iterator<Item = NodeId>,
        target: ResourceId,
    ) -> Runs<Score> {
        let assigner = self.assigner;
        let with_locations = assigner.with_group_locations(source, link);
        let table = with_locations.as_ref().unwrap_or(&assigner.resources[source].table);
        if assigner.is_distinct(link.attribute) {
            let score = |slot: Option<&NodeEntry>, available: bool| {
                slot.filter(|_| available).map_or(Score::MINUS_INFINITY, |entry| entry.score)
            };
            return overlaps(table.slots(), assigner.nodes.availability())
                .map(|(range, (slot, available))| (range, score(slot, available)))
                .collect();
        }
        let class = |node, resource| assigner.class(link.attribute, Some(node), resource) as usize;
        let mut by_class = vec![Score::MINUS_INFINITY; assigner.class_count(link.attribute)];
        for (node, entry) in table.iter().filter(|(node, _)| assigner.nodes.available(*node)) {
            let best = &mut by_class[class(node, source)];
            *best = entry.score.max(*best);
        }
        nodes.map(|node| (NodeRange::single(node), by_class[class(node, target)])).collect()
    }
}

#[cfg(test)]
mod tests;
