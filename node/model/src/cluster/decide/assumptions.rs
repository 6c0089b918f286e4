//! Writes results into a history that no agent has reported, so that the engine knows what the cluster knows.

use lockstep_engine::config::Role;
use lockstep_engine::graph::{GraphAction, GraphActionKind, GraphPrimitive, NodeRef};
use lockstep_engine::parse::Document;

use crate::cluster::plan::policy::ActionResult;
use crate::cluster::{Cluster, status};
use crate::orders::{AgentName, KnownRole, OrderKey, Remains, ResultCode};

impl Cluster {
    /// Makes the state say that a resource runs on a node.
    pub(super) fn show_as_running(&mut self, node: &str, resource: &str, remains: &Remains) {
        let mut cib = std::mem::replace(&mut self.cib.xml, status::empty_cib());
        self.assume_running(&mut cib, node, resource, remains);
        self.cib.xml = cib;
    }

    /// Makes `cib`, a copy of the present state, say that a resource runs on a node if it does not say so already.
    pub(crate) fn assume_running(
        &self,
        cib: &mut Document,
        node: &str,
        resource: &str,
        remains: &Remains,
    ) {
        if self.cib.role_in(cib, node, resource) == Role::Stopped {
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
        let shown = self.cib.role_in(cib, node, resource);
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
        let key = OrderKey { transition: self.plans.planned, action: 0 };
        let result = self.cib.assumed_success(node, key, ResultCode::OK.0);
        let remains = Remains { task: task.to_owned(), ..remains.clone() };
        let uuid = status::node_id(cib, node).unwrap_or_default();
        let on = NodeRef { name: node.to_owned(), uuid };
        self.cib.policy.record(cib, &action(resource, &remains, on, key), &result);
    }

    /// Writes the history of a running resource that no plan asked about.
    pub(super) fn record_remaining(
        &mut self,
        node: &str,
        resource: &str,
        remains: &Remains,
        key: OrderKey,
        result: &ActionResult,
    ) {
        let uuid = self.nodes.records.get(node).map(|record| record.id.clone());
        let on = NodeRef { name: node.to_owned(), uuid: uuid.unwrap_or_default() };
        let action = action(resource, remains, on, key);
        self.cib.record(&action, result);
    }

    /// Makes the next plan stop a resource that no probe will find.
    pub(super) fn record_failed_probe(
        &mut self,
        node: &str,
        resource: &str,
        remains: &Remains,
        (code, reason): (ResultCode, &str),
    ) {
        let key = OrderKey { transition: self.plans.planned, action: 0 };
        let result = ActionResult {
            rc: code.0,
            exit_reason: reason.to_owned(),
            ..self.cib.assumed_success(node, key, ResultCode::OK.0)
        };
        self.record_remaining(node, resource, remains, key, &result);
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
