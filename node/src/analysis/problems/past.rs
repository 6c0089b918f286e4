//! Earlier events that the CIB no longer contains.

use crate::model::cluster::Cluster;
use crate::model::cluster::event::{Event, What};
use crate::model::cluster::fencing_cause::{BeforeFencing, FencingCause};
use crate::model::cluster::fencings::FencingRecord;

/// Earlier events that explain the present state.
#[derive(Clone, Debug, Default)]
pub(crate) struct Past {
    /// The present time, in seconds since the epoch.
    pub(super) now: i64,
    /// The latest fencings, oldest first.
    fencings: Vec<(FencingRecord, BeforeFencing)>,
    /// Failed operations, oldest first.
    failures: Vec<FailedOperation>,
}

/// A failed operation.
#[derive(Clone, Debug)]
struct FailedOperation {
    /// In seconds since the epoch.
    at: i64,
    /// Resource, task and interval.
    key: String,
    node: String,
}

impl Past {
    /// What a controller remembers.
    pub(crate) fn of<'e>(
        cluster: &Cluster,
        events: impl Iterator<Item = &'e Event>,
        now: i64,
    ) -> Self {
        let fencings = cluster.fencings().iter();
        Self {
            now,
            fencings: fencings.map(|record| (record.clone(), cluster.before(record))).collect(),
            failures: events.filter_map(FailedOperation::of).collect(),
        }
    }

    /// The same, without the reasons.
    pub(crate) fn without_reasons(cluster: &Cluster, now: i64) -> Self {
        let fencings: Vec<_> = cluster.fencings().iter().cloned().collect();
        Self::with_fencings(&fencings, now)
    }

    /// Only these fencings, without their reasons.
    pub(super) fn with_fencings(fencings: &[FencingRecord], now: i64) -> Self {
        let known = fencings.iter();
        let fencings = known.map(|record| (record.clone(), BeforeFencing::default())).collect();
        Self { now, fencings, failures: Vec::new() }
    }

    /// For tests: fencings, each with the CIB before it.
    #[cfg(test)]
    pub(crate) fn told(fencings: impl Iterator<Item = (FencingRecord, String)>, now: i64) -> Self {
        let with_input = |(record, cib): (_, String)| (record, BeforeFencing::told(&cib));
        Self { now, fencings: fencings.map(with_input).collect(), failures: Vec::new() }
    }

    /// The fencings of a node, oldest first.
    pub(super) fn fencings_of(
        &self,
        node: &str,
    ) -> impl DoubleEndedIterator<Item = &FencingRecord> {
        let all = self.fencings.iter().map(|(record, _)| record);
        all.filter(move |record| record.target == node)
    }

    /// Why a node was fenced; `None` if that is no longer known.
    pub(super) fn cause_of(&self, fencing: &FencingRecord) -> Option<FencingCause> {
        let mut all = self.fencings.iter();
        let (_, before) = all.find(|(record, _)| record == fencing)?;
        before.cause(&fencing.target)
    }

    /// When the first of the latest `count` failures of an operation on a node happened.
    pub(super) fn first_failure(&self, key: &str, node: &str, count: u64) -> Option<i64> {
        let nth = usize::try_from(count.checked_sub(1)?).ok()?;
        let failures = self.failures.iter().rev();
        let mut same = failures.filter(|failure| failure.key == key && failure.node == node);
        same.nth(nth).map(|failure| failure.at)
    }
}

impl FailedOperation {
    fn of(event: &Event) -> Option<Self> {
        let (key, node, has_failed) = match &event.what {
            What::Done { key, node, expected, .. } => (key, node, !expected),
            // A recurring monitor reports only changes.
            What::Observed { key, node, outcome } => {
                (key, node, !matches!(outcome.code.effective().0, 0 | 8))
            }
            _ => return None,
        };
        has_failed.then(|| Self { at: event.at, key: key.clone(), node: node.clone() })
    }
}
