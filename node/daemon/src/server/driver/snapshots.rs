//! Decides when a snapshot is due, and hands it to the group.

use std::time::Duration;

use lockstep_consensus::runtime::Handle;
use lockstep_model::cluster::store::snapshot::Frozen;

/// Number of entries after which a snapshot of a small cluster is made.
const ENTRIES: u64 = 5_000;
/// Size of the log, in bytes, with the same effect. The log is also kept in memory.
const SMALL_LOG_BYTES: u64 = 6 << 20;
/// Time for applying the entries, with the same effect. A controller that restarts needs that time again.
const WORK: Duration = Duration::from_secs(5);
/// Size of the log, in bytes, after which a snapshot is made in any case.
const LOG_BYTES: u64 = 64 << 20;
/// Least number of entries between two snapshots.
const FEWEST_ENTRIES: u64 = 100;
/// Applying the entries between two snapshots takes at least this many times as long as making one. So snapshots take
/// the same share of time in a cluster of any size.
const WORK_PER_SNAPSHOT: u32 = 10;

/// What has happened since the latest snapshot.
#[derive(Debug, Default)]
pub(super) struct Schedule {
    /// The index of the latest snapshot.
    index: u64,
    /// The time that it took to make it.
    cost: Duration,
    /// The time that the entries since have taken.
    work: Duration,
}

impl Schedule {
    /// Notes a snapshot that was made or restored.
    pub(super) fn begin(&mut self, index: u64, cost: Duration) {
        *self = Self { index, cost, work: Duration::ZERO };
    }

    /// Notes an entry that was applied.
    pub(super) fn add(&mut self, took: Duration) {
        self.work += took;
    }

    pub(super) fn is_due(&self, index: u64, log_bytes: u64) -> bool {
        let entries = index.saturating_sub(self.index);
        let is_long = entries >= ENTRIES || log_bytes >= SMALL_LOG_BYTES || self.work >= WORK;
        let is_worth_it = is_long && self.work >= self.cost * WORK_PER_SNAPSHOT;
        entries >= FEWEST_ENTRIES && (is_worth_it || log_bytes >= LOG_BYTES)
    }
}

/// Encodes a snapshot, and lets it replace the log.
pub(super) async fn offer(group: Handle, index: u64, state: Frozen) {
    // This only fails when the process ends.
    let Ok(data) = tokio::task::spawn_blocking(move || state.compress()).await else { return };
    let size = data.len();
    match group.offer_snapshot(index, data).await {
        Ok(()) => tracing::info!(index, size, "snapshot made"),
        Err(error) => tracing::warn!(index, %error, "cannot make a snapshot"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expensive_snapshot_is_made_less_often_but_the_log_stays_bounded() {
        let mut schedule = Schedule::default();
        assert!(!schedule.is_due(ENTRIES - 1, 0) && schedule.is_due(ENTRIES, 0));
        assert!(schedule.is_due(FEWEST_ENTRIES, SMALL_LOG_BYTES));
        schedule.begin(ENTRIES, Duration::from_secs(1));
        schedule.add(Duration::from_secs(9));
        assert!(!schedule.is_due(10 * ENTRIES, LOG_BYTES - 1));
        assert!(schedule.is_due(10 * ENTRIES, LOG_BYTES));
        schedule.add(Duration::from_secs(1));
        assert!(schedule.is_due(2 * ENTRIES, 0));
        schedule.begin(ENTRIES, Duration::ZERO);
        assert!(schedule.is_due(2 * ENTRIES, 0) && !schedule.is_due(2 * ENTRIES - 1, 0));
    }

    #[test]
    fn slow_plans_do_not_pile_up_for_the_next_restart() {
        let mut schedule = Schedule::default();
        schedule.add(WORK / 2);
        assert!(!schedule.is_due(FEWEST_ENTRIES, 0));
        schedule.add(WORK / 2);
        assert!(schedule.is_due(FEWEST_ENTRIES, 0) && !schedule.is_due(FEWEST_ENTRIES - 1, 0));
    }
}
