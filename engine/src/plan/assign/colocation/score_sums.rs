//! Merges the scores of whole chains of dependents at once.
//!
//! In a chain of a thousand colocated resources, each one considers the scores of all its
//! dependents. Following them one by one would take half a million steps. But their combined effect
//! on a node's score is a simple function ([`ScoreFunction`]): it can be composed from those of the
//! direct dependents, and cached.
//!
//! Only functions that do not depend on the requesting resource are cached. They belong to clones,
//! and to primitives that are at the top level or in a group, with mandatory colocations, in
//! clusters without guests. Everything else is merged one by one, and so are scores that might be
//! dropped.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::lists::Side;
use super::merge::{Merge, MergeOptions, MergedScores};
use crate::base::id::ResourceId;
use crate::base::stack;
use crate::base::value::Score;
use crate::plan::config::Variant;
use crate::plan::score::{Runs, overlaps};

/// A sequence of additions as a function of the initial score.
///
/// Sums saturate and infinities are final. So low initial scores end at −INFINITY, high ones at
/// INFINITY, and the same sum is added to those in between.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::plan::assign) struct ScoreFunction {
    /// Lower initial scores end at −INFINITY.
    floor: i32,
    /// Initial scores from here on end at INFINITY (if they reach `floor`).
    ceiling: i32,
    /// The sum that is added to all other scores.
    sum: i32,
    /// For initial scores from here on, no checked intermediate result is negative.
    nonnegative_from: i32,
    /// Whether only −INFINITY is added.
    banning: bool,
    /// Whether an initial 0 is known to stay 0 if scores are kept from becoming negative.
    keeps_zero: bool,
}

const INFINITY: i32 = Score::INFINITY.value();
/// Higher than any score.
const NEVER: i32 = i32::MAX;

impl Default for ScoreFunction {
    fn default() -> Self {
        ScoreFunction::adding(Score::ZERO)
    }
}

impl ScoreFunction {
    /// Adds a score.
    pub(in crate::plan::assign) fn adding(score: Score) -> ScoreFunction {
        let (lowest, sum) = (1 - INFINITY, score.value());
        let (floor, ceiling) = match score {
            Score::MINUS_INFINITY => (NEVER, NEVER),
            Score::INFINITY => (lowest, lowest),
            // An infinity stays what it is.
            _ => (lowest.max(lowest - sum), INFINITY.min(INFINITY - sum)),
        };
        ScoreFunction {
            floor,
            ceiling,
            sum,
            nonnegative_from: -INFINITY,
            banning: score.is_minus_infinite(),
            keeps_zero: score <= Score::ZERO,
        }
    }

    /// Checks whether the result is negative.
    pub(super) fn checked(self) -> ScoreFunction {
        ScoreFunction { nonnegative_from: self.nonnegative_from.max(self.reaches(0)), ..self }
    }

    /// The lowest initial score with a result of at least `result`, which must not exceed INFINITY.
    fn reaches(self, result: i32) -> i32 {
        let moved = result.saturating_sub(self.sum);
        self.ceiling.min(self.floor.max(moved))
    }

    /// Applies this function, then `next`.
    pub(in crate::plan::assign) fn then(self, next: ScoreFunction) -> ScoreFunction {
        let between = |bound: i32| bound.saturating_sub(self.sum);
        let (floor, ceiling) = match next.floor {
            NEVER => (NEVER, NEVER),
            _ => (
                self.floor.max(between(next.floor)).min(self.ceiling),
                self.ceiling.min(between(next.ceiling)).max(self.floor),
            ),
        };
        ScoreFunction {
            floor,
            ceiling,
            sum: self.sum.saturating_add(next.sum),
            nonnegative_from: self.nonnegative_from.max(self.passes(next.nonnegative_from)),
            banning: self.banning && next.banning,
            keeps_zero: self.keeps_zero && next.keeps_zero,
        }
    }

    /// The lowest initial score with a result from which the next function stays nonnegative.
    fn passes(self, nonnegative_from: i32) -> i32 {
        match nonnegative_from {
            NEVER => NEVER,
            // All results pass, including −INFINITY.
            from if from <= -INFINITY => -INFINITY,
            from => self.reaches(from),
        }
    }

    /// Whether no checked intermediate result is negative for an initial score.
    pub(super) fn is_never_negative(self, score: Score) -> bool {
        score.value() >= self.nonnegative_from
    }

    pub(in crate::plan::assign) fn apply(self, score: Score) -> Score {
        if score.value() < self.floor {
            Score::MINUS_INFINITY
        } else if score.value() >= self.ceiling {
            Score::INFINITY
        } else {
            Score::from(score.value() + self.sum)
        }
    }

    /// Whether the function changes no score.
    pub(super) fn is_identity(self) -> bool {
        (self.floor, self.ceiling, self.sum) == (1 - INFINITY, INFINITY, 0)
    }

    /// The function of a cached [`Sum`] as one step of a longer sequence.
    pub(super) fn as_one_step(self) -> ScoreFunction {
        // For other sums, `add_sum` fails at a score of 0, and more colocations are followed.
        ScoreFunction { keeps_zero: self.banning, ..self }
    }

    /// Applies the function without making a score negative. `None` if a step could freeze the
    /// node, or could make [`Merge::add_sum`] fail.
    pub(super) fn apply_without_freezing(self, score: Score) -> Option<Score> {
        if self.is_never_negative(score) || score.is_minus_infinite() {
            return Some(self.apply(score));
        }
        (self.keeps_zero && score == Score::ZERO).then_some(score)
    }

    /// Applies the function without making a score negative. `None` if that depends on the single
    /// steps.
    fn apply_nonnegative(self, score: Score) -> Option<Score> {
        if self.is_never_negative(score) || score.is_minus_infinite() {
            return Some(self.apply(score));
        }
        self.banning.then(|| match score.value().signum() {
            1 => Score::new(1),
            0 => Score::ZERO,
            _ => Score::MINUS_INFINITY,
        })
    }
}

/// The combined effect of a resource and its dependents on the score of each node.
pub(super) struct Sum {
    pub(super) nodes: Runs<ScoreFunction>,
    /// Number of these resources.
    pub(super) sources: u32,
}

/// The index of a colocation whose dependent's scores are requested.
type ColocationIndex = u32;

/// Cached sums. They are valid until a score changes that is part of them.
#[derive(Default)]
pub(in crate::plan::assign) struct SumCache {
    /// `None` while a sum is being calculated, and if it cannot be cached.
    sums: BTreeMap<ColocationIndex, Option<Rc<Sum>>>,
    /// The sums that include each sum.
    part_of: BTreeMap<ColocationIndex, Vec<ColocationIndex>>,
    /// The sums that include the scores of each resource.
    scores_in: BTreeMap<ResourceId, Vec<ColocationIndex>>,
    /// Number of colocations, and number of changes of node conditions, at the time of calculation.
    seen: (usize, u32),
}

impl SumCache {
    /// Removes the sums that include the scores of these resources.
    pub(super) fn remove_changed(&mut self, changed: &[ResourceId], seen: (usize, u32)) {
        if self.seen != seen {
            *self = SumCache { seen, ..SumCache::default() };
        }
        for resource in changed {
            for index in self.scores_in.remove(resource).unwrap_or_default() {
                self.remove(index);
            }
        }
    }

    fn remove(&mut self, index: ColocationIndex) {
        let mut waiting = vec![index];
        while let Some(index) = waiting.pop() {
            if self.sums.remove(&index).is_some() {
                waiting.extend(self.part_of.remove(&index).into_iter().flatten());
            }
        }
    }
}

impl Merge<'_, '_> {
    /// Merges the scores of `source` and its dependents at once. Returns false if they must be
    /// merged one by one.
    pub(super) fn add_sum(
        &mut self,
        merged: &mut MergedScores,
        source: ResourceId,
        index: u32,
        factor: f32,
        options: MergeOptions,
    ) -> bool {
        if options.this_with || merged.any_frozen() {
            return false;
        }
        let Some(sum) = self.cached_sum(source, index, factor) else {
            return false;
        };
        let nodes = &self.assigner.nodes;
        let mut never_dropped = false;
        let mut changed = Vec::new();
        for (range, (entry, function)) in overlaps(merged.table().runs(), sum.nodes.iter()) {
            never_dropped = never_dropped
                || function.is_never_negative(entry.score)
                    && range.nodes().any(|node| nodes.available(node));
            let new = if options.nonnegative {
                function.apply_nonnegative(entry.score)
            } else {
                Some(function.apply(entry.score))
            };
            let Some(new) = new else {
                return false;
            };
            if new != entry.score {
                changed.push((range, new));
            }
        }
        if !never_dropped {
            return false;
        }
        merged.set_scores(&changed);
        merged.count_copies(sum.sources);
        true
    }

    /// The sum of `source` and its dependents, if it is cached for this kind of colocation.
    pub(super) fn cached_sum(
        &mut self,
        source: ResourceId,
        index: u32,
        factor: f32,
    ) -> Option<Rc<Sum>> {
        // A factor of exactly 1 means a mandatory colocation.
        let mandatory = factor == 1.0;
        if !mandatory
            || self.assigner.nodes.have_guests()
            || source != self.assigner.lists.link(index).dependent
        {
            return None;
        }
        // For a single resource, a cached sum is not faster.
        if self.influencing_colocations(self.first_member(source)).is_empty() {
            return None;
        }
        self.sum(source, index)
    }

    /// The colocations whose dependents influence a resource.
    pub(super) fn influencing_colocations(&self, source: ResourceId) -> Vec<u32> {
        let assigner = self.assigner;
        let lists = &assigner.lists;
        let behind = lists.effective(assigner.world, &assigner.resources, Side::WithThis, source);
        let counts = |index: &u32| {
            let link = lists.link(*index);
            assigner.has_influence(link, link.primary)
        };
        behind.iter().copied().filter(counts).collect()
    }

    /// The sum of a resource and its dependents. `None` if it depends on the requesting resource.
    fn sum(&mut self, source: ResourceId, index: u32) -> Option<Rc<Sum>> {
        if let Some(known) = self.cache.sums.get(&index) {
            return known.clone();
        }
        // Marks the sum as being calculated, to detect cycles.
        self.cache.sums.insert(index, None);
        let sum = stack::deeper(|| self.make_sum(source, index)).map(Rc::new);
        self.cache.sums.insert(index, sum.clone());
        sum
    }

    fn make_sum(&mut self, source: ResourceId, index: u32) -> Option<Sum> {
        let source = self.first_member(source);
        if !self.is_simple(source) {
            return None;
        }
        let scores = self.cache.scores_in.entry(source).or_default();
        if !scores.contains(&index) {
            scores.push(index);
        }
        let link = self.assigner.lists.link(index);
        if self.assigner.with_group_locations(source, link).is_some() {
            return None; // locations can depend on roles
        }
        let scores = self.best_scores(source, link, self.assigner.nodes.ids(), source);
        let functions =
            scores.iter().map(|(range, &score)| (range, ScoreFunction::adding(score).checked()));
        let mut sum = Sum { nodes: functions.collect(), sources: 1 };
        for further in self.influencing_colocations(source) {
            let link = self.assigner.lists.link(further);
            if !link.score.is_infinite() {
                return None;
            }
            let more = self.sum(link.dependent, further)?;
            self.cache.part_of.entry(further).or_default().push(index);
            sum.nodes = overlaps(sum.nodes.iter(), more.nodes.iter())
                .map(|(range, (first, next))| (range, first.then(*next)))
                .collect();
            sum.sources += more.sources;
        }
        Some(sum)
    }

    fn first_member(&self, source: ResourceId) -> ResourceId {
        let configured = self.assigner.configured(source);
        match (&configured.variant, configured.children.first()) {
            (Variant::Group(_), Some(&first)) => first,
            _ => source,
        }
    }

    /// Whether the colocations of a resource are its own or those of its group, and cannot change.
    fn is_simple(&self, source: ResourceId) -> bool {
        let configured = self.assigner.configured(source);
        let kind = matches!(configured.variant, Variant::Primitive(_) | Variant::Clone(_));
        kind && configured.parent.is_none_or(|parent| {
            self.assigner.is_group(parent) && self.assigner.configured(parent).parent.is_none()
        })
    }
}

#[cfg(test)]
mod tests;
