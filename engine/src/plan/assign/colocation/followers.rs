//! Applies a colocation with all instances of a clone at once.
//!
//! Each instance changes the scores of each dependent, but in the same way for all dependents with
//! the same colocation score. So the changes by consecutive instances are combined and cached.

use std::collections::BTreeMap;
use std::ops::Range;

use super::Link;
use super::score_sums::ScoreFunction;
use crate::base::id::{IdSet, NodeId, ResourceId, Table};
use crate::base::value::Score;
use crate::plan::assign::assigner::Assigner;
use crate::plan::assign::shared_change::SharedChange;
use crate::plan::config::{Role, Variant};
use crate::plan::score::{Cause, NodeRange, Runs};

/// The changes by the instances of assigned clones: by clone, node attribute and score.
#[derive(Default)]
pub(in crate::plan::assign) struct FollowerCache(BTreeMap<(ResourceId, u32, Score), Vec<Batch>>);

/// The change of a dependent's scores by consecutive instances that run, or by one that does not.
/// A batch only raises scores, or only lowers them.
struct Batch {
    /// Positions among the children of the clone.
    instances: Range<usize>,
    is_stopped: bool,
    change: SharedChange,
    /// Number of times that Pacemaker would have copied the table.
    copies: u32,
}

impl Assigner<'_> {
    /// Applies a colocation with every instance of an assigned clone. Returns false if the
    /// instances must be considered one by one.
    pub(super) fn follow_instances(
        &mut self,
        dependent: ResourceId,
        clone: ResourceId,
        index: u32,
    ) -> bool {
        let link = self.lists.link(index);
        let can_record = !link.score.is_infinite() && self.is_distinct(link.attribute);
        if !self.short_cuts
            || self.ledger.records() && !can_record
            || self.nodes.have_guests()
            || link.dependent_role.max(link.primary_role) != Role::Unknown
            || !self.resources[dependent].unassigned
        {
            return false;
        }
        let key = (clone, link.attribute, link.score);
        let cached = self.followers.0.remove(&key);
        let Some(mut batches) = cached.or_else(|| self.batches(clone, link)) else {
            return false;
        };
        let children = self.children(clone);
        let mut is_dropped = false;
        for batch in &mut batches {
            // All stopped instances make the same change, which would be dropped again.
            if is_dropped && batch.is_stopped {
                continue;
            }
            let before = &self.resources[dependent].table;
            let after = batch.change.apply(before);
            let is_kept = self.is_mandatory(index)
                || self.any_usable(&after) && (batch.is_stopped || self.any_usable(before));
            is_dropped = !is_kept && batch.is_stopped;
            let instances = &children[batch.instances.clone()];
            if is_kept {
                self.resources[dependent].copies += batch.copies;
                if batch.is_stopped {
                    let table = &mut self.resources[dependent].table;
                    self.ledger.replace(dependent, table, after, Cause::Colocation(index));
                } else {
                    self.record_additions(dependent, instances, index);
                    self.resources[dependent].table = after;
                    self.ledger.note_changed(dependent);
                }
            } else if !batch.is_stopped {
                for &instance in instances {
                    self.apply_for_primary(dependent, instance, index);
                }
            }
        }
        self.followers.0.insert(key, batches);
        true
    }

    /// Records that the score of a colocation is added on the node of each instance.
    fn record_additions(&mut self, dependent: ResourceId, instances: &[ResourceId], index: u32) {
        if !self.ledger.records() {
            return;
        }
        let table = &self.resources[dependent].table;
        let mut scores: Table<NodeId, _> = self.nodes.ids().map(|node| table.score(node)).collect();
        for &instance in instances {
            if let Some(node) = self.final_node(instance).flatten()
                && let Some(score) = &mut scores[node]
            {
                let new = *score + self.lists.link(index).score;
                self.ledger.record((dependent, node), score, new, Cause::Colocation(index));
            }
        }
    }

    /// The changes by the instances of a clone. `None` if their nodes can still change.
    fn batches(&self, clone: ResourceId, link: Link) -> Option<Vec<Batch>> {
        if self.configured(clone).parent.is_some() {
            return None;
        }
        let instances = &self.resources[clone].children;
        let nodes = instances.iter().map(|&instance| self.final_node(instance));
        let nodes: Vec<Option<NodeId>> = nodes.collect::<Option<_>>()?;
        let batch = |instances: Range<usize>, is_stopped, nodes, copies| Batch {
            instances,
            is_stopped,
            change: SharedChange::new(nodes),
            copies,
        };
        if link.score.is_infinite() {
            return Some(vec![batch(0..nodes.len(), false, self.bans_without_instance(clone), 0)]);
        }
        let stopped = self.by_node(|_| ScoreFunction::adding(-link.score));
        let mut batches = Vec::new();
        let mut end = 0;
        for alike in nodes.chunk_by(|a, b| a.is_some() && b.is_some()) {
            end += alike.len();
            let positions = end - alike.len()..end;
            if alike[0].is_some() {
                let added = self.additions_near(alike, clone, link);
                batches.push(batch(positions, false, added, alike.len() as u32));
            } else if !link.score.is_negative() {
                batches.push(batch(positions, true, stopped.clone(), 1));
            }
        }
        Some(batches)
    }

    /// The node that the dependents of an instance follow, if the instance is completely assigned.
    fn final_node(&self, instance: ResourceId) -> Option<Option<NodeId>> {
        let configured = self.configured(instance);
        let followed = match &configured.variant {
            Variant::Primitive(_) => instance,
            Variant::Group(group) if group.colocated => *configured.children.first()?,
            _ => return None,
        };
        let mut parts = std::iter::once(&instance).chain(&configured.children);
        let is_final = parts.all(|&part| !self.resources[part].unassigned);
        is_final.then(|| self.resources[followed].assigned.map(|assigned| assigned.node))
    }

    fn bans_without_instance(&self, clone: ResourceId) -> Runs<ScoreFunction> {
        let instances = self.resources[clone].children.iter();
        let hosts: IdSet<NodeId> = instances
            .filter(|&&instance| !self.any_blocked(instance))
            .filter_map(|&instance| Some(self.assigned_node(instance)?.node))
            .collect();
        let score = |node| if hosts.contains(node) { Score::ZERO } else { Score::MINUS_INFINITY };
        self.by_node(|node| ScoreFunction::adding(score(node)))
    }

    /// Adds the colocation's score to a node for each of the `hosts` that the node matches.
    fn additions_near(
        &self,
        hosts: &[Option<NodeId>],
        clone: ResourceId,
        link: Link,
    ) -> Runs<ScoreFunction> {
        let class = |node| self.class(link.attribute, node, clone) as usize;
        let mut by_class = vec![ScoreFunction::default(); self.class_count(link.attribute)];
        for &host in hosts {
            let sum = &mut by_class[class(host)];
            *sum = sum.then(ScoreFunction::adding(link.score));
        }
        self.by_node(|node| by_class[class(Some(node))])
    }

    fn by_node(&self, function: impl Fn(NodeId) -> ScoreFunction) -> Runs<ScoreFunction> {
        self.nodes.ids().map(|node| (NodeRange::single(node), function(node))).collect()
    }
}
