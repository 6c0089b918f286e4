//! Tells whether an executor's journal lists all services of its machine.
//!
//! A journal lacks reports if it is from a backup, or if its disk has refused them. That only matters if one of those
//! reports has added a service.

use std::collections::BTreeMap;

use lockstep_engine::config::Role;

use crate::cluster::Cluster;
use crate::orders::tenure::Tenant;
use crate::orders::{REMAINS, Report, ResultCode};

/// From level 6 on: for each node, the sequence number of the latest report that may have added a service.
pub(in crate::cluster) type LatestServices = BTreeMap<String, u64>;

impl Cluster {
    /// Looks at a report before it is applied.
    pub(in crate::cluster) fn note_new_service(&mut self, node: &str, report: &Report) {
        let was_stopped = || self.role_on(&self.cib, node, &report.resource) == Role::Stopped;
        let may_add = || match report.task.as_str() {
            "start" => !report.outcome.is_unrecorded(),
            "migrate_from" => was_stopped(),
            "monitor" => report.outcome.has_found_service() && was_stopped(),
            REMAINS => report.outcome.code != ResultCode::NOT_RUNNING && was_stopped(),
            _ => false,
        };
        if self.has_lives() && may_add() {
            self.latest_services.insert(node.to_owned(), report.sequence);
        }
    }

    /// Whether a journal that ends with the report `reported` may lack a service of its machine's present boot.
    pub(crate) fn has_forgotten(&self, node: &str, tenant: Tenant, reported: u64) -> bool {
        let applied = self.nodes.get(node).map(|record| &record.applied);
        let needed = self.latest_services.get(node).or(applied);
        self.is_same_boot(node, tenant) && needed.is_some_and(|needed| *needed > reported)
    }
}
