//! Looks for a service again after an agent that could not be killed has ended.
//!
//! Such an agent may have completed a migration after the service was stopped on the target.

use lockstep_engine::config::Role;
use lockstep_engine::parse::{Document, ElementId};

use super::unasked;
use crate::cluster::event::What;
use crate::cluster::{Cluster, status};
use crate::orders::UNKILLABLE;

/// Whether the latest action in a history has left a process behind.
pub(super) fn has_survivor(cib: &Document, history: ElementId) -> bool {
    let latest = status::entries(cib, history).max_by_key(|entry| entry.call());
    latest.is_some_and(|entry| entry.code() == Some(UNKILLABLE.0))
}

impl Cluster {
    /// Whether the latest action of a resource on some node has left a process behind.
    pub(in crate::cluster) fn has_survivor(&self, resource: &str) -> bool {
        let cib = &self.cib;
        let mut histories =
            self.nodes.keys().filter_map(|node| status::resource_history(cib, node, resource));
        self.has_lives() && histories.any(|history| has_survivor(cib, history))
    }

    /// If an agent of a resource has survived its kill on `node`: has the resource probed where it counts as stopped.
    pub(in crate::cluster) fn doubt_stops_elsewhere(
        &mut self,
        node: &str,
        resource: &str,
    ) -> Vec<What> {
        let cib = &self.cib;
        let entries = |node: &str| {
            let history = status::resource_history(cib, node, resource);
            history.into_iter().flat_map(|history| status::entries(cib, history))
        };
        if !self.has_lives() || !entries(node).any(|entry| entry.code() == Some(UNKILLABLE.0)) {
            return Vec::new();
        }
        let others = Vec::from_iter(self.nodes.keys().filter(|other| *other != node).cloned());
        others.iter().filter_map(|other| self.probe_if_stopped(other, resource)).collect()
    }

    /// Has a resource probed on a node, if it counts as stopped there. A failed probe or stop does not show that, and may
    /// be the only record that the resource runs.
    pub(in crate::cluster) fn probe_if_stopped(
        &mut self,
        node: &str,
        resource: &str,
    ) -> Option<What> {
        status::resource_history(&self.cib, node, resource)?;
        let has_failed = self.has_lives() && status::last_change_failed(&self.cib, node, resource);
        (!has_failed && self.role_on(&self.cib, node, resource) == Role::Stopped).then(|| {
            if self.has_lives() {
                unasked::forget(&mut self.cib, node, resource, self.versions.level());
            } else {
                status::forget_resource(&mut self.cib, node, resource);
            }
            What::Cleaned { resource: resource.to_owned(), node: node.to_owned() }
        })
    }
}
