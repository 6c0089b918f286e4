//! Compares an executor's journal with the log. Either may lack something.
//!
//! A journal lacks reports if it is from a backup, or if its disk has refused them. That only matters if one of those
//! reports has added a service.
//!
//! The log lacks entries after a take-over by force. Its picture of a node is then out of date, and its next numbers
//! for reports and plans have been used there.

use std::collections::BTreeMap;

use lockstep_engine::config::Role;

use crate::cluster::event::What;
use crate::cluster::{Cluster, Refusal, status};
use crate::orders::tenure::{Progress, Services, Tenant};
use crate::orders::{REMAINS, Report, ResultCode};

/// No journal makes the log skip to a higher number of a plan or a report.
pub(in crate::cluster) const MAX_SKIP: u64 = 1 << 30;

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

    /// Whether a journal proves that entries were committed which this state lacks.
    pub(crate) fn is_behind(&self, node: &str, journal: u64, progress: Progress) -> bool {
        let record = self.nodes.get(node).filter(|record| record.journal == journal);
        self.has_lives()
            && progress.plan.max(progress.reported) < MAX_SKIP
            && (progress.plan > self.planned
                || record.is_some_and(|record| progress.acknowledged > record.applied))
    }

    /// Does without the reports of such a journal. All resources are probed on its node: a lost plan may have started
    /// any of them there, also under another name.
    pub(super) fn catch_up_with(
        &mut self,
        node: &str,
        tenant: Tenant,
        progress: Progress,
        services: &Services,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let is_behind = self.is_behind(node, tenant.journal, progress);
        let record = self.nodes.get_mut(node);
        let record = record.filter(|it| is_behind && it.online && it.incarnation == tenant.process);
        let record = record.ok_or(Refusal::Superseded)?;
        record.applied = record.applied.max(progress.reported);
        self.latest_services.insert(node.to_owned(), record.applied);
        self.follow_unexplained(node, services);
        self.before_forgetting(node, news);
        self.forget_all_for_probes(node, news);
        for (resource, service) in services {
            status::suspect(&mut self.cib, node, resource, &service.agent);
        }
        self.settle_marks(node, services);
        status::bump(&mut self.cib, "num_updates");
        self.interrupt(&format!("{node} has followed plans that are lost"), news);
        self.give_up_on(node, news);
        Ok(())
    }
}
