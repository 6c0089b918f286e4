//! Fail counts and failed operations.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use super::View;
use super::format::Listing;
use super::xml::status_text;
use crate::base::id::{NodeId, ResourceId};
use crate::base::time::{Timestamp, ctime};
use crate::base::value::{self, exit_text};
use crate::cib::parse::{Document, ElementId, names};
use crate::plan::config::Variant;
use crate::plan::state::fail_count::{self, FailCount, Scope};
use crate::plan::state::{FailedOperation, topology};

/// Exit codes for an agent that lacks something, or has invalid parameters.
const ABSENT_RCS: [i64; 2] = [5, 2];
/// `op-status` of an operation whose agent is not installed.
const NOT_INSTALLED_STATUS: i64 = 7;

/// A failed resource: its name in the history, its id, its failures.
pub(super) type Failed<'a> = (&'a str, ResourceId, FailCount);

/// Whether a failure is shown. Not shown are probes that found that a resource cannot run on a
/// node.
pub(crate) fn is_shown(document: &Document, operation: &FailedOperation) -> bool {
    let attr = |name| document.attr_by(operation.element, name);
    let number = |name| attr(name).and_then(value::integer);
    let probe =
        attr(names::OPERATION) == Some("monitor") && number(names::INTERVAL).unwrap_or(0) == 0;
    let absent = number(names::RC_CODE).is_some_and(|rc| ABSENT_RCS.contains(&rc))
        || number(names::OP_STATUS) == Some(NOT_INSTALLED_STATUS);
    !(probe && absent)
}

impl View<'_> {
    /// Fail counts of the resources that failed on online nodes; none if no node is online.
    pub(super) fn fail_counts(&self) -> Option<Vec<(NodeId, Vec<Failed<'_>>)>> {
        let counted = self
            .states_of_nodes_up()?
            .into_iter()
            .map(|(state, node)| (node, self.failed_on(state, node)));
        Some(counted.filter(|(_, failed)| !failed.is_empty()).collect())
    }

    /// The `node_state` elements of online nodes, in document order; none if no node is online.
    pub(super) fn states_of_nodes_up(&self) -> Option<Vec<(ElementId, NodeId)>> {
        let document = self.document;
        let status = document.child_by(document.root(), names::STATUS)?;
        let states = document.children_by(status, names::NODE_STATE);
        let states = states.filter_map(|state| Some((state, self.node_of(state)?)));
        let up: Vec<_> = states
            .filter(|&(_, node)| self.state.node_states[node].online)
            .filter(|&(_, node)| self.is_shown_node(self.name(node)))
            .collect();
        (!up.is_empty()).then_some(up)
    }

    /// The operation histories in a node's state, one per resource.
    pub(super) fn histories(&self, state: ElementId) -> impl Iterator<Item = ElementId> {
        let document = self.document;
        let lists = document.child_by(state, names::LRM);
        let lists = lists.and_then(|lrm| document.child_by(lrm, names::LRM_RESOURCES));
        lists.into_iter().flat_map(|list| document.children_by(list, names::LRM_RESOURCE))
    }

    pub(super) fn write_fail_counts(&self, listing: &mut Listing) {
        let Some(counted) = self.fail_counts() else {
            return;
        };
        listing.gap();
        listing.begin("Migration Summary");
        for (node, failed) in counted {
            listing.begin(format_args!("Node: {}", self.display_name(node)));
            for (name, resource, failures) in failed {
                let threshold = self.state.resources[resource].meta.migration_threshold;
                let mut line = format!(
                    "{name}: migration-threshold={threshold} fail-count={}",
                    failures.count
                );
                if failures.last_failure > 0 {
                    let time = self.time_text(failures.last_failure);
                    let _ = write!(line, " last-failure='{time}'");
                }
                listing.item(line);
            }
            listing.end();
        }
        listing.end();
    }

    /// Lists failed operations. `technical`: with the attributes of the history instead of a
    /// sentence.
    pub(super) fn write_failures(&self, listing: &mut Listing, technical: bool) {
        let shown: Vec<_> = self.shown_failures().collect();
        if shown.is_empty() {
            return;
        }
        listing.gap();
        listing.begin("Failed Resource Actions");
        for operation in shown {
            if !technical {
                listing.item(self.failure_text(operation));
                continue;
            }
            let attr = |name| self.document.attr(operation.element, name);
            let non_empty = |name| attr(name).filter(|text| !text.is_empty());
            let number = |name| attr(name).and_then(value::integer).unwrap_or(0);
            let code = i32::try_from(number("rc-code")).unwrap_or(1);
            let mut line = format!(
                "{} on {} '{}' ({code}): call={}, status='{}'",
                attr("operation_key").or(attr("id")).unwrap_or_default(),
                self.name(operation.node),
                exit_text(code),
                non_empty("call-id").unwrap_or("unknown"),
                status_text(number("op-status"))
            );
            if let Some(reason) = non_empty("exit-reason") {
                let _ = write!(line, ", exitreason='{reason}'");
            }
            if let Some(time) = attr("last-rc-change").and_then(value::integer) {
                let _ = write!(line, ", last-rc-change='{}'", self.time_text(time));
            }
            for (name, shown) in [("queue-time", "queued"), ("exec-time", "exec")] {
                if let Some(time) = non_empty(name) {
                    let _ = write!(line, ", {shown}={time}ms");
                }
            }
            listing.item(line);
        }
        listing.end();
    }

    /// A failure in a sentence.
    fn failure_text(&self, operation: &FailedOperation) -> String {
        let attr = |name| self.document.attr(operation.element, name);
        let non_empty = |name| attr(name).filter(|text| !text.is_empty());
        let number = |name| attr(name).and_then(value::integer);
        let resource = self.resource_of(operation).unwrap_or("unknown resource");
        let interval = number("interval").and_then(|ms| u32::try_from(ms).ok());
        let interval = interval.filter(|ms| *ms > 0);
        let how_often = interval
            .map_or_else(String::new, |ms| format!("{}-interval ", value::readable_interval(ms)));
        let task = match attr("operation") {
            Some("monitor") if interval.is_none() => "probe",
            task => task.unwrap_or("unknown action"),
        };
        let mut line = format!("{resource} {how_often}{task} on {}", self.name(operation.node));
        let status = number("op-status").unwrap_or(0);
        let code = number("rc-code").and_then(|code| i32::try_from(code).ok());
        let reason = non_empty("exit-reason");
        let _ = match (status, reason) {
            (0, _) => {
                let reason = reason.map_or_else(String::new, |reason| format!(" ({reason})"));
                write!(line, " returned '{}'{reason}", exit_text(code.unwrap_or(1)))
            }
            (_, reason) => {
                let reason = reason.map_or_else(String::new, |reason| format!(": {reason}"));
                write!(line, " could not be executed ({}{reason})", status_text(status))
            }
        };
        if let Some(time) = number("last-rc-change") {
            let _ = write!(line, " at {}", self.time_text(time));
        }
        // Pacemaker records no duration for recurring monitors.
        let took = number("exec-time").and_then(|ms| u32::try_from(ms).ok());
        if let Some(ms) = took.filter(|ms| *ms > 0 && interval.is_none()) {
            let _ = write!(line, " after {}", value::readable_interval(ms));
        }
        line
    }

    /// The name of an operation's resource in the history.
    fn resource_of(&self, operation: &FailedOperation) -> Option<&str> {
        let history = self.document.parent(operation.element)?;
        self.document.id(history)
    }

    /// The failed operations that are shown.
    pub(super) fn shown_failures(&self) -> impl Iterator<Item = &FailedOperation> {
        let failed = self.state.failed_operations.iter();
        failed.filter(|operation| {
            let resource = self.resource_of(operation);
            is_shown(self.document, operation)
                && self.is_shown_node(self.name(operation.node))
                && self.only_resources.is_none_or(|names| {
                    resource.is_some_and(|resource| names.iter().any(|name| name == resource))
                })
        })
    }

    fn node_of(&self, state: ElementId) -> Option<NodeId> {
        let id = self.document.id(state)?;
        let mut nodes = self.state.nodes_by_name.iter().copied();
        nodes.find(|&node| self.state.nodes[node].id.eq_ignore_ascii_case(id))
    }

    /// The resources that have failed on a node, by their names in the history.
    fn failed_on(&self, state: ElementId, node: NodeId) -> Vec<Failed<'_>> {
        let document = self.document;
        let scope = Scope { effective: false, launched: false };
        self.histories(state)
            .filter_map(|entry| {
                let name = document.id(entry)?;
                let resource = self.named(name).filter(|id| self.has_shown_history(*id))?;
                let failures =
                    fail_count::observed(document, self.state, self.now, node, resource, scope);
                (failures.count > 0).then_some((name, resource, failures))
            })
            .collect()
    }

    /// Whether the operations of a resource are shown. Those of a group's member are only if it or
    /// the group was asked for.
    pub(super) fn has_shown_history(&self, id: ResourceId) -> bool {
        let top = topology::top_below_bundle(self.state, id);
        match self.state.resources[top].variant {
            Variant::Group(_) => self.is_named(id) || self.is_named(top),
            _ => self.is_shown_resource(id),
        }
    }

    /// The resource with this id, or this name in the history.
    pub(super) fn named(&self, name: &str) -> Option<ResourceId> {
        let names = self.names.get_or_init(|| {
            let mut names = BTreeMap::new();
            for (id, resource) in self.state.resources.enumerate() {
                let in_history = self.state.resource_states[id].history_id.as_deref();
                for name in in_history.into_iter().chain([resource.id.as_str()]) {
                    names.entry(name.to_owned()).or_insert(id);
                }
            }
            names
        });
        names.get(name).copied()
    }

    pub(super) fn time_text(&self, seconds: i64) -> String {
        ctime(Timestamp { seconds, offset: self.now.offset })
    }
}
