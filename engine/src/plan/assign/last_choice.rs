//! Keeps further resources off a half-broken node, as long as they can run elsewhere.
//!
//! Controllers give such a node the attribute [`LAST_CHOICE`]. It changes no score: a negative one would forbid the node,
//! and colocations would pass it on to resources that run there and should stay.

use super::assigner::{Assigned, Assigner};
use crate::base::id::{NodeId, ResourceId};
use crate::base::value::Score;
use crate::plan::config::Variant;
use crate::plan::state::State;

/// The attribute of a node that only gets a resource if no other node can have it.
pub const LAST_CHOICE: &str = "#last-choice";

/// The value of [`LAST_CHOICE`] with which a node also gives away the resources that it has, and gets no promotion.
pub const RELIEVED: &str = "relieved";

/// The value of [`LAST_CHOICE`] that also holds for `placement-strategy=fit`. The node only gets what fits nowhere else.
pub const NOT_PACKED: &str = "not-packed";

/// The nodes that the packing gives no further resources.
pub(super) fn not_packed(state: &State) -> Vec<NodeId> {
    let has_value = |node: &NodeId| {
        state.node_states[*node].attributes.get(LAST_CHOICE).is_some_and(|it| **it == *NOT_PACKED)
    };
    state.nodes.ids().filter(has_value).collect()
}

pub(super) fn is_relieved(state: &State, node: NodeId) -> bool {
    state.node_states[node].attributes.get(LAST_CHOICE).is_some_and(|it| **it == *RELIEVED)
}

/// Whether a primitive with this score on a node prefers every other possible node. Instances of clones and bundles do not.
pub(crate) fn is_last_choice(
    state: &State,
    resource: ResourceId,
    node: NodeId,
    score: Score,
) -> bool {
    if state.node_states[node].attributes.get(LAST_CHOICE).is_none() {
        return false;
    }
    let avoids = |id: &ResourceId| {
        is_relieved(state, node)
            || !score.is_infinite() && !state.resource_states[*id].active_on.contains(&node)
    };
    match state.resources[resource].parent.map(|parent| &state.resources[parent]) {
        None => avoids(&resource),
        Some(parent) => {
            matches!(parent.variant, Variant::Group(_))
                && parent.parent.is_none()
                && parent.children.iter().all(avoids)
        }
    }
}

impl Assigner<'_> {
    /// The node that a primitive gets instead of the chosen one, if that is its last choice.
    pub(super) fn sounder_node(
        &self,
        resource: ResourceId,
        chosen: Assigned,
        current: Option<NodeId>,
    ) -> Option<Assigned> {
        let is_last = |it: &Assigned| is_last_choice(self.world.state, resource, it.node, it.score);
        if !is_last(&chosen) {
            return None;
        }
        let mut sound = self.node_order(current).sorted(self.resources[resource].candidates());
        sound.retain(|it| self.nodes.usable(it.node, it.score) && !is_last(it));
        let best = sound.first()?;
        let stays = |it: &&Assigned| Some(it.node) == current && it.score == best.score;
        Some(*sound.iter().find(stays).unwrap_or(best))
    }
}
