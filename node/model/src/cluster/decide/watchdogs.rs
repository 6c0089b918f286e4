//! Tells the engine whether the cluster relies on watchdogs.

use lockstep_engine::parse::Document;

use crate::cluster::Cluster;
use crate::cluster::cib::watchdogs::HAVE_WATCHDOG;
use crate::cluster::fencing::self_fencing::configured_wait_ms;
use crate::edit;
use crate::orders::WATCHDOG_AGENT;

impl Cluster {
    /// Minimum time to wait for nodes without a fence device, in milliseconds; `None` if the
    /// cluster does not rely on watchdogs.
    ///
    /// If half of the controllers can continue once the others are off, they need more time than a
    /// watchdog leaves them. Such a cluster needs fence devices.
    /// With shared disks, a node that is not trusted runs on as long as it can read them.
    pub fn counts_on_watchdogs(&self) -> Option<u64> {
        let cib = &self.cib;
        let wait_ms = configured_wait_ms(cib)?;

        let half_goes_on = self.voters.is_multiple_of(2) && has_device(cib);
        let counts =
            self.voters > 2 && cib.is_fencing_enabled() && !cib.has_shared_disks() && !half_goes_on;
        // A negative value means: as long as the watchdogs need.
        counts.then(|| u64::try_from(wait_ms).unwrap_or(0))
    }

    /// The engine fences nodes, and starts resources that depend on it, only if the configuration
    /// says that fencing is possible. This sets the option for that, like Pacemaker's controller.
    pub(in crate::cluster) fn note_watchdogs(&mut self) {
        if self.cib.has_noted_watchdogs() || self.counts_on_watchdogs().is_none() {
            return;
        }
        let mut nodes = self.nodes.records.keys();
        if nodes.any(|node| self.cib.off_within_ms(node).is_some()) {
            edit::option::set(&mut self.cib.xml, HAVE_WATCHDOG, "true");
        }
    }

    /// Notes the watchdogs in a new configuration. Operators replace the configuration with files that lack the
    /// option. Until the next node announces its watchdog, the engine would leave everything as it is.
    pub(super) fn keep_watchdogs(&mut self) {
        // A cluster that has lost controllers cannot fence by watchdogs, and still has to start its services.
        let has_shrunk = self.voters <= 2 && configured_wait_ms(&self.cib).is_some();
        if self.counts_on_watchdogs().is_some() || has_shrunk {
            edit::option::set(&mut self.cib.xml, HAVE_WATCHDOG, "true");
        }
    }
}

/// Whether a fence device is configured, besides the nodes' own watchdogs.
fn has_device(cib: &Document) -> bool {
    let mut all = cib.subtree(cib.root());
    all.any(|e| {
        cib.attr(e, "class") == Some("stonith") && cib.attr(e, "type") != Some(WATCHDOG_AGENT)
    })
}
