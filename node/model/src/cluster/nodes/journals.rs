//! Compares an executor's journal with the log. Either may lack something.
//!
//! A journal lacks reports if it is from a backup, or if its disk has refused them.
//!
//! The log lacks entries after a take-over by force. Its picture of a node is then out of date, and its next numbers
//! for reports and plans have been used there.

use super::Nodes;
use crate::cluster::plans::Plans;
use crate::orders::tenure::{Progress, Tenant};

impl Nodes {
    /// Whether a journal that ends with the report `reported` lacks some of its machine's present boot.
    pub(crate) fn has_gone_back(&self, node: &str, tenant: Tenant, reported: u64) -> bool {
        self.is_same_boot(node, tenant)
            && self.records.get(node).is_some_and(|record| record.applied > reported)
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
            && (progress.plan > plans.planned
                || record.is_some_and(|record| progress.acknowledged > record.applied))
    }
}
