//! Applies colocations whose primary is a collective resource.
//!
//! With a group, the dependent follows one of its members. With a clone or bundle, the dependent
//! follows any instance, or any instance in a certain role. Instances of an interleaved clone
//! follow one instance each.

use super::Link;
use super::apply::add_priorities;
use crate::base::id::{NodeId, ResourceId};
use crate::base::value::Score;
use crate::plan::assign::assigner::{Assigned, Assigner, Attempt};
use crate::plan::config::{Bundle, CloneSettings, Group, Role, Variant};
use crate::plan::score::{Cause, Change, overlaps};

impl Assigner<'_> {
    /// Applies a colocation with a group. If it is mandatory, the dependent follows the last
    /// member, which runs only if all others do. Otherwise it follows the first one.
    pub(super) fn apply_with_group(
        &mut self,
        dependent: ResourceId,
        primary: ResourceId,
        group: &Group,
        index: u32,
    ) -> i32 {
        if self.resources[primary].unassigned {
            return 0;
        }
        let members = &self.configured(primary).children;
        let mandatory = self.lists.link(index).score.is_infinite();
        if group.colocated {
            let member = if mandatory { members.last() } else { members.first() };
            return match member {
                Some(&member) => self.apply_for_primary(dependent, member, index),
                None => 0,
            };
        }
        if mandatory {
            self.refuse_mandatory(primary, index);
            return 0;
        }
        let mut delta = 0;
        for &member in members {
            delta = add_priorities(delta, self.apply_for_primary(dependent, member, index));
        }
        delta
    }

    pub(super) fn apply_with_clone(
        &mut self,
        dependent: ResourceId,
        primary: ResourceId,
        clone: &CloneSettings,
        index: u32,
    ) -> i32 {
        if self.resources[primary].unassigned {
            return 0;
        }
        let link = self.lists.link(index);
        if self.configured(primary).promotable && link.primary_role != Role::Unknown {
            if self.resources[dependent].unassigned {
                self.follow_role(dependent, primary, index);
                return 0;
            }
            if link.dependent_role == Role::Promoted {
                return self.promote_with(dependent, primary, index);
            }
        }
        if self.can_interleave(link, clone.node_max) {
            let found = self.compatible_instance(dependent, primary, Role::Unknown, None);
            return match found {
                Some(instance) => self.apply_colocation(dependent, instance, index),
                None => self.without_instance(dependent, link),
            };
        }
        if self.follow_instances(dependent, primary, index) {
            return 0;
        }
        if link.score.is_infinite() {
            let instances = &self.resources[primary].children;
            let nodes = instances
                .iter()
                .filter(|&&instance| !self.any_blocked(instance))
                .filter_map(|&instance| self.assigned_node(instance))
                .collect::<Vec<_>>();
            self.keep_to_nodes(dependent, &nodes, false, index);
            return 0;
        }
        let mut delta = 0;
        for &instance in self.children(primary).iter() {
            delta = add_priorities(delta, self.apply_for_primary(dependent, instance, index));
        }
        delta
    }

    /// Handles a dependent instance for which there is no compatible instance of the primary.
    fn without_instance(&mut self, dependent: ResourceId, link: Link) -> i32 {
        if link.score.is_infinite() {
            self.assign_to(dependent, None, true, Attempt::Final);
        }
        0
    }

    /// Whether each instance of the dependent follows one instance of the primary.
    fn can_interleave(&mut self, link: Link, primary_node_max: i32) -> bool {
        let dependent = self.configured(link.dependent);
        let node_max = match &dependent.variant {
            Variant::Primitive(_) | Variant::Group(_) => return false,
            Variant::Clone(clone) => clone.node_max,
            Variant::Bundle(bundle) => bundle.replicas_per_host,
        };
        if !dependent.meta_is_true("interleave") {
            return false;
        }
        if node_max != primary_node_max {
            let message = format!(
                "Cannot interleave {} and {} because they do not support the same number of \
                 instances per node",
                dependent.id,
                self.configured(link.primary).id,
            );
            self.add_error(link.dependent, message);
            return false;
        }
        true
    }

    /// The instance of a collective resource on the node of `with`. If `with` is not assigned, its
    /// best node with an instance counts.
    fn compatible_instance(
        &self,
        with: ResourceId,
        collective: ResourceId,
        role: Role,
        attribute: Option<u32>,
    ) -> Option<ResourceId> {
        let find = |node| self.instance_on(collective, node, role, attribute);
        if let Some(assigned) = self.assigned_node(with) {
            return find(assigned.node);
        }
        let (order, candidates) = (self.node_order(None), self.resources[with].candidates());
        // The best node usually has an instance, so the others need not be sorted.
        find(order.best(candidates)?.node)
            .or_else(|| order.sorted(candidates).into_iter().find_map(|other| find(other.node)))
    }

    /// The first instance of a clone that [matches](Self::matches) a node.
    fn instance_on(
        &self,
        clone: ResourceId,
        node: NodeId,
        role: Role,
        attribute: Option<u32>,
    ) -> Option<ResourceId> {
        let matches = |instance: &ResourceId| self.matches(*instance, node, role, attribute);
        let search = || self.resources[clone].children.iter().copied().find(matches);
        if attribute.is_some() {
            return search();
        }
        let mut indexed = self.instance_index.on(clone, node).filter(matches);
        let found = indexed.next();
        if indexed.next().is_some() {
            return search(); // the index does not have the order of instances
        }
        debug_assert_eq!(found, search());
        found
    }

    /// Whether an instance will have a role on a node, or on a node with the same attribute value,
    /// and is not blocked.
    fn matches(
        &self,
        instance: ResourceId,
        node: NodeId,
        role: Role,
        attribute: Option<u32>,
    ) -> bool {
        if role != Role::Unknown && role != self.next_role(instance) || self.any_blocked(instance) {
            return false;
        }
        let Some(assigned) = self.assigned_node(instance) else {
            return false;
        };
        match attribute {
            None => assigned.node == node,
            Some(attribute) => {
                self.class(attribute, Some(assigned.node), instance)
                    == self.class(attribute, Some(node), instance)
            }
        }
    }

    /// Bans the dependent from all other nodes. With `add_scores`, the scores of these nodes are
    /// added.
    fn keep_to_nodes(
        &mut self,
        dependent: ResourceId,
        nodes: &[Assigned],
        add_scores: bool,
        index: u32,
    ) {
        // Of several instances on a node, the last one counts.
        let mut scores: Vec<(NodeId, Score)> =
            nodes.iter().rev().map(|assigned| (assigned.node, assigned.score)).collect();
        scores.sort_by_key(|&(node, _)| node);
        let cause = Cause::Colocation(index);
        self.resources[dependent].table.update(|node, entry| {
            let position = scores.partition_point(|&(other, _)| other < node);
            let change = match scores.get(position) {
                Some(&(other, score)) if other == node => {
                    if !add_scores {
                        return;
                    }
                    Change::Add(score)
                }
                _ => Change::Set(Score::MINUS_INFINITY),
            };
            self.ledger.change((dependent, node), entry, change, cause);
        });
    }

    /// Applies a colocation with a role of a promotable clone to the node scores of the dependent.
    fn follow_role(&mut self, dependent: ResourceId, primary: ResourceId, index: u32) {
        let link = self.lists.link(index);
        let mut nodes = Vec::new();
        for &instance in self.children(primary).iter() {
            let Some(assigned) = self.assigned_node(instance) else {
                continue;
            };
            if self.next_role(instance) != link.primary_role {
                continue;
            }
            nodes.push(assigned);
            if !link.score.is_infinite() {
                self.add_where_same(dependent, primary, assigned.node, index);
            }
        }
        // A colocation between promoted roles does not restrict unpromoted instances.
        if link.score.is_infinite()
            && (link.dependent_role != Role::Promoted || link.primary_role != Role::Promoted)
        {
            self.keep_to_nodes(dependent, &nodes, true, index);
        }
    }

    /// Adds the score to all nodes of the dependent that match the node `at`.
    fn add_where_same(
        &mut self,
        dependent: ResourceId,
        primary: ResourceId,
        at: NodeId,
        index: u32,
    ) {
        let link = self.lists.link(index);
        let matching = self.matching_nodes(link.attribute, dependent, primary, at);
        let mut table = self.resources[dependent].table.clone();
        let scores: Vec<_> = overlaps(table.runs(), matching.iter())
            .filter(|(_, (_, matches))| **matches)
            .map(|(range, (entry, _))| (range, entry.score + link.score))
            .collect();
        table.set_scores(&scores);
        let scratch = &mut self.resources[dependent];
        self.ledger.replace(dependent, &mut scratch.table, table, Cause::Colocation(index));
    }

    /// Applies a colocation with a role of a promotable clone to the promotion priority of the
    /// dependent.
    fn promote_with(&mut self, dependent: ResourceId, primary: ResourceId, index: u32) -> i32 {
        let link = self.lists.link(index);
        let found =
            self.compatible_instance(dependent, primary, link.primary_role, Some(link.attribute));
        let priority = &mut self.resources[dependent].priority;
        if found.is_some() {
            *priority = add_priorities(*priority, link.score.value());
            link.score.value()
        } else if link.score.is_infinite() {
            *priority = Score::MINUS_INFINITY.value();
            Score::MINUS_INFINITY.value()
        } else {
            0
        }
    }

    pub(super) fn apply_with_bundle(
        &mut self,
        dependent: ResourceId,
        primary: ResourceId,
        bundle: &Bundle,
        index: u32,
    ) -> i32 {
        if self.resources[primary].unassigned {
            return 0;
        }
        let link = self.lists.link(index);
        if matches!(self.configured(link.dependent).variant, Variant::Clone(_) | Variant::Bundle(_))
        {
            return match self.compatible_container(dependent, bundle) {
                Some(container) => self.apply_colocation(dependent, container, index),
                None => self.without_instance(dependent, link),
            };
        }
        if !link.score.is_infinite() {
            let mut delta = 0;
            for replica in &bundle.replicas {
                let added = self.apply_for_primary(dependent, replica.container, index);
                delta = add_priorities(delta, added);
            }
            return delta;
        }
        let mut hosts = Vec::new();
        for replica in &bundle.replicas {
            let promoted = replica
                .child
                .is_some_and(|child| self.resources[child].next_role >= Role::Promoted);
            if self.any_blocked(replica.container)
                || link.primary_role >= Role::Promoted && !promoted
            {
                continue;
            }
            hosts.extend(self.assigned_node(replica.container));
        }
        self.keep_to_nodes(dependent, &hosts, false, index);
        0
    }

    /// The container of a bundle on the node of the dependent, or else on its best node that has
    /// one.
    fn compatible_container(&self, dependent: ResourceId, bundle: &Bundle) -> Option<ResourceId> {
        let host = |node: NodeId| {
            let node_scratch = self.nodes.get(node);
            match node_scratch.launcher {
                Some(launcher) if node_scratch.in_bundle => {
                    self.assigned_node(launcher).map(|assigned| assigned.node)
                }
                _ => Some(node),
            }
        };
        let find = |node: NodeId| {
            let mut containers = bundle.replicas.iter().map(|replica| replica.container);
            containers.find(|&container| self.matches(container, node, Role::Unknown, None))
        };
        if let Some(node) = self.assigned_node(dependent).and_then(|assigned| host(assigned.node)) {
            return find(node);
        }
        let nodes = self.node_order(None).sorted(self.resources[dependent].candidates());
        nodes.into_iter().find_map(|candidate| find(host(candidate.node)?))
    }
}
