//! Ends an inquiry, and corrects the histories of a resource that was found on exactly one node.

use lockstep_engine::config::Role;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;

use crate::cluster::Cluster;
use crate::cluster::cib::Cib;
use crate::cluster::migrations::inquiries::{Finding, Probes, Stage};
use crate::cluster::migrations::marks::{self, mark_found};
use crate::cluster::plan::action::resource;
use crate::cluster::plan::carried::Carried;
use crate::cluster::status::{self, failures};
use crate::orders::{OrderKey, ResultCode};

impl Cluster {
    fn conclude(&mut self, name: &str, finding: &Finding, probes: &Probes) {
        let Finding { origin, target, found } = finding;
        if let Some(target) = target {
            forget_migration(&mut self.cib, name, origin, target);
            if target != found
                && (probes.contains_key(target) || self.nodes.is_fenced_host(&self.cib, target))
            {
                self.settle_arrival(target, name);
            }
            // The service has stayed, so it cannot have reached the target after that node has gone.
            if target != found && !self.occupancy().may_run_services(target) {
                self.claims.waive_claim(&self.plans, &self.nodes, name, target);
            }
        }
        if found != origin {
            self.adopt(name, (&probes[origin], origin), (&probes[found], found));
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
            failures::clear(&mut self.cib.xml, source.1, name, monitor);
            failures::forget_last(&mut self.cib.xml, source.1, name, monitor);
        }
        let key = OrderKey { transition: self.plans.planned, action: 0 };
        for (task, (probe, node)) in [(Task::MigrateTo, source), (Task::MigrateFrom, target)] {
            let mut half = GraphAction { task: task.name().to_owned(), ..probe.clone() };
            let ends =
                [("CRM_meta_migrate_source", source.1), ("CRM_meta_migrate_target", target.1)];
            half.attributes.extend(ends.map(|(end, node)| (end.to_owned(), node.to_owned())));
            half.attributes.sort();
            let result = self.cib.assumed_success(node, key, ResultCode::OK.0);
            self.cib.record(&half, &result);
            if task == Task::MigrateFrom {
                self.track_arrival(node, &half, ResultCode::OK);
            }
        }
        marks::clear(&mut self.cib.xml, source.1, name);
        mark_found(&mut self.cib, name, source.1, target.1);
    }

    /// Before a plan: ends the inquiries that have all answers, and returns the probes that the others need.
    pub(super) fn inquire(&mut self, now: Timestamp, carried: &[Carried]) -> Vec<GraphAction> {
        self.migrations.drop_outdated_inquiries(&self.cib);
        let mut missing = Vec::new();
        for (name, probes) in
            self.migrations.possible_probes(&self.cib, &self.plans, &self.nodes, now)
        {
            let under_way = carried.iter().map(Carried::action);
            let under_way = Vec::from_iter(under_way.filter(|it| resource(it) == Some(&name)));
            match self.migrations.continue_inquiry(
                &self.cib,
                &self.plans,
                &self.nodes,
                (&name, &probes),
                &under_way,
                now,
            ) {
                Stage::Asking(probes) => missing.extend(probes),
                Stage::Found(finding) => self.conclude(&name, &finding, &probes),
                Stage::Over => {}
            }
        }
        missing
    }
}

/// Makes the histories say that a migration was never tried. It has ended the monitors on its source.
fn forget_migration(cib: &mut Cib, name: &str, source: &str, target: &str) {
    status::remove_entries(&mut cib.xml, source, name, |entry| {
        entry.sent_to().is_some() || entry.interval_ms() != Some(0) && !entry.has_failed()
    });
    status::remove_entries(&mut cib.xml, target, name, |entry| {
        entry.came_from() == Some(source) && entry.has_failed()
    });
    // Without the entries from before the migration, only a probe can tell the engine the rest.
    if let Some(history) = status::resource_history(cib, source, name)
        && cib.presence_in(history).role() == Role::Stopped
    {
        status::leave_trace(&mut cib.xml, history);
    }
}
