//! Pending requests to fence nodes.
//!
//! They are elements of their own, because a request outlasts the `node_state` of its target, and a node that was never
//! seen has none. The engine ignores them.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;

const ELEMENT: &str = "fencing_request";

/// A pending request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FencingRequest<'c> {
    pub(crate) node: &'c str,
    /// `off` or `reboot`; `None` leaves it to the option `fencing-action`.
    pub(crate) action: Option<&'c str>,
    /// Number of attempts that failed.
    pub(crate) failures: u32,
    /// The latest plan from before the request.
    pub(crate) after_plan: Option<u64>,
}

fn elements(cib: &Document) -> impl Iterator<Item = ElementId> {
    let status = places::section(cib, &["status"]).into_iter();
    status.flat_map(|status| cib.children_named(status, ELEMENT))
}

fn element(cib: &Document, node: &str) -> Option<ElementId> {
    elements(cib).find(|e| cib.attr(*e, "target") == Some(node))
}

/// All pending requests, the oldest first.
pub(crate) fn all(cib: &Document) -> impl Iterator<Item = FencingRequest<'_>> {
    elements(cib).filter_map(|e| {
        Some(FencingRequest {
            node: cib.attr(e, "target")?,
            action: cib.attr(e, "action"),
            failures: cib.attr(e, "failures").and_then(|text| text.parse().ok()).unwrap_or(0),
            after_plan: cib.attr(e, "after-plan").and_then(|text| text.parse().ok()),
        })
    })
}

/// The pending request for a node.
pub(crate) fn find<'c>(cib: &'c Document, node: &str) -> Option<FencingRequest<'c>> {
    all(cib).find(|request| request.node == node)
}

/// Adds a request, or merges it into the pending one. Of two actions, `off` prevails.
pub(in crate::cluster) fn add(
    cib: &mut Document,
    node: &str,
    action: Option<&str>,
    after_plan: Option<u64>,
) {
    let status = places::section_or_new(cib, &["status"]);
    let request = places::child_with_or_new(cib, status, ELEMENT, ("target", node));
    cib.set_attr(request, "failures", "0");
    if let Some(plan) = after_plan {
        cib.set_attr(request, "after-plan", &plan.to_string());
    }
    if let Some(action) = action.filter(|_| cib.attr(request, "action") != Some("off")) {
        cib.set_attr(request, "action", action);
    }
}

/// Counts a failed attempt. Returns their number; `None` if no request is pending.
pub(in crate::cluster) fn count_failure(cib: &mut Document, node: &str) -> Option<u32> {
    let failures = find(cib, node)?.failures.saturating_add(1);
    cib.set_attr(element(cib, node)?, "failures", &failures.to_string());
    Some(failures)
}

/// Removes the request for a node.
pub(in crate::cluster) fn remove(cib: &mut Document, node: &str) {
    if let Some(request) = element(cib, node) {
        cib.remove(request);
    }
}
