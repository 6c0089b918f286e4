//! Compares nodes by the node attributes of colocations.
//!
//! Two nodes match if the attribute has the same value on both, compared without case. The default
//! attribute is the node's name. Each node gets a class per attribute in advance, so that only
//! numbers are compared.

use crate::base::id::{NodeId, ResourceId, Table};
use crate::plan::assign::assigner::Assigner;
use crate::plan::config::{NodeKind, Variant};
use crate::plan::score::{NodeRange, Runs};
use crate::plan::state::topology;
use crate::plan::world::World;

/// Classes of nodes with equal attribute values.
#[derive(Default)]
pub(in crate::plan::assign) struct AttributeClasses {
    names: Vec<String>,
    /// Class by attribute and node; [`NO_VALUE`] if the attribute is not set.
    classes: Vec<Table<NodeId, u32>>,
    /// The highest class by attribute.
    count: Vec<u32>,
    /// By attribute: whether no two nodes match, from the point of view of any resource.
    distinct: Vec<bool>,
}

/// The class of all nodes without a value.
const NO_VALUE: u32 = 0;

impl AttributeClasses {
    /// The index of an attribute, which is added if necessary.
    pub(in crate::plan::assign) fn attribute(&mut self, world: &World<'_>, name: &str) -> u32 {
        if let Some(index) = self.names.iter().position(|known| known == name) {
            return index as u32;
        }
        let mut values: Vec<(String, NodeId)> = Vec::new();
        for node in world.state.nodes.ids() {
            if let Some(value) = world.state.node_states[node].attributes.get(name) {
                values.push((value.to_ascii_lowercase(), node));
            }
        }
        values.sort();
        let mut classes = Table::filled(NO_VALUE, world.state.nodes.len());
        let mut count = NO_VALUE;
        let mut previous: Option<&str> = None;
        for (value, node) in &values {
            if previous != Some(value) {
                count += 1;
                previous = Some(value);
            }
            classes[*node] = count;
        }
        let mut nodes = world.state.nodes.iter();
        let distinct =
            count as usize == nodes.len() && nodes.all(|node| node.kind != NodeKind::Guest);
        self.distinct.push(distinct);
        self.names.push(name.to_owned());
        self.classes.push(classes);
        self.count.push(count);
        self.names.len() as u32 - 1
    }
}

impl Assigner<'_> {
    /// Number of classes of an attribute.
    pub(super) fn class_count(&self, attribute: u32) -> usize {
        self.classes.count[attribute as usize] as usize + 1
    }

    /// Whether no two nodes match, from the point of view of any resource.
    pub(super) fn is_distinct(&self, attribute: u32) -> bool {
        self.classes.distinct[attribute as usize]
    }

    /// Which nodes of a dependent match `at`, the node of its primary.
    pub(super) fn matching_nodes(
        &self,
        attribute: u32,
        dependent: ResourceId,
        primary: ResourceId,
        at: NodeId,
    ) -> Runs<bool> {
        if self.is_distinct(attribute) {
            return Runs::from_iter([(NodeRange::single(at), true)]);
        }
        let place = self.class(attribute, Some(at), primary);
        let matches = |node| self.class(attribute, Some(node), dependent) == place;
        let entries = self.resources[dependent].table.iter();
        entries.map(|(node, _)| (NodeRange::single(node), matches(node))).collect()
    }

    /// The class of a node from the point of view of a resource. Without a node, the result is
    /// [`NO_VALUE`].
    ///
    /// For a resource in a bundle, the attributes of the container's host count. Other resources on
    /// guests can request the same with `container-attribute-target`.
    pub(in crate::plan::assign) fn class(
        &self,
        attribute: u32,
        node: Option<NodeId>,
        resource: ResourceId,
    ) -> u32 {
        let Some(mut node) = node else {
            return NO_VALUE;
        };
        if let Some(launcher) = self.nodes.get(node).launcher
            && self.looks_at_host(node, resource)
        {
            match &self.resources[launcher].assigned {
                Some(host) => node = host.node,
                None => return NO_VALUE,
            }
        }
        self.classes.classes[attribute as usize][node]
    }

    /// Whether the attributes of a guest's host count for a resource.
    fn looks_at_host(&self, guest: NodeId, resource: ResourceId) -> bool {
        if self.nodes.get(guest).in_bundle
            && let Some(bundle) = topology::bundle_of(self.world.state, resource)
            && let Variant::Bundle(bundle) = &self.configured(bundle).variant
            && bundle.child == Some(self.top_of(resource))
        {
            return true;
        }
        self.configured(resource).targets_host()
    }
}
