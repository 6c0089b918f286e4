//! Compares an executor's journal with the log. Either may lack something.
//!
//! A journal lacks reports if it is from a backup, or if its disk has refused them. That only keeps a fenced machine out if
//! one of those reports has added a service.
//!
//! The log lacks entries after a take-over by force. Its picture of a node is then out of date, and its next numbers
//! for reports and plans have been used there.

use std::collections::BTreeMap;

use lockstep_engine::config::Role;

use super::Nodes;
use crate::cluster::cib::Cib;
use crate::cluster::plan::Plans;
use crate::orders::tenure::{Progress, Tenant};
use crate::orders::{REMAINS, Report, ResultCode};

/// For each node, the sequence number of the latest report that may have added a service.
pub(in crate::cluster) type LatestServices = BTreeMap<String, u64>;

impl Nodes {
    /// Looks at a report before it is applied.
    pub(in crate::cluster) fn note_new_service(&mut self, cib: &Cib, node: &str, report: &Report) {
        let was_stopped = || cib.role_on(node, &report.resource) == Role::Stopped;
        let may_add = match report.task.as_str() {
            "start" => !report.outcome.is_unrecorded(),
            "migrate_from" => was_stopped(),
            "monitor" => report.outcome.has_found_service() && was_stopped(),
            REMAINS => report.outcome.code != ResultCode::NOT_RUNNING && was_stopped(),
            _ => false,
        };
        if may_add {
            self.latest_services.insert(node.to_owned(), report.sequence);
        }
    }

    /// Whether a journal that ends with the report `reported` lacks some of its machine's present boot.
    pub(crate) fn has_gone_back(&self, node: &str, tenant: Tenant, reported: u64) -> bool {
        self.is_same_boot(node, tenant)
            && self.records.get(node).is_some_and(|record| record.applied > reported)
    }

    /// Whether a report after this one may have added a service.
    pub(crate) fn has_service_after(&self, node: &str, reported: u64) -> bool {
        self.latest_services.get(node).is_none_or(|latest| *latest > reported)
    }

    /// Whether a journal proves that entries were committed which this state lacks.
    pub(in crate::cluster) fn is_behind(
        &self,
        plans: &Plans,
        node: &str,
        journal: u64,
        progress: Progress,
    ) -> bool {
        let record = self.records.get(node).filter(|record| record.journal == journal);
        progress.is_credible()
            && (progress.plan > plans.planned.max(self.epoch.known_after(node))
                || record.is_some_and(|record| progress.acknowledged > record.applied))
    }
}
