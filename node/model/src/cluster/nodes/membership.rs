//! Effects of nodes that come and go, and of changes of their attributes.

use lockstep_engine::action::Task;
use lockstep_engine::places;

use super::hidden_attributes;
use crate::cluster::attributes::Ids;
use crate::cluster::command::{Command, Lifetime};
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::plans::policy::Reached;
use crate::cluster::plans::transition;
use crate::cluster::{Cluster, NodeRecord, Refusal, attributes, status};

impl Cluster {
    /// The change that removes a node from the configuration after it left in order or was fenced;
    /// `None` if it is not listed, or has to stay.
    pub fn unlisting(&self, node: &str) -> Option<Command> {
        let stays = self.nodes.get(node).is_some_and(|record| record.online)
            || status::is_expected(&self.cib, node);
        if stays {
            return None;
        }
        let mut cib = self.cib.clone();
        cib.remove(status::listed(&cib, node)?);
        let root = cib.root();
        places::remove_children(&mut cib, root, "status");
        Some(Command::ReplaceConfig {
            expected: Some(self.epoch()),
            cib: cib.to_xml().into_bytes(),
        })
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
            self.lives.insert(node.clone(), self.planned);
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

    /// Makes sure that no attribute keeps a lost node from being fenced. Such attributes apply again if the node returns.
    pub(in crate::cluster) fn hide_excuses_of_lost_nodes(&mut self) {
        if !Feature::FencesDespiteAttributes.is_in(self.versions.level()) {
            return;
        }
        let cib = &self.cib;
        let absent = status::states(cib).filter(|(_, state)| !status::is_member(cib, *state));
        let lost = absent.map(|(node, _)| node).filter(|node| {
            !self.is_remote(node)
                && (status::is_expected(cib, node) || !self.nodes.contains_key(*node))
        });
        for node in lost.map(str::to_owned).collect::<Vec<_>>() {
            attributes::hide_excuses(&mut self.cib, &node);
        }
    }

    /// Whether the present plan shut this node down, so that it expects the node to leave.
    pub(in crate::cluster) fn leaves_as_planned(&self, node: &str) -> bool {
        let Some(transition) = self.transition.as_ref().filter(|t| t.aborted.is_none()) else {
            return false;
        };
        let synapses = (0u32..).zip(&transition.graph.synapses);
        let mut leaving = synapses.filter(|(_, synapse)| {
            let on = synapse.action.node.as_ref().map(|on| on.name.as_str());
            synapse.action.to_task() == Task::Shutdown && on == Some(node)
        });
        leaving.any(|(at, _)| transition.progress(at) == transition::Progress::Done)
    }

    pub(in crate::cluster) fn set_attribute(
        &mut self,
        node: String,
        name: String,
        value: Option<String>,
        lifetime: Lifetime,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if status::node_id(&self.cib, &node).is_none() {
            return Err(Refusal::UnknownNode(node));
        }
        // The engine would take a node that is not a member for fenced, and call no device.
        if Feature::FencesInAnyState.is_in(self.versions.level())
            && (name.as_str(), lifetime) == (attributes::TERMINATE, Lifetime::Transient)
            && value.as_deref().is_some_and(attributes::asks_for_fencing)
            && status::member_since(&self.cib, &node).is_none()
        {
            return self.request_fencing(node, None, news);
        }
        if lifetime == Lifetime::Transient {
            hidden_attributes::forget_one(&mut self.cib, &node, &name);
        }
        let ids = if Feature::MakesValidIds.is_in(self.versions.level()) {
            Ids::Valid
        } else {
            Ids::Unchecked
        };
        let (cib, text) = (&mut self.cib, value.as_deref());
        let has_changed = match lifetime {
            Lifetime::Transient => attributes::set_transient(cib, &node, &name, text),
            Lifetime::Permanent => attributes::set_permanent_with(cib, &node, &name, text, ids),
        };
        if has_changed {
            match lifetime {
                Lifetime::Transient => status::bump(&mut self.cib, "num_updates"),
                Lifetime::Permanent => self.configuration_changed(news),
            }
            self.interrupt(&format!("attribute {name} of {node} changed"), news);
            news.push(What::Attribute { node, name, value });
        }
        Ok(())
    }
}
