//! Keeps an unfencing back while a device may still act on the fencing before it.
//!
//! A device can act after its agent's timeout, even if the next one has succeeded since. So it gets as much time again
//! as the fencing has taken. An interrupted fencing may just have begun, so it gets its timeout twice. Every controller
//! keeps that time, because any of them may lead before it is over.

use std::collections::BTreeMap;

use lockstep_base::moment::Moment;
use lockstep_engine::graph::GraphAction;

use super::cluster_timeout_ms;
use crate::cluster::Cluster;
use crate::cluster::command::Command;
use crate::cluster::fencing::self_fencing::is_unfencing;
use crate::orders::FENCE;

/// The time until which a device may still take each node's access, in milliseconds.
#[derive(Debug, Default)]
pub(in crate::controller) struct LateEffects(BTreeMap<String, u64>);

impl LateEffects {
    /// Takes in a command that was proposed at this date. A controller that starts applies old ones again.
    pub(in crate::controller) fn applied(
        &mut self,
        command: &Command,
        at: i64,
        cluster: &Cluster,
        now: Moment,
    ) {
        self.0.retain(|_, until_ms| now.monotonic_ms < *until_ms);
        if let Command::Report { report, .. } = command
            && report.task == FENCE
        {
            let took_ms = if report.outcome.is_interrupted() {
                cluster_timeout_ms(cluster.cib()).saturating_mul(2)
            } else {
                report.outcome.exec_ms
            };
            // Dates are whole seconds.
            let age_s = u64::try_from(now.at.saturating_sub(at).saturating_sub(1)).unwrap_or(0);
            let left_ms = took_ms.saturating_sub(age_s.saturating_mul(1_000));
            for target in cluster.possible_targets(report.key) {
                let until_ms = self.0.entry(target).or_default();
                *until_ms = (*until_ms).max(now.monotonic_ms.saturating_add(left_ms));
            }
        }
    }

    /// Whether an action is an unfencing that may be undone.
    pub(in crate::controller) fn may_undo(&self, action: &GraphAction, now: Moment) -> bool {
        let until_ms = action.node.as_ref().and_then(|node| self.0.get(&node.name));
        is_unfencing(action) && until_ms.is_some_and(|until_ms| now.monotonic_ms < *until_ms)
    }
}
