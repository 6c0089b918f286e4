//! The part of the replicated state that level 5 adds.
//!
//! Snapshots contain it from layout 7 on. Below level 5 it must keep its default value, because a
//! controller that restores a snapshot would lose it. Once level 5 is released, another field needs
//! another layout.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};

use crate::cluster::changelog::Changelog;
use crate::cluster::fencing::loops::FencingLoops;
use crate::cluster::fencing::requests::RequestResults;
use crate::cluster::nodes::removal::Removal;
use crate::cluster::nodes::rollout::Rollout;
use crate::cluster::probes::sent_as::Arrivals;

/// The state that snapshots of layout 7 have in addition to those of layout 5.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) struct Additions {
    pub(in crate::cluster) fencing_loops: FencingLoops,
    pub(in crate::cluster) arrivals: Arrivals,
    pub(in crate::cluster) request_results: RequestResults,
    /// The names of nodes that were removed or replaced.
    pub(in crate::cluster) removals: BTreeMap<String, Removal>,
    pub(in crate::cluster) changelog: Changelog,
    pub(in crate::cluster) rollout: Rollout,
}
