//! Explains the state of a node.

use super::{Explainer, NoFencing, NodeExplanation, NodeFact, ResourceFact, Why};
use crate::base::id::ActionId;
use crate::base::id::NodeId;
use crate::plan::config::{HealthStrategy, NoQuorumPolicy, NodeKind, OnFail};
use crate::plan::draft::fencing;
use crate::plan::state;
use crate::plan::state::topology;
use crate::plan::task::Task;
use std::collections::BTreeMap;

/// The resources that are placed on each node, and the actions that take it down.
#[derive(Debug, Default)]
pub(super) struct ByNode {
    placed: BTreeMap<String, Vec<super::Placed>>,
    actions: BTreeMap<NodeId, Vec<ActionId>>,
}

impl Explainer<'_> {
    /// Explains a node.
    #[must_use]
    pub fn node(&self, node: NodeId) -> NodeExplanation {
        let configured = &self.state().nodes[node];
        let mut facts = self.unusable(node);
        let usable = facts.is_empty();
        let health = self.health(node);
        if usable && health.is_none() {
            facts.push(Why::Node(NodeFact::Usable));
        }
        facts.extend(health);
        if self.needs_fencing(node) {
            facts.extend(self.fencing_failures(node));
            let obstacle = self.no_fencing(node);
            facts.extend(obstacle.map(|why| Why::Node(NodeFact::CannotFence { why })));
        }
        let running = self.state().node_states[node].running.iter();
        let ByNode { placed, actions } = self.by_node.get_or_init(|| self.sort_by_node());
        NodeExplanation {
            node: configured.name.clone(),
            kind: match configured.kind {
                NodeKind::Cluster => "cluster node",
                NodeKind::Remote => "remote node",
                NodeKind::Guest => "guest node",
            },
            usable,
            facts,
            running: running.map(|&id| self.name(id)).collect(),
            placed: placed.get(&configured.name).cloned().unwrap_or_default(),
            actions: actions.get(&node).into_iter().flatten().map(|id| self.action(*id)).collect(),
        }
    }

    fn sort_by_node(&self) -> ByNode {
        let mut sorted = ByNode::default();
        for placed in self.state().top.iter().flat_map(|&id| self.placed(id)) {
            sorted.placed.entry(placed.node.clone()).or_default().push(placed);
        }
        for (id, action) in self.draft().actions.enumerate().filter(|(_, action)| !action.optional)
        {
            if let (Task::Fence | Task::Shutdown, Some(node)) = (&action.task, action.node) {
                sorted.actions.entry(node).or_default().push(id);
            }
        }
        sorted
    }

    /// Why a node can run no resources; empty if it can.
    pub(super) fn unusable(&self, node: NodeId) -> Vec<Why> {
        let observed = &self.state().node_states[node];
        let placed = self.decided.placement.node[node];
        let drafted = &self.draft().node[node];
        let mut found = Vec::new();
        if placed.unclean || drafted.unclean {
            found.push(match &observed.unclean_reason {
                Some(reason) => Why::Node(NodeFact::Unclean { reason: reason.clone() }),
                None => self.unclean_since(node),
            });
        }
        if observed.pending {
            found.push(Why::Node(NodeFact::JoinPending));
        } else if observed.standby_on_fail {
            found.extend(self.standby_failures(node));
        } else if observed.standby {
            found.push(Why::Node(NodeFact::Standby));
        }
        if observed.maintenance {
            found.push(Why::Node(NodeFact::Maintenance));
        }
        if placed.shutdown {
            found.push(Why::Node(NodeFact::ShuttingDown));
        }
        if !placed.online {
            let connection = topology::connection(self.state(), node);
            let launcher = topology::guest_launcher(self.state(), node);
            found.push(match (launcher, connection) {
                (Some(launcher), _) => {
                    Why::Node(NodeFact::LauncherDown { launcher: self.name(launcher) })
                }
                (None, Some(connection)) => {
                    Why::Node(NodeFact::Unconnected { connection: self.name(connection) })
                }
                (None, None) if !observed.seen => Why::Node(NodeFact::NeverSeen),
                (None, None) => Why::Node(NodeFact::Offline),
            });
        }
        found
    }

    /// Why a node needs fencing although its observed state does not show it.
    fn unclean_since(&self, node: NodeId) -> Why {
        let reason = self
            .draft()
            .actions
            .iter()
            .filter(|action| action.task == Task::Fence && action.node == Some(node))
            .find_map(|action| action.reason.as_ref());
        match reason {
            Some(reason) if self.state().node_states[node].seen => {
                Why::Node(NodeFact::Unclean { reason: reason.text(self.world) })
            }
            _ => Why::Node(NodeFact::NeverSeen),
        }
    }

    fn needs_fencing(&self, node: NodeId) -> bool {
        let drafted = &self.draft().node[node];
        drafted.unclean || drafted.remote_reset
    }

    /// Failures that require the fencing of their node.
    pub(super) fn fencing_failures(&self, node: NodeId) -> Vec<Why> {
        let notes = self.state().notes.iter();
        let on_connection = |note: &state::Note| {
            self.state().nodes[node].connection == Some(note.resource)
                && matches!(
                    note.effect,
                    state::Effect::Reaction(OnFail::ResetRemote) | state::Effect::ConnectionLost
                )
        };
        let fences = |note: &&state::Note| {
            on_connection(note)
                || (note.node == node
                    && matches!(note.effect, state::Effect::Reaction(OnFail::FenceNode)))
        };
        notes.filter(fences).map(|note| self.note(note)).collect()
    }

    fn standby_failures(&self, node: NodeId) -> Vec<Why> {
        let notes = self.state().notes.iter();
        let mut found: Vec<Why> = notes
            .filter(|note| {
                note.node == node && note.effect == state::Effect::Reaction(OnFail::StandbyNode)
            })
            .map(|note| match self.note(note) {
                Why::Resource(ResourceFact::Failed { operation, .. }) => {
                    Why::Node(NodeFact::StandbyAfter { operation: Some(operation) })
                }
                _ => Why::Node(NodeFact::StandbyAfter { operation: None }),
            })
            .collect();
        if found.is_empty() {
            found.push(Why::Node(NodeFact::StandbyAfter { operation: None }));
        }
        found
    }

    pub(super) fn health_attributes(&self, node: NodeId) -> Vec<(String, String)> {
        let attributes = self.state().node_states[node].attributes.iter();
        let of_health = attributes.filter(|(name, _)| name.starts_with("#health"));
        of_health.map(|(name, value)| (name.to_string(), value.to_string())).collect()
    }

    fn health(&self, node: NodeId) -> Option<Why> {
        if self.world.config.options.health_strategy == HealthStrategy::None {
            return None;
        }
        let values = self.health_attributes(node);
        (!values.is_empty()).then_some(Why::Node(NodeFact::HealthAttributes { values }))
    }

    /// Why a node cannot be fenced; none if it can.
    pub(super) fn no_fencing(&self, node: NodeId) -> Option<NoFencing> {
        let options = &self.world.config.options;
        if topology::guest_launcher(self.state(), node).is_some() {
            return None;
        }
        if !options.fencing_enabled {
            return Some(NoFencing::Disabled);
        }
        if !self.state().have_fencing {
            return Some(NoFencing::NoDevice);
        }
        if !fencing::possible(self.world, self.draft(), node) {
            let ignores = options.no_quorum_policy == NoQuorumPolicy::Ignore;
            return (!options.quorate && !ignores).then_some(NoFencing::NoQuorum);
        }
        let managed = self.draft().resource.iter().any(|one| one.managed);
        (!managed).then_some(NoFencing::NothingManaged)
    }
}
