//! The part of the replicated state that level 5 adds.
//!
//! Snapshots contain it from layout 7 on. Below level 5 it must keep its default value, because a
//! controller that restores a snapshot would lose it. Once level 5 is released, another field needs
//! another layout.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};

use super::arrivals::Arrivals;
use super::changelog::Changelog;
use super::fencing_loops::FencingLoops;
use super::fencing_requests::RequestResults;
use super::removal::Removal;
use super::rollout::Rollout;

/// The state that snapshots of layout 7 have in addition to those of layout 5.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Additions {
    pub(super) fencing_loops: FencingLoops,
    pub(super) arrivals: Arrivals,
    pub(super) request_results: RequestResults,
    /// The names of nodes that were removed or replaced.
    pub(super) removals: BTreeMap<String, Removal>,
    pub(super) changelog: Changelog,
    pub(super) rollout: Rollout,
}
