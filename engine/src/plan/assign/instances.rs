//! Distributes clone instances, or the containers of a bundle, over nodes.
//!
//! Active instances stay on their nodes if possible. The others get the remaining places. There are
//! limits per node and for the whole clone.

use std::cmp::Ordering;
use std::sync::Arc;

use super::assigner::{Assigner, Attempt};
use super::colocation::{MergeOptions, MergedScores, Side};
use crate::base::id::{NodeId, ResourceId};
use crate::base::merge_sort::merge_sort;
use crate::base::value::{Score, integer};
use crate::cib::diagnostic::Severity;
use crate::plan::score::{Cause, Limit, NodeEntry, NodeRange, ScoreTable, overlaps};

impl Assigner<'_> {
    /// Assigns at most `max` instances, and at most `max_per_node` to each node.
    pub(super) fn assign_instances(
        &mut self,
        collective: ResourceId,
        instances: &[ResourceId],
        max: i32,
        max_per_node: i32,
    ) {
        let available = self.reset_counts(collective);
        let optimal_per_node = max.checked_div(available).unwrap_or(0).max(1);
        let mut assigned = 0;

        for &instance in instances {
            if assigned >= max {
                break;
            }
            if let Some(current) = self.node_to_keep(instance, optimal_per_node)
                && self.try_to_keep(instance, current, max_per_node, max - assigned)
            {
                assigned += 1;
            }
        }
        for &instance in instances {
            if !self.resources[instance].unassigned {
                continue;
            }
            if assigned >= max {
                self.ban_everywhere(instance, Cause::InstanceLimit(Limit::Max));
            } else {
                self.report_if_no_longer_allowed(instance);
                if self.assign_instance(instance, None, max_per_node).is_some() {
                    assigned += 1;
                }
            }
        }
    }

    /// Resets the number of instances per node, which is kept in the collective resource's table.
    /// Returns the number of available nodes.
    fn reset_counts(&mut self, collective: ResourceId) -> i32 {
        let mut available = 0;
        self.resources[collective].table.update(|node, entry| {
            entry.count = 0;
            available += i32::from(self.nodes.available(node));
        });
        available
    }

    /// The current node of an instance that may stay there.
    fn node_to_keep(&self, instance: ResourceId, optimal_per_node: i32) -> Option<NodeId> {
        let scratch = &self.resources[instance];
        if !scratch.unassigned || scratch.failed {
            return None;
        }
        let node = self.current_node(instance)?;
        let count = self.collective_table(instance).get(node).map(|entry| entry.count);
        let full = count.is_some_and(|count| count >= optimal_per_node);
        (self.nodes.usable_at_base_score(node) && !full).then_some(node)
    }

    fn report_if_no_longer_allowed(&mut self, instance: ResourceId) {
        if let Some(node) = self.current_node(instance)
            && self.collective_table(instance).get(node).is_none()
        {
            let message = format!(
                "{} is running on {} which is no longer allowed",
                self.configured(instance).id,
                self.world.state.nodes[node].name
            );
            self.add_diagnostic(Severity::Notice, instance, message);
        }
    }

    /// The table that counts the instances per node.
    fn collective_table(&self, instance: ResourceId) -> &ScoreTable {
        let parent = self.configured(instance).parent.unwrap_or(instance);
        &self.resources[parent].table
    }

    /// Tries to assign an instance to its current node. If another node is better, its place there
    /// stays reserved, and the next try sees it as taken. So nodes get instances by preference, but
    /// as few as possible move.
    fn try_to_keep(
        &mut self,
        instance: ResourceId,
        current: NodeId,
        max_per_node: i32,
        available: i32,
    ) -> bool {
        let Some(parent) = self.configured(instance).parent else {
            return false;
        };
        let score = self.resources[instance].table.score(current);
        if !score.is_some_and(|score| self.nodes.usable(current, score)) {
            return false;
        }
        let before = self.save_tables(instance);
        let counts_before = self.resources[parent].table.clone();

        let mut kept = false;
        for _ in 0..available {
            let chosen = self.assign_instance(instance, Some(current), max_per_node);
            if chosen == Some(current) {
                kept = true;
                break;
            }
            self.restore_tables(&before);
            if chosen.is_none() {
                self.resources[instance].unassigned = true;
                break;
            }
            self.unassign(instance);
        }

        let table = &mut self.resources[parent].table;
        self.ledger.replace(parent, table, counts_before, Cause::Undone);
        if kept {
            self.count_instance(instance, current);
        }
        kept
    }

    /// Assigns an instance. With a preferred node this is only a trial.
    fn assign_instance(
        &mut self,
        instance: ResourceId,
        prefer: Option<NodeId>,
        max_per_node: i32,
    ) -> Option<NodeId> {
        if self.resources[instance].assigning {
            return None; // a cycle of colocations
        }
        self.ban_full_nodes(instance, max_per_node);
        let attempt = if prefer.is_some() { Attempt::Trial } else { Attempt::Final };
        let chosen = self.assign(instance, prefer, attempt);
        if let Some(node) = chosen {
            self.count_instance(instance, node);
        }
        chosen
    }

    /// Counts an instance on a node.
    fn count_instance(&mut self, instance: ResourceId, node: NodeId) {
        if let Some(parent) = self.configured(instance).parent
            && let Some(entry) = self.resources[parent].table.get_mut(node)
        {
            entry.count += 1;
        }
    }

    /// Bans an instance and its members from nodes that cannot take it.
    fn ban_full_nodes(&mut self, instance: ResourceId, max_per_node: i32) {
        let parent = self.configured(instance).parent.unwrap_or(instance);
        let removed = self.configured(instance).removed;
        let collective = &self.resources[parent].table;
        let limit = |counted: Option<&NodeEntry>, available: bool| match counted {
            _ if removed => Some(Limit::Surplus),
            _ if !available => Some(Limit::NodeUnavailable),
            None => Some(Limit::Forbidden),
            Some(entry) if entry.score.is_negative() => Some(Limit::Forbidden),
            Some(entry) if entry.count >= max_per_node => Some(Limit::PerNode),
            Some(_) => None,
        };
        let limits = overlaps(collective.slots(), self.nodes.availability())
            .filter_map(|(range, (counted, available))| Some((range, limit(counted, available)?)));
        let bans: Vec<(NodeRange, Cause)> = overlaps(self.resources[instance].table.runs(), limits)
            .map(|(range, (_, limit))| (range, Cause::InstanceLimit(limit)))
            .collect();
        for &part in std::iter::once(&instance).chain(&self.configured(instance).children) {
            self.ledger.ban(part, &mut self.resources[part].table, &bans);
        }
    }

    /// Sorts instances in the order of assignment.
    pub(super) fn sort_instances(&mut self, instances: &mut [ResourceId]) {
        self.sort_instances_by(instances, |_, _, _| Ordering::Equal);
    }

    /// Like [`Assigner::sort_instances`], with a comparison that takes precedence.
    pub(super) fn sort_instances_by(
        &mut self,
        instances: &mut [ResourceId],
        first: impl Fn(&Self, ResourceId, ResourceId) -> Ordering,
    ) {
        let keys: Vec<InstanceKey> =
            instances.iter().map(|&instance| self.instance_key(instance)).collect();
        // Scores from colocations are expensive and rarely needed.
        let mut colocated: Vec<Option<Score>> = vec![None; keys.len()];
        let mut order: Vec<usize> = (0..keys.len()).collect();
        merge_sort(&mut order, |&a, &b| {
            let (key_a, key_b) = (&keys[a], &keys[b]);
            first(self, key_a.instance, key_b.instance).then_with(|| {
                key_a.compare(key_b).unwrap_or_else(|(node_a, node_b)| {
                    let score_a = *colocated[a]
                        .get_or_insert_with(|| self.colocated_score(key_a.instance, node_a));
                    let score_b = *colocated[b]
                        .get_or_insert_with(|| self.colocated_score(key_b.instance, node_b));
                    score_b.cmp(&score_a).then(key_a.number.cmp(&key_b.number))
                })
            })
        });
        let sorted: Vec<ResourceId> = order.into_iter().map(|index| keys[index].instance).collect();
        instances.copy_from_slice(&sorted);
    }

    fn instance_key(&self, instance: ResourceId) -> InstanceKey {
        let scratch = &self.resources[instance];
        let current = self.current_node(instance);
        let allowed =
            |node: NodeId| scratch.table.score(node).is_some_and(|score| !score.is_negative());
        let node = current.filter(|&node| allowed(node));
        InstanceKey {
            instance,
            active_on: self.active_on(instance).len(),
            forbidden: current.is_some() && node.is_none(),
            priority: scratch.priority,
            node,
            available: node.is_some_and(|node| self.nodes.available(node)),
            count: node.and_then(|node| Some(self.collective_table(instance).get(node)?.count)),
            failed: self.any_failed(instance),
            number: instance_number(&self.configured(instance).id),
        }
    }

    /// The score on a node that an instance gets from its colocations, directly and indirectly.
    fn colocated_score(&mut self, instance: ResourceId, node: NodeId) -> Score {
        let mut table = ScoreTable::new();
        *table.entry(node, Score::ZERO) = self.nodes.base_entry(node);
        let mut merged = MergedScores::new(table, 0);
        let options = MergeOptions { nonnegative: false, droppable: false, this_with: false };
        for index in self.colocations_of(instance, Side::ThisWith) {
            let primary = self.lists.link(index).primary;
            self.add_colocated_scores(&mut merged, primary, instance, index, options);
        }
        let options = MergeOptions { nonnegative: true, ..options };
        if let Some(preferences) = self.shared_preferences(instance, Some(instance), None) {
            self.merge_preferences(&mut merged, instance, &preferences, options);
        } else {
            for index in self.colocations_of(instance, Side::WithThis) {
                let link = self.lists.link(index);
                if self.has_influence(link, instance) {
                    self.add_colocated_scores(
                        &mut merged,
                        link.dependent,
                        instance,
                        index,
                        options,
                    );
                }
            }
        }
        merged.into_table().score(node).unwrap_or_default()
    }

    /// Sorts the instances of an ordered clone by number.
    pub(super) fn sort_by_instance_number(&mut self, clone: ResourceId) {
        let resources = &self.world.state.resources;
        Arc::make_mut(&mut self.resources[clone].children)
            .sort_by_key(|&instance| instance_number(&resources[instance].id));
    }
}

/// The properties that decide the order of instances.
struct InstanceKey {
    instance: ResourceId,
    active_on: usize,
    /// Whether it is active on a node where it is not allowed.
    forbidden: bool,
    priority: i32,
    /// The current node, if it is allowed there.
    node: Option<NodeId>,
    available: bool,
    /// Number of instances on the current node; `None` if the clone has no entry for the node.
    count: Option<i32>,
    failed: bool,
    number: i64,
}

impl InstanceKey {
    /// Compares two instances. If only colocations can decide, returns their nodes instead. The
    /// order can be cyclic, because the properties that are compared depend on both instances.
    fn compare(&self, other: &InstanceKey) -> Result<Ordering, (NodeId, NodeId)> {
        let by_nodes = if self.active_on > 0 && other.active_on > 0 {
            self.active_on.cmp(&other.active_on)
        } else {
            Ordering::Equal
        };
        let before_nodes = by_nodes
            .then(self.forbidden.cmp(&other.forbidden))
            .then(other.priority.cmp(&self.priority));
        if before_nodes.is_ne() {
            return Ok(before_nodes);
        }
        let (node, other_node) = match (self.node, other.node) {
            (None, None) => return Ok(Ordering::Equal),
            (None, Some(_)) => return Ok(Ordering::Greater),
            (Some(_), None) => return Ok(Ordering::Less),
            (Some(node), Some(other_node)) => (node, other_node),
        };
        let by_availability = other.available.cmp(&self.available);
        if by_availability.is_ne() {
            return Ok(by_availability);
        }
        let by_count = match (self.count, other.count) {
            (None, None) => return Ok(Ordering::Equal),
            (None, Some(_)) => return Ok(Ordering::Greater),
            (Some(_), None) => return Ok(Ordering::Less),
            (Some(count), Some(other_count)) => count.cmp(&other_count),
        };
        match by_count.then(self.failed.cmp(&other.failed)) {
            Ordering::Equal => Err((node, other_node)),
            order => Ok(order),
        }
    }
}

/// The number after the last colon, or after the last dash in bundles. (Orderings parse unusual ids
/// differently, like Pacemaker: see `relate::instances`.)
fn instance_number(id: &str) -> i64 {
    let number = id.rsplit_once(':').or_else(|| id.rsplit_once('-'));
    number.and_then(|(_, number)| integer(number)).unwrap_or(0)
}

#[cfg(test)]
mod tests;
