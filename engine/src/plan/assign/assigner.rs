//! The state of the assignment pass.
//!
//! [`Assigner`] holds everything that the pass changes. It starts from the configuration and the
//! observed state; the other files of this module extend it.

use std::sync::Arc;

use super::colocation::{
    AttributeClasses, ColocationLists, DependentsCache, FollowerCache, SumCache, max_merge_steps,
};
use super::fit::Fit;
use super::full_nodes::FullNodeCache;
use super::instance_index::InstanceIndex;
use super::nodes::Nodes;
use super::omitted::OmittedResources;
use super::ranking::Ranking;
use super::report::Report;
use super::resource_order::Ranked;
use super::types::{Placed, PlacedNode, Placement, Turn};
use super::utilization::{Capacity, Shortage};
use crate::base::id::{IdSet, NodeId, ResourceId, Table, shared};
use crate::base::value::Score;
use crate::cib::diagnostic::{Diagnostic, Severity};
use crate::plan::config::{Resource, Role, Variant};
use crate::plan::constraint::Colocation;
use crate::plan::score::{Cause, Change, Ledger, NodeEntry, ScoreTable};
use crate::plan::state::{self, ResourceState, topology};
use crate::plan::world::World;

/// The state of the assignment pass.
pub(super) struct Assigner<'a> {
    pub(super) world: World<'a>,
    pub(super) resources: Table<ResourceId, Scratch>,
    pub(super) nodes: Nodes,
    pub(super) ranking: Option<Ranking>,
    pub(super) full_nodes: FullNodeCache,
    pub(super) instance_index: InstanceIndex,
    pub(super) top: Vec<ResourceId>,
    /// The properties that decided the order of [`Self::top`], if there is a placement strategy.
    pub(super) ranked: Vec<Ranked>,
    pub(super) turns: Vec<Turn>,
    pub(super) omitted: Option<OmittedResources<'a>>,
    pub(super) colocations: Vec<Colocation>,
    pub(super) lists: ColocationLists,
    pub(super) classes: AttributeClasses,
    pub(super) capacity: Capacity,
    pub(super) fit: Option<Fit>,
    /// Resources whose scores are being merged, to detect cycles.
    pub(super) merging: IdSet<ResourceId>,
    pub(super) sum_cache: SumCache,
    /// Whether equal changes of many scores are made at once. Only tests turn this off, to compare.
    pub(super) short_cuts: bool,
    pub(super) dependents: Option<DependentsCache>,
    pub(super) followers: FollowerCache,
    /// Number of colocations that may still be followed while scores are merged.
    pub(super) merge_steps_left: u64,
    /// Number of resources that are being assigned and cannot be entered again. Bundles and the
    /// clones in them do not count.
    pub(super) guarded: u32,
    pub(super) assigned: Vec<(ResourceId, Option<NodeId>)>,
    pub(super) recheck_by: Option<i64>,
    pub(super) report: Report,
    pub(super) ledger: Ledger,
    pub(super) shortages: Vec<Shortage>,
    pub(super) diagnostics: Vec<Diagnostic>,
}

/// A resource during assignment.
pub(super) struct Scratch {
    /// Its scores by node.
    pub(super) table: ScoreTable,
    /// Nodes that were added to the table after the status section was read, in order.
    pub(super) inserted: Vec<NodeId>,
    /// Number of these nodes when assignment began.
    pub(super) inserted_early: usize,
    /// Number of times that Pacemaker would have copied the table (see `hash_order`).
    pub(super) copies: u32,
    /// The node of a primitive.
    pub(super) assigned: Option<Assigned>,
    /// Whether it has not been assigned yet, to a node or to none.
    pub(super) unassigned: bool,
    /// Whether it is being assigned, to detect cycles.
    pub(super) assigning: bool,
    /// For a bundle: the value of [`Assigner::guarded`] when its assignment last began.
    pub(super) begun_at: Option<u32>,
    pub(super) managed: bool,
    pub(super) blocked: bool,
    pub(super) failed: bool,
    pub(super) role: Role,
    pub(super) next_role: Role,
    pub(super) priority: i32,
    pub(super) promotion_priority: i32,
    /// Whether promotion scores are included in the node scores of the instances.
    pub(super) promotion_scores_added: bool,
    /// Whether the roles of the instances are being or have been chosen.
    pub(super) roles_chosen: bool,
    pub(super) exclusive_probes: bool,
    pub(super) lock: Option<(NodeId, i64)>,
    /// `failure-timeout` in milliseconds; 0 means never.
    pub(super) failure_timeout_ms: i64,
    /// Children in their current order: instances are sorted before they are assigned.
    pub(super) children: Arc<[ResourceId]>,
    /// Indexes of the locations for this resource in `Constraints::locations`, newest first.
    pub(super) locations: Vec<u32>,
}

/// A node with its score at the time of assignment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Assigned {
    pub(super) node: NodeId,
    pub(super) score: Score,
}

/// Whether an assignment is final. Trials are reverted, so they change neither roles nor actions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Attempt {
    Trial,
    Final,
}

impl<'a> Assigner<'a> {
    pub(super) fn new(
        world: World<'a>,
        ledger: Ledger,
        omitted: Option<OmittedResources<'a>>,
    ) -> Self {
        let mut assigner = Assigner {
            resources: world
                .state
                .resources
                .iter()
                .zip(world.state.resource_states.iter())
                .map(|(resource, state)| Scratch::new(resource, state))
                .collect(),
            nodes: Nodes::new(world),
            ranking: Ranking::new(world.state.nodes.len()),
            full_nodes: FullNodeCache::default(),
            instance_index: InstanceIndex::default(),
            top: world.state.top.clone(),
            ranked: Vec::new(),
            turns: Vec::new(),
            omitted,
            classes: AttributeClasses::default(),
            capacity: Capacity::new(world),
            fit: world.config.options.fits.then(|| Fit::new(world.state.resources.len())),
            lists: ColocationLists::new(world.state.resources.len()),
            colocations: Vec::new(),
            merging: IdSet::new(),
            sum_cache: SumCache::default(),
            short_cuts: true,
            dependents: None,
            followers: FollowerCache::default(),
            merge_steps_left: max_merge_steps(world.state.resources.len()),
            guarded: 0,
            assigned: Vec::new(),
            recheck_by: None,
            report: Report::default(),
            ledger,
            shortages: Vec::new(),
            diagnostics: Vec::new(),
            world,
        };
        for colocation in &world.constraints.colocations {
            assigner.add_colocation(colocation.clone());
        }
        for node in world.state.nodes.ids() {
            assigner.refresh_node(node);
        }
        assigner
    }

    /// Adds a resource to the load of a node.
    pub(super) fn load(&mut self, node: NodeId, resource: ResourceId) {
        self.nodes.change_load(node, 1);
        self.capacity.consume(node, resource);
        self.refresh_node(node);
    }

    /// Removes a resource from the load of a node.
    pub(super) fn unload(&mut self, node: NodeId, resource: ResourceId) {
        self.nodes.change_load(node, -1);
        self.capacity.release(node, resource);
        self.refresh_node(node);
    }

    pub(super) fn set_condition(&mut self, node: NodeId, condition: PlacedNode) {
        self.nodes.set_condition(node, condition);
        self.dependents = None;
        self.refresh_node(node);
    }

    /// Records which nodes the constraints have added to score tables. Later bans from all nodes
    /// add the others.
    pub(super) fn remember_insertions(&mut self) {
        for scratch in self.resources.iter_mut() {
            scratch.inserted_early = scratch.inserted.len();
        }
    }

    /// The configuration of a resource.
    pub(super) fn configured(&self, resource: ResourceId) -> &'a Resource {
        &self.world.state.resources[resource]
    }

    /// The children of a resource, as a copy that loops can use while they change the resource.
    pub(super) fn children(&self, resource: ResourceId) -> Arc<[ResourceId]> {
        Arc::clone(&self.resources[resource].children)
    }

    /// The observed state of a resource.
    pub(super) fn observed(&self, resource: ResourceId) -> &'a ResourceState {
        &self.world.state.resource_states[resource]
    }

    /// The nodes where a resource is active, in the order found.
    pub(super) fn active_on(&self, resource: ResourceId) -> &'a [NodeId] {
        &self.observed(resource).active_on
    }

    pub(super) fn is_group(&self, resource: ResourceId) -> bool {
        matches!(self.configured(resource).variant, Variant::Group(_))
    }

    pub(super) fn is_clone(&self, resource: ResourceId) -> bool {
        matches!(self.configured(resource).variant, Variant::Clone(_))
    }

    /// The topmost ancestor of a resource below any bundle.
    pub(super) fn top_of(&self, resource: ResourceId) -> ResourceId {
        topology::top_below_bundle(self.world.state, resource)
    }

    /// Bans a resource and its descendants from a node.
    pub(super) fn ban(&mut self, resource: ResourceId, node: NodeId, cause: Cause) {
        self.add_score(resource, node, Score::MINUS_INFINITY, cause);
    }

    /// Bans a resource and its descendants from all nodes. Clears its assignment without releasing
    /// the node's capacity.
    pub(super) fn ban_everywhere(&mut self, resource: ResourceId, cause: Cause) {
        for &node in &self.world.state.nodes_by_name {
            self.ban(resource, node, cause);
        }
        self.resources[resource].assigned = None;
    }

    /// Adds to the score of a resource and its descendants on a node. Adds the node to tables that
    /// do not have it.
    pub(super) fn add_score(
        &mut self,
        resource: ResourceId,
        node: NodeId,
        score: Score,
        cause: Cause,
    ) {
        for &child in self.children(resource).iter() {
            self.add_score(child, node, score, cause);
        }
        let base = self.nodes.base_entry(node);
        let entry = self.resources[resource].entry(node, base);
        self.ledger.change((resource, node), entry, Change::Add(score), cause);
    }

    /// Bans a resource, without its descendants, from the nodes that match a condition.
    pub(super) fn ban_where(
        &mut self,
        resource: ResourceId,
        cause: Cause,
        mut banned: impl FnMut(&Nodes, NodeId) -> bool,
    ) {
        let change = Change::Set(Score::MINUS_INFINITY);
        self.resources[resource].table.update(|node, entry| {
            if !entry.score.is_minus_infinite() && banned(&self.nodes, node) {
                self.ledger.change((resource, node), entry, change, cause);
            }
        });
    }

    /// Whether any node in the table is available and allowed.
    pub(super) fn any_usable(&self, table: &ScoreTable) -> bool {
        table.allowed_nodes().any(|node| self.nodes.available(node))
    }

    /// The current role of a resource.
    pub(super) fn role(&self, resource: ResourceId) -> Role {
        self.highest_role(resource, |primitive| primitive.role)
    }

    /// The role of a resource after the transition.
    pub(super) fn next_role(&self, resource: ResourceId) -> Role {
        self.highest_role(resource, |primitive| primitive.next_role)
    }

    /// The highest role among the primitives of a resource.
    fn highest_role(&self, resource: ResourceId, of: fn(&Scratch) -> Role) -> Role {
        let scratch = &self.resources[resource];
        match self.configured(resource).variant {
            Variant::Primitive(_) => of(scratch),
            // Bundles have no role of their own.
            Variant::Bundle(_) => Role::Unknown,
            Variant::Group(_) | Variant::Clone(_) => {
                let roles = scratch.children.iter().map(|&member| self.highest_role(member, of));
                roles.max().unwrap_or(Role::Unknown)
            }
        }
    }

    /// The nodes of a resource and its descendants, without duplicates.
    pub(super) fn assigned_nodes(&self, resource: ResourceId) -> Vec<Assigned> {
        let mut found = Vec::new();
        self.collect_assigned(resource, &mut found);
        found
    }

    fn collect_assigned(&self, resource: ResourceId, found: &mut Vec<Assigned>) {
        let scratch = &self.resources[resource];
        if scratch.children.is_empty()
            && let Some(assigned) = scratch.assigned
            && found.iter().all(|other| other.node != assigned.node)
        {
            found.push(assigned);
        }
        for &child in scratch.children.iter() {
            self.collect_assigned(child, found);
        }
    }

    /// The node of a resource with all its descendants. `None` if there is none or several.
    pub(super) fn assigned_node(&self, resource: ResourceId) -> Option<Assigned> {
        let scratch = &self.resources[resource];
        if scratch.children.is_empty() {
            return scratch.assigned;
        }
        match self.assigned_nodes(resource)[..] {
            [only] => Some(only),
            _ => None,
        }
    }

    /// The current node of a resource; see [`state::main_node`].
    pub(super) fn current_node(&self, resource: ResourceId) -> Option<NodeId> {
        let Variant::Bundle(bundle) = &self.configured(resource).variant else {
            return self.active_node(resource, self.active_on(resource));
        };
        // A single active container decides alone.
        let containers = bundle.replicas.iter().map(|replica| replica.container);
        let active: Vec<_> =
            containers.filter(|&container| !self.active_on(container).is_empty()).collect();
        match active[..] {
            [] => None,
            [only] => self.current_node(only),
            _ => {
                let nodes: Vec<_> =
                    active.iter().flat_map(|&container| self.active_on(container)).collect();
                let nodes: Vec<_> = nodes.into_iter().copied().collect();
                self.active_node(resource, &nodes)
            }
        }
    }

    fn active_node(&self, resource: ResourceId, active_on: &[NodeId]) -> Option<NodeId> {
        let observed = self.observed(resource);
        let migration = observed.partial_migration;
        state::main_node(active_on, migration, observed.requires, |node| self.nodes.clean(node))
    }

    /// Whether a resource or a descendant is blocked.
    pub(super) fn any_blocked(&self, resource: ResourceId) -> bool {
        let scratch = &self.resources[resource];
        scratch.blocked || scratch.children.iter().any(|&child| self.any_blocked(child))
    }

    /// Whether a resource or a descendant has failed.
    pub(super) fn any_failed(&self, resource: ResourceId) -> bool {
        let scratch = &self.resources[resource];
        scratch.failed || scratch.children.iter().any(|&child| self.any_failed(child))
    }

    /// Adds a colocation. This is also possible during assignment.
    pub(super) fn add_colocation(&mut self, colocation: Colocation) {
        let attribute = self.classes.attribute(&self.world, &colocation.node_attribute);
        self.lists.add(self.world, &self.resources, &colocation, attribute);
        self.colocations.push(colocation);
    }

    /// Reports an error in the configuration of a resource.
    pub(super) fn add_error(&mut self, resource: ResourceId, message: String) {
        let element = self.configured(resource).element;
        self.diagnostics.push(Diagnostic::error(element, message));
    }

    /// Reports an event that concerns a resource.
    pub(super) fn add_diagnostic(
        &mut self,
        severity: Severity,
        resource: ResourceId,
        message: String,
    ) {
        let element = self.configured(resource).element;
        let message = Diagnostic { severity, ..Diagnostic::notice(element, message) };
        self.diagnostics.push(message);
    }

    /// Returns the decisions of the pass.
    pub(super) fn finish(self) -> Placement {
        let placed = |mut scratch: Scratch| Placed {
            inserted: {
                scratch.inserted.truncate(scratch.inserted_early);
                scratch.inserted
            },
            node: scratch.assigned.map(|assigned| assigned.node),
            next_role: scratch.next_role,
            managed: scratch.managed,
            blocked: scratch.blocked,
            failed: scratch.failed,
            role: scratch.role,
            allowed: scratch.table,
            children: scratch.children,
            priority: scratch.priority,
            promotion_priority: scratch.promotion_priority,
            exclusive_probes: scratch.exclusive_probes,
            lock: scratch.lock,
            failure_timeout_ms: scratch.failure_timeout_ms,
            unassigned: scratch.unassigned,
            roles_chosen: scratch.roles_chosen,
        };
        Placement {
            resource: self.resources.into_iter().map(placed).collect(),
            top: self.top,
            ranked: self.ranked,
            merge_steps_left: self.merge_steps_left,
            turns: self.turns,
            assigned: self.assigned,
            node: self.nodes.conditions(),
            loads: self.nodes,
            capacity: self.capacity,
            fit: self.fit,
            colocations: self.colocations,
            lists: self.lists,
            recheck_by: self.recheck_by,
            report: self.report,
            ledger: self.ledger,
            shortages: self.shortages,
            diagnostics: self.diagnostics,
        }
    }
}

impl Scratch {
    fn new(resource: &Resource, state: &ResourceState) -> Self {
        Scratch {
            table: state.allowed.clone(),
            inserted: Vec::new(),
            inserted_early: 0,
            copies: 0,
            assigned: None,
            unassigned: true,
            assigning: false,
            begun_at: None,
            managed: state.managed,
            blocked: state.blocked,
            failed: state.failed,
            role: state.role,
            next_role: state.next_role,
            priority: resource.meta.priority,
            promotion_priority: 0,
            promotion_scores_added: false,
            roles_chosen: false,
            exclusive_probes: resource.exclusive_probes,
            lock: state.lock,
            failure_timeout_ms: state.failure_timeout_ms,
            children: shared(&resource.children),
            locations: Vec::new(),
        }
    }

    /// The entry of a node, which is created from `base` if it is missing.
    pub(super) fn entry(&mut self, node: NodeId, base: NodeEntry) -> &mut NodeEntry {
        if self.table.get(node).is_none() {
            self.inserted.push(node);
            *self.table.entry(node, base.score) = base;
        }
        self.table.entry(node, base.score)
    }
}
