//! Applies changed results of recurring operations to the history.
//!
//! The entry that began the operation stays unchanged. A failure is recorded beside it as the
//! resource's last failure, and a return to the expected result in the entry itself. The graph that
//! began the operation may no longer exist, so all details come from that entry.

use lockstep_engine::parse::{Document, ElementId};

use super::history::{entries, entry_by_id, histories};
use super::{find_state, resource_history};
use crate::orders::{Report, ResultCode};

/// The effect of a report on the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recorded {
    /// The history no longer contains the operation.
    Unknown,
    /// The result is not the expected one.
    Failure,
    /// The result is the expected one again.
    Recovery,
}

/// Writes a changed result into a node's history. `meaning` is the exit code that counts.
pub fn record(cib: &mut Document, node: &str, report: &Report, meaning: ResultCode) -> Recorded {
    let Some(history) = resource_history(cib, node, &report.resource) else {
        return Recorded::Unknown;
    };
    let key = format!("{}_{}_{}", report.resource, report.task, report.interval_ms);
    let Some(entry) = entry_by_id(cib, history, &key) else {
        return Recorded::Unknown;
    };
    let (expected, entry) = (entry.expected_code(), entry.element);
    let Some(transition_key) = cib.attr(entry, "transition-key").map(str::to_owned) else {
        return Recorded::Unknown;
    };
    let code = report.outcome.code.0;
    let call = next_call_id(cib, history);
    let (entry, recorded) = if meaning.0 == expected {
        (entry, Recorded::Recovery)
    } else {
        let id = format!("{}_last_failure_0", report.resource);
        if let Some(old) = entry_by_id(cib, history, &id).map(|old| old.element) {
            cib.remove(old);
        }
        let copy = cib.copy_subtree(entry, history);
        cib.set_attr(copy, "id", &id);
        (copy, Recorded::Failure)
    };
    let status_code = report.outcome.status as u8;
    for (name, value) in [
        ("call-id", call.to_string()),
        ("rc-code", code.to_string()),
        ("op-status", status_code.to_string()),
        ("transition-magic", format!("{status_code}:{code};{transition_key}")),
        ("last-rc-change", report.outcome.began_at.to_string()),
        ("exec-time", report.outcome.exec_ms.to_string()),
        ("queue-time", report.outcome.queue_ms.to_string()),
        ("exit-reason", report.outcome.reason.clone()),
    ] {
        cib.set_attr(entry, name, &value);
    }
    recorded
}

/// Deletes an operation that is no longer repeated.
pub fn forget(cib: &mut Document, node: &str, resource: &str, key: &str) {
    let Some(history) = resource_history(cib, node, resource) else {
        return;
    };
    let all = entries(cib, history);
    let recurring = all.filter(|e| e.operation_key() == Some(key) && e.interval_ms() != Some(0));
    let recurring: Vec<_> = recurring.map(|entry| entry.element).collect();
    for entry in recurring {
        cib.remove(entry);
    }
}

/// Deletes all recurring operations of a node, so that the next plan begins them again. Their failures stay.
pub(in crate::cluster) fn forget_all(cib: &mut Document, node: &str) {
    let histories = find_state(cib, node).into_iter().flat_map(|state| histories(cib, state));
    // Remote nodes connect to the controllers, whichever node holds the connection.
    let agents = histories.filter(|(_, history)| cib.attr(*history, "type") != Some("remote"));
    let all = agents.flat_map(|(_, history)| entries(cib, history));
    let recurring = all.filter(|entry| entry.interval_ms() != Some(0) && !entry.has_failed());
    for entry in recurring.map(|entry| entry.element).collect::<Vec<_>>() {
        cib.remove(entry);
    }
}

/// The result code that a plan expects from a recurring operation, by its key.
pub fn expected_code(cib: &Document, node: &str, resource: &str, key: &str) -> i32 {
    let history = resource_history(cib, node, resource);
    let entry = history.and_then(|history| entry_by_id(cib, history, key));
    entry.map_or(0, |entry| entry.expected_code())
}

fn next_call_id(cib: &Document, history: ElementId) -> i64 {
    let calls = entries(cib, history).filter_map(|entry| entry.call());
    calls.max().unwrap_or(0_i64).saturating_add(1)
}
