//! Finds the instances of a clone on a node without a search through all instances.

use std::collections::BTreeSet;

use crate::base::id::{NodeId, ResourceId};
use crate::plan::config::Variant;
use crate::plan::state::State;

/// Every assignment so far as clone, node and instance. Reverted assignments are not removed, so
/// callers must check the instances that they find.
#[derive(Default)]
pub(super) struct InstanceIndex(BTreeSet<(ResourceId, NodeId, ResourceId)>);

impl InstanceIndex {
    /// Records the node of a primitive, if it is a clone instance or a member of one.
    pub(super) fn insert(&mut self, state: &State, primitive: ResourceId, node: NodeId) {
        let mut child = primitive;
        while let Some(parent) = state.resources[child].parent {
            if matches!(state.resources[parent].variant, Variant::Clone(_)) {
                self.0.insert((parent, node, child));
            }
            child = parent;
        }
    }

    /// The instances of a clone that are or were assigned to a node.
    pub(super) fn on(&self, clone: ResourceId, node: NodeId) -> impl Iterator<Item = ResourceId> {
        let all = (clone, node, ResourceId(0))..=(clone, node, ResourceId(u32::MAX));
        self.0.range(all).map(|&(_, _, instance)| instance)
    }
}
