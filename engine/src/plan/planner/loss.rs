//! Determines which resources the loss of nodes can affect.
//!
//! A resting primitive on another node only loses a place that was no better than its own. That does not hold with
//! colocations or capacities: there, the scores of other nodes change its own score, or its turn.

use std::collections::BTreeSet;

use super::full::FullPlan;
use crate::base::id::{ActionId, IdSet, NodeId, ResourceId};
use crate::cib::parse::{Document, ElementId};
use crate::cib::places;
use crate::plan::config::{PlacementStrategy, Variant};
use crate::plan::draft::Draft;
use crate::plan::state::State;
use crate::plan::task::Task;

/// The nodes whose membership has changed since the latest full plan. A partial plan assumes that they are lost.
#[derive(Default)]
pub(super) struct Loss {
    nodes: IdSet<NodeId>,
    /// Their histories at that time that only said that a resource does not run there.
    pub(super) idle: BTreeSet<ElementId>,
    /// Their other histories at that time.
    pub(super) used: Vec<ElementId>,
}

impl Loss {
    /// The loss of the nodes with these states. `None` if it can affect every resource.
    pub(super) fn of(whole: &FullPlan, states: &[ElementId]) -> Option<Self> {
        let options = &whole.cluster.config.options;
        let is_local = options.placement_strategy == PlacementStrategy::Default
            && options.priority_fencing_delay_ms == 0
            && !options.shutdown_lock;
        let mut loss = Self::default();
        for &state in states {
            let mut nodes = whole.cluster.state.node_states.enumerate();
            let (node, _) =
                nodes.find(|(_, node)| node.element == Some(state)).filter(|_| is_local)?;
            loss.nodes.insert(node);
            for history in places::histories(&whole.document, state) {
                if is_idle(&whole.document, history) {
                    loss.idle.insert(history);
                } else {
                    loss.used.push(history);
                }
            }
        }
        Some(loss)
    }

    pub(super) fn contains(&self, node: NodeId) -> bool {
        self.nodes.contains(node)
    }

    fn is_empty(&self) -> bool {
        self.nodes.iter().next().is_none()
    }

    /// The resources that it can affect although they were not on these nodes.
    pub(super) fn coupled(&self, whole: &FullPlan) -> Vec<ResourceId> {
        if self.is_empty() {
            return Vec::new();
        }
        let state = &whole.cluster.state;
        let is_collective =
            |top: &ResourceId| !matches!(state.resources[*top].variant, Variant::Primitive(_));
        let colocated = whole.plan.decided.placement.colocations.iter().map(|one| one.dependent);
        state.top.iter().copied().filter(is_collective).chain(colocated).collect()
    }

    /// Whether the plan for an excerpt confirms the loss, and fences like a full plan. That fences a lost member before it
    /// reads any history, and only if any resource is managed.
    pub(super) fn is_confirmed(&self, state: &State, draft: &Draft) -> bool {
        let is_lost = |node: NodeId| {
            let observed = &state.node_states[node];
            !observed.online && (observed.expected_up || !draft.node[node].unclean)
        };
        self.is_empty()
            || self.nodes.iter().all(is_lost) && draft.resource.iter().any(|one| one.managed)
    }

    /// Whether an action fences one of these nodes.
    pub(super) fn is_fenced_by(&self, draft: &Draft, action: ActionId) -> bool {
        let action = &draft.actions[action];
        action.task == Task::Fence && action.node.is_some_and(|node| self.contains(node))
    }
}

fn is_idle(document: &Document, history: ElementId) -> bool {
    document.children(history).all(|entry| {
        let result = ["operation", "rc-code", "interval", "op-status"];
        let result = result.map(|name| document.attr(entry, name).unwrap_or_default());
        matches!(result, ["monitor", "7", "0", "0"] | ["stop", "0", "0", "0"])
    })
}
