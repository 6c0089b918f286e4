//! Corrects the histories of a resource that was found on exactly one node.

use lockstep_engine::action::Task;
use lockstep_engine::config::Role;
use lockstep_engine::graph::GraphAction;

use super::{Answer, Doubt, Inquiry, Probes, marks};
use crate::cluster::{Cluster, failures, status};
use crate::orders::{OrderKey, ResultCode};

impl Cluster {
    pub(super) fn conclude(&mut self, name: &str, inquiry: &Inquiry, probes: &Probes) {
        let Some((origin, found)) = inquiry.doubt.origin().zip(self.only_place(inquiry, probes))
        else {
            return;
        };
        let target = match &inquiry.doubt {
            Doubt::FailedMigration { target, .. } => Some(target.as_str()),
            // It has failed there, whatever it says now.
            _ if found == origin => return,
            _ => None,
        };
        if let Some(target) = target {
            self.forget_migration(name, origin, target);
            if target != found && (probes.contains_key(target) || self.is_fenced_host(target)) {
                self.settle_arrival(target, name);
            }
            // The service has stayed, so it cannot have reached the target after that node's fencing.
            if target != found && self.is_fenced_host(target) {
                self.waive_claim(name, target);
            }
        }
        if found != origin {
            self.adopt(name, (&probes[origin], origin), (&probes[found], found));
        }
    }

    /// The node that runs the resource, if no other one may have it.
    fn only_place<'a>(&self, inquiry: &'a Inquiry, probes: &Probes) -> Option<&'a str> {
        let is_asked = |node: &str| probes.contains_key(node);
        // A lost node is fenced before anything is started in its place.
        let is_accounted_for =
            |node: &str| is_asked(node) || self.nodes.get(node).is_some_and(|it| !it.online);
        let are_ends_known = match &inquiry.doubt {
            Doubt::Gone { node } => is_asked(node),
            Doubt::FailedMigration { source, target } => {
                is_asked(source) && is_accounted_for(target)
            }
            Doubt::Down | Doubt::Stopped => false,
        };
        let mut places = inquiry
            .answers
            .iter()
            .filter(|(node, answer)| **answer != Answer::Absent && !inquiry.overlooks(node));
        match (places.next(), places.next()) {
            (Some((node, Answer::Running)), None) if are_ends_known && is_asked(node) => Some(node),
            _ => None,
        }
    }

    /// Makes the histories say that a migration was never tried. It has ended the monitors on its source.
    fn forget_migration(&mut self, name: &str, source: &str, target: &str) {
        status::remove_entries(&mut self.cib, source, name, |entry| {
            entry.sent_to().is_some() || entry.interval_ms() != Some(0) && !entry.has_failed()
        });
        status::remove_entries(&mut self.cib, target, name, |entry| {
            entry.came_from() == Some(source) && entry.has_failed()
        });
        // Without the entries from before the migration, only a probe can tell the engine the rest.
        if let Some(history) = status::resource_history(&self.cib, source, name)
            && self.presence_in(history).role() == Role::Stopped
        {
            status::leave_trace(&mut self.cib, history);
        }
    }

    /// Records a migration that has succeeded without the cluster's knowledge. The next plan cleans up on its source.
    fn adopt(&mut self, name: &str, source: (&GraphAction, &str), target: (&GraphAction, &str)) {
        let history = status::resource_history(&self.cib, source.1, name);
        let missed = history
            .into_iter()
            .flat_map(|history| status::entries(&self.cib, history))
            .find(|entry| entry.interval_ms() != Some(0) && entry.has_failed());
        if let Some(interval_ms) = missed.and_then(|entry| entry.interval_ms()) {
            let monitor = Some((Task::Monitor.name(), interval_ms));
            failures::clear(&mut self.cib, source.1, name, monitor);
            failures::forget_last(&mut self.cib, source.1, name, monitor);
        }
        let key = OrderKey { transition: self.planned, action: 0 };
        for (task, (probe, node)) in [(Task::MigrateTo, source), (Task::MigrateFrom, target)] {
            let mut half = GraphAction { task: task.name().to_owned(), ..probe.clone() };
            let ends =
                [("CRM_meta_migrate_source", source.1), ("CRM_meta_migrate_target", target.1)];
            half.attributes.extend(ends.map(|(end, node)| (end.to_owned(), node.to_owned())));
            half.attributes.sort();
            let result = self.assumed_success(node, key, ResultCode::OK.0);
            self.policy.record(&mut self.cib, &half, &result);
            if task == Task::MigrateFrom {
                self.track_arrival(node, &half, ResultCode::OK);
            }
        }
        marks::clear(&mut self.cib, source.1, name);
        self.mark_found(name, source.1, target.1);
    }
}
