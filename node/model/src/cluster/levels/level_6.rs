//! Derives what level 6 keeps on record, when a group rises to it.

use crate::cluster::life::{Life, Spared};
use crate::cluster::{Cluster, status};

impl Cluster {
    /// Gives each node its life.
    pub(in crate::cluster) fn enter_level_6(&mut self) {
        let with_spared = |node: &String| {
            let life = self.occupancy().derive_life(node)?;
            // An older controller disarms its watchdog without a word about these.
            let relies = life.phase.is_open() && self.cib.may_reset_itself(node);
            let services =
                if relies { self.occupancy().unmanaged_services(node) } else { Default::default() };
            Some((node.clone(), Life { spared: Spared { as_of: 0, services }, ..life }))
        };
        self.nodes.lives = self.nodes.records.keys().filter_map(with_spared).collect();
        self.nodes.joined_after.clear();
        // Earlier levels stop expecting a node at its last order. From now on, only its sign-off counts.
        for (node, _) in self.nodes.records.iter().filter(|(_, record)| record.online) {
            status::expect_again(&mut self.cib.xml, node);
        }
        self.nodes.separate_remote_nodes(&mut self.cib);
    }
}
