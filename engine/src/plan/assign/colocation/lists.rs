//! Lists the colocations that apply to a resource.
//!
//! In *this-with* colocations the resource is the dependent, in *with-this* colocations it is the
//! primary. The lists include inherited colocations. A group's colocations apply to its first
//! member (this-with) or its last one (with-this); the other members follow through the colocations
//! between members.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::BTreeMap;

use crate::base::id::{ResourceId, Table};
use crate::base::value::Score;
use crate::plan::assign::assigner::Scratch;
use crate::plan::assign::types::{Placed, Placement};
use crate::plan::config::{Resource, Role, Variant};
use crate::plan::constraint::Colocation;
use crate::plan::state::topology;
use crate::plan::world::World;

/// A colocation in compact form.
#[derive(Clone, Copy, Debug)]
pub(in crate::plan::assign) struct Link {
    pub(in crate::plan::assign) dependent: ResourceId,
    pub(in crate::plan::assign) primary: ResourceId,
    /// `Unknown` means any role.
    pub(in crate::plan::assign) dependent_role: Role,
    /// `Unknown` means any role.
    pub(in crate::plan::assign) primary_role: Role,
    pub(in crate::plan::assign) score: Score,
    /// Index of the node attribute in [`super::AttributeClasses`].
    pub(in crate::plan::assign) attribute: u32,
    pub(in crate::plan::assign) explicit: bool,
    pub(in crate::plan::assign) influence: bool,
}

/// The own colocations of each resource.
#[derive(Clone, Debug)]
pub(crate) struct ColocationLists {
    links: Vec<Link>,
    this_with: Table<ResourceId, Vec<u32>>,
    with_this: Table<ResourceId, Vec<u32>>,
    /// The part of `with_this` in which both resources are clones.
    clones_with_clone: BTreeMap<ResourceId, Vec<u32>>,
}

/// The side of a colocation that a resource is on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::plan::assign) enum Side {
    ThisWith,
    WithThis,
}

/// Properties of resources that decide which colocations apply, during or after assignment.
pub(in crate::plan::assign) trait Facts {
    fn priority(&self, resource: ResourceId) -> i32;
    fn managed(&self, resource: ResourceId) -> bool;
    fn unassigned(&self, resource: ResourceId) -> bool;
    fn roles_chosen(&self, resource: ResourceId) -> bool;
}

impl ColocationLists {
    /// Empty lists for a number of resources.
    pub(in crate::plan::assign) fn new(resources: usize) -> Self {
        ColocationLists {
            links: Vec::new(),
            this_with: Table::filled(Vec::new(), resources),
            with_this: Table::filled(Vec::new(), resources),
            clones_with_clone: BTreeMap::new(),
        }
    }

    /// Adds a colocation. Of equal ones, the newest comes first.
    pub(in crate::plan::assign) fn add(
        &mut self,
        world: World<'_>,
        facts: &impl Facts,
        colocation: &Colocation,
        attribute: u32,
    ) {
        let index = self.links.len() as u32;
        self.links.push(Link {
            dependent: colocation.dependent,
            primary: colocation.primary,
            dependent_role: colocation.dependent_role.unwrap_or(Role::Unknown),
            primary_role: colocation.primary_role.unwrap_or(Role::Unknown),
            score: colocation.score,
            attribute,
            explicit: colocation.explicit,
            influence: colocation.influence,
        });
        for (side, resource) in
            [(Side::ThisWith, colocation.dependent), (Side::WithThis, colocation.primary)]
        {
            let list = match side {
                Side::ThisWith => &self.this_with[resource],
                Side::WithThis => &self.with_this[resource],
            };
            let position = list
                .partition_point(|&known| self.compare(world, facts, side, index, known).is_gt());
            match side {
                Side::ThisWith => self.this_with[resource].insert(position, index),
                Side::WithThis => self.with_this[resource].insert(position, index),
            }
        }
        let is_clone = |id| matches!(world.state.resources[id].variant, Variant::Clone(_));
        if is_clone(colocation.dependent) && is_clone(colocation.primary) {
            let position = self.clones_with(colocation.primary).partition_point(|&known| {
                self.compare(world, facts, Side::WithThis, index, known).is_gt()
            });
            self.clones_with_clone.entry(colocation.primary).or_default().insert(position, index);
        }
    }

    /// The own colocations of a clone in which another clone is the dependent, in order.
    pub(in crate::plan::assign) fn clones_with(&self, clone: ResourceId) -> &[u32] {
        self.clones_with_clone.get(&clone).map_or(&[], Vec::as_slice)
    }

    /// The colocation with this index.
    pub(in crate::plan::assign) fn link(&self, index: u32) -> Link {
        self.links[index as usize]
    }

    /// All colocations that apply to a resource on one side, in order. Some can be repeated.
    /// If they are the [own](Self::own) ones of a single resource, that list is borrowed.
    pub(in crate::plan::assign) fn effective(
        &self,
        world: World<'_>,
        facts: &impl Facts,
        side: Side,
        resource: ResourceId,
    ) -> Cow<'_, [u32]> {
        let configured = &world.state.resources[resource];
        if configured.parent.is_none() && matches!(configured.variant, Variant::Primitive(_)) {
            return Cow::Borrowed(self.own(side, resource));
        }
        let mut list = Cow::Borrowed(&[][..]);
        let collector = Collector { lists: self, world, facts, side, origin: resource };
        collector.collect(resource, &mut list);
        list
    }

    /// The colocations that name a resource itself.
    pub(in crate::plan::assign) fn own(&self, side: Side, resource: ResourceId) -> &[u32] {
        match side {
            Side::ThisWith => &self.this_with[resource],
            Side::WithThis => &self.with_this[resource],
        }
    }

    /// Compares colocations by the resource on the other side: by priority, then by variant
    /// (bundles, promotable clones, clones, groups, primitives), then by id.
    fn compare(
        &self,
        world: World<'_>,
        facts: &impl Facts,
        side: Side,
        a: u32,
        b: u32,
    ) -> Ordering {
        let other = |index: u32| match side {
            Side::ThisWith => self.links[index as usize].primary,
            Side::WithThis => self.links[index as usize].dependent,
        };
        let (a, b) = (other(a), other(b));
        let (configured_a, configured_b) = (&world.state.resources[a], &world.state.resources[b]);
        facts
            .priority(b)
            .cmp(&facts.priority(a))
            .then_with(|| rank(configured_b).cmp(&rank(configured_a)))
            .then_with(|| configured_a.id.as_bytes().cmp(configured_b.id.as_bytes()))
    }
}

fn rank(resource: &Resource) -> u8 {
    match resource.variant {
        Variant::Primitive(_) => 0,
        Variant::Group(_) => 1,
        Variant::Clone(_) if !resource.promotable => 2,
        Variant::Clone(_) => 3,
        Variant::Bundle(_) => 4,
    }
}

/// Builds the list of one resource.
struct Collector<'l, 'a, F> {
    lists: &'l ColocationLists,
    world: World<'a>,
    facts: &'a F,
    side: Side,
    /// The resource that the list is for.
    origin: ResourceId,
}

impl<'l, F: Facts> Collector<'l, '_, F> {
    fn collect(&self, resource: ResourceId, list: &mut Cow<'l, [u32]>) {
        let configured = &self.world.state.resources[resource];
        match &configured.variant {
            Variant::Primitive(_) if resource == self.origin => {
                self.append(resource, list);
                self.collect_parent(configured, list);
            }
            // Implied colocations do not apply to other members of the group.
            Variant::Primitive(_) => {
                for &index in self.lists.own(self.side, resource) {
                    if self.lists.link(index).explicit {
                        self.insert(index, list);
                    }
                }
            }
            Variant::Group(group) => {
                self.collect_group(resource, configured, group.colocated, list)
            }
            Variant::Clone(_) => {
                self.append(resource, list);
                self.collect_parent(configured, list);
            }
            Variant::Bundle(bundle) => {
                if self.bundle_counts(resource, bundle.child) {
                    self.append(resource, list);
                }
            }
        }
    }

    fn collect_parent(&self, configured: &Resource, list: &mut Cow<'l, [u32]>) {
        if let Some(parent) = configured.parent {
            self.collect(parent, list);
        }
    }

    fn collect_group(
        &self,
        group: ResourceId,
        configured: &Resource,
        colocated: bool,
        list: &mut Cow<'l, [u32]>,
    ) {
        let representative = match self.side {
            Side::ThisWith => configured.children.first(),
            Side::WithThis => configured.children.last(),
        };
        let Some(&representative) = representative else {
            return;
        };
        if self.origin == group || self.origin == representative {
            self.append(group, list);
            self.collect_parent(configured, list);
            if colocated {
                for &member in configured.children.iter().filter(|&&member| member != self.origin) {
                    self.collect(member, list);
                }
            }
        } else if self.side == Side::ThisWith {
            // After an unmanaged member, the chain to the first member is broken. So the mandatory
            // colocations of the group apply directly.
            let is_mandatory = |&&index: &&u32| self.lists.link(index).score.is_infinite();
            let own = self.lists.own(self.side, group).iter();
            let mut mandatory = own.filter(is_mandatory).peekable();
            let mut earlier =
                configured.children.iter().take_while(|&&member| member != self.origin);
            // Checked first, because most groups have no colocations but many members.
            if mandatory.peek().is_some() && earlier.any(|&member| !self.facts.managed(member)) {
                for &index in mandatory {
                    self.insert(index, list);
                }
            }
        }
    }

    /// Whether a bundle's colocations apply. They do for the bundle and its containers, and for the
    /// resources inside while their roles are chosen.
    fn bundle_counts(&self, bundle: ResourceId, child: Option<ResourceId>) -> bool {
        let resources = &self.world.state.resources;
        if self.origin == bundle || resources[self.origin].replica_container {
            return true;
        }
        match child {
            Some(child) if resources[child].promotable => {
                if self.origin == child {
                    self.facts.roles_chosen(child)
                } else {
                    topology::top_below_bundle(self.world.state, self.origin) == child
                        && !self.facts.unassigned(self.origin)
                }
            }
            _ => false,
        }
    }

    /// Adds the own colocations of a resource. Like Pacemaker, this repeats the first one if the
    /// list is not empty. Results depend on it.
    fn append(&self, resource: ResourceId, list: &mut Cow<'l, [u32]>) {
        let own = self.lists.own(self.side, resource);
        if list.is_empty() {
            *list = Cow::Borrowed(own);
            return;
        }
        for _ in own {
            self.insert(own[0], list);
        }
    }

    /// Inserts a colocation at its position in the order.
    fn insert(&self, index: u32, list: &mut Cow<'l, [u32]>) {
        let position = list.iter().position(|&known| {
            self.lists.compare(self.world, self.facts, self.side, index, known).is_le()
        });
        let position = position.unwrap_or(list.len());
        list.to_mut().insert(position, index);
    }
}

impl Facts for Table<ResourceId, Scratch> {
    fn priority(&self, resource: ResourceId) -> i32 {
        self[resource].priority
    }

    fn managed(&self, resource: ResourceId) -> bool {
        self[resource].managed
    }

    fn unassigned(&self, resource: ResourceId) -> bool {
        self[resource].unassigned
    }

    fn roles_chosen(&self, resource: ResourceId) -> bool {
        self[resource].roles_chosen
    }
}

/// Properties after assignment. Instances of promotable clones have the priority of their clone
/// again.
struct AfterAssignment<'a> {
    world: World<'a>,
    placed: &'a Table<ResourceId, Placed>,
}

impl Facts for AfterAssignment<'_> {
    fn priority(&self, resource: ResourceId) -> i32 {
        let resources = &self.world.state.resources;
        match resources[resource].parent {
            Some(parent)
                if matches!(resources[parent].variant, Variant::Clone(_))
                    && resources[parent].promotable =>
            {
                self.placed[parent].priority
            }
            _ => self.placed[resource].priority,
        }
    }

    fn managed(&self, resource: ResourceId) -> bool {
        self.placed[resource].managed
    }

    fn unassigned(&self, resource: ResourceId) -> bool {
        self.placed[resource].unassigned
    }

    fn roles_chosen(&self, resource: ResourceId) -> bool {
        self.placed[resource].roles_chosen
    }
}

impl Placement {
    /// The colocations in which a resource is the primary, including inherited ones: indexes into
    /// [`Placement::colocations`] in the order in which they are considered. Some can be repeated.
    #[must_use]
    pub fn with_this(&self, world: World<'_>, resource: ResourceId) -> Vec<u32> {
        let facts = AfterAssignment { world, placed: &self.resource };
        self.lists.effective(world, &facts, Side::WithThis, resource).into_owned()
    }
}
