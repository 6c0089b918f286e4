//! The conditions and loads of nodes during assignment.

use super::assigner::Assigned;
use super::hash_order::string_hash;
use super::stays::staying_on;
use super::types::PlacedNode;
use crate::base::id::{NodeId, ResourceId, Table};
use crate::base::value::Score;
use crate::plan::config::{Node, NodeKind};
use crate::plan::score::{NodeEntry, NodeRange, Runs};
use crate::plan::state::topology;
use crate::plan::world::World;

/// All nodes during assignment.
#[derive(Clone, Debug)]
pub(super) struct Nodes {
    nodes: Table<NodeId, NodeScratch>,
    /// Whether each node is available. Stored separately because it is read most often.
    available: Table<NodeId, bool>,
    /// The same as `available`, for work on ranges of nodes.
    availability: Runs<bool>,
    have_guests: bool,
    /// Number of changes of conditions so far.
    changes: u32,
}

/// A node during assignment.
#[derive(Clone, Debug)]
pub(super) struct NodeScratch {
    condition: PlacedNode,
    /// Whether it is in standby or maintenance mode. See [`super::stays`] for an exception.
    barred: bool,
    base: NodeEntry,
    pub(super) kind: NodeKind,
    /// The connection resource of a remote, guest or bundle node.
    pub(super) connection: Option<ResourceId>,
    /// The resource that launches a guest or bundle node.
    pub(super) launcher: Option<ResourceId>,
    /// Whether it is inside a bundle's container.
    pub(super) in_bundle: bool,
    /// Position among all nodes when sorted by the bytes of their names.
    pub(super) name_rank: u32,
    /// Hash of its id in Pacemaker's tables.
    pub(super) id_hash: u32,
    /// Number of assigned primitives.
    pub(super) load: i32,
}

impl NodeScratch {
    fn new(world: World<'_>, node: NodeId, configured: &Node) -> NodeScratch {
        let observed = &world.state.node_states[node];
        let connection = configured.connection;
        let launcher = match configured.kind {
            NodeKind::Guest => {
                connection.and_then(|connection| world.state.resources[connection].launcher)
            }
            NodeKind::Cluster | NodeKind::Remote => None,
        };
        let bundle = connection.and_then(|connection| topology::bundle_of(world.state, connection));
        NodeScratch {
            condition: PlacedNode {
                online: observed.online,
                shutdown: observed.shutdown,
                unclean: observed.unclean,
            },
            barred: observed.standby && staying_on(world.state, node).next().is_none()
                || observed.standby_on_fail
                || observed.maintenance,
            base: NodeEntry { score: configured.base_score, count: 0, probe: configured.probe },
            kind: configured.kind,
            connection,
            launcher,
            in_bundle: launcher.is_some() && bundle.is_some(),
            name_rank: 0,
            id_hash: string_hash(&configured.id),
            load: 0,
        }
    }

    fn is_available(&self) -> bool {
        let PlacedNode { online, shutdown, unclean } = self.condition;
        online && !shutdown && !unclean && !self.barred
    }
}

impl Nodes {
    pub(super) fn new(world: World<'_>) -> Nodes {
        let configured = &world.state.nodes;
        let nodes = configured.enumerate();
        let mut nodes: Table<NodeId, NodeScratch> =
            nodes.map(|(id, node)| NodeScratch::new(world, id, node)).collect();
        let mut by_name: Vec<NodeId> = configured.ids().collect();
        by_name.sort_by_key(|&node| configured[node].name.as_bytes());
        for (rank, node) in (0..).zip(by_name) {
            nodes[node].name_rank = rank;
        }
        let available: Table<NodeId, bool> = nodes.iter().map(NodeScratch::is_available).collect();
        let availability = available.enumerate().map(|(node, is)| (NodeRange::single(node), *is));
        let have_guests = nodes.iter().any(|node| node.launcher.is_some());
        Nodes { availability: availability.collect(), nodes, available, have_guests, changes: 0 }
    }

    /// Whether the node can run resources: online, clean, not shutting down, not in standby or
    /// maintenance.
    pub(super) fn available(&self, node: NodeId) -> bool {
        self.available[node]
    }

    /// Ranges of nodes, and whether they are available. They cover every possible node.
    pub(super) fn availability(&self) -> impl Iterator<Item = (NodeRange, bool)> {
        self.availability.iter().map(|(range, available)| (range, *available))
    }

    /// Whether the node is available and the score does not forbid it.
    pub(super) fn usable(&self, node: NodeId, score: Score) -> bool {
        !score.is_negative() && self.available(node)
    }

    /// Whether the node is available and its base score does not forbid it.
    pub(super) fn usable_at_base_score(&self, node: NodeId) -> bool {
        self.usable(node, self.nodes[node].base.score)
    }

    /// Whether the node is online and clean.
    pub(super) fn clean(&self, node: NodeId) -> bool {
        let condition = self.condition(node);
        condition.online && !condition.unclean
    }

    /// The initial entry of the node in a score table.
    pub(super) fn base_entry(&self, node: NodeId) -> NodeEntry {
        self.nodes[node].base
    }

    /// The node with its base score.
    pub(super) fn at_base_score(&self, node: NodeId) -> Assigned {
        let score = self.nodes[node].base.score;
        Assigned { node, score }
    }

    /// Whether this is a guest or bundle node.
    pub(super) fn is_guest(&self, node: NodeId) -> bool {
        self.nodes[node].launcher.is_some()
    }

    pub(super) fn get(&self, node: NodeId) -> &NodeScratch {
        &self.nodes[node]
    }

    pub(super) fn change_load(&mut self, node: NodeId, by: i32) {
        self.nodes[node].load += by;
    }

    pub(super) fn condition(&self, node: NodeId) -> PlacedNode {
        self.nodes[node].condition
    }

    pub(super) fn set_condition(&mut self, node: NodeId, condition: PlacedNode) {
        self.nodes[node].condition = condition;
        let available = self.nodes[node].is_available();
        self.available[node] = available;
        *self.availability.get_mut(node) = available;
        self.changes += 1;
    }

    /// Number of changes of conditions so far.
    pub(super) fn changes(&self) -> u32 {
        self.changes
    }

    /// Whether there is any guest.
    pub(super) fn have_guests(&self) -> bool {
        self.have_guests
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        self.nodes.ids()
    }

    pub(super) fn conditions(&self) -> Table<NodeId, PlacedNode> {
        self.nodes.iter().map(|node| node.condition).collect()
    }
}
