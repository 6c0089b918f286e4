//! Fencing: devices, requests, results, causes and loops.

pub(super) mod access;
pub mod cause;
pub(crate) mod devices;
pub mod loops;
pub mod news;
pub mod records;
pub mod requests;
pub mod self_fencing;
pub(super) mod shared_disks;
pub(crate) mod topology;

use std::collections::BTreeMap;

use self::loops::FencingLoops;
use self::records::Fencings;
use self::requests::RequestResults;

/// The fencings that were requested, tried and carried out.
#[derive(Clone, Default)]
pub(crate) struct Fencing {
    /// Consecutive failures, by node.
    pub(super) failures: BTreeMap<String, u32>,
    pub(super) history: Fencings,
    pub(super) loops: FencingLoops,
    pub(super) request_results: RequestResults,
}
