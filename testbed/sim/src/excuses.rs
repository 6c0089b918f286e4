//! Counts how often a check lets a broken rule pass, or an operator has to help. Each excuse has its row in
//! `exceptions.rs`.

use std::cell::RefCell;
use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Excuse {
    FencingRepeated,
    OrderUnrecorded,
    OrderBeforeFencing,
    ServiceFailed,
    StopFailed,
    ServiceAtWork,
    ServiceUnwatched,
    ServiceGivenUp,
    ExecutorHasLeader,
    PrecedesUnmanaged,
    UnmanagedStays,
    RequestConfirmed,
    NoRest,
    FencingGivenUp,
    ColocationsContradict,
    FailedStopCleaned,
    CopyLooksLikeBoot,
    PredecessorConfirmed,
    CopyVouchedFor,
    JoinRepeated,
    UnguardedConfirmed,
    ManagedForChange,
    RolloutCancelled,
    BackupGivenUp,
    NoThirdVoter,
    NoSecondVoter,
    ScoreNeeded,
    ReplicaUnpromised,
    LogUnproved,
    ProbeFailed,
    StartTried,
}

/// The uses of each excuse in a run. Checks only read the world, so this counts behind a shared reference.
#[derive(Debug, Default)]
pub(crate) struct Excuses(RefCell<BTreeMap<Excuse, u64>>);

impl Excuses {
    pub(crate) fn count(&self, excuse: Excuse) {
        *self.0.borrow_mut().entry(excuse).or_default() += 1;
    }

    /// Counts an excuse if it applies, and returns that.
    pub(crate) fn grant(&self, excuse: Excuse, applies: bool) -> bool {
        if applies {
            self.count(excuse);
        }
        applies
    }

    pub(crate) fn into_counts(self) -> BTreeMap<Excuse, u64> {
        self.0.into_inner()
    }
}
