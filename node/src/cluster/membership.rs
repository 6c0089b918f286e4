//! Effects of changes of the configuration, of nodes, and of their attributes.

use lockstep_engine::action::Task;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::places;

use super::command::{Command, Epoch, Lifetime};
use super::event::What;
use super::feature::Feature;
use super::policy::Reached;
use super::{Cluster, NodeRecord, Refusal, attributes, held, status, transition};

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

    pub(super) fn replace_config(
        &mut self,
        expected: Option<Epoch>,
        bytes: &[u8],
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let present = self.epoch();
        if let Some(expected) = expected.filter(|expected| *expected != present) {
            return Err(Refusal::OtherEpoch { expected, present });
        }
        let given = Document::parse(bytes, &Limits::default())
            .map_err(|error| Refusal::NotACib(error.to_string()))?;
        let Some(configuration) = given.child(given.root(), "configuration") else {
            let message =
                format!("a <{}> without <configuration> is not a CIB", given.name(given.root()));
            return Err(Refusal::NotACib(message));
        };
        let has_watchdogs = self.has_noted_watchdogs();
        let root = self.cib.root();
        if let Some(old) = self.cib.child(root, "configuration") {
            self.cib.remove(old);
        }
        let new = self.cib.copy_from(&given, configuration, root);
        if let Some(status) = self.cib.child(root, "status") {
            self.cib.move_before(new, status);
        }
        for (name, value) in given.attrs(given.root()) {
            let kept = ["admin_epoch", "epoch", "num_updates", "have-quorum", "dc-uuid"];
            if !kept.contains(&name) {
                self.cib.set_attr(root, name, value);
            }
        }
        self.configured = true;
        if has_watchdogs {
            self.keep_watchdogs();
        }
        let admin = status::number(&given, "admin_epoch").max(present.admin);
        self.cib.set_attr(root, "admin_epoch", &admin.to_string());
        self.find_remote_nodes();
        if Feature::SeparatesRemoteNodes.is_in(self.versions.level()) {
            for node in self.derived.remote_nodes.keys() {
                status::member_is_remote(&mut self.cib, node);
            }
        }
        // Nodes that are online stay even if the new configuration lacks them. Lost nodes stay,
        // too: they still have to be fenced.
        for (node, record) in &mut self.nodes {
            let stays = record.online || status::is_expected(&self.cib, node);
            if stays && !self.derived.remote_nodes.contains_key(node) {
                status::ensure_node(&mut self.cib, node);
            }
            if let Some(id) = status::node_id(&self.cib, node) {
                record.id = id;
            }
        }
        // It may give nodes other ids than the previous configuration, or than those assigned to
        // nodes that joined before there was one.
        status::renumber_states(&mut self.cib);
        if Feature::LearnsWhatRemains.is_in(self.versions.level()) {
            self.suspect_unasked();
        }
        self.configuration_changed(news);
        self.interrupt("the configuration changed", news);
        Ok(())
    }

    pub(super) fn configuration_changed(&mut self, news: &mut Vec<What>) {
        status::bump(&mut self.cib, "epoch");
        let root = self.cib.root();
        self.cib.set_attr(root, "num_updates", "0");
        news.push(What::Configured { epoch: self.epoch().to_string() });
    }

    pub(super) fn node_up(
        &mut self,
        node: String,
        journal: u64,
        incarnation: u64,
        acknowledged: u64,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let known = self.nodes.get(&node);
        if known.is_some_and(|known| known.online && known.incarnation == incarnation) {
            return Err(Refusal::Superseded);
        }
        let fresh = known.is_none_or(|known| known.incarnation != incarnation);
        let applied = match known {
            // Reports of one journal are numbered across restarts of its executor.
            Some(known) if known.journal == journal => known.applied,
            _ => acknowledged,
        };
        let remote = self.is_remote(&node);
        let (id, new) =
            if remote { (node.clone(), false) } else { status::ensure_node(&mut self.cib, &node) };
        if new {
            self.configuration_changed(news);
        }
        if fresh {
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
        held::forget(&mut self.cib, &node);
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

    pub(super) fn node_lost(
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
        held::forget(&mut self.cib, node);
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
        status::bump(&mut self.cib, "num_updates");
        news.push(What::NodeLost { node: node.to_owned(), clean });
        if clean && !looks_again && self.leaves_as_planned(node) {
            return Ok(());
        }
        self.interrupt(&format!("node {node} {}", if clean { "left" } else { "was lost" }), news);
        Ok(())
    }

    /// Whether the present plan shut this node down, so that it expects the node to leave.
    pub(super) fn leaves_as_planned(&self, node: &str) -> bool {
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

    pub(super) fn set_attribute(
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
        if lifetime == Lifetime::Transient {
            held::forget_one(&mut self.cib, &node, &name);
        }
        let set = match lifetime {
            Lifetime::Transient => attributes::set_transient,
            Lifetime::Permanent => attributes::set_permanent,
        };
        if set(&mut self.cib, &node, &name, value.as_deref()) {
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
