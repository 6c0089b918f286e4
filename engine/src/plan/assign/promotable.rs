//! Chooses which instances of a promotable clone are promoted.
//!
//! Agents set a promotion score for each instance in a node attribute. Locations and colocations
//! for the promoted role are added to it. The result becomes the instance's priority, and then the
//! score of its node. The instances with the best scores are promoted.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::assigner::{Assigned, Assigner};
use super::colocation::{Side, add_priorities};
use super::last_choice::is_relieved;
use crate::base::id::{IdSet, NodeId, ResourceId, Table};
use crate::base::value::Score;
use crate::cib::diagnostic::Severity;
use crate::plan::config::{NoQuorumPolicy, Role, Variant};
use crate::plan::score::{Cause, Change};

/// The attribute of a `node_state` with which each unmanaged primary there counts against `promoted-max`.
pub const COUNTS_PRIMARIES: &str = "lockstep-counts-primaries";

impl Assigner<'_> {
    /// Adds promotion scores to the node scores of the instances, so that they are placed where
    /// they can be promoted. An instance's highest promotion score becomes its priority.
    pub(super) fn add_promotion_scores(&mut self, clone: ResourceId) {
        if std::mem::replace(&mut self.resources[clone].promotion_scores_added, true) {
            return;
        }
        let known = InstanceStates::new(self, clone);
        for &instance in self.children(clone).iter() {
            let names = self.promotion_names(instance);
            let nodes: Vec<NodeId> =
                self.resources[instance].table.iter().map(|(node, _)| node).collect();
            for node in nodes {
                if !self.nodes.available(node) {
                    continue; // instances cannot be promoted there
                }
                let score = self.promotion_score(&names, node, &known).unwrap_or(0);
                let scratch = &mut self.resources[instance];
                if score > 0
                    && let Some(entry) = scratch.table.get_mut(node)
                {
                    let change = Change::Add(Score::from(score));
                    if change.apply(entry.score) != entry.score {
                        self.ledger.change((instance, node), entry, change, Cause::Promotion);
                    }
                }
                scratch.priority = scratch.priority.max(score);
            }
        }
    }

    /// Chooses the roles of all instances after they are assigned.
    pub(super) fn choose_roles(&mut self, clone: ResourceId) {
        // From here on, the table counts promoted instances.
        self.resources[clone].table.update(|_, entry| entry.count = 0);
        let known = InstanceStates::new(self, clone);
        for &instance in self.children(clone).iter() {
            self.set_priority(clone, instance, &known);
        }
        self.sort_by_promotion(clone);
        let instances = self.children(clone);
        let mut promoted = instances.iter().map(|it| i32::from(self.stays_promoted(*it))).sum();
        for &instance in instances.iter() {
            if self.stays_promoted(instance) {
                self.choose_role(clone, instance, &mut 0);
            } else {
                self.choose_role(clone, instance, &mut promoted);
            }
        }
    }

    /// Whether an instance has a promoted member that may not be demoted. The peer only counts it if it would
    /// also choose it, so only nodes with [`COUNTS_PRIMARIES`] have such instances.
    fn stays_promoted(&self, resource: ResourceId) -> bool {
        let (seen, children) = (self.observed(resource), &self.resources[resource].children);
        if !children.is_empty() {
            return children.iter().any(|child| self.stays_promoted(*child));
        }
        let counts = |node: &NodeId| {
            let element = self.world.state.node_states[*node].element;
            element.is_some_and(|it| self.world.document.attr(it, COUNTS_PRIMARIES).is_some())
        };
        seen.role == Role::Promoted && !seen.managed && seen.active_on.iter().any(counts)
    }

    /// Calculates the promotion priority of an instance.
    fn set_priority(&mut self, clone: ResourceId, instance: ResourceId, known: &InstanceStates) {
        if self.role(instance) == Role::Started {
            self.current_role_unpromoted(instance);
        }
        let assigned = self.assigned_nodes(instance);
        if assigned.len() > 1 {
            let message =
                format!("Cannot promote non-colocated child {}", self.configured(instance).id);
            self.add_error(instance, message);
        }
        let [Assigned { node, .. }] = assigned[..] else {
            return;
        };

        let next_role = self.next_role(instance);
        match next_role {
            Role::Started | Role::Unknown
                if is_relieved(self.world.state, node) && self.role(instance) != Role::Promoted =>
            {
                self.resources[instance].priority = Score::MINUS_INFINITY.value();
            }
            Role::Started | Role::Unknown => {
                let names = self.promotion_names(instance);
                // Without a promotion score, only a location can lead to a promotion.
                let score = self.promotion_score(&names, node, known).unwrap_or(-1);
                self.resources[instance].priority = score;
            }
            Role::Unpromoted | Role::Stopped => {
                self.resources[instance].priority = Score::MINUS_INFINITY.value();
            }
            Role::Promoted => {}
        }
        self.add_promoted_locations(instance, instance, node);
        self.add_promoted_locations(instance, clone, node);
        for index in self.colocations_of(instance, Side::ThisWith) {
            self.apply_colocation(instance, self.lists.link(index).primary, index);
        }
        let scratch = &mut self.resources[instance];
        scratch.promotion_priority = match next_role {
            Role::Promoted => Score::INFINITY.value(),
            _ => scratch.priority,
        };
    }

    fn current_role_unpromoted(&mut self, resource: ResourceId) {
        let scratch = &mut self.resources[resource];
        if scratch.role == Role::Started {
            scratch.role = Role::Unpromoted;
        }
        for &child in self.children(resource).iter() {
            self.current_role_unpromoted(child);
        }
    }

    /// Adds the scores of a resource's locations for the promoted role on a node.
    fn add_promoted_locations(&mut self, instance: ResourceId, located: ResourceId, node: NodeId) {
        let mut priority = self.resources[instance].priority;
        for &index in &self.resources[located].locations {
            let location = &self.world.constraints.locations[index as usize];
            if location.role == Some(Role::Promoted)
                && let Some((_, score)) = location.nodes.iter().find(|(other, _)| *other == node)
            {
                priority = add_priorities(priority, score.value());
            }
        }
        self.resources[instance].priority = priority;
    }

    /// Sorts the instances by their promotion priority, which includes the scores of the clone on
    /// their nodes.
    fn sort_by_promotion(&mut self, clone: ResourceId) {
        if std::mem::replace(&mut self.resources[clone].roles_chosen, true) {
            return;
        }
        self.merging.insert(clone);
        self.add_priorities_to_nodes(clone);
        for index in self.colocations_of(clone, Side::WithThis) {
            let link = self.lists.link(index);
            if link.primary_role == Role::Promoted && self.has_influence(link, link.primary) {
                self.merge_scores_into(clone, link.dependent, index, true);
            }
        }
        for (index, ticket) in (0u32..).zip(&self.world.constraints.tickets) {
            if ticket.resource == clone && ticket.role == Some(Role::Promoted) && !ticket.satisfied
            {
                self.ban_everywhere(clone, Cause::Ticket(index));
            }
        }
        self.set_priorities_to_nodes(clone);

        let mut instances = self.children(clone);
        self.sort_instances_by(Arc::make_mut(&mut instances), |assigner, a, b| {
            let priority = |instance| assigner.resources[instance].promotion_priority;
            let role = |instance| assigner.role(instance);
            priority(b).cmp(&priority(a)).then_with(|| role(b).cmp(&role(a)))
        });
        self.resources[clone].children = instances;
        self.merging.remove(clone);
    }

    fn add_priorities_to_nodes(&mut self, clone: ResourceId) {
        for &instance in self.children(clone).iter() {
            let priority = self.resources[instance].promotion_priority;
            if priority >= 0
                && let Some(Assigned { node, .. }) = self.assigned_node(instance)
                && let Some(entry) = self.resources[clone].table.get_mut(node)
            {
                let change = Change::Add(Score::from(priority));
                self.ledger.change((clone, node), entry, change, Cause::Promotion);
            }
        }
    }

    fn set_priorities_to_nodes(&mut self, clone: ResourceId) {
        for &instance in self.children(clone).iter() {
            let assigned = self.assigned_node(instance);
            let score = assigned.and_then(|at| self.resources[clone].table.score(at.node));
            let scratch = &mut self.resources[instance];
            if !scratch.managed && scratch.next_role == Role::Promoted {
                scratch.promotion_priority = Score::INFINITY.value();
            } else if assigned.is_none() {
                scratch.promotion_priority = Score::MINUS_INFINITY.value();
            } else if scratch.promotion_priority >= 0
                && let Some(score) = score
            {
                scratch.promotion_priority = score.value();
            }
        }
    }

    /// Promotes an instance if it is allowed and the maximum is not reached.
    fn choose_role(&mut self, clone: ResourceId, instance: ResourceId, promoted: &mut i32) {
        let node = self.assigned_node(instance).map(|assigned| assigned.node);
        let scratch = &self.resources[instance];
        self.report.promotion(instance, node, Score::from(scratch.promotion_priority));

        let Variant::Clone(settings) = &self.configured(clone).variant else {
            return;
        };
        let may_be = scratch.promotion_priority >= 0
            && (*promoted < settings.promoted_max || !self.resources[clone].managed);
        let chosen = if may_be {
            self.node_to_be_promoted_on(clone, instance, settings.promoted_node_max)
        } else {
            None
        };
        let Some(node) = chosen else {
            self.next_role_unpromoted(instance);
            return;
        };
        let options = &self.world.config.options;
        if scratch.role < Role::Promoted
            && !options.quorate
            && options.no_quorum_policy == NoQuorumPolicy::Freeze
        {
            let id = &self.configured(instance).id;
            let message = format!("Clone instance {id} cannot be promoted without quorum");
            self.add_diagnostic(Severity::Notice, instance, message);
            self.next_role_unpromoted(instance);
            return;
        }
        if let Some(entry) = self.resources[clone].table.get_mut(node) {
            entry.count += 1;
        }
        self.next_role_promoted(instance);
        *promoted += 1;
    }

    /// The node where an instance with all its members can be promoted.
    fn node_to_be_promoted_on(
        &self,
        clone: ResourceId,
        instance: ResourceId,
        max_per_node: i32,
    ) -> Option<NodeId> {
        let scratch = &self.resources[instance];
        for &child in scratch.children.iter() {
            self.node_to_be_promoted_on(clone, child, max_per_node)?;
        }
        let node = self.assigned_node(instance)?.node;
        if !scratch.managed {
            if self.role(instance) != Role::Promoted {
                return None;
            }
        } else if scratch.priority < 0 || !self.nodes.available(node) || !self.will_be_up(node) {
            return None;
        }
        let count = self.resources[clone].table.get(node)?.count;
        (count < max_per_node || !scratch.managed).then_some(node)
    }

    /// Whether a node will be up. For a guest, its launcher must be assigned.
    fn will_be_up(&self, node: NodeId) -> bool {
        let launcher = self.nodes.get(node).launcher;
        launcher.is_none_or(|launcher| self.assigned_node(launcher).is_some())
    }

    fn next_role_unpromoted(&mut self, resource: ResourceId) {
        let stays = !self.assigned_nodes(resource).is_empty();
        let scratch = &mut self.resources[resource];
        scratch.next_role = if stays { Role::Unpromoted } else { Role::Stopped };
        for &child in self.children(resource).iter() {
            self.next_role_unpromoted(child);
        }
    }

    fn next_role_promoted(&mut self, resource: ResourceId) {
        let scratch = &mut self.resources[resource];
        if scratch.next_role == Role::Unknown {
            scratch.next_role = Role::Promoted;
        }
        for &child in self.children(resource).iter() {
            self.next_role_promoted(child);
        }
    }
}

/// The names of the node attributes for a primitive's promotion score.
struct PromotionName {
    primitive: ResourceId,
    /// The name with the resource's history name, which agents use.
    attribute: String,
    /// The name without an instance number, for anonymous instances without a history.
    fallback: Option<String>,
}

impl Assigner<'_> {
    fn promotion_names(&self, resource: ResourceId) -> Vec<PromotionName> {
        let mut names = Vec::new();
        self.collect_promotion_names(resource, &mut names);
        names
    }

    fn collect_promotion_names(&self, resource: ResourceId, names: &mut Vec<PromotionName>) {
        let scratch = &self.resources[resource];
        for &child in scratch.children.iter() {
            self.collect_promotion_names(child, names);
        }
        if scratch.children.is_empty() {
            let configured = self.configured(resource);
            let name = self.observed(resource).history_id.as_ref().unwrap_or(&configured.id);
            let base = base_name(&configured.id);
            names.push(PromotionName {
                primitive: resource,
                attribute: format!("master-{name}"),
                fallback: (!configured.unique && base != configured.id)
                    .then(|| format!("master-{base}")),
            });
        }
    }

    /// The promotion score of an instance on a node: the sum over its primitives. `None` if no
    /// primitive has one.
    fn promotion_score(
        &self,
        names: &[PromotionName],
        node: NodeId,
        known: &InstanceStates,
    ) -> Option<i32> {
        names
            .iter()
            .filter_map(|name| {
                let text = self.promotion_attribute(name, node)?;
                known
                    .score_applies(self, name.primitive, node)
                    .then(|| Score::parse(text).unwrap_or_default().value())
            })
            .reduce(i32::saturating_add)
    }

    fn promotion_attribute(&self, name: &PromotionName, node: NodeId) -> Option<&str> {
        let mut holder = node;
        if let Some(launcher) = self.nodes.get(node).launcher
            && self.configured(name.primitive).targets_host()
        {
            holder = if self.resources[name.primitive].unassigned {
                *self.active_on(launcher).first()?
            } else {
                self.resources[launcher].assigned?.node
            };
        }
        let attributes = &self.world.state.node_states[holder].attributes;
        let value = attributes.get(name.attribute.as_str());
        value.or_else(|| attributes.get(name.fallback.as_deref()?)).map(AsRef::as_ref)
    }
}

/// Where the instances of an anonymous clone are active or were probed, by primitive without an
/// instance number. These instances are interchangeable, so the state of one applies to the others.
struct InstanceStates {
    by_name: BTreeMap<String, PrimitiveInstances>,
}

struct PrimitiveInstances {
    /// The active instance on each node: the first one, if there are several.
    active: Table<NodeId, Option<ResourceId>>,
    /// Nodes where any instance was probed.
    probed: IdSet<NodeId>,
}

impl InstanceStates {
    fn new(assigner: &Assigner<'_>, clone: ResourceId) -> Self {
        let mut known = InstanceStates { by_name: BTreeMap::new() };
        if !assigner.configured(clone).unique {
            for &instance in assigner.resources[clone].children.iter() {
                known.add(assigner, instance);
            }
        }
        known
    }

    fn add(&mut self, assigner: &Assigner<'_>, resource: ResourceId) {
        let children = &assigner.resources[resource].children;
        if !children.is_empty() {
            for &child in children.iter() {
                self.add(assigner, child);
            }
            return;
        }
        let name = base_name(&assigner.configured(resource).id);
        if !self.by_name.contains_key(name) {
            let active = Table::filled(None, assigner.world.state.nodes.len());
            let unknown = PrimitiveInstances { active, probed: IdSet::new() };
            self.by_name.insert(name.to_owned(), unknown);
        }
        let Some(known) = self.by_name.get_mut(name) else {
            return;
        };
        for &node in assigner.active_on(resource) {
            known.active[node].get_or_insert(resource);
        }
        for node in assigner.observed(resource).known_on.iter() {
            known.probed.insert(node);
        }
    }

    /// Whether a promotion score applies on a node: the instance is allowed there, and the state of
    /// the node is known. At cluster start no state is known, and all scores apply.
    fn score_applies(&self, assigner: &Assigner<'_>, primitive: ResourceId, node: NodeId) -> bool {
        let configured = assigner.configured(primitive);
        let observed = assigner.observed(primitive);
        let same =
            if configured.unique { None } else { self.by_name.get(base_name(&configured.id)) };
        let by_same = same.is_some_and(|same| match same.active[node] {
            Some(active) => active == primitive,
            None => same.probed.contains(node),
        });
        let nothing_known = observed.active_on.is_empty() && observed.known_on.is_empty();
        let by_itself = observed.known_on.contains(node) || observed.active_on.contains(&node);
        let allowed = assigner.resources[primitive].table.score(node);
        (by_same || nothing_known || by_itself) && allowed.is_some_and(|score| !score.is_negative())
    }
}

/// An id without its instance number. (Names in histories follow other rules: see `state::names`.)
fn base_name(id: &str) -> &str {
    match id.rsplit_once(':') {
        Some((base, number))
            if !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit()) =>
        {
            base
        }
        _ => id,
    }
}
