//! Applies a colocation to its dependent after the primary is assigned.
//!
//! If the dependent is not assigned yet, the colocation changes its node scores. If it is assigned
//! and belongs to a promotable clone, the colocation changes its promotion priority.
//!
//! If the dependent is a group, the colocation applies to its first member, or to each member.
//! Collective resources as primaries are handled in [`super::collective`].

use super::{Link, MergedScores};
use crate::base::id::ResourceId;
use crate::base::value::Score;
use crate::plan::assign::assigner::{Assigner, Attempt};
use crate::plan::config::{Group, Role, Variant};
use crate::plan::score::{Cause, NodeEntry, NodeRange, overlaps};

/// What a colocation can change at this point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::plan::assign) enum Affects {
    Nothing,
    Location,
    Role,
}

/// Adds priorities like scores: sums saturate, and −INFINITY wins.
pub(in crate::plan::assign) fn add_priorities(a: i32, b: i32) -> i32 {
    (Score::from(a) + Score::from(b)).value()
}

impl Assigner<'_> {
    /// Applies a colocation to a dependent. Returns the change of its priority.
    pub(in crate::plan::assign) fn apply_colocation(
        &mut self,
        dependent: ResourceId,
        primary: ResourceId,
        index: u32,
    ) -> i32 {
        match &self.configured(dependent).variant {
            Variant::Primitive(_) => self.apply_for_primary(dependent, primary, index),
            Variant::Group(group) => self.apply_to_group(dependent, group, primary, index),
            // The instances of clones and bundles apply the colocations.
            Variant::Clone(_) | Variant::Bundle(_) => 0,
        }
    }

    /// Applies the colocation to the first member, or to each one if members need not be colocated.
    fn apply_to_group(
        &mut self,
        dependent: ResourceId,
        group: &Group,
        primary: ResourceId,
        index: u32,
    ) -> i32 {
        let members = &self.configured(dependent).children;
        let Some(&first) = members.first() else {
            return 0;
        };
        let mut delta = 0;
        if group.colocated {
            delta = self.apply_colocation(first, primary, index);
        } else if self.lists.link(index).score.is_infinite() {
            self.refuse_mandatory(dependent, index);
        } else {
            for &member in members {
                let added = self.apply_to_primitive(member, primary, index);
                delta = add_priorities(delta, added);
            }
        }
        if delta != 0 {
            let priority = &mut self.resources[dependent].priority;
            *priority = add_priorities(delta, *priority);
        }
        delta
    }

    pub(super) fn refuse_mandatory(&mut self, group: ResourceId, index: u32) {
        let link = self.lists.link(index);
        let name = |resource| self.configured(resource).id.clone();
        let dependent = name(link.dependent);
        let message = if group == link.dependent {
            format!(
                "{dependent}: Cannot perform mandatory colocation between non-colocated group and \
                 {}",
                name(link.primary)
            )
        } else {
            format!(
                "{dependent}: Cannot perform mandatory colocation with non-colocated group {}",
                name(group)
            )
        };
        self.add_error(group, message);
    }

    pub(super) fn apply_for_primary(
        &mut self,
        dependent: ResourceId,
        primary: ResourceId,
        index: u32,
    ) -> i32 {
        match &self.configured(primary).variant {
            Variant::Primitive(_) => self.apply_to_primitive(dependent, primary, index),
            Variant::Group(group) => self.apply_with_group(dependent, primary, group, index),
            Variant::Clone(clone) => self.apply_with_clone(dependent, primary, clone, index),
            Variant::Bundle(bundle) => self.apply_with_bundle(dependent, primary, bundle, index),
        }
    }

    /// Applies the colocation between two primitives.
    fn apply_to_primitive(
        &mut self,
        dependent: ResourceId,
        primary: ResourceId,
        index: u32,
    ) -> i32 {
        match self.affects(dependent, primary, self.lists.link(index), false) {
            Affects::Nothing => 0,
            Affects::Location => {
                self.apply_to_scores(dependent, primary, index);
                0
            }
            Affects::Role => self.apply_to_priority(dependent, primary, index),
        }
    }

    /// What a colocation changes at this point. With `preview`: what it would change if both
    /// resources could be assigned now.
    pub(in crate::plan::assign) fn affects(
        &self,
        dependent: ResourceId,
        primary: ResourceId,
        link: Link,
        preview: bool,
    ) -> Affects {
        if !preview && self.resources[primary].unassigned {
            return Affects::Nothing;
        }
        // A container has the role of the resource that runs in it.
        let in_role = self.inside(dependent);
        let is_assigned = |resource: ResourceId| !self.resources[resource].unassigned;
        if link.dependent_role >= Role::Unpromoted
            && self
                .configured(in_role)
                .parent
                .is_some_and(|parent| self.configured(parent).promotable)
            && is_assigned(in_role)
        {
            return Affects::Role;
        }
        if !preview && is_assigned(dependent) {
            return Affects::Nothing;
        }
        let will_be = |resource: ResourceId, role: Role| {
            role == Role::Unknown || role == self.resources[resource].next_role
        };
        if will_be(in_role, link.dependent_role) && will_be(self.inside(primary), link.primary_role)
        {
            Affects::Location
        } else {
            Affects::Nothing
        }
    }

    /// The resource inside a bundle's container. Other resources are returned unchanged.
    fn inside(&self, resource: ResourceId) -> ResourceId {
        let configured = self.configured(resource);
        if configured.replica_container
            && let Some(bundle) = configured.parent
            && let Variant::Bundle(bundle) = &self.configured(bundle).variant
            && let Some(replica) =
                bundle.replicas.iter().find(|replica| replica.container == resource)
            && let Some(child) = replica.child
        {
            return child;
        }
        resource
    }

    /// Changes the dependent's node scores. An optional colocation is dropped if it leaves no
    /// usable node.
    fn apply_to_scores(&mut self, dependent: ResourceId, primary: ResourceId, index: u32) {
        let link = self.lists.link(index);
        let primary_node = self.resources[primary].assigned.map(|assigned| assigned.node);
        if primary_node.is_none() && link.score.is_negative() {
            return; // the primary is not running, so there is nothing to avoid
        }
        let matching = primary_node
            .map(|node| self.matching_nodes(link.attribute, dependent, primary, node))
            .unwrap_or_default();
        let mut table = self.resources[dependent].table.clone();
        let changed = |(range, (entry, &matches)): (NodeRange, (&NodeEntry, &bool))| {
            let new = if primary_node.is_none() {
                entry.score + -link.score
            } else if matches {
                // A mandatory colocation bans the other nodes and does not change this score.
                if link.score.is_infinite() {
                    return None;
                }
                entry.score + link.score
            } else if link.score.is_infinite() {
                Score::MINUS_INFINITY
            } else {
                return None;
            };
            (new != entry.score).then_some((range, new))
        };
        let changed: Vec<_> = overlaps(table.runs(), matching.iter()).filter_map(changed).collect();
        table.set_scores(&changed);
        let mandatory = link.score.is_infinite() || link.score.is_minus_infinite();
        if mandatory || self.any_usable(&table) {
            let scratch = &mut self.resources[dependent];
            scratch.copies += 1;
            self.ledger.replace(dependent, &mut scratch.table, table, Cause::Colocation(index));
        }
    }

    /// Changes the dependent's promotion priority.
    fn apply_to_priority(&mut self, dependent: ResourceId, primary: ResourceId, index: u32) -> i32 {
        let link = self.lists.link(index);
        let node =
            |resource: ResourceId| self.resources[resource].assigned.map(|assigned| assigned.node);
        let (dependent_node, primary_node) = (node(dependent), node(primary));
        if dependent_node.is_none() {
            return 0;
        }
        if primary_node.is_some()
            && link.primary_role != Role::Unknown
            && link.primary_role != self.resources[self.inside(primary)].next_role
        {
            return 0;
        }
        let colocated = self.class(link.attribute, dependent_node, dependent)
            == self.class(link.attribute, primary_node, primary);
        let delta = if colocated {
            if link.dependent_role == Role::Unpromoted { -link.score } else { link.score }
        } else if link.score.is_infinite() && link.dependent_role == Role::Promoted {
            -link.score
        } else {
            return 0;
        };
        let priority = &mut self.resources[dependent].priority;
        *priority = add_priorities(delta.value(), *priority);
        delta.value()
    }

    /// Applies a colocation in which the resource is the dependent. The primary is assigned first
    /// if necessary. If no usable node remains, the change is reverted for optional
    /// anti-colocations and for colocations of the promoted role.
    pub(in crate::plan::assign) fn apply_this_with(&mut self, resource: ResourceId, index: u32) {
        let link = self.lists.link(index);
        let can_be_undone = link.dependent_role >= Role::Promoted
            || link.score.is_negative() && !link.score.is_minus_infinite();
        let before = can_be_undone.then(|| {
            let scratch = &self.resources[resource];
            (scratch.table.clone(), scratch.copies + 1)
        });
        if self.resources[link.primary].unassigned {
            self.assign(link.primary, None, Attempt::Final);
        }
        self.apply_colocation(resource, link.primary, index);
        if let Some((before, copies)) = before
            && !self.any_usable(&self.resources[resource].table)
        {
            let scratch = &mut self.resources[resource];
            scratch.copies = copies;
            self.ledger.replace(resource, &mut scratch.table, before, Cause::Undone);
        }
    }

    /// Merges the scores of a colocation's dependent, and of its dependents, into the primary's.
    pub(in crate::plan::assign) fn add_dependent_scores(
        &mut self,
        primary: ResourceId,
        index: u32,
    ) {
        let link = self.lists.link(index);
        if !self.has_influence(link, link.primary) {
            return;
        }
        let nonnegative = self.is_clone(primary);
        self.merge_scores_into(primary, link.dependent, index, nonnegative);
    }

    /// Merges the scores of `source` into those of `target`.
    pub(in crate::plan::assign) fn merge_scores_into(
        &mut self,
        target: ResourceId,
        source: ResourceId,
        index: u32,
        nonnegative: bool,
    ) {
        let scratch = &self.resources[target];
        let mut merged = MergedScores::new(scratch.table.clone(), 0);
        let options = super::MergeOptions { nonnegative, droppable: true, this_with: false };
        self.add_colocated_scores(&mut merged, source, target, index, options);
        let scratch = &mut self.resources[target];
        scratch.copies += merged.copies();
        self.ledger.replace(
            target,
            &mut scratch.table,
            merged.into_table(),
            Cause::Colocation(index),
        );
    }
}
