//! Merges the preferences of a clone's dependents into the scores of the clone and its instances.
//!
//! Every instance considers every dependent of its clone: a thousand instances and ten thousand
//! dependents would need ten million merges. But the dependents do not change while the clone is
//! assigned. So their combined effect is calculated once, as a [`ScoreFunction`] for each node.
//!
//! That function is only valid if no merge is dropped, and no score has to be kept from becoming
//! negative. Otherwise each half of the dependents is tried, down to a single ordinary merge.

use std::rc::Rc;

use super::lists::Side;
use super::merge::{Merge, MergeOptions, MergedScores, Standing, deeper_factor, factor};
use super::score_sums::ScoreFunction;
use crate::base::id::{Id, NodeId, ResourceId, Table};
use crate::base::stack;
use crate::base::value::Score;
use crate::plan::assign::assigner::Assigner;
use crate::plan::assign::utilization::CachedNeeds;
use crate::plan::config::Variant;
use crate::plan::score::{Cause, Ledger, NodeRange, Runs, ScoreTable, overlaps};

/// Cached results for the clone that is being assigned. They are valid until the assignment of any
/// other resource begins.
pub(in crate::plan::assign) struct DependentsCache {
    clone: ResourceId,
    preferences: Vec<(Selection, Rc<Preferences>)>,
    pub(in crate::plan::assign) needs: Option<CachedNeeds>,
}

/// Selects some of a clone's colocations.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Selection {
    /// Decides which dependents have influence.
    standing: Standing,
    /// Only the mandatory colocations, only the optional ones, or all.
    mandatory: Option<bool>,
}

/// The preferences of the dependents of some colocations.
pub(in crate::plan::assign) struct Preferences {
    indexes: Vec<u32>,
    /// `None` if there are no colocations, or if their effect cannot be calculated in advance.
    all: Option<Part>,
    /// Number of colocations that single merges follow if all of them are dropped.
    dropped_steps: u64,
}

/// Consecutive colocations.
struct Part {
    effect: Effect,
    content: Content,
}

enum Content {
    Colocation(u32),
    Halves(Box<[Part; 2]>),
}

/// The effect of merges of which none is dropped.
#[derive(Default)]
struct Effect {
    nodes: Runs<ScoreFunction>,
    /// Number of times that Pacemaker would have copied the table.
    copies: u32,
    /// Number of colocations that single merges would have followed.
    steps: u64,
}

/// Upper bound on the colocations that are followed in advance, as a multiple of all colocations.
const MAX_PATHS: u64 = 16;

impl Effect {
    fn then(&self, next: &Effect) -> Effect {
        let nodes = overlaps(self.nodes.iter(), next.nodes.iter());
        Effect {
            nodes: nodes.map(|(range, (first, next))| (range, first.then(*next))).collect(),
            copies: self.copies.saturating_add(next.copies),
            steps: self.steps + next.steps,
        }
    }

    /// The effect of a sequence. Combining halves keeps most intermediate results small.
    fn of_sequence(effects: &mut [Effect]) -> Effect {
        match effects {
            [] => Effect::default(),
            [only] => std::mem::take(only),
            _ => {
                let (first, next) = effects.split_at_mut(effects.len() / 2);
                Effect::of_sequence(first).then(&Effect::of_sequence(next))
            }
        }
    }

    /// The nodes whose scores depend on the single merges, if no score may become negative.
    fn endangered(&self, table: &ScoreTable) -> impl Iterator<Item = NodeId> {
        overlaps(table.runs(), self.nodes.iter())
            .filter(|(_, (entry, function))| function.apply_without_freezing(entry.score).is_none())
            .flat_map(|(range, _)| range.nodes())
    }
}

impl Part {
    /// Records how each colocation changes the scores of a primary. The effect must be valid.
    fn record(
        &self,
        primary: ResourceId,
        scores: &mut Table<NodeId, Option<Score>>,
        ledger: &mut Ledger,
    ) {
        let index = match &self.content {
            Content::Halves(halves) => {
                return halves.iter().for_each(|half| half.record(primary, scores, ledger));
            }
            &Content::Colocation(index) => index,
        };
        let count = scores.len();
        let functions = self.effect.nodes.iter();
        for (range, function) in functions.filter(|(_, function)| !function.is_identity()) {
            for node in range.nodes().take_while(|node| node.index() < count) {
                if let Some(score) = &mut scores[node] {
                    let new = function.apply(*score);
                    ledger.record((primary, node), score, new, Cause::Colocation(index));
                }
            }
        }
    }
}

impl Assigner<'_> {
    /// Starts to cache results for the instances of a clone.
    pub(in crate::plan::assign) fn cache_dependents(&mut self, clone: ResourceId) {
        // On guests, matching nodes depend on the instance.
        let is_useful = self.short_cuts
            && !self.nodes.have_guests()
            && self.configured(clone).parent.is_none()
            && !self.lists.own(Side::WithThis, clone).is_empty();
        self.dependents =
            is_useful.then(|| DependentsCache { clone, preferences: Vec::new(), needs: None });
    }

    /// Discards the cached results, unless `resource` belongs to their clone.
    pub(in crate::plan::assign) fn forget_dependents_of_others(&mut self, resource: ResourceId) {
        if self.dependents.as_ref().is_some_and(|cache| cache.clone != self.top_of(resource)) {
            self.dependents = None;
        }
    }

    /// The clone with cached results, if a resource has exactly the dependents of that clone.
    pub(in crate::plan::assign) fn shares_dependents(
        &self,
        resource: ResourceId,
    ) -> Option<ResourceId> {
        let clone = self.dependents.as_ref()?.clone;
        // An inherited list is borrowed, so its address identifies it.
        let inherited = self.lists.effective(self.world, &self.resources, Side::WithThis, resource);
        std::ptr::eq(&*inherited, self.lists.own(Side::WithThis, clone)).then_some(clone)
    }

    /// The preferences of a resource's dependents, if it [shares](Self::shares_dependents) them
    /// with its clone. Only dependents with influence on `influenced` count, which is the clone by
    /// default. `mandatory` selects only the mandatory colocations, or only the optional ones.
    pub(in crate::plan::assign) fn shared_preferences(
        &mut self,
        resource: ResourceId,
        influenced: Option<ResourceId>,
        mandatory: Option<bool>,
    ) -> Option<Rc<Preferences>> {
        let clone = self.shares_dependents(resource)?;
        let selection =
            Selection { standing: self.standing(influenced.unwrap_or(clone)), mandatory };
        let known = &self.dependents.as_ref()?.preferences;
        if let Some((_, preferences)) = known.iter().find(|(other, _)| *other == selection) {
            return Some(Rc::clone(preferences));
        }
        let mut indexes = self.lists.own(Side::WithThis, clone).to_vec();
        indexes.retain(|&index| {
            self.has_influence_at(self.lists.link(index), selection.standing)
                && mandatory.is_none_or(|mandatory| mandatory == self.is_mandatory(index))
        });
        let preferences = match known.iter().find(|(_, other)| other.indexes == indexes) {
            Some((_, same)) => Rc::clone(same),
            None => Rc::new(self.calculate_preferences(clone, indexes)),
        };
        self.dependents.as_mut()?.preferences.push((selection, Rc::clone(&preferences)));
        Some(preferences)
    }

    fn calculate_preferences(&mut self, clone: ResourceId, indexes: Vec<u32>) -> Preferences {
        let mut left = MAX_PATHS * self.colocations.len() as u64;
        let mut all = None;
        self.merge(clone, |merge| all = merge.part(&indexes, &mut left));
        // A merge goes on from a group to its first member.
        let steps = |index: &u32| {
            let dependent = self.lists.link(*index).dependent;
            1 + u64::from(
                self.is_group(dependent) && !self.configured(dependent).children.is_empty(),
            )
        };
        Preferences { dropped_steps: indexes.iter().map(steps).sum(), indexes, all }
    }

    /// Merges preferences into the scores of a clone or an instance.
    pub(in crate::plan::assign) fn add_preferences(
        &mut self,
        primary: ResourceId,
        preferences: &Preferences,
    ) {
        let nonnegative = self.is_clone(primary);
        let table = &self.resources[primary].table;
        if is_banned_everywhere(table) {
            return self.drop_preferences(primary, preferences);
        }
        // The ledger needs the change by each colocation. `Part::record` only knows plain sums.
        let can_record = |all: &Part| {
            !nonnegative && self.always_usable(&all.effect, table, self.merge_steps_left).is_some()
        };
        let is_valid =
            |all: &&Part| self.dependents.is_some() && (!self.ledger.records() || can_record(all));
        let Some(all) = preferences.all.as_ref().filter(is_valid) else {
            for &index in &preferences.indexes {
                self.add_dependent_scores(primary, index);
            }
            return;
        };
        if self.ledger.records() {
            let mut scores = self.nodes.ids().map(|node| table.score(node)).collect();
            all.record(primary, &mut scores, &mut self.ledger);
        }
        let mut merged = MergedScores::new(table.clone(), 0);
        let options = MergeOptions { nonnegative, droppable: true, this_with: false };
        self.merge_preferences(&mut merged, primary, preferences, options);
        let scratch = &mut self.resources[primary];
        scratch.copies += merged.copies();
        scratch.table = merged.into_table();
        self.ledger.note_changed(primary);
    }

    /// Only counts the steps of merges that would all be dropped.
    fn drop_preferences(&mut self, target: ResourceId, preferences: &Preferences) {
        self.merge(target, |merge| {
            merge.left = merge.left.saturating_sub(preferences.dropped_steps)
        });
    }

    /// A node that is usable after each merge, so that no merge is dropped. `None` also if the merges
    /// could reach the limit on steps.
    fn always_usable(
        &self,
        effect: &Effect,
        table: &ScoreTable,
        steps_left: u64,
    ) -> Option<NodeId> {
        // Without cached sums, single merges take up to two more steps for each dependent.
        if effect.steps + 2 * u64::from(effect.copies) >= steps_left {
            return None;
        }
        overlaps(table.runs(), effect.nodes.iter())
            .filter(|(_, (entry, function))| function.is_never_negative(entry.score))
            .flat_map(|(range, _)| range.nodes())
            .find(|&node| self.nodes.available(node))
    }

    /// Like [`Assigner::add_colocated_scores`] for each dependent.
    pub(in crate::plan::assign) fn merge_preferences(
        &mut self,
        merged: &mut MergedScores,
        target: ResourceId,
        preferences: &Preferences,
        options: MergeOptions,
    ) {
        if options.droppable && is_banned_everywhere(merged.table()) {
            return self.drop_preferences(target, preferences);
        }
        if let Some(all) = &preferences.all {
            return self.merge(target, |merge| merge.add_part(merged, all, options));
        }
        for &index in &preferences.indexes {
            let dependent = self.lists.link(index).dependent;
            self.add_colocated_scores(merged, dependent, target, index, options);
        }
    }
}

/// Whether no score can make a node usable, so that each merge would be dropped.
fn is_banned_everywhere(table: &ScoreTable) -> bool {
    table.runs().all(|(_, entry)| entry.score == Score::MINUS_INFINITY)
}

impl Merge<'_, '_> {
    /// Calculates the effects of some colocations. `left` limits the colocations that are followed.
    fn part(&mut self, indexes: &[u32], left: &mut u64) -> Option<Part> {
        match *indexes {
            [] => None,
            [index] => {
                let link = self.assigner.lists.link(index);
                let effect = self.effect(link.dependent, index, factor(link.score), left)?;
                Some(Part { effect, content: Content::Colocation(index) })
            }
            _ => {
                let (first, next) = indexes.split_at(indexes.len() / 2);
                let halves = [self.part(first, left)?, self.part(next, left)?];
                let effect = halves[0].effect.then(&halves[1].effect);
                Some(Part { effect, content: Content::Halves(Box::new(halves)) })
            }
        }
    }

    /// The effect of [`Merge::add`]. `None` if it depends on the clone's own scores.
    fn effect(
        &mut self,
        source: ResourceId,
        index: u32,
        factor: f32,
        left: &mut u64,
    ) -> Option<Effect> {
        *left = left.checked_sub(1)?;
        if self.assigner.top_of(source) == self.target {
            return None;
        }
        let mut effect = Effect::default();
        if self.merging.insert(source) {
            let entered = stack::deeper(|| self.effect_within(source, index, factor, left));
            self.merging.remove(source);
            effect = entered?;
        }
        effect.steps += 1;
        Some(effect)
    }

    fn effect_within(
        &mut self,
        source: ResourceId,
        index: u32,
        factor: f32,
        left: &mut u64,
    ) -> Option<Effect> {
        let assigner = self.assigner;
        if let Some(sum) = self.cached_sum(source, index, factor) {
            let nodes = sum.nodes.iter().map(|(range, function)| (range, function.as_one_step()));
            return Some(Effect { nodes: nodes.collect(), copies: sum.sources, steps: 0 });
        }
        let configured = assigner.configured(source);
        if let Variant::Group(_) = configured.variant {
            return match configured.children.first() {
                Some(&first) => self.effect(first, index, factor, left),
                None => Some(Effect::default()),
            };
        }
        let link = assigner.lists.link(index);
        let weigh = assigner.weigher(link, factor);
        let adding = |score| ScoreFunction::adding(weigh(score).unwrap_or(Score::ZERO)).checked();
        let scores = self.best_scores(source, link, assigner.nodes.ids(), source);
        let nodes = scores.iter().map(|(range, &score)| (range, adding(score))).collect();
        let mut effects = vec![Effect { nodes, copies: 1, steps: 0 }];
        for further in self.influencing_colocations(source) {
            let link = assigner.lists.link(further);
            let factor = deeper_factor(factor, link.score);
            effects.push(self.effect(link.dependent, further, factor, left)?);
        }
        Some(Effect::of_sequence(&mut effects))
    }

    /// Merges the scores of some dependents, at once on all nodes where that is possible.
    fn add_part(&mut self, merged: &mut MergedScores, part: &Part, options: MergeOptions) {
        let effect = &part.effect;
        let Some(usable) = self.assigner.always_usable(effect, merged.table(), self.left) else {
            return self.add_content(merged, &part.content, options);
        };
        let (mut table, mut endangered) = if options.nonnegative {
            let apply = |function: ScoreFunction, score| {
                function.apply_without_freezing(score).unwrap_or(score)
            };
            (
                merged.table().mapped(&effect.nodes, apply),
                effect.endangered(merged.table()).collect(),
            )
        } else {
            (merged.table().mapped(&effect.nodes, ScoreFunction::apply), Vec::new())
        };
        let mut copies = effect.copies;
        if endangered.is_empty() {
            self.left -= effect.steps;
        } else {
            // With the usable node, these merges take the same course as for the whole table.
            endangered.insert(endangered.partition_point(|&node| node < usable), usable);
            let mut few = MergedScores::new(merged.table().only(&endangered), 0);
            self.add_content(&mut few, &part.content, options);
            let scores = few.table().runs().map(|(range, entry)| (range, entry.score));
            table.set_scores(&scores.collect::<Vec<(NodeRange, Score)>>());
            copies = few.copies();
        }
        *merged = MergedScores::new(table, merged.copies() + copies);
    }

    fn add_content(&mut self, merged: &mut MergedScores, content: &Content, options: MergeOptions) {
        match content {
            &Content::Colocation(index) => {
                let link = self.assigner.lists.link(index);
                self.add(merged, link.dependent, index, factor(link.score), options);
            }
            Content::Halves(halves) => {
                halves.iter().for_each(|half| self.add_part(merged, half, options));
            }
        }
    }
}
