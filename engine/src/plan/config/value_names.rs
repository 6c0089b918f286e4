//! The words that configurations use for the values of enumerations.

use super::{HealthStrategy, MultipleActive, NoQuorumPolicy, PlacementStrategy, Requires};

/// The names of an enumeration's values, compared without case.
pub(super) struct ValueNames<T: 'static>(&'static [(&'static str, T)]);

impl<T: Copy + PartialEq> ValueNames<T> {
    /// The first name of a value.
    pub(super) fn name(&self, value: T) -> &'static str {
        let entry = self.0.iter().find(|entry| entry.1 == value);
        entry.map_or("", |entry| entry.0)
    }

    pub(super) fn names(&self) -> Vec<&'static str> {
        self.0.iter().map(|(name, _)| *name).collect()
    }

    pub(super) fn find(&self, word: &str) -> Option<T> {
        Some(self.0.iter().find(|entry| entry.0.eq_ignore_ascii_case(word))?.1)
    }
}

pub(super) const NO_QUORUM_POLICIES: ValueNames<NoQuorumPolicy> = ValueNames(&[
    ("stop", NoQuorumPolicy::Stop),
    ("freeze", NoQuorumPolicy::Freeze),
    ("ignore", NoQuorumPolicy::Ignore),
    ("demote", NoQuorumPolicy::Demote),
    ("fence", NoQuorumPolicy::Fence),
    ("suicide", NoQuorumPolicy::Fence),
]);

pub(super) const HEALTH_STRATEGIES: ValueNames<HealthStrategy> = ValueNames(&[
    ("none", HealthStrategy::None),
    ("migrate-on-red", HealthStrategy::MigrateOnRed),
    ("only-green", HealthStrategy::OnlyGreen),
    ("progressive", HealthStrategy::Progressive),
    ("custom", HealthStrategy::Custom),
]);

pub(super) const PLACEMENT_STRATEGIES: ValueNames<PlacementStrategy> = ValueNames(&[
    ("default", PlacementStrategy::Default),
    ("utilization", PlacementStrategy::Utilization),
    ("minimal", PlacementStrategy::Minimal),
    ("balanced", PlacementStrategy::Balanced),
    ("fit", PlacementStrategy::Utilization),
]);

pub(super) const REQUIREMENTS: ValueNames<Requires> = ValueNames(&[
    ("nothing", Requires::Nothing),
    ("quorum", Requires::Quorum),
    ("fencing", Requires::Fencing),
    ("unfencing", Requires::Unfencing),
]);

pub(super) const MULTIPLE_ACTIVE: ValueNames<MultipleActive> = ValueNames(&[
    ("block", MultipleActive::Block),
    ("stop_only", MultipleActive::StopOnly),
    ("stop_start", MultipleActive::StopStart),
    ("stop_unexpected", MultipleActive::StopUnexpected),
]);

impl HealthStrategy {
    /// The value's name in the configuration.
    #[must_use]
    pub fn name(self) -> &'static str {
        HEALTH_STRATEGIES.name(self)
    }
}

impl NoQuorumPolicy {
    /// The value's name in the configuration.
    #[must_use]
    pub fn name(self) -> &'static str {
        NO_QUORUM_POLICIES.name(self)
    }
}
