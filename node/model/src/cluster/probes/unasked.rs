//! Resources that were removed from the configuration before they could be probed.
//!
//! After a cleanup, a resource has no history, so that it is probed. But only configured resources
//! are probed: one that is removed first would continue to run unnoticed. So a resource that may be
//! running keeps an empty history until it is probed. If it is removed first, the engine finds that
//! history of an unknown resource, and stops it.
//!
//! The same holds for a resource that was being started on a node that is lost. The node may return, and report
//! the start long after the resource was removed.

use std::collections::BTreeSet;

use lockstep_engine::action::Task;
use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::parse::{Document, ElementId};

use super::migrations;
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::plans::action::{agent, is_on, is_on_connection};
use crate::cluster::plans::policy::ActionResult;
use crate::cluster::{Cluster, status, upkeep};
use crate::orders::{AgentName, OrderKey, Remains, ResultCode};

const REMOVED: (ResultCode, &str) =
    (ResultCode::UNKNOWN_ERROR, "it was removed before it was probed");

/// Deletes the entries of a resource's history, but keeps the mark that it may be running there.
pub(in crate::cluster) fn forget(cib: &mut Document, node: &str, resource: &str, level: u16) {
    let Some(history) = status::resource_history(cib, node, resource) else {
        return;
    };
    if !may_run(cib, history, level) {
        return status::forget_resource(cib, node, resource);
    }
    status::leave_trace(cib, history);
}

/// Whether the last known state of a resource is anything but stopped.
pub(in crate::cluster) fn may_run(cib: &Document, history: ElementId, level: u16) -> bool {
    let entries = status::entries(cib, history);
    let last = entries.max_by_key(|entry| entry.call().unwrap_or(i64::MAX));
    last.is_some_and(|last| {
        let has_stopped = last.task() == "stop" && last.code() == Some(0);
        // A recurring monitor asks with the configured parameters. An unmanaged service keeps its earlier ones.
        let is_in_doubt = last.interval_ms() != Some(0) && Feature::DoubtsMonitors.is_in(level);
        !has_stopped && (last.code() != Some(7) || is_in_doubt)
    })
}

impl Cluster {
    /// Forgets a resource on a node, and where it was migrated from there, so that the next plan probes it.
    pub(in crate::cluster) fn forget_for_probe(
        &mut self,
        node: &str,
        resource: &str,
        news: &mut Vec<What>,
    ) {
        news.append(&mut migrations::forget_targets(&mut self.cib, node, resource));
        if !Feature::LearnsWhatRemains.is_in(self.versions.level()) {
            return status::forget_resource(&mut self.cib, node, resource);
        }
        forget(&mut self.cib, node, resource, self.versions.level());
        // Resources that are no longer configured are not probed.
        self.suspect_unasked();
    }

    /// The same for all resources of a node, except the connections that it holds.
    pub(in crate::cluster) fn forget_all_for_probes(&mut self, node: &str, news: &mut Vec<What>) {
        let state = status::find_state(&self.cib, node).into_iter();
        let resources = state.flat_map(|state| status::histories(&self.cib, state));
        let resources = resources.map(|(name, _)| name).filter(|name| !self.is_remote(name));
        for resource in Vec::from_iter(resources.map(str::to_owned)) {
            news.append(&mut migrations::forget_targets(&mut self.cib, node, &resource));
            forget(&mut self.cib, node, &resource, self.versions.level());
        }
        self.suspect_unasked();
    }

    /// Before a node counts as lost: marks the resources that are being started there.
    pub(in crate::cluster) fn suspect_open_starts(&mut self, node: &str) {
        if !Feature::SuspectsOpenStarts.is_in(self.versions.level()) {
            return;
        }
        let starts = self.open_starts().filter(|start| is_on(start, node));
        for start in starts.cloned().collect::<Vec<_>>() {
            suspect(&mut self.cib, node, &start);
        }
    }

    /// The starts that were ordered, or are about to be, and whose results the log lacks.
    fn open_starts(&self) -> impl Iterator<Item = &GraphAction> {
        let plan = self.transition.iter();
        let open = plan.flat_map(|plan| plan.ready().map(|synapse| plan.action(synapse)));
        open.filter(|action| is_start(action))
    }

    /// The resources that may already run, because their starts are under way.
    #[doc(hidden)]
    pub fn being_started(&self) -> BTreeSet<String> {
        let primitives = self.open_starts().filter_map(|start| start.primitive.as_ref());
        primitives.map(|primitive| upkeep::base_name(&primitive.id).to_owned()).collect()
    }

    /// Whether no service runs on a node, is suspected there, or is being started there.
    pub(crate) fn is_idle(&self, node: &str) -> bool {
        let cib = &self.cib;
        let is_service = |agent: Option<AgentName>| agent.is_none_or(|it| it.class != "stonith");
        let is_suspected = |(resource, history): (&str, ElementId)| {
            is_service(status::agent_of(cib, history))
                && (self.presence_in(history).is_unknown()
                    || status::last_change_failed(cib, node, resource))
        };
        let state = status::find_state(cib, node).into_iter();
        self.known_services(node).is_empty()
            && !state.flat_map(|state| status::histories(cib, state)).any(is_suspected)
            && !self.open_starts().any(|start| is_on(start, node) && is_service(agent(start)))
    }

    /// Marks removed resources that were not probed as running. From level 6 on, that also happens before each plan, whatever
    /// has left the mark.
    pub(in crate::cluster) fn suspect_unasked(&mut self) {
        let mut marked = self.marked_resources(|node, _| self.nodes.contains_key(node));
        if !marked.is_empty() {
            let configured = self.configured_or_implied();
            marked.retain(|(_, resource, _)| !configured.contains(upkeep::base_name(resource)));
        }
        for (node, resource, agent) in marked {
            let remains = Remains { task: "monitor".to_owned(), agent, parameters: Vec::new() };
            self.record_failed_probe(&node, &resource, &remains, REMOVED);
        }
    }

    /// Before a plan: marks removed resources as running where a migration may have brought them. No plan probes them.
    pub(in crate::cluster) fn suspect_removed_arrivals(&mut self) {
        if self.additions.arrivals.is_empty() {
            return;
        }
        let (configured, traced) = (self.configured_or_implied(), migrations::origins(&self.cib));
        for ((node, resource), sent) in self.additions.arrivals.clone() {
            let history = status::resource_history(&self.cib, &node, &resource);
            let is_seen = configured.contains(upkeep::base_name(&resource))
                || history
                    .is_some_and(|history| may_run(&self.cib, history, self.versions.level()))
                || traced.contains_key(&(resource.clone(), node.clone()));
            let is_online = self.nodes.get(&node).is_some_and(|record| record.online);
            if let (Ok(sent), false, true) = (serde_json::from_str(&sent), is_seen, is_online) {
                status::forget_resource(&mut self.cib, &node, &resource);
                self.record_failed_probe(
                    &node,
                    &resource,
                    &Remains { task: "monitor".to_owned(), ..sent },
                    REMOVED,
                );
            }
        }
    }

    /// Makes the next plan stop a resource that no probe will find.
    pub(in crate::cluster) fn record_failed_probe(
        &mut self,
        node: &str,
        resource: &str,
        remains: &Remains,
        (code, reason): (ResultCode, &str),
    ) {
        let key = OrderKey { transition: self.planned(), action: 0 };
        let result = ActionResult {
            rc: code.0,
            exit_reason: reason.to_owned(),
            ..self.assumed_success(node, key, ResultCode::OK.0)
        };
        self.record_remaining(node, resource, remains, key, &result);
    }
}

/// Replaces what is known about the resource of an action by the mark that it may be running.
pub(in crate::cluster) fn suspect(cib: &mut Document, node: &str, action: &GraphAction) {
    if let Some((primitive, agent)) = action.primitive.as_ref().zip(agent(action)) {
        status::suspect(cib, node, &primitive.id, &agent);
    }
}

fn is_start(action: &GraphAction) -> bool {
    action.kind == GraphActionKind::Resource
        && matches!(action.to_task(), Task::Start | Task::MigrateFrom)
        && !is_on_connection(action)
}
