//! The replicated state's part in fencing through shared disks.

use lockstep_engine::parse::names;

use super::self_fencing::is_switching_off;
use crate::cluster::levels::feature::Feature;
use crate::cluster::{Cluster, attributes};
use crate::edit;
use crate::orders::{FENCE, Outcome, Report, ResultCode};
use crate::sbd::{self, Announcement};

impl Cluster {
    /// Whether a fence device with shared disks is configured, and all controllers support that.
    pub fn has_shared_disks(&self) -> bool {
        let cib = &self.cib;
        let mut all = edit::section(cib, "resources").into_iter().flat_map(|e| cib.subtree(e));
        Feature::FencesThroughDisks.is_in(self.versions.level())
            && all.any(|e| {
                cib.attr_by(e, names::CLASS) == Some("stonith")
                    && cib.attr(e, "type").is_some_and(sbd::is_agent)
            })
    }

    /// Number of controllers that vote.
    pub fn voter_count(&self) -> usize {
        self.voters
    }

    /// What a node has announced about its disks since it last started.
    pub fn disk_announcement(&self, node: &str) -> Option<Announcement> {
        let text = attributes::of_last_life(&self.cib, node, Announcement::ATTRIBUTE)?;
        serde_json::from_str(text).ok()
    }

    /// Turns a successful fencing into a failure if it may rest on a pill, and no plan waits for it any more. The
    /// target may have been trusted again meanwhile, and a trusted node runs on without reading its disks.
    pub(in crate::cluster) fn discount_late_pill(&self, report: &mut Report) {
        let key = report.key;
        if report.task != FENCE
            || report.outcome.code != ResultCode::OK
            || !Feature::FencesThroughDisks.is_in(self.versions.level())
            || self.awaited(key).is_some()
        {
            return;
        }
        let mut plans = self.transition.iter().chain(&self.previous);
        let target = plans
            .find_map(|plan| plan.action_of(key))
            .filter(|action| is_switching_off(action))
            .and_then(|action| action.node.as_ref());
        if target.is_some_and(|target| self.disk_announcement(&target.name).is_some()) {
            report.outcome =
                Outcome::error("the result came too late to prove that the node is off");
        }
    }
}
