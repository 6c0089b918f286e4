//! Removes nodes for good, as soon as no service can be running on them.

use crate::cluster::attributes::SHUTDOWN;
use crate::cluster::command::Lifetime;
use crate::cluster::event::What;
use crate::cluster::nodes::removal::{Obstacle, Removal};
use crate::cluster::refusal::Refusal;
use crate::cluster::{Cluster, status};

impl Cluster {
    pub(in crate::cluster) fn remove_node(
        &mut self,
        node: String,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if self.occupancy().obstacle_to_removal(&node) == Some(Obstacle::Online) {
            let (name, now) = (SHUTDOWN.to_owned(), Some(self.cib.time.to_string()));
            self.set_attribute(node.clone(), name, now, Lifetime::Transient, news)?;
        }
        if !self.nodes.is_removed(&node) {
            news.push(What::NodeRemoved { node: node.clone() });
        }
        if self.nodes.was_removed_cut_off(&node) {
            self.forget_removed(&node, news);
        } else {
            self.nodes.removals.insert(node, Removal::Begun);
        }
        Ok(())
    }

    /// Forgets the removed nodes on which no service can be running any more.
    pub(in crate::cluster) fn complete_removals(&mut self, news: &mut Vec<What>) {
        let removals = self.nodes.removals.iter();
        let due: Vec<String> = removals
            .filter(|(node, removal)| {
                **removal == Removal::Begun && self.occupancy().obstacle_to_removal(node).is_none()
            })
            .map(|(node, _)| node.clone())
            .collect();
        for node in due {
            let removal =
                if self.nodes.is_cut_off(&node) { Removal::CutOff } else { Removal::Complete };
            self.forget_removed(&node, news);
            self.nodes.removals.insert(node, removal);
        }
    }

    pub(in crate::cluster) fn forget_removed(&mut self, node: &str, news: &mut Vec<What>) {
        if !self.nodes.records.contains_key(node) && status::node_id(&self.cib, node).is_none() {
            return;
        }
        // First, because the plan gives up its actions on a node by that node's record.
        self.interrupt(&format!("node {node} was removed"), news);
        self.claims.forget_claims_of(&self.plans, &self.nodes, node);
        self.migrations.forget_strays(node);
        self.nodes.records.remove(node);
        self.nodes.lives.remove(node);
        self.nodes.epoch.forget(node);
        self.nodes.latest_services.remove(node);
        self.fencing.failures.remove(node);
        self.fencing.loops.forget(node);
        let was_listed = status::listed(&self.cib, node).is_some();
        status::unlist(&mut self.cib.xml, node);
        if was_listed {
            self.cib.configuration_changed(news);
        } else {
            status::bump(&mut self.cib.xml, "num_updates");
        }
    }
}
