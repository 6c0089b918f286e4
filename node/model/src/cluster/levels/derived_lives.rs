//! Derives the life of a node below level 6. This module is frozen, like [`replay`](super::replay).

use crate::cluster::cib::Cib;
use crate::cluster::levels::feature::Feature;
use crate::cluster::life::{Life, Phase};
use crate::cluster::occupancy::Occupancy;
use crate::cluster::status;
use crate::orders::tenure::Tenant;

impl Occupancy<'_> {
    /// The life that a node's record and the CIB amount to.
    pub(in crate::cluster) fn derive_life(self, node: &str) -> Option<Life> {
        let record = self.nodes.records.get(node)?;
        let phase = if record.online {
            Phase::Up
        } else if status::is_expected(self.cib, node)
            || status::is_remote_state(self.cib, node)
            || self.nodes.is_remote(node)
        {
            Phase::Lost
        } else if is_fenced_by_history(self.cib, node) {
            Phase::Fenced
        } else {
            Some(self.known_services(node))
                .filter(|all| !all.is_empty())
                .map_or(Phase::Down, Phase::Parked)
        };
        let tenant = Tenant { journal: record.journal, process: record.incarnation, tenure: None };
        Some(Life::new(tenant, phase, self.nodes.joined_after.get(node).copied().unwrap_or(0)))
    }

    pub(in crate::cluster) fn is_online_or_expected(self, node: &str) -> bool {
        self.nodes.is_online(node) || status::is_expected(self.cib, node)
    }
}

/// A fencing deletes a node's history. So does a departure at level 2, or a configuration without the node.
fn is_fenced_by_history(cib: &Cib, node: &str) -> bool {
    cib.has(Feature::KeepsHistory)
        && status::find_state(cib, node).is_some()
        && !status::has_history(cib, node)
}
