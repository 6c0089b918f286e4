//! The time limit for leaving the cluster in order.

use std::collections::BTreeSet;

use crate::model::cluster::PendingAction;
use crate::model::orders::OrderKey;

/// The moment after which a node stops waiting for the cluster to move its services. Each action that the
/// shutdown waits for moves it: the action may take its own timeout.
#[derive(Debug)]
pub(super) struct Deadline {
    /// Time that the cluster may take besides the agents.
    margin_ms: u64,
    at_ms: u64,
    seen: BTreeSet<OrderKey>,
}

impl Deadline {
    pub(super) fn new(now_ms: u64, margin_ms: u64) -> Self {
        Self { margin_ms, at_ms: now_ms.saturating_add(margin_ms), seen: BTreeSet::new() }
    }

    /// Takes in the actions that the shutdown waits for at this moment.
    pub(super) fn extend(&mut self, now_ms: u64, pending: &[PendingAction]) {
        for action in pending {
            if self.seen.insert(action.key) {
                let timeout_ms = action.timeout_ms.unwrap_or(u64::MAX);
                let ends_ms = now_ms.saturating_add(timeout_ms).saturating_add(self.margin_ms);
                self.at_ms = self.at_ms.max(ends_ms);
            }
        }
    }

    pub(super) fn has_passed(&self, now_ms: u64) -> bool {
        now_ms >= self.at_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stop(action: u32, timeout_ms: u64) -> PendingAction {
        let key = OrderKey { transition: 1, action };
        PendingAction { key, timeout_ms: Some(timeout_ms) }
    }

    #[test]
    fn a_database_gets_the_time_that_its_stop_may_take() {
        let mut deadline = Deadline::new(1_000, 60_000);
        assert!(!deadline.has_passed(60_999));
        deadline.extend(11_000, &[stop(1, 200_000), stop(2, 20_000)]);
        assert!(!deadline.has_passed(270_999));
        // The same stop is not given its time twice, the one after it is given its own.
        deadline.extend(200_000, &[stop(1, 200_000)]);
        assert!(deadline.has_passed(271_000));
        deadline.extend(211_000, &[stop(3, 30_000)]);
        assert!(!deadline.has_passed(300_999));
        assert!(deadline.has_passed(301_000));
    }
}
