//! Counts the failures of a resource on a node.

use super::World;
use crate::base::id::{NodeId, ResourceId};
use crate::plan::state::fail_count::{FailCount, Query, Scope};

/// Counts the failures of a resource on a node. They expire after `timeout_ms`; 0 means never.
#[must_use]
pub(crate) fn fail_count(
    world: World<'_>,
    node: NodeId,
    resource: ResourceId,
    timeout_ms: i64,
    scope: Scope,
) -> FailCount {
    query(world, node, resource, timeout_ms).evaluate(scope).0
}

/// Whether failures of a resource on a node do not expire in spite of `timeout_ms`, because one of
/// them has `on-fail=block`.
#[must_use]
pub(crate) fn never_expires(
    world: World<'_>,
    node: NodeId,
    resource: ResourceId,
    timeout_ms: i64,
) -> bool {
    let scope = Scope { effective: false, launched: false };
    query(world, node, resource, timeout_ms).evaluate(scope).1
}

fn query(world: World<'_>, node: NodeId, resource: ResourceId, timeout_ms: i64) -> Query<'_> {
    Query {
        document: world.document,
        state: world.state,
        now: world.now.seconds,
        node,
        attributes: &world.state.node_states[node].attributes,
        resource,
        timeout_ms,
        entry: None,
    }
}
