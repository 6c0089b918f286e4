//! Has resources probed again, and keeps track of those that are removed before their probes.
//!
//! After a cleanup, a resource has no history, so that it is probed. But only configured resources
//! are probed: one that is removed first would continue to run unnoticed. So a resource that may be
//! running keeps an empty history until it is probed. If it is removed first, the engine finds that
//! history of an unknown resource, and stops it.
//!
//! The same holds for a resource that was being started on a node that is lost. The node may return, and report
//! the start long after the resource was removed.

use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::Document;

use crate::cluster::Cluster;
use crate::cluster::event::What;
use crate::cluster::migrations::traces;
use crate::cluster::plan::action::{agent, is_on};
use crate::cluster::status::{self, base_name, erase_entries, may_run};
use crate::orders::{Remains, ResultCode};

const REMOVED: (ResultCode, &str) =
    (ResultCode::UNKNOWN_ERROR, "it was removed before it was probed");

impl Cluster {
    /// Forgets a resource on a node, and where it was migrated from there, so that the next plan probes it.
    pub(in crate::cluster) fn forget_for_probe(
        &mut self,
        node: &str,
        resource: &str,
        news: &mut Vec<What>,
    ) {
        news.append(&mut traces::forget_counterparts(&mut self.cib, node, resource));
        erase_entries(&mut self.cib.xml, node, resource);
        // Resources that are no longer configured are not probed.
        self.suspect_unasked();
    }

    /// The same for all resources of a node, except the connections that it holds.
    pub(in crate::cluster) fn forget_all_for_probes(&mut self, node: &str, news: &mut Vec<What>) {
        let state = status::find_state(&self.cib, node).into_iter();
        let resources = state.flat_map(|state| status::histories(&self.cib, state));
        let resources = resources.map(|(name, _)| name).filter(|name| !self.nodes.is_remote(name));
        for resource in Vec::from_iter(resources.map(str::to_owned)) {
            news.append(&mut traces::forget_counterparts(&mut self.cib, node, &resource));
            erase_entries(&mut self.cib.xml, node, &resource);
        }
        self.suspect_unasked();
    }

    /// Before a node counts as lost: marks the resources that are being started there.
    pub(in crate::cluster) fn suspect_open_starts(&mut self, node: &str) {
        let starts = self.plans.open_starts().filter(|start| is_on(start, node));
        for start in starts.cloned().collect::<Vec<_>>() {
            suspect_service_of(&mut self.cib.xml, node, &start);
        }
    }

    /// Marks removed resources that were not probed as running. That also happens before each plan, whatever has
    /// left the mark.
    pub(in crate::cluster) fn suspect_unasked(&mut self) {
        let mut marked = self.cib.marked_resources(|node, _| self.nodes.records.contains_key(node));
        if !marked.is_empty() {
            let configured = self.nodes.configured_or_implied(&self.cib);
            marked.retain(|(_, resource, _)| !configured.contains(base_name(resource)));
        }
        for (node, resource, agent) in marked {
            if self.drop_suspicion(&node, &resource) {
                continue;
            }
            let remains = Remains { task: "monitor".to_owned(), agent, parameters: Vec::new() };
            self.record_failed_probe(&node, &resource, &remains, REMOVED);
        }
    }

    #[cfg(test)]
    pub(crate) fn is_suspected(&self, resource: &str, node: &str) -> bool {
        self.claims.ledger.is_only_suspected(resource, node)
    }

    /// For a mark that no probe will follow: forgets the resource if only a failed probe has spoken of it, and an operator has
    /// cleaned that up. A stop would fail for the same reason, and have the node fenced. Returns whether it is forgotten.
    pub(super) fn drop_suspicion(&mut self, node: &str, resource: &str) -> bool {
        let is_dropped = self.is_at_most_suspected(node, resource)
            && status::is_cleaned_up(&self.cib, node, resource);
        if is_dropped {
            status::forget_resource(&mut self.cib.xml, node, resource);
            self.claims.waive_claim(&self.plans, &self.nodes, resource, node);
        }
        is_dropped
    }

    /// A suspicion may have ended already, with its executor's greeting or with an earlier cleanup.
    pub(super) fn is_at_most_suspected(&self, node: &str, resource: &str) -> bool {
        let ledger = &self.claims.ledger;
        ledger.get(resource, node).is_none() || ledger.is_only_suspected(resource, node)
    }

    /// Before a plan: marks removed resources as running where a migration may have brought them. No plan probes them.
    pub(in crate::cluster) fn suspect_removed_arrivals(&mut self) {
        if self.migrations.arrivals.is_empty() {
            return;
        }
        let (configured, traced) =
            (self.nodes.configured_or_implied(&self.cib), traces::origins(&self.cib));
        for ((node, resource), sent) in self.migrations.arrivals.clone() {
            let history = status::resource_history(&self.cib, &node, &resource);
            let is_seen = configured.contains(base_name(&resource))
                || history.is_some_and(|history| may_run(&self.cib, history))
                || traced.contains_key(&(resource.clone(), node.clone()));
            let is_online = self.nodes.is_online(&node);
            if let (Ok(sent), false, true) = (serde_json::from_str(&sent), is_seen, is_online) {
                status::forget_resource(&mut self.cib.xml, &node, &resource);
                self.record_failed_probe(
                    &node,
                    &resource,
                    &Remains { task: "monitor".to_owned(), ..sent },
                    REMOVED,
                );
            }
        }
    }
}

/// Replaces what is known about the resource of an action by the mark that it may be running.
pub(super) fn suspect_service_of(cib: &mut Document, node: &str, action: &GraphAction) {
    if let Some((primitive, agent)) = action.primitive.as_ref().zip(agent(action)) {
        status::suspect(cib, node, &primitive.id, &agent);
    }
}
