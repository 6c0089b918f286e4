//! Reads and edits the `status` section of the CIB.
//!
//! No other module knows the structure of its elements. Results of planned actions are written by
//! the engine ([`super::plan::policy::Policy::record`]), and read here.

pub mod attributes;
mod configured;
mod digests;
pub mod failures;
pub(crate) mod fencing_request;
mod history;
mod node;
pub mod pacemaker;
mod presence;
pub mod recurring;
mod renaming;
pub mod ticket;
mod times;
mod transition_key;

use lockstep_engine::parse::{Document, Limits};

use super::command::Epoch;
pub use lockstep_engine::places::child_or_new;

pub use configured::{base_name, spelled, spelled_among};
pub(super) use configured::{configured_primitives, ensure_remote_node, listed, owned_names};
pub use configured::{ensure_node, interval_ms, node_id, node_names, option, recheck_interval_ms};
pub(super) use digests::{Digests, restart_parameters};
pub use history::failed_stops;
pub use history::suspects;
pub(super) use history::{
    Entry, agent_of, entries, final_failure, histories, history_or_trace, is_cleaned_up,
    is_role_known, is_trace, last_change_failed, leave_trace, note_cleanup, remove_entries,
    renew_failure, suspect,
};
pub use history::{failed_at, forget_resource, has_result, resource_history};
pub(crate) use history::{may_adopt, may_clear};
pub use node::has_left_in_order;
pub use node::{Offline, has_connection, is_unseen, unlist};
pub(super) use node::{
    connection_begins, connection_ends, doubt_departure, end_membership, expect_again,
    forget_node_but, forget_unlisted, is_member, is_remote_state, mark_deletion, mark_departure,
    member_is_remote, remote_is_fenced, show_as_remote, states, with_deleted_connection,
};
pub use node::{
    find_state, has_history, is_expected, is_missing, member_since, members, node_is_expected_down,
    node_is_gone, node_joined, node_left, renumber_states,
};
pub(super) use presence::{FailedStop, Presence, erase_entries, may_run};
pub use renaming::rename;
pub(super) use times::limit_times;
pub(super) use transition_key::TransitionKey;

/// The CIB with which a cluster starts.
pub const EMPTY_CIB: &str = r#"<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" admin_epoch="0" epoch="0" num_updates="0" have-quorum="1">
  <configuration><crm_config/><nodes/><resources/><constraints/></configuration>
  <status/>
</cib>"#;

pub(super) fn empty_cib() -> Document {
    let cib = Document::parse(EMPTY_CIB.as_bytes(), &Limits::default());
    cib.unwrap_or_else(|error| unreachable!("a constant: {error}"))
}

/// Adds to one of the root's counters.
pub fn bump(cib: &mut Document, counter: &str) {
    let root = cib.root();
    let value = number(cib, counter) + 1;
    cib.set_attr(root, counter, &value.to_string());
}

/// The version of a CIB's configuration.
pub fn epoch(cib: &Document) -> Epoch {
    Epoch { admin: number(cib, "admin_epoch"), epoch: number(cib, "epoch") }
}

/// One of the root's counters.
pub fn number(cib: &Document, counter: &str) -> u64 {
    cib.attr(cib.root(), counter).and_then(|text| text.parse().ok()).unwrap_or(0)
}
