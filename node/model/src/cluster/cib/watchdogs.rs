//! What the CIB says about watchdogs and shared disks.

use lockstep_engine::parse::names;
use lockstep_engine::value::boolean;

use super::Cib;
use crate::cluster::status::{self, attributes};
use crate::edit;
use crate::sbd::{self, Announcement};

/// The transient attribute with which a node announces its armed watchdog. Its value is the time in
/// milliseconds within which the node is off once it is no longer trusted.
pub const OFF_WITHIN: &str = "#off-within-ms";

/// The option that tells the engine that nodes have watchdogs.
pub(in crate::cluster) const HAVE_WATCHDOG: &str = "have-watchdog";

impl Cib {
    /// The time in milliseconds within which a node is off once it is no longer trusted. `None` if
    /// it has not announced a watchdog since it last started.
    pub(in crate::cluster) fn off_within_ms(&self, node: &str) -> Option<u64> {
        attributes::of_last_life(self, node, OFF_WITHIN)?.parse().ok()
    }

    /// Whether the cluster may rely on a node's own watchdog, with or without shared disks.
    pub(crate) fn may_reset_itself(&self, node: &str) -> bool {
        self.off_within_ms(node).is_some() || self.disk_announcement(node).is_some()
    }

    /// Whether the configuration says that nodes have watchdogs.
    pub(in crate::cluster) fn has_noted_watchdogs(&self) -> bool {
        status::option(self, HAVE_WATCHDOG).and_then(boolean) == Some(true)
    }

    /// Whether a fence device with shared disks is configured.
    pub(in crate::cluster) fn has_shared_disks(&self) -> bool {
        let cib = self;
        let mut all = edit::section(cib, "resources").into_iter().flat_map(|e| cib.subtree(e));
        all.any(|e| {
            cib.attr_by(e, names::CLASS) == Some("stonith")
                && cib.attr(e, "type").is_some_and(sbd::is_agent)
        })
    }

    /// What a node has announced about its disks since it last started.
    pub(in crate::cluster) fn disk_announcement(&self, node: &str) -> Option<Announcement> {
        let text = attributes::of_last_life(self, node, Announcement::ATTRIBUTE)?;
        serde_json::from_str(text).ok()
    }
}
