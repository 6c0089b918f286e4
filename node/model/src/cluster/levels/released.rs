//! How groups below level 6 follow their nodes. This module is frozen: all controllers of such a group, and every later
//! reading of its log, have to reach the same state.
//!
//! These levels have no [`Life`]. They keep a node's state in its record and in the CIB, and count each process of an
//! executor as a tenure.

use super::feature::Feature;
use crate::cluster::Cluster;
use crate::cluster::event::What;
use crate::cluster::fencing::requests::show_request_to_engine;
use crate::cluster::life::{Life, Spared};
use crate::cluster::nodes::{NodeRecord, hidden_attributes};
use crate::cluster::plans::policy::Reached;
use crate::cluster::refusal::Refusal;
use crate::cluster::status::{self, attributes};

impl Cluster {
    /// Gives each node its life, when the group reaches level 6.
    pub(in crate::cluster) fn derive_lives(&mut self) {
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
        // These levels stop expecting a node at its last order. From now on, only its sign-off counts.
        for (node, _) in self.nodes.records.iter().filter(|(_, record)| record.online) {
            status::expect_again(&mut self.cib.xml, node);
        }
        for node in self.nodes.remote.keys() {
            status::member_is_remote(&mut self.cib.xml, node);
        }
    }

    pub(in crate::cluster) fn node_up(
        &mut self,
        node: String,
        journal: u64,
        incarnation: u64,
        acknowledged: u64,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let known = self.nodes.records.get(&node);
        let has_joined =
            known.is_some_and(|known| known.online && known.incarnation == incarnation);
        if has_joined || self.fencing.is_held(&node) {
            return Err(Refusal::Superseded);
        }
        let fresh = known.is_none_or(|known| known.incarnation != incarnation);
        let applied = match known {
            // Reports of one journal are numbered across restarts of its executor.
            Some(known) if known.journal == journal => known.applied,
            _ => acknowledged,
        };
        let remote = self.nodes.is_remote(&node);
        if self.cib.has(Feature::ForgetsUnlistedNodes) {
            // An earlier level may have left some.
            status::forget_unlisted(&mut self.cib.xml);
        }
        let (id, new) = if remote {
            (node.clone(), false)
        } else {
            status::ensure_node(&mut self.cib.xml, &node)
        };
        if new {
            self.cib.configuration_changed(news);
        }
        if fresh {
            self.fencing.count_restart(&self.cib, &self.plans, &node);
            self.migrations.before_forgetting(&mut self.cib, &self.plans, &self.nodes, &node, news);
            self.nodes.joined_after.insert(node.clone(), self.plans.planned);
        }
        // Orders that were under way there have ended. A plan may be waiting for this even if there
        // were none.
        let is_news = !remote || fresh && self.cib.connection(&node).is_some();
        match remote {
            true if fresh => status::forget_node(&mut self.cib.xml, &node),
            true => {}
            false => status::node_joined(&mut self.cib.xml, &id, &node, self.cib.time, fresh),
        }
        attributes::take_back(&mut self.cib.xml, &node, !fresh);
        if self.cib.has(Feature::FencesDespiteAttributes) {
            attributes::show_excuses(&mut self.cib.xml, &node);
        }
        hidden_attributes::forget(&mut self.cib.xml, &node);
        show_request_to_engine(&mut self.cib, &node);
        let record = NodeRecord { id, journal, incarnation, applied, online: true };
        self.nodes.records.insert(node.clone(), record);
        self.fencing.failures.remove(&node);
        if is_news {
            self.interrupt(&format!("node {node} came up"), news);
        }
        if is_news && fresh {
            self.give_up_on(&node, news);
        }
        news.push(What::NodeUp { node });
        Ok(())
    }

    pub(in crate::cluster) fn node_lost(
        &mut self,
        node: &str,
        incarnation: u64,
        clean: bool,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let Some(record) = self.nodes.records.get_mut(node) else {
            return Err(Refusal::UnknownNode(node.to_owned()));
        };
        if !record.online || record.incarnation != incarnation {
            return Err(Refusal::Superseded);
        }
        record.online = false;
        let id = record.id.clone();
        hidden_attributes::forget(&mut self.cib.xml, node);
        self.suspect_open_starts(node);
        if self.nodes.is_remote(node) {
            news.push(What::NodeLost { node: node.to_owned(), clean });
            // A virtual machine restarts for that, so it gets time until its connection is checked
            // again. A container only lives as long as its executor.
            if self.nodes.remote.get(node) != Some(&Reached::Guest) {
                self.connection_lost(node, news);
            }
            self.give_up_on(node, news);
            return Ok(());
        }
        // Resources that are unmanaged or in maintenance continue, although the cluster no longer
        // monitors them.
        let keeps = !clean || self.cib.has(Feature::KeepsHistory);
        let looks_again = !keeps
            && self.migrations.before_forgetting(
                &mut self.cib,
                &self.plans,
                &self.nodes,
                node,
                news,
            );
        if keeps {
            self.migrations.note_open_migrations(&mut self.cib, &self.plans, node);
        }
        if !clean && self.cib.has(Feature::AttributesComeBack) {
            attributes::put_aside(&mut self.cib.xml, node);
        }
        if keeps {
            status::node_is_gone(&mut self.cib.xml, &id, node, clean)
        } else {
            status::node_left(&mut self.cib.xml, &id, node, clean)
        }
        if clean && self.cib.has(Feature::MarksDepartures) {
            status::mark_departure(&mut self.cib.xml, node);
        }
        status::bump(&mut self.cib.xml, "num_updates");
        news.push(What::NodeLost { node: node.to_owned(), clean });
        if clean && !looks_again && self.plans.leaves_as_planned(node) {
            return Ok(());
        }
        self.interrupt(&format!("node {node} {}", if clean { "left" } else { "was lost" }), news);
        Ok(())
    }

    /// Applies a successful fencing by a plan.
    pub(in crate::cluster) fn node_fenced(
        &mut self,
        node: &str,
        operation: &str,
        news: &mut Vec<What>,
    ) {
        self.show_as_fenced(node, operation, news);
        if let Some(record) = self.nodes.records.get_mut(node) {
            record.online = false;
        }
    }
}
