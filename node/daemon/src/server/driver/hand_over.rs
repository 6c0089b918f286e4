//! Gives up the lead when the core asks for that.

use lockstep_consensus::runtime::Handle;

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
