//! Keeps the engine from running with the core's real-time priority.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::plan::policy::{ActionResult, Planned, Policy, Reached};
use lockstep_model::cluster::plan::prospects::Prospects;

use crate::host::priority::without_real_time;

/// A policy whose long calls run on another thread.
pub(super) struct Aside(pub(super) Arc<dyn Policy>);

#[deny(clippy::missing_trait_methods)]
impl Policy for Aside {
    fn plan(&self, cib: &Document, transition: u64, now: Timestamp) -> Result<Planned, String> {
        without_real_time(|| self.0.plan(cib, transition, now))
    }

    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult) {
        self.0.record(cib, action, result);
    }

    fn record_fencing(&self, cib: &mut Document, node: &str, operation: &str) {
        self.0.record_fencing(cib, node, operation);
    }

    fn remote_nodes(&self, cib: &Document) -> BTreeMap<String, Reached> {
        without_real_time(|| self.0.remote_nodes(cib))
    }

    fn ample_nodes(
        &self,
        cib: &Document,
        now: Timestamp,
        arrivals: &BTreeSet<(&str, &str)>,
    ) -> BTreeSet<String> {
        without_real_time(|| self.0.ample_nodes(cib, now, arrivals))
    }

    fn migratable(&self, cib: &Document) -> BTreeSet<String> {
        without_real_time(|| self.0.migratable(cib))
    }

    fn independent_clones(&self, cib: &Document, now: Timestamp) -> BTreeSet<String> {
        without_real_time(|| self.0.independent_clones(cib, now))
    }

    fn comes_to_rest(&self, cib: &Document, now: Timestamp) -> bool {
        without_real_time(|| self.0.comes_to_rest(cib, now))
    }

    fn prospects(&self, cib: &Document, now: Timestamp) -> Prospects {
        without_real_time(|| self.0.prospects(cib, now))
    }
}
