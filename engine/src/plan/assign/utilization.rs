//! Tracks the capacity of nodes and the utilization of resources.
//!
//! With a placement strategy other than the default, a resource can run only on nodes with enough
//! capacity. If possible, there must be enough for all resources that have to run with it.

use std::borrow::Cow;
use std::cmp::Ordering;

use super::assigner::Assigner;
use super::colocation::{Affects, Side};
use super::types::Placement;
use crate::base::id::{Id, IdSet, NodeId, ResourceId, Table};
use crate::base::stack;
use crate::plan::config::{PlacementStrategy, Role, Variant};
use crate::plan::score::Cause;
use crate::plan::world::World;

/// Amounts by utilization attribute, in the order of first use.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Amounts(Vec<(u32, i32)>);

impl Amounts {
    /// Adds amounts, limited to 32 bits.
    fn add(&mut self, other: &Amounts) {
        for &(attribute, amount) in &other.0 {
            match self.0.iter_mut().find(|(known, _)| *known == attribute) {
                Some(entry) => entry.1 = clip(i64::from(entry.1) + i64::from(amount)),
                None => self.0.push((attribute, amount)),
            }
        }
    }
}

fn clip(amount: i64) -> i32 {
    amount.clamp(i64::from(i32::MIN), i64::from(i32::MAX)) as i32
}

/// The remaining capacities of nodes, and the utilization of resources.
#[derive(Clone, Debug, Default)]
pub(super) struct Capacity {
    names: Vec<String>,
    needed: Table<ResourceId, Amounts>,
    /// Remaining capacity by node and attribute; 0 for attributes that a node does not have.
    left: Vec<i32>,
    /// A lower bound on the remaining capacity of every node, by attribute.
    least: Vec<i32>,
    /// The attributes that each node has, in the order of first use. Listings show them even if
    /// nothing remains.
    named: Table<NodeId, Vec<u32>>,
}

impl Capacity {
    pub(super) fn new(world: World<'_>) -> Self {
        let mut names: Vec<String> = Vec::new();
        let mut amounts = |utilization: &[(String, i64)]| {
            let amounts = utilization.iter().map(|(name, amount)| {
                let attribute = names.iter().position(|known| known == name).unwrap_or_else(|| {
                    names.push(name.clone());
                    names.len() - 1
                });
                (attribute as u32, clip(*amount))
            });
            Amounts(amounts.collect())
        };
        let state = world.state;
        let had: Vec<Amounts> = state.nodes.iter().map(|node| amounts(&node.utilization)).collect();
        let needed =
            state.resources.iter().map(|resource| amounts(&resource.utilization)).collect();
        let mut capacity = Capacity {
            left: vec![0; names.len() * state.nodes.len()],
            named: Table::filled(Vec::new(), state.nodes.len()),
            least: vec![0; names.len()],
            names,
            needed,
        };
        for (node, had) in state.nodes.ids().zip(&had) {
            capacity.change(node, had, 1);
        }
        for (attribute, least) in capacity.least.iter_mut().enumerate() {
            let left = capacity.left.iter().skip(attribute).step_by(capacity.names.len());
            *least = left.copied().min().unwrap_or(0);
        }
        capacity
    }

    /// The remaining capacities of a node.
    pub(super) fn left(&self, node: NodeId) -> &[i32] {
        let from = node.index() * self.names.len();
        &self.left[from..from + self.names.len()]
    }

    fn change(&mut self, node: NodeId, amounts: &Amounts, sign: i64) {
        for &(attribute, amount) in &amounts.0 {
            let left = &mut self.left[node.index() * self.names.len() + attribute as usize];
            *left = clip(i64::from(*left) + sign * i64::from(amount));
            let least = &mut self.least[attribute as usize];
            *least = (*least).min(*left);
            if !self.named[node].contains(&attribute) {
                self.named[node].push(attribute);
            }
        }
    }

    /// Subtracts a resource's utilization from a node.
    pub(super) fn consume(&mut self, node: NodeId, resource: ResourceId) {
        let needed = std::mem::take(&mut self.needed[resource]);
        self.change(node, &needed, -1);
        self.needed[resource] = needed;
    }

    /// Like [`Capacity::consume`], for a resource of another cluster with the same attributes.
    pub(super) fn consume_as(&mut self, other: &Capacity, node: NodeId, resource: ResourceId) {
        self.change(node, &other.needed[resource], -1);
    }

    /// Whether no node is overcommitted.
    pub(super) fn is_enough(&self) -> bool {
        self.left.iter().all(|&left| left >= 0)
    }

    /// Whether both have the same utilization attributes.
    pub(super) fn has_attributes_of(&self, other: &Capacity) -> bool {
        self.names == other.names
    }

    /// Whether any resource has a negative utilization.
    pub(super) fn grows(&self) -> bool {
        let mut needed = self.needed.iter();
        needed.any(|needed| needed.0.iter().any(|&(_, amount)| amount < 0))
    }

    /// Adds a resource's utilization back to a node.
    pub(super) fn release(&mut self, node: NodeId, resource: ResourceId) {
        let needed = std::mem::take(&mut self.needed[resource]);
        self.change(node, &needed, 1);
        self.needed[resource] = needed;
    }

    /// `Less` if the first node has more remaining capacity for more of the attributes.
    pub(super) fn compare(&self, a: NodeId, b: NodeId) -> Ordering {
        let both = self.left(a).iter().zip(self.left(b));
        let votes: i32 = both.map(|(a, b)| i32::from(a < b) - i32::from(a > b)).sum();
        votes.cmp(&0)
    }

    pub(super) fn has_room(&self, node: NodeId, needed: &Amounts) -> bool {
        self.shortage(node, needed).is_none()
    }

    /// Whether every node certainly has enough capacity.
    fn have_all_room(&self, needed: &Amounts) -> bool {
        needed.0.iter().all(|&(attribute, amount)| amount <= self.least[attribute as usize])
    }

    /// The first attribute with too little capacity on a node.
    fn shortage(&self, node: NodeId, needed: &Amounts) -> Option<Shortage> {
        let left = self.left(node);
        let mut amounts = needed.0.iter();
        let &(attribute, amount) =
            amounts.find(|&&(attribute, amount)| amount > left[attribute as usize])?;
        Some(Shortage { attribute, needed: amount, left: left[attribute as usize] })
    }

    /// The same for the sum of what these resources need.
    pub(super) fn lack(
        &self,
        node: NodeId,
        resources: impl IntoIterator<Item = ResourceId>,
    ) -> Option<Shortage> {
        let mut needed = Amounts::default();
        resources.into_iter().for_each(|resource| needed.add(&self.needed[resource]));
        needed.0.retain(|&(_, amount)| amount > 0);
        self.shortage(node, &needed)
    }

    /// The utilization of a resource for each attribute. A negative one counts as 0.
    pub(super) fn needs_of(&self, resource: ResourceId) -> Vec<i64> {
        let mut needs = vec![0; self.names.len()];
        for &(attribute, amount) in &self.needed[resource].0 {
            needs[attribute as usize] = amount.max(0).into();
        }
        needs
    }

    /// The remaining capacity of the first attribute; 0 if there is none.
    pub(super) fn first_left(&self, node: NodeId) -> i32 {
        self.left(node).first().copied().unwrap_or(0)
    }

    /// Number of utilization attributes.
    pub(super) fn attributes(&self) -> usize {
        self.names.len()
    }

    /// The name of a utilization attribute.
    pub(super) fn name(&self, attribute: u32) -> &str {
        &self.names[attribute as usize]
    }

    /// The remaining capacities of a node by name.
    pub(super) fn listed(&self, node: NodeId) -> impl Iterator<Item = (&str, i32)> {
        let left = self.left(node);
        let named = self.named[node].iter().map(|&attribute| attribute as usize);
        named.map(|attribute| (self.names[attribute].as_str(), left[attribute]))
    }
}

impl Assigner<'_> {
    /// Bans a resource from nodes without enough capacity. Returns the node with the most capacity
    /// if the resource fits somewhere, but not with everything that must run with it. The resource
    /// keeps a `reserved` node in any case.
    pub(super) fn ban_insufficient_capacity(
        &mut self,
        resource: ResourceId,
        reserved: Option<NodeId>,
    ) -> Option<NodeId> {
        if self.strategy() == PlacementStrategy::Default {
            return None;
        }
        let needed = self.cached_needs(resource).unwrap_or_else(|| self.colocated_needs(resource));
        let table = &self.resources[resource].table;
        if self.capacity.have_all_room(&needed) && self.any_usable(table) {
            return None;
        }
        let usable =
            |&node: &NodeId| table.score(node).is_some_and(|it| self.nodes.usable(node, it));
        let reserved = reserved.filter(usable);
        if reserved.is_some() || self.fits_somewhere(resource, &needed) {
            self.ban_small(resource, &needed, reserved);
            return None;
        }
        let alone = self.capacity.needed[resource].clone();
        // If the resource does not fit alone either, it is banned everywhere.
        let fits_alone = alone != needed && self.fits_somewhere(resource, &alone);
        let most_room = if fits_alone { self.most_room(resource) } else { None };
        self.ban_small(resource, &alone, None);
        most_room
    }

    /// The utilization of a resource, and of all unassigned ones that must run with it.
    fn colocated_needs(&self, resource: ResourceId) -> Amounts {
        let colocated = self.colocated_set(resource);
        let mut needed = Amounts::default();
        for &other in &colocated.list {
            self.add_needs(other, &colocated, &mut needed);
        }
        needed
    }

    /// Like [`Assigner::colocated_needs`], for an instance of a clone with dependents. The result is
    /// the same for equal instances, unless a colocation names an instance.
    fn cached_needs(&mut self, instance: ResourceId) -> Option<Amounts> {
        let clone = self.shares_dependents(instance)?;
        let scratch = &self.resources[instance];
        let key = (scratch.next_role, scratch.unassigned, self.capacity.needed[instance].clone());
        let cached = self.dependents.as_ref()?.needs.as_ref();
        if let Some(cached) = cached.filter(|cached| cached.key == key) {
            return Some(cached.needed.clone());
        }
        let is_plain = |&other: &ResourceId| {
            let is_unnamed = |side| self.lists.own(side, other).is_empty();
            !self.is_group(other) && is_unnamed(Side::ThisWith) && is_unnamed(Side::WithThis)
        };
        if !self.resources[clone].children.iter().all(is_plain) {
            return None;
        }
        let needed = self.colocated_needs(instance);
        self.dependents.as_mut()?.needs = Some(CachedNeeds { key, needed: needed.clone() });
        Some(needed)
    }

    /// Whether any usable node has enough capacity.
    fn fits_somewhere(&self, resource: ResourceId, needed: &Amounts) -> bool {
        self.resources[resource].table.iter().any(|(node, entry)| {
            self.capacity.has_room(node, needed) && self.nodes.usable(node, entry.score)
        })
    }

    /// The usable node with the most capacity.
    fn most_room(&self, resource: ResourceId) -> Option<NodeId> {
        let candidates = self.resources[resource].candidates();
        let ordered = self.node_order(None).hash_ordered(candidates).into_iter();
        let usable = ordered.filter(|node| self.nodes.usable(node.node, node.score));
        // `min_by` returns the first of equal nodes, like Pacemaker.
        usable.map(|candidate| candidate.node).min_by(|a, b| self.capacity.compare(*a, *b))
    }

    /// Bans a primitive from all nodes without enough capacity, except for one.
    fn ban_small(&mut self, resource: ResourceId, needed: &Amounts, spared: Option<NodeId>) {
        let table = &self.resources[resource].table;
        let all = self.world.state.nodes.len();
        let can_share = self.ranking.is_some() && table.highest_shared(all).is_some();
        if can_share && spared.is_none() && !self.ledger.records() {
            return self.ban_from_full(resource, needed);
        }
        let usable = table.iter().filter(|(node, _)| Some(*node) != spared);
        let usable = usable.filter(|(node, entry)| self.nodes.usable(*node, entry.score));
        let usable: Vec<NodeId> = usable.map(|(node, _)| node).collect();
        for node in usable {
            if let Some(shortage) = self.capacity.shortage(node, needed) {
                // The index fits, because there are fewer than 2^32 score changes.
                let index = self.shortages.len() as u32;
                self.shortages.push(shortage);
                self.ban(resource, node, Cause::Utilization(index));
            }
        }
    }

    /// A resource and everything that mandatory colocations place with it.
    fn colocated_set(&self, resource: ResourceId) -> ColocatedSet {
        let mut colocated = ColocatedSet::default();
        self.collect_together(resource, resource, &mut colocated);
        if !colocated.members.contains(resource) {
            colocated.add(resource);
        }
        colocated
    }

    fn collect_together(&self, resource: ResourceId, origin: ResourceId, found: &mut ColocatedSet) {
        let configured = self.configured(resource);
        if let Variant::Group(group) = &configured.variant {
            if group.colocated || configured.parent.is_some_and(|parent| self.is_clone(parent)) {
                // The first and the last member include the group's own colocations.
                found.add(resource);
                for &member in &configured.children {
                    self.collect_together(member, origin, found);
                }
                return;
            } else if configured.children.is_empty() {
                return;
            }
        }
        if found.members.contains(resource) {
            return;
        }
        found.add(resource);
        for side in [Side::ThisWith, Side::WithThis] {
            // Of a clone's dependents only clones count (see `unknown`), and there can be thousands.
            let is_top_clone = self.is_clone(resource) && configured.parent.is_none();
            let indexes = if side == Side::WithThis && is_top_clone {
                Cow::Borrowed(self.lists.clones_with(resource))
            } else {
                self.lists.effective(self.world, &self.resources, side, resource)
            };
            for &index in indexes.iter() {
                let link = self.lists.link(index);
                let (other, affects) = match side {
                    Side::ThisWith => {
                        (link.primary, self.affects(resource, link.primary, link, true))
                    }
                    Side::WithThis => {
                        (link.dependent, self.affects(link.dependent, resource, link, true))
                    }
                };
                // It is not known which instance of the clone the dependent will join.
                let unknown =
                    side == Side::WithThis && self.is_clone(resource) && !self.is_clone(other);
                if other != origin
                    && !unknown
                    && link.score.is_infinite()
                    && affects == Affects::Location
                {
                    stack::deeper(|| self.collect_together(other, origin, found));
                }
            }
        }
    }

    /// Adds the utilization of a resource that is not assigned yet.
    fn add_needs(&self, resource: ResourceId, colocated: &ColocatedSet, needed: &mut Amounts) {
        if !self.resources[resource].unassigned {
            return;
        }
        let configured = self.configured(resource);
        let scratch = &self.resources[resource];
        let counted = |member: ResourceId| colocated.members.contains(member);
        match &configured.variant {
            Variant::Primitive(_) => needed.add(&self.capacity.needed[resource]),
            Variant::Group(group) => {
                let cloned = configured.parent.is_some_and(|parent| self.is_clone(parent));
                let count = if group.colocated || cloned { usize::MAX } else { 1 };
                for &member in configured.children.iter().take(count) {
                    if self.resources[member].unassigned && !counted(member) {
                        self.add_needs(member, colocated, needed);
                    }
                }
            }
            Variant::Clone(_) => {
                let mut any = false;
                for &instance in scratch.children.iter() {
                    if counted(instance) {
                        any = true;
                    } else if self.configured(instance).children.iter().any(|&part| counted(part)) {
                        self.add_needs(instance, colocated, needed);
                        any = true;
                    }
                }
                if let Some(&first) = scratch.children.first()
                    && !any
                {
                    self.add_needs(first, colocated, needed);
                }
            }
            Variant::Bundle(bundle) => {
                if let Some(replica) = bundle.replicas.first() {
                    self.add_needs(replica.container, colocated, needed);
                }
            }
        }
    }
}

/// A lack of capacity on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shortage {
    attribute: u32,
    /// The required amount.
    pub needed: i32,
    /// The remaining amount.
    pub left: i32,
}

impl Placement {
    /// Whether the resources that are assigned to a node need more than it has.
    pub(crate) fn is_overcommitted(&self, node: NodeId) -> bool {
        self.capacity.left(node).iter().any(|&left| left < 0)
    }

    /// The name of the utilization attribute.
    #[must_use]
    pub fn scarce(&self, shortage: Shortage) -> &str {
        self.capacity.name(shortage.attribute)
    }
}

/// The utilization of a clone instance with everything that must run with it.
pub(super) struct CachedNeeds {
    /// The instance's next role, whether it is unassigned, and its own utilization.
    key: (Role, bool, Amounts),
    needed: Amounts,
}

/// Resources that must run on the same node.
#[derive(Default)]
struct ColocatedSet {
    /// The resources in the order found. Collective resources can be repeated.
    list: Vec<ResourceId>,
    members: IdSet<ResourceId>,
}

impl ColocatedSet {
    fn add(&mut self, resource: ResourceId) {
        self.list.push(resource);
        self.members.insert(resource);
    }
}
