//! Transfers leadership to a healthier controller, and when the leader orders the fencing of its own node.
//!
//! In the second case, the recovery would otherwise stand still until the others have noticed the silence and elected a
//! leader. The fencing does not wait for the transfer.

use lockstep_consensus::runtime::Handle;
use lockstep_model::orders::{FENCE, Order, OrderKey, TARGET, ToExecutor, Work};

use super::membership::successor;

/// The latest order for which this controller has handed over.
#[derive(Debug, Default)]
pub(super) struct HandOver(Option<OrderKey>);

impl HandOver {
    /// Starts the transfer if `message` fences the node `own`. Once for each order: the successor may be a witness
    /// or another target, which hands leadership back.
    pub(super) fn before(
        &mut self,
        message: &ToExecutor,
        own: &str,
        group: &Handle,
        runtime: &tokio::runtime::Handle,
    ) {
        let ToExecutor::Order { order, .. } = message else {
            return;
        };
        if target(order) != Some(own) || self.0.replace(order.key) == Some(order.key) {
            return;
        }
        let status = group.status();
        if let Some(next) = successor(&status, status.node_id) {
            tracing::info!(to = next, "this node is to be fenced: transferring leadership");
            let group = group.clone();
            runtime.spawn(async move { group.transfer_to(next).await });
        }
    }
}

/// Starts the transfer to the controller of a node.
pub(super) fn to_node(node: &str, why: &str, group: &Handle, runtime: &tokio::runtime::Handle) {
    let members = group.status().members;
    if let Some((&id, _)) = members.names.iter().find(|(_, name)| *name == node) {
        tracing::warn!(to = node, "this controller gives up the lead: {why}");
        let group = group.clone();
        runtime.spawn(async move { group.transfer_to(id).await });
    }
}

/// Starts an election in a higher term than the one that the executor of a node remembers.
pub(super) fn beyond_term(term: u64, node: &str, group: &Handle, runtime: &tokio::runtime::Handle) {
    tracing::warn!(node, term, "an executor remembers a term that the log has lost: skipping it");
    let group = group.clone();
    runtime.spawn(async move { group.skip_term(term).await });
}

/// The node that an order fences. Unfencing switches a node on, and has no target in this sense.
fn target(order: &Order) -> Option<&str> {
    let operation = match &order.work {
        Work::Fence(fencing) => &fencing.attempts().next()?.operation,
        Work::Operate(operation) if operation.task == FENCE => operation,
        _ => return None,
    };
    operation.parameter(TARGET).filter(|_| operation.parameter("action") != Some("on"))
}
