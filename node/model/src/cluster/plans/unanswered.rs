//! Moves a service that has not passed its health check once since its start.
//!
//! Each further restart on that node would cost another warm-up, and the failures could expire between them. So this
//! failure uses up the resource's `migration-threshold` there, unless a service could then run nowhere.

use lockstep_engine::time::Timestamp;
use lockstep_engine::value::Score;

use super::policy::guarded;
use crate::cluster::status::failures::{self, Failure};
use crate::cluster::{Cluster, base_name};
use crate::orders::Outcome;

impl Cluster {
    /// Takes in a failure of a recurring monitor, after it was counted.
    pub(super) fn leave_if_never_answered(&mut self, failure: Failure<'_>, outcome: &Outcome) {
        if !outcome.has_never_answered() || !self.has_lives() {
            return;
        }
        let now = Timestamp::utc(self.clock);
        let Some(threshold) = self.threshold(failure.resource, now) else { return };
        let mut cib = self.cib.clone();
        failures::raise(&mut cib, failure, threshold);
        if self.keeps_roles(&self.policy.best_roles(&self.cib, now), &cib, now) {
            self.cib = cib;
        }
    }

    /// The `migration-threshold` of a resource, if it has one.
    fn threshold(&self, name: &str, now: Timestamp) -> Option<u64> {
        let read = guarded(|| lockstep_engine::Cluster::read(&self.cib, now).ok()).flatten()?;
        let mut resources = read.state.resources.iter();
        let resource = resources.find(|it| base_name(&it.config_id) == base_name(name))?;
        let threshold = resource.meta.migration_threshold;
        u64::try_from(threshold).ok().filter(|_| threshold < Score::INFINITY.value())
    }
}
