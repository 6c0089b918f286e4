//! The history of resources on nodes.
//!
//! It has one `lrm_resource` for each resource that was active or probed on a node, and in it one
//! `lrm_rsc_op` for each [`Entry`].

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;

use super::{TransitionKey, find_state};
use crate::orders::{AgentName, OrderKey, ResultCode, Status, shows_absence};

/// The attribute of a [mark](is_trace) that an operator's cleanup has left, or has met.
const CLEANED_UP: &str = "lockstep-cleaned-up";
const MAY_ADOPT: &str = "may-adopt";

/// The latest result of an operation.
#[derive(Clone, Copy)]
pub(in crate::cluster) struct Entry<'c> {
    cib: &'c Document,
    /// The element `lrm_rsc_op`.
    pub(in crate::cluster) element: ElementId,
}

impl<'c> Entry<'c> {
    fn text(self, name: &str) -> &'c str {
        self.cib.attr(self.element, name).unwrap_or_default()
    }

    pub(in crate::cluster) fn task(self) -> &'c str {
        self.text("operation")
    }

    /// The interval in milliseconds; 0 if the operation is not repeated.
    pub(in crate::cluster) fn interval_ms(self) -> Option<u64> {
        self.text("interval").parse().ok()
    }

    pub(in crate::cluster) fn is_of(self, task: &str, interval_ms: u64) -> bool {
        self.task() == task && self.interval_ms() == Some(interval_ms)
    }

    /// The key of the operation: resource, task and interval.
    pub(in crate::cluster) fn operation_key(self) -> Option<&'c str> {
        self.cib.attr(self.element, "operation_key")
    }

    /// The agent's exit code.
    pub(in crate::cluster) fn code(self) -> Option<i32> {
        self.text("rc-code").parse().ok()
    }

    /// Whether the operation has ended. A pending entry has no result.
    pub(in crate::cluster) fn has_ended(self) -> bool {
        self.text("op-status") != "-1"
    }

    /// The order that had this result, and the expected result.
    pub(in crate::cluster) fn key(self) -> Option<TransitionKey<'c>> {
        TransitionKey::parse(self.cib.attr(self.element, "transition-key")?)
    }

    /// The transition in which it was ordered.
    pub(in crate::cluster) fn transition(self) -> Option<u64> {
        self.key().map(|key| key.order.transition)
    }

    /// The result code that the plan expected.
    pub(in crate::cluster) fn expected_code(self) -> i32 {
        TransitionKey::expected_in(self.text("transition-key")).unwrap_or(0)
    }

    /// Its position in the sequence of a node's operations.
    pub(in crate::cluster) fn call(self) -> Option<i64> {
        self.text("call-id").parse().ok()
    }

    /// The target, if this is a migration.
    pub(in crate::cluster) fn sent_to(self) -> Option<&'c str> {
        let target = self.cib.attr(self.element, "migrate_target");
        target.filter(|_| self.task() == "migrate_to")
    }

    /// The source, if this is a migration.
    pub(in crate::cluster) fn came_from(self) -> Option<&'c str> {
        let source = self.cib.attr(self.element, "migrate_source");
        source.filter(|_| self.task() == "migrate_from")
    }

    /// Whether it is a probe that [shows](shows_absence) that the service does not run.
    pub(in crate::cluster) fn is_probe_without_service(self) -> bool {
        let is_meant = |status: &Status| self.text("op-status").parse() == Ok(*status as u8);
        let status =
            [Status::Done, Status::NotInstalled, Status::NotSupported].into_iter().find(is_meant);
        let result = self.code().map(ResultCode).zip(status);
        self.is_of("monitor", 0) && result.is_some_and(|(code, status)| shows_absence(code, status))
    }

    /// Whether the result was not the expected one.
    pub(in crate::cluster) fn has_failed(self) -> bool {
        let is_done = matches!(self.text("op-status"), "" | "0" | "-1");
        // A probe may find a resource in any state; 193 stands for a result that is not known yet.
        let is_probe = self.is_of("monitor", 0);
        let is_as_expected = match self.code() {
            Some(193) => true,
            Some(0 | 7 | 8) if is_probe => true,
            code => code == Some(self.expected_code()),
        };
        !(is_done && is_as_expected)
    }
}

/// The histories of all resources in a `node_state`, each with the resource's name on that node.
pub(in crate::cluster) fn histories(
    cib: &Document,
    state: ElementId,
) -> impl Iterator<Item = (&str, ElementId)> {
    places::histories(cib, state).filter_map(|history| Some((cib.id(history)?, history)))
}

/// Whether a history has no entries. It then only marks a resource that may be running and has not
/// been probed.
pub(in crate::cluster) fn is_trace(cib: &Document, history: ElementId) -> bool {
    cib.children(history).next().is_none()
}

/// The resources that may be running on some node, and have not been probed there.
pub fn suspects(cib: &Document) -> impl Iterator<Item = &str> {
    let all = super::states(cib).flat_map(|(_, state)| histories(cib, state));
    all.filter(|(_, history)| is_trace(cib, *history)).map(|(name, _)| name)
}

pub(in crate::cluster) fn history_or_trace(
    cib: &Document,
    node: &str,
    resource: &str,
) -> Option<ElementId> {
    let mut all = histories(cib, find_state(cib, node)?);
    let found = all.find(|(name, _)| *name == resource);
    found.map(|(_, history)| history)
}

/// The history of one resource on one node.
pub fn resource_history(cib: &Document, node: &str, resource: &str) -> Option<ElementId> {
    history_or_trace(cib, node, resource).filter(|history| !is_trace(cib, *history))
}

/// The agent that a history names.
pub(in crate::cluster) fn agent_of(cib: &Document, history: ElementId) -> Option<AgentName> {
    let text = |name| cib.attr(history, name).map(str::to_owned);
    Some(AgentName { class: text("class")?, provider: text("provider"), kind: text("type")? })
}

/// The entries of a resource's history.
pub(in crate::cluster) fn entries(
    cib: &Document,
    history: ElementId,
) -> impl Iterator<Item = Entry<'_>> {
    let all = cib.children_named(history, "lrm_rsc_op");
    all.map(move |element| Entry { cib, element })
}

/// The entry with that id.
pub(super) fn entry_by_id<'c>(
    cib: &'c Document,
    history: ElementId,
    id: &str,
) -> Option<Entry<'c>> {
    entries(cib, history).find(|entry| cib.id(entry.element) == Some(id))
}

/// Whether the status contains the result of an order for a node. Pending entries do not count.
pub fn has_result(cib: &Document, node: &str, order: OrderKey) -> bool {
    let is_result =
        |entry: Entry<'_>| entry.has_ended() && entry.key().is_some_and(|key| key.order == order);
    find_state(cib, node).is_some_and(|state| {
        histories(cib, state).any(|(_, history)| entries(cib, history).any(is_result))
    })
}

/// Deletes the history of a resource on a node, so that it is probed.
pub fn forget_resource(cib: &mut Document, node: &str, resource: &str) {
    if let Some(history) = history_or_trace(cib, node, resource) {
        cib.remove(history);
    }
}

/// Deletes the entries of a resource's history, but keeps the mark that it may be running there.
pub(in crate::cluster) fn leave_trace(cib: &mut Document, history: ElementId) {
    let known: Vec<_> = entries(cib, history).map(|entry| entry.element).collect();
    // A cleanup only ends with a later result, and so outlasts a restart of the executor.
    if let Some(name) = cib.find_name(CLEANED_UP).filter(|_| !known.is_empty()) {
        cib.remove_attr(history, name);
    }
    for entry in known {
        cib.remove(entry);
    }
}

/// Notes that an operator has cleaned a resource up on a node, if it waits for a probe there.
pub(in crate::cluster) fn note_cleanup(
    cib: &mut Document,
    node: &str,
    resource: &str,
    may_adopt: bool,
) {
    if let Some(trace) = trace_of(cib, node, resource) {
        let may_adopt = may_adopt || cib.attr(trace, CLEANED_UP) == Some(MAY_ADOPT);
        cib.set_attr(trace, CLEANED_UP, if may_adopt { MAY_ADOPT } else { "true" });
    }
}

/// Whether a resource waits for a probe on a node, and an operator has cleaned it up since its last result.
pub(in crate::cluster) fn is_cleaned_up(cib: &Document, node: &str, resource: &str) -> bool {
    trace_of(cib, node, resource).is_some_and(|trace| cib.attr(trace, CLEANED_UP).is_some())
}

/// Whether that probe may hand the service to the configured agent and parameters.
pub(crate) fn may_adopt(cib: &Document, node: &str, resource: &str) -> bool {
    trace_of(cib, node, resource).is_some_and(|it| cib.attr(it, CLEANED_UP) == Some(MAY_ADOPT))
}

/// Whether that probe is about a service which the cluster may stop.
pub(crate) fn may_clear(cib: &Document, node: &str, resource: &str) -> bool {
    is_cleaned_up(cib, node, resource) && !may_adopt(cib, node, resource)
}

fn trace_of(cib: &Document, node: &str, resource: &str) -> Option<ElementId> {
    history_or_trace(cib, node, resource).filter(|history| is_trace(cib, *history))
}

/// Deletes some entries of a resource's history on a node.
pub(in crate::cluster) fn remove_entries(
    cib: &mut Document,
    node: &str,
    resource: &str,
    is_meant: impl Fn(&Entry<'_>) -> bool,
) {
    let history = resource_history(cib, node, resource).into_iter();
    let meant = history.flat_map(|history| entries(cib, history)).filter(is_meant);
    for entry in Vec::from_iter(meant.map(|entry| entry.element)) {
        cib.remove(entry);
    }
}

/// Replaces what is known about a resource on a node by the mark that it may be running there.
pub(in crate::cluster) fn suspect(
    cib: &mut Document,
    node: &str,
    resource: &str,
    agent: &AgentName,
) {
    let Some(state) = find_state(cib, node) else {
        return;
    };
    let histories = places::histories_or_new(cib, state);
    let trace = places::child_with_or_new(cib, histories, "lrm_resource", ("id", resource));
    let provider = agent.provider.as_deref().map(|provider| ("provider", provider));
    let names = [("class", &*agent.class), ("type", &*agent.kind)];
    for (name, value) in names.into_iter().chain(provider) {
        cib.set_attr(trace, name, value);
    }
    leave_trace(cib, trace);
}

/// Whether anything is known about a resource on a node except notifications.
pub(in crate::cluster) fn is_role_known(cib: &Document, node: &str, resource: &str) -> bool {
    let history = resource_history(cib, node, resource);
    history.is_some_and(|history| entries(cib, history).any(|entry| entry.task() != "notify"))
}

/// Whether the latest operation that changes the state of a resource on a node has failed.
pub(in crate::cluster) fn last_change_failed(cib: &Document, node: &str, resource: &str) -> bool {
    let all =
        resource_history(cib, node, resource).into_iter().flat_map(|history| entries(cib, history));
    let changes = all.filter(|entry| {
        entry.interval_ms() == Some(0) && !matches!(entry.task(), "monitor" | "notify")
    });
    changes.max_by_key(|entry| entry.call()).is_some_and(Entry::has_failed)
}

/// The latest entry of a history, apart from notifications, if that is a failure.
pub(in crate::cluster) fn final_failure(cib: &Document, history: ElementId) -> Option<Entry<'_>> {
    let all = entries(cib, history).filter(|entry| entry.task() != "notify");
    all.max_by_key(|entry| (entry.call(), entry.has_failed())).filter(|entry| entry.has_failed())
}

/// The time of the failure with which a history ends.
pub fn failed_at(cib: &Document, node: &str, resource: &str) -> Option<i64> {
    final_failure(cib, resource_history(cib, node, resource)?)?.text("last-rc-change").parse().ok()
}

/// Gives the failure with which a history ends a later time, from which `failure-timeout` counts.
pub(in crate::cluster) fn renew_failure(cib: &mut Document, node: &str, resource: &str, now: i64) {
    let Some(history) = resource_history(cib, node, resource) else { return };
    let Some(latest) = final_failure(cib, history).map(Entry::call) else { return };
    let failed = entries(cib, history).filter(|it| it.call() == latest && it.has_failed());
    for entry in Vec::from_iter(failed.map(|entry| entry.element)) {
        cib.set_attr(entry, "last-rc-change", &now.to_string());
    }
    super::failures::set_time(cib, node, resource, now);
}

/// The nodes and resources whose histories end with a failed stop. Those services may still run.
pub fn failed_stops(cib: &Document) -> impl Iterator<Item = (&str, &str)> {
    let has_failed_stop =
        |history| final_failure(cib, history).is_some_and(|it| it.task() == "stop");
    super::states(cib).flat_map(move |(node, state)| {
        let failed = histories(cib, state).filter(move |(_, history)| has_failed_stop(*history));
        failed.map(move |(resource, _)| (node, resource))
    })
}
