//! Derives the lives of nodes for a state that only has their records and the CIB.

use crate::cluster::safety::life::{Life, Phase, Spared};
use crate::cluster::{Cluster, NodeRecord, status};
use crate::orders::tenure::Tenant;

impl Cluster {
    /// Gives each node with a record a life, which names no tenure.
    pub(in crate::cluster) fn derive_lives(&mut self) {
        let records = self.nodes.records.iter();
        self.nodes.lives =
            records.map(|(node, record)| (node.clone(), self.derive_life(node, record))).collect();
        // Only its sign-off says that an online node has left.
        for (node, _) in self.nodes.records.iter().filter(|(_, record)| record.online) {
            status::expect_again(&mut self.cib.xml, node);
        }
        self.nodes.separate_remote_nodes(&mut self.cib);
    }

    fn derive_life(&self, node: &str, record: &NodeRecord) -> Life {
        let cib = &self.cib;
        let phase = if record.online {
            Phase::Up
        } else if status::is_expected(cib, node)
            || status::is_remote_state(cib, node)
            || self.nodes.is_remote(node)
        {
            Phase::Lost
        } else if status::find_state(cib, node).is_some() && !status::has_history(cib, node) {
            // A fencing deletes a node's history.
            Phase::Fenced
        } else {
            Some(self.occupancy().known_services(node))
                .filter(|all| !all.is_empty())
                .map_or(Phase::Down, Phase::Parked)
        };
        // The node may disarm its watchdog without a word about these.
        let relies = phase.is_open() && cib.may_reset_itself(node);
        let services =
            if relies { self.occupancy().unmanaged_services(node) } else { Default::default() };
        let tenant = Tenant { journal: record.journal, process: record.incarnation, tenure: None };
        Life { spared: Spared { as_of: 0, services }, ..Life::new(tenant, phase, 0) }
    }
}
