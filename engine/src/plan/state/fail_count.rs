//! Counts the failures of a resource on a node.
//!
//! Node attributes store the number of failures in `fail-count-RESOURCE#OPERATION_INTERVAL`, and
//! the time of the latest one in `last-failure-RESOURCE#OPERATION_INTERVAL`.

use std::ops::Bound::{self, Unbounded};

use super::State;
use super::entry::{HistoryEntry, integer};
use super::names::base_name;
use crate::base::id::{NodeId, ResourceId};
use crate::base::time::Timestamp;
use crate::base::value::{self, Score};
use crate::cib::diagnostic::Diagnostic;
use crate::cib::parse::{Document, names};
use crate::plan::config::{self, Attributes, Operation, Resource, Variant};

/// Selects which failures are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Scope {
    /// Count only failures that have not expired.
    pub effective: bool,
    /// Include failures of the resources that this one launches, except in bundles.
    pub launched: bool,
}

/// The failures of a resource on a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct FailCount {
    /// Number of failures. 1000000 is infinity; a sum over launched resources can exceed it.
    pub count: i32,
    /// Time of the latest failure in seconds since the epoch; 0 if there is none or it is unknown.
    pub last_failure: i64,
}

/// Counts the failures of a resource on a node in the observed state.
#[must_use]
pub(crate) fn observed(
    document: &Document,
    state: &State,
    now: Timestamp,
    node: NodeId,
    resource: ResourceId,
    scope: Scope,
) -> FailCount {
    let query = Query {
        document,
        state,
        now: now.seconds,
        node,
        attributes: &state.node_states[node].attributes,
        resource,
        timeout_ms: state.resource_states[resource].failure_timeout_ms,
        entry: None,
    };
    query.evaluate(scope).0
}

/// The diagnostic for a failure timeout that is ignored, because a failure with `on-fail=block`
/// must not expire.
#[must_use]
pub(crate) fn ignored_timeout(
    document: &Document,
    resource: &Resource,
    timeout_ms: i64,
) -> Diagnostic {
    let message = format!(
        "Ignoring failure timeout ({}) for {} because it conflicts with on-fail=block",
        value::readable_interval(u32::try_from(timeout_ms).unwrap_or(u32::MAX)),
        resource.id
    );
    let pair = config::meta_attribute(document, resource.element, "failure-timeout");
    Diagnostic::warning(pair, message).at(names::VALUE)
}

/// A request to count the failures of a resource on a node.
#[derive(Clone, Copy)]
pub(crate) struct Query<'a> {
    pub(crate) document: &'a Document,
    pub(crate) state: &'a State,
    pub(crate) now: i64,
    pub(crate) node: NodeId,
    /// The node's attributes.
    pub(crate) attributes: &'a Attributes,
    pub(crate) resource: ResourceId,
    /// Failure timeout in milliseconds; 0 means never.
    pub(crate) timeout_ms: i64,
    /// The entry to check for `on-fail=block`. `None` checks the whole history.
    pub(crate) entry: Option<&'a HistoryEntry<'a>>,
}

impl Query<'_> {
    /// Counts the failures. Also returns whether a failure with `on-fail=block` keeps them from
    /// expiring.
    pub(crate) fn evaluate(&self, scope: Scope) -> (FailCount, bool) {
        let mut failures = self.own();
        let mut blocked = false;
        if failures.count > 0 && self.timeout_ms > 0 {
            blocked = self.is_blocking();
            let deadline =
                failures.last_failure.saturating_add(value::seconds(self.timeout_ms).into());
            if scope.effective && !blocked && failures.last_failure > 0 && self.now > deadline {
                failures.count = 0;
            }
        }
        let in_bundle = || {
            let resources = &self.state.resources;
            let mut top = self.resource;
            while let Some(parent) = resources[top].parent {
                top = parent;
            }
            matches!(resources[top].variant, Variant::Bundle(_))
        };
        let launched = &self.state.resources[self.resource].launched;
        if scope.launched && !launched.is_empty() && !in_bundle() {
            for &resource in launched {
                // Resources that a launched resource launches in turn are not counted.
                let inner = Scope { launched: false, ..scope };
                let timeout_ms = self.state.resource_states[resource].failure_timeout_ms;
                let of_launched = Query { resource, timeout_ms, ..*self };
                let (more, _) = of_launched.evaluate(inner);
                failures.count = failures.count.saturating_add(more.count);
                failures.last_failure = failures.last_failure.max(more.last_failure);
            }
        }
        if failures.count <= 0 || failures.last_failure <= 0 {
            failures.last_failure = 0;
        }
        (failures, blocked)
    }

    fn own(&self) -> FailCount {
        let resource = &self.state.resources[self.resource];
        let state = &self.state.resource_states[self.resource];
        let name = state.history_id.as_deref().unwrap_or(&resource.id);
        let pattern = Pattern {
            name: if resource.unique { name } else { base_name(name) },
            unique: resource.unique,
        };
        let mut count = Score::ZERO;
        for (_, value) in pattern.attributes(self.attributes, "fail-count-") {
            count += Score::parse_or(Some(value), Score::ZERO);
        }
        let mut last_failure = 0;
        for (_, value) in pattern.attributes(self.attributes, "last-failure-") {
            last_failure = last_failure.max(integer(value).unwrap_or(0));
        }
        FailCount { count: count.value(), last_failure }
    }

    /// Whether an operation failed whose XML attribute `on-fail` is `block`.
    fn is_blocking(&self) -> bool {
        let resource = &self.state.resources[self.resource];
        let name = base_name(&resource.id);
        let mut blocking = resource.operations.iter().filter(|operation| {
            let attributes = &operation.attributes;
            attributes.iter().any(|(name, value)| &**name == "on-fail" && &**value == "block")
        });
        match self.entry {
            Some(entry) => blocking.any(|operation| is_failure_of(name, operation, entry)),
            None => {
                let entries = || self.entries(name);
                blocking.any(|operation| {
                    entries().any(|entry| {
                        entry.operation == Some(operation.name.as_str())
                            && is_failure_of(name, operation, &entry)
                    })
                })
            }
        }
    }

    /// The history entries of a resource on the node.
    fn entries(&self, name: &str) -> impl Iterator<Item = HistoryEntry<'_>> {
        let document = self.document;
        let state = self.state.node_states[self.node].element;
        state
            .into_iter()
            .flat_map(|e| document.children_by(e, names::LRM))
            .flat_map(|e| document.children_by(e, names::LRM_RESOURCES))
            .flat_map(|e| document.children_by(e, names::LRM_RESOURCE))
            .filter(move |&e| document.id(e) == Some(name))
            .flat_map(|e| document.children_by(e, names::LRM_RSC_OP))
            .map(|e| HistoryEntry::read(document, e))
    }
}

/// Whether a history entry is a failure of this operation of the resource `name`.
fn is_failure_of(name: &str, operation: &Operation, entry: &HistoryEntry<'_>) -> bool {
    let same = |a: &str, b: &str| a.eq_ignore_ascii_case(b);
    let names_match = entry.operation.is_some_and(|name| same(name, &operation.name));
    if operation.interval_ms != entry.interval_ms || !names_match {
        return false;
    }
    let Some(id) = entry.id else { return false };
    if same(id, &format!("{name}_last_failure_0")) {
        return true;
    }
    let key = format!("{name}_{}_{}", operation.name, operation.interval_ms);
    same(id, &key) && entry.rc.unwrap_or(0) != entry.expected_rc().unwrap_or(-1)
}

/// Matches the names of the attributes that count failures of a resource: a prefix, the resource's
/// name, `#`, an operation name, `_` and an interval. Instances of an anonymous clone share a
/// count. An instance number, left from a time when the clone was unique, is ignored.
struct Pattern<'n> {
    name: &'n str,
    unique: bool,
}

impl Pattern<'_> {
    fn attributes<'m>(
        &'m self,
        attributes: &'m Attributes,
        prefix: &'m str,
    ) -> impl Iterator<Item = (&'m str, &'m str)> {
        // Pacemaker uses the name as a regular expression, so a dot matches any character.
        let literal = self.name.split('.').next().unwrap_or_default();
        // Most nodes have no failures, so the prefix is checked before allocating.
        let from = |start: &str| attributes.range::<str, _>((Bound::Included(start), Unbounded));
        let first = from(prefix).next();
        let start =
            first.filter(|(key, _)| key.starts_with(prefix)).map(|_| format!("{prefix}{literal}"));
        start
            .map(|start| from(&start).take_while(move |(key, _)| key.starts_with(&start)))
            .into_iter()
            .flatten()
            .filter(move |(key, _)| key.strip_prefix(prefix).is_some_and(|rest| self.matches(rest)))
            .map(|(key, value)| (&**key, &**value))
    }

    fn matches(&self, text: &str) -> bool {
        let mut rest = text;
        for wanted in self.name.chars() {
            let mut chars = rest.chars();
            match chars.next() {
                Some(found) if found == wanted || wanted == '.' => rest = chars.as_str(),
                _ => return false,
            }
        }
        if !self.unique
            && let Some(numbered) = rest.strip_prefix(':')
        {
            let unnumbered = numbered.trim_start_matches(|c: char| c.is_ascii_digit());
            if unnumbered.len() < numbered.len() {
                rest = unnumbered;
            }
        }
        let Some((operation, interval)) = rest.strip_prefix('#').and_then(|op| op.rsplit_once('_'))
        else {
            return false;
        };
        let is_number = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
        !operation.is_empty() && is_number(interval)
    }
}

#[cfg(test)]
mod tests {
    use super::Pattern;

    #[test]
    fn a_failure_is_counted_for_the_resource_that_its_attribute_names() {
        let check = |name, unique, text, expected| {
            assert_eq!(Pattern { name, unique }.matches(text), expected, "{name} {text}");
        };
        check("rsc", true, "rsc#monitor_10000", true);
        check("rsc", true, "rsc#start_0", true);
        check("rsc", false, "rsc#migrate_to_0", true);
        check("rsc", true, "rsc:1#start_0", false);
        check("rsc", false, "rsc:1#start_0", true);
        check("rsc:1", true, "rsc:1#start_0", true);
        check("rsc", false, "rsc:#start_0", false);
        check("rsc", true, "rsc1#start_0", false);
        check("rsc", true, "rs#start_0", false);
        check("rsc", true, "rsc", false);
        check("rsc", true, "rsc#start", false);
        check("rsc", true, "rsc#_0", false);
        check("rsc", true, "rsc#start_", false);
        check("rsc", true, "rsc#start_x", false);
        check("r.c", true, "rXc#start_0", true);
    }
}
