//! Retries of failed fencing: when, and by which nodes.
//!
//! A retry follows a pause that grows, or comes at once when something changed that may have solved the problem. Only the
//! fencing waits: plans are made and carried out meanwhile.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::GraphAction;

use crate::cluster::Cluster;
use crate::cluster::fencing::news::FencingNews;
use crate::cluster::plan::action::is_unfencing;
use crate::orders::{OrderKey, Status};

/// Pause after the first failure, in milliseconds.
const PAUSE_MS: u64 = 1_000;
/// The pause doubles after this many failures. Services are down meanwhile, so it stays a small part of that time.
const FAILURES_PER_DOUBLING: u32 = 3;
/// Upper bound on the pause, in milliseconds.
const PAUSE_MAX_MS: u64 = 60_000;

/// Nodes whose fencing failed.
#[derive(Debug, Default)]
pub(in crate::controller) struct Retries {
    failed: BTreeMap<String, Failed>,
    /// Nodes among them that no device says it can fence.
    without_device: BTreeSet<String>,
    /// Nodes among them that only they themselves can unfence: another node refused to.
    unfence_themselves: BTreeSet<String>,
}

#[derive(Clone, Copy, Debug)]
struct Failed {
    /// Number of failures in a row.
    count: u32,
    /// The time of the next attempt.
    again_at_ms: u64,
}

impl Retries {
    /// Follows the news of an entry.
    pub(in crate::controller) fn follow(
        &mut self,
        news: &[FencingNews],
        cluster: &Cluster,
        now_ms: u64,
    ) {
        let present = cluster.failed_fencings();
        self.failed.retain(|node, _| present.contains_key(node));
        self.without_device.retain(|node| present.contains_key(node));
        self.unfence_themselves.retain(|node| present.contains_key(node));
        let mut refused = Vec::new();
        for news in news {
            let FencingNews::Result { executor: node, report, .. } = news else { continue };
            let Some((target, is_unfencing)) = target_of(report.key, cluster) else { continue };
            match report.outcome.status {
                Status::NoFenceDevice if !is_unfencing => {
                    self.without_device.insert(target.to_owned());
                }
                Status::NotSupported if is_unfencing && target != node => {
                    self.unfence_themselves.insert(target.to_owned());
                    refused.push(target);
                }
                _ => {}
            }
        }
        for (node, &count) in present {
            let pause_ms = PAUSE_MS << (count.saturating_sub(1) / FAILURES_PER_DOUBLING).min(6);
            let again_at_ms = now_ms.saturating_add(pause_ms.min(PAUSE_MAX_MS));
            let failed = Failed { count, again_at_ms };
            let known = self.failed.entry(node.clone()).or_insert(failed);
            if known.count != count {
                *known = failed;
            }
        }
        let may_mend = news.contains(&FencingNews::MayMend);
        for (node, failed) in &mut self.failed {
            // After a refusal, the device was not asked, so there is nothing to wait for.
            if may_mend || refused.contains(&node.as_str()) {
                failed.again_at_ms = 0;
            }
        }
    }

    /// Whether a node's fencing failed so recently that trying again makes no sense.
    pub(in crate::controller) fn is_pausing(&self, node: &str, now_ms: u64) -> bool {
        let failed = self.failed.get(node);
        failed.is_some_and(|failed| now_ms < failed.again_at_ms)
    }

    /// Whether all devices that may fence a node were asked, and said that they cannot.
    pub(in crate::controller) fn lacks_device(&self, node: &str) -> bool {
        self.without_device.contains(node)
    }

    /// Whether a node may carry out this action, as far as fencing that failed shows.
    pub(in crate::controller) fn allow(&self, action: &GraphAction, node: &str) -> bool {
        let target = action.node.as_ref().map(|target| &target.name);
        let target = target.filter(|target| self.unfence_themselves.contains(*target));
        target.is_none_or(|target| !is_unfencing(action) || target == node)
    }
}

/// The target of the fencing with this order, and whether it is unfencing.
pub(super) fn target_of(order: OrderKey, cluster: &Cluster) -> Option<(&str, bool)> {
    let action = cluster.plans.action_of(order)?;
    Some((action.node.as_ref()?.name.as_str(), is_unfencing(action)))
}
