//! Handles services that run by another agent than the configured one.
//!
//! An executor reports such a service if its agent or parameters changed while the executor was
//! disconnected, or if it was removed from the configuration. It gets the history that it would
//! have if the cluster had seen that. The engine then compares the history with the configuration,
//! and stops the service in order, if it is allowed to.

use lockstep_engine::config::Role;
use lockstep_engine::graph::{GraphAction, GraphActionKind, GraphPrimitive, NodeRef};
use lockstep_engine::parse::{Document, ElementId};

use super::migrations;
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::plans::policy::ActionResult;
use crate::cluster::status::Presence;
use crate::cluster::{Cluster, base_name, status};
use crate::edit;
use crate::orders::{AgentName, KnownRole, OrderKey, Remains, Report, ResultCode};

impl Cluster {
    /// Applies a report about a resource that another agent left running. Returns whether the
    /// report is of that kind.
    pub(in crate::cluster) fn learns_what_remains(
        &mut self,
        node: &str,
        report: &Report,
        news: &mut Vec<What>,
    ) -> bool {
        // At a lower level, it is ignored like any unknown operation.
        let told =
            Remains::of(report).filter(|_| Feature::LearnsWhatRemains.is_in(self.versions.level()));
        let Some(remains) = told else {
            return false;
        };
        if self.was_just_admitted(node) {
            // The report may be from before the repair, and the next plan probes the node anyway.
            return true;
        }
        let resource = &report.resource;
        // An inquiry only asks where the resource is.
        let is_in_doubt = self.inquiries.contains_key(resource)
            && status::failed_at(&self.cib, node, resource).is_some();
        if self.has_lives()
            && (status::last_change_failed(&self.cib, node, resource) || is_in_doubt)
        {
            // The failure says more, and may call for a fencing.
            return true;
        }
        // The answer to a probe came from this agent, not from the configured one.
        status::forget_resource(&mut self.cib, node, resource);
        self.record_what_remains(node, report, &remains);
        let mut outcome = report.outcome.clone();
        outcome.output.clear();
        let reason = format!("{resource} runs on {node} by {}", remains.agent);
        news.push(What::Observed {
            node: node.to_owned(),
            key: format!("{resource}_monitor_0"),
            outcome,
        });
        self.interrupt(&reason, news);
        true
    }

    fn record_what_remains(&mut self, node: &str, report: &Report, remains: &Remains) {
        let outcome = &report.outcome;
        let as_started = outcome.code == ResultCode::OK && remains.task != "monitor";
        let task = if as_started { "start" } else { "monitor" };
        // Its state is a fact, and only an agent's complaint counts as a failure.
        let expected = match outcome.code {
            ResultCode::RUNNING_PROMOTED => outcome.code.0,
            _ => ResultCode::OK.0,
        };
        let result = ActionResult {
            rc: outcome.code.0,
            op_status: i32::from(outcome.status as u8),
            expected_rc: expected,
            exit_reason: outcome.reason.clone(),
            transition_key: self.transition_key(report.key, expected),
            last_rc_change: outcome.began_at,
            exec_ms: outcome.exec_ms,
            queue_ms: outcome.queue_ms,
            restart_for: outcome.restart_for.clone(),
            node: node.to_owned(),
        };
        let remains = Remains { task: task.to_owned(), ..remains.clone() };
        self.record_remaining(node, &report.resource, &remains, report.key, &result);
    }

    /// Makes the state say that a resource runs on a node.
    pub(in crate::cluster) fn show_as_running(
        &mut self,
        node: &str,
        resource: &str,
        remains: &Remains,
    ) {
        let mut cib = std::mem::replace(&mut self.cib, status::empty_cib());
        self.assume_running(&mut cib, node, resource, remains);
        self.cib = cib;
    }

    /// Has a resource probed that a restarted executor has not found any more, although the history says that it runs.
    pub(in crate::cluster) fn learn_what_is_gone(
        &mut self,
        node: &str,
        resource: &str,
        news: &mut Vec<What>,
    ) {
        if self.role_on(&self.cib, node, resource) != Role::Stopped
            && !status::last_change_failed(&self.cib, node, resource)
        {
            news.append(&mut migrations::forget_targets(&mut self.cib, node, resource));
            status::forget_resource(&mut self.cib, node, resource);
            self.interrupt(&format!("{resource} no longer runs on {node}"), news);
        }
    }

    /// Makes `cib`, a copy of the present state, say that a resource runs on a node if it does not say so already.
    pub(crate) fn assume_running(
        &self,
        cib: &mut Document,
        node: &str,
        resource: &str,
        remains: &Remains,
    ) {
        if self.role_on(cib, node, resource) == Role::Stopped {
            self.assume_success(cib, node, resource, remains, "start");
        }
    }

    /// The same for the role that the node's executor has named.
    pub(crate) fn assume_role(
        &self,
        cib: &mut Document,
        node: &str,
        resource: &str,
        remains: &Remains,
        role: KnownRole,
    ) {
        let shown = self.role_on(cib, node, resource);
        let has_failed = status::last_change_failed(cib, node, resource);
        let task = match (role, shown) {
            (KnownRole::Promoted, Role::Promoted) if !has_failed => return,
            // The engine would recover a failure in its own way, or overlook one that has expired.
            (KnownRole::Promoted, _) => "promote",
            (KnownRole::Unpromoted, Role::Stopped | Role::Promoted) => "start",
            (KnownRole::Unpromoted, _) => return,
        };
        self.assume_success(cib, node, resource, remains, task);
    }

    /// Whether a resource, or an instance of it, is configured to have roles.
    pub(crate) fn is_promotable(&self, resource: &str) -> bool {
        edit::resource(&self.cib, base_name(resource))
            .is_some_and(|it| edit::is_promotable(&self.cib, it))
    }

    /// Whether the history of a resource on a node ends with a failure.
    pub(crate) fn has_failed(&self, node: &str, resource: &str) -> bool {
        status::failed_at(&self.cib, node, resource).is_some()
    }

    /// What may run of a service, by one of the histories in the present state.
    pub(in crate::cluster) fn presence_in(&self, history: ElementId) -> Presence {
        Presence::of(&self.cib, history, self.versions.level())
    }

    pub(in crate::cluster) fn role_on(&self, cib: &Document, node: &str, resource: &str) -> Role {
        let history = status::history_or_trace(cib, node, resource);
        history.map_or(Role::Stopped, |it| Presence::of(cib, it, self.versions.level()).role())
    }

    /// Replaces the history of a resource by one successful operation.
    fn assume_success(
        &self,
        cib: &mut Document,
        node: &str,
        resource: &str,
        remains: &Remains,
        task: &str,
    ) {
        status::forget_resource(cib, node, resource);
        let key = OrderKey { transition: self.planned(), action: 0 };
        let result = self.assumed_success(node, key, ResultCode::OK.0);
        let remains = Remains { task: task.to_owned(), ..remains.clone() };
        let uuid = status::node_id(cib, node).unwrap_or_default();
        let on = NodeRef { name: node.to_owned(), uuid };
        self.policy.record(cib, &action(resource, &remains, on, key), &result);
    }

    /// Writes the history of a running resource that no plan asked about.
    pub(in crate::cluster) fn record_remaining(
        &mut self,
        node: &str,
        resource: &str,
        remains: &Remains,
        key: OrderKey,
        result: &ActionResult,
    ) {
        let uuid = self.nodes.get(node).map(|record| record.id.clone());
        let on = NodeRef { name: node.to_owned(), uuid: uuid.unwrap_or_default() };
        let action = action(resource, remains, on, key);
        self.policy.record(&mut self.cib, &action, result);
    }
}

/// The action that would have had this result.
fn action(resource: &str, remains: &Remains, node: NodeRef, order: OrderKey) -> GraphAction {
    let AgentName { class, provider, kind } = remains.agent.clone();
    let mut attributes = remains.parameters.clone();
    attributes.sort();
    GraphAction {
        id: order.action,
        kind: GraphActionKind::Resource,
        mode_cib: false,
        task: remains.task.clone(),
        key: format!("{resource}_{}_0", remains.task),
        internal_key: None,
        node: Some(node),
        router: None,
        shutdown_lock: None,
        primitive: Some(GraphPrimitive {
            id: resource.to_owned(),
            long_id: None,
            class,
            provider,
            agent: kind,
        }),
        attributes,
        params: Vec::new(),
        downed: Vec::new(),
        maintenance: Vec::new(),
    }
}
