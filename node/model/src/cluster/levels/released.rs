//! How groups below level 6 follow their nodes. This module is frozen: all controllers of such a group, and every later
//! reading of its log, have to reach the same state.
//!
//! These levels have no [`Life`]. They keep a node's state in its record and in the CIB, and count each process of an
//! executor as a tenure.

use super::feature::Feature;
use crate::cluster::event::What;
use crate::cluster::life::{Life, Phase, Spared};
use crate::cluster::nodes::hidden_attributes;
use crate::cluster::plans::policy::Reached;
use crate::cluster::{Cluster, NodeRecord, Refusal, attributes, status};
use crate::orders::tenure::Tenant;

impl Cluster {
    /// The life that a node's record and the CIB amount to.
    pub(in crate::cluster) fn derive_life(&self, node: &str) -> Option<Life> {
        let record = self.nodes.get(node)?;
        let phase = if record.online {
            Phase::Up
        } else if status::is_expected(&self.cib, node)
            || status::is_remote_state(&self.cib, node)
            || self.is_remote(node)
        {
            Phase::Lost
        } else if self.is_fenced_by_history(node) {
            Phase::Fenced
        } else {
            Some(self.known_services(node))
                .filter(|all| !all.is_empty())
                .map_or(Phase::Down, Phase::Parked)
        };
        let tenant = Tenant { journal: record.journal, process: record.incarnation, tenure: None };
        Some(Life::new(tenant, phase, self.joined_after.get(node).copied().unwrap_or(0)))
    }

    /// A fencing deletes a node's history. So does a departure at level 2, or a configuration without the node.
    fn is_fenced_by_history(&self, node: &str) -> bool {
        Feature::KeepsHistory.is_in(self.versions.level())
            && status::find_state(&self.cib, node).is_some()
            && !status::has_history(&self.cib, node)
    }

    /// Gives each node its life, when the group reaches level 6.
    pub(in crate::cluster) fn derive_lives(&mut self) {
        let with_spared = |node: &String| {
            let life = self.derive_life(node)?;
            // An older controller disarms its watchdog without a word about these.
            let relies = life.phase.is_open() && self.may_reset_itself(node);
            let services = if relies { self.unmanaged_services(node) } else { Default::default() };
            Some((node.clone(), Life { spared: Spared { as_of: 0, services }, ..life }))
        };
        self.lives = self.nodes.keys().filter_map(with_spared).collect();
        self.joined_after.clear();
        // These levels stop expecting a node at its last order. From now on, only its sign-off counts.
        for (node, _) in self.nodes.iter().filter(|(_, record)| record.online) {
            status::expect_again(&mut self.cib, node);
        }
        for node in self.derived.remote_nodes.keys() {
            status::member_is_remote(&mut self.cib, node);
        }
    }

    pub(in crate::cluster) fn is_online_or_expected(&self, node: &str) -> bool {
        self.nodes.get(node).is_some_and(|record| record.online)
            || status::is_expected(&self.cib, node)
    }

    pub(in crate::cluster) fn node_up(
        &mut self,
        node: String,
        journal: u64,
        incarnation: u64,
        acknowledged: u64,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let known = self.nodes.get(&node);
        let has_joined =
            known.is_some_and(|known| known.online && known.incarnation == incarnation);
        if has_joined || self.is_held(&node) {
            return Err(Refusal::Superseded);
        }
        let fresh = known.is_none_or(|known| known.incarnation != incarnation);
        let applied = match known {
            // Reports of one journal are numbered across restarts of its executor.
            Some(known) if known.journal == journal => known.applied,
            _ => acknowledged,
        };
        let remote = self.is_remote(&node);
        if Feature::ForgetsUnlistedNodes.is_in(self.versions.level()) {
            // An earlier level may have left some.
            status::forget_unlisted(&mut self.cib);
        }
        let (id, new) =
            if remote { (node.clone(), false) } else { status::ensure_node(&mut self.cib, &node) };
        if new {
            self.configuration_changed(news);
        }
        if fresh {
            self.count_restart(&node);
            self.before_forgetting(&node, news);
            self.joined_after.insert(node.clone(), self.planned);
        }
        // Orders that were under way there have ended. A plan may be waiting for this even if there
        // were none.
        let is_news = !remote || fresh && self.connection(&node).is_some();
        match remote {
            true if fresh => status::forget_node(&mut self.cib, &node),
            true => {}
            false => status::node_joined(&mut self.cib, &id, &node, self.clock, fresh),
        }
        attributes::take_back(&mut self.cib, &node, !fresh);
        if Feature::FencesDespiteAttributes.is_in(self.versions.level()) {
            attributes::show_excuses(&mut self.cib, &node);
        }
        hidden_attributes::forget(&mut self.cib, &node);
        self.show_request_to_engine(&node);
        let record = NodeRecord { id, journal, incarnation, applied, online: true };
        self.nodes.insert(node.clone(), record);
        self.fencing_failures.remove(&node);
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
        let Some(record) = self.nodes.get_mut(node) else {
            return Err(Refusal::UnknownNode(node.to_owned()));
        };
        if !record.online || record.incarnation != incarnation {
            return Err(Refusal::Superseded);
        }
        record.online = false;
        let id = record.id.clone();
        hidden_attributes::forget(&mut self.cib, node);
        self.suspect_open_starts(node);
        if self.is_remote(node) {
            news.push(What::NodeLost { node: node.to_owned(), clean });
            // A virtual machine restarts for that, so it gets time until its connection is checked
            // again. A container only lives as long as its executor.
            if self.derived.remote_nodes.get(node) != Some(&Reached::Guest) {
                self.connection_lost(node, news);
            }
            self.give_up_on(node, news);
            return Ok(());
        }
        // Resources that are unmanaged or in maintenance continue, although the cluster no longer
        // monitors them.
        let keeps = !clean || Feature::KeepsHistory.is_in(self.versions.level());
        let looks_again = !keeps && self.before_forgetting(node, news);
        if keeps {
            self.note_open_migrations(node);
        }
        if !clean && Feature::AttributesComeBack.is_in(self.versions.level()) {
            attributes::put_aside(&mut self.cib, node);
        }
        if keeps {
            status::node_is_gone(&mut self.cib, &id, node, clean)
        } else {
            status::node_left(&mut self.cib, &id, node, clean)
        }
        if clean && Feature::MarksDepartures.is_in(self.versions.level()) {
            status::mark_departure(&mut self.cib, node);
        }
        status::bump(&mut self.cib, "num_updates");
        news.push(What::NodeLost { node: node.to_owned(), clean });
        if clean && !looks_again && self.leaves_as_planned(node) {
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
        self.is_fenced(node, operation, news);
        if let Some(record) = self.nodes.get_mut(node) {
            record.online = false;
        }
    }
}
