//! Fail counts.
//!
//! A failed operation increases a fail count and records the time, as transient attributes of the
//! node. The engine reads them for `migration-threshold` and `failure-timeout`. Failures count as
//! in Pacemaker's controller.

use lockstep_engine::graph::GraphAttributes;
use lockstep_engine::parse::Document;
use lockstep_engine::places;

use super::history::entry_by_id;
use super::{attributes, recurring, resource_history};

/// With this count, a resource never returns to a node by itself.
pub(in crate::cluster) const INFINITY: u64 = 1_000_000;

/// The operation that fails if an operator has a resource treated as failed, by Pacemaker's name
/// for it.
pub const PLAYED: &str = "asyncmon";

/// The task and interval in the name of a fail count that stands for no failures, and only keeps a resource off a node.
pub const TOP_UP: &str = "unanswered_0";

/// The same for a node on which a link or a file system of the resource has a fault.
pub const UNFIT: &str = "unfit_0";

/// The same for the attributes that keep failures from banning a node, or from expiring.
pub const CORRECTION: &str = "correction_0";

/// A failed operation.
#[derive(Clone, Copy, Debug)]
pub struct Failure<'f> {
    /// The node on which it failed.
    pub node: &'f str,
    pub resource: &'f str,
    pub task: &'f str,
    /// The interval in milliseconds; 0 if the operation does not recur.
    pub interval_ms: u64,
    /// Time of the failure, in seconds since the epoch.
    pub at: i64,
}

/// Counts a failure; `attributes` are those of the action in the graph.
pub fn count(cib: &mut Document, failure: Failure<'_>, attributes: Option<&GraphAttributes>) {
    let fatal = |offset: Option<&String>| offset.is_none_or(|offset| offset == "INFINITY");
    let fatal = match failure.task {
        _ if failure.interval_ms > 0 => false,
        "promote" | "demote" | PLAYED => false,
        "start" => fatal(attributes.map(|a| &a.failed_start_offset)),
        "stop" => fatal(attributes.map(|a| &a.failed_stop_offset)),
        // A probe reports a state, and a failure of other tasks is followed by one of the above.
        _ => return,
    };
    let Failure { node, at, .. } = failure;
    let name = attribute("fail-count", failure);
    let before = counted(cib, node, &name);
    let count = match if fatal { INFINITY } else { before + 1 } {
        INFINITY.. => "INFINITY".to_owned(),
        count => count.to_string(),
    };
    attributes::set_transient(cib, node, &name, Some(&count));
    attributes::set_transient(
        cib,
        node,
        &attribute("last-failure", failure),
        Some(&at.to_string()),
    );
}

/// The number of failures of a resource on a node.
pub(in crate::cluster) fn total(cib: &Document, node: &str, resource: &str) -> u64 {
    let names = attributes::transient_names(cib, node).into_iter();
    let own = names.filter(|it| it.starts_with("fail-count-") && resource_of(it) == Some(resource));
    own.map(|name| counted(cib, node, &name)).fold(0, u64::saturating_add)
}

/// The time of the latest of them.
pub(in crate::cluster) fn latest(cib: &Document, node: &str, resource: &str) -> Option<i64> {
    let pairs = attributes::transient_pairs(cib, node).into_iter();
    let own = pairs
        .filter(|(it, _)| it.starts_with("last-failure-") && resource_of(it) == Some(resource));
    own.filter_map(|(_, at)| at.parse().ok()).max()
}

fn counted(cib: &Document, node: &str, attribute: &str) -> u64 {
    match attributes::transient(cib, node, attribute) {
        Some("INFINITY") => INFINITY,
        Some(text) => text.parse().unwrap_or(0),
        None => 0,
    }
}

/// Clears failures of a resource on a node: of one operation, or of all. Returns whether there were
/// any.
pub fn clear(
    cib: &mut Document,
    node: &str,
    resource: &str,
    operation: Option<(&str, u64)>,
) -> bool {
    let mut any = false;
    let wanted = |name: &str| {
        let Some((of, what)) = places::failures_of(name) else {
            return false;
        };
        let is_meant = match (what, operation) {
            (Some(what), Some((task, interval_ms))) => what == format!("{task}_{interval_ms}"),
            _ => true,
        };
        of == resource && is_meant
    };
    for name in attributes::transient_names(cib, node) {
        if wanted(&name) {
            any |= attributes::set_transient(cib, node, &name, None);
        }
    }
    any
}

/// Sets the time of all counted failures of a resource on a node.
pub(super) fn set_time(cib: &mut Document, node: &str, resource: &str, at: i64) {
    for name in attributes::transient_names(cib, node) {
        if name.starts_with("last-failure-") && resource_of(&name) == Some(resource) {
            attributes::set_transient(cib, node, &name, Some(&at.to_string()));
        }
    }
}

/// The resource whose failures an attribute counts or dates.
pub fn resource_of(attribute: &str) -> Option<&str> {
    places::failures_of(attribute).map(|(resource, _)| resource)
}

/// Deletes the history entry of the last failure; if an operation is given, only if that one
/// failed.
///
/// A recurring operation only reports changes. If it failed, the entry that began it is deleted,
/// too, so that the next plan begins it again and learns the resource's present state. That plan
/// may differ from the one that clears the failure, which can be abandoned before it begins
/// anything.
pub fn forget_last(cib: &mut Document, node: &str, resource: &str, operation: Option<(&str, u64)>) {
    let Some(history) = resource_history(cib, node, resource) else {
        return;
    };
    let id = format!("{resource}_last_failure_0");
    let found = entry_by_id(cib, history, &id);
    let is_wanted = |(task, interval_ms)| found.is_some_and(|entry| entry.is_of(task, interval_ms));
    let Some(entry) = found.filter(|_| operation.is_none_or(is_wanted)) else {
        return;
    };
    let (element, key) = (entry.element, entry.operation_key().map(str::to_owned));
    cib.remove(element);
    if let Some(key) = key {
        recurring::forget(cib, node, resource, &key);
    }
}

fn attribute(prefix: &str, failure: Failure<'_>) -> String {
    let Failure { resource, task, interval_ms, .. } = failure;
    format!("{prefix}-{resource}#{task}_{interval_ms}")
}
