//! The list of nodes in the configuration, and their attributes.

use lockstep_engine::action::Task;
use lockstep_engine::places;

use super::hidden_attributes;
use crate::cluster::attributes::Ids;
use crate::cluster::command::{Command, Lifetime};
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::life::Phase;
use crate::cluster::plans::transition;
use crate::cluster::{Cluster, Refusal, attributes, status};

impl Cluster {
    /// The change that removes a node from the configuration after it left in order or was fenced;
    /// `None` if it is not listed, or has to stay.
    pub fn unlisting(&self, node: &str) -> Option<Command> {
        if self.has_to_stay(node) {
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

    /// Whether a node stays in the configuration even if a new one lacks it, because a service may be running there.
    pub(in crate::cluster) fn has_to_stay(&self, node: &str) -> bool {
        if !self.has_lives() {
            return self.is_online_or_expected(node);
        }
        self.lives.get(node).is_some_and(|life| {
            life.phase == Phase::Up
                || (self.may_run_services(node)
                    || self.may_receive(node)
                    || self.log_age.may_await(node))
                    && !status::is_remote_state(&self.cib, node)
        })
    }

    /// Makes sure that no attribute keeps a lost node from being fenced. Such attributes apply again if the node returns.
    pub(in crate::cluster) fn hide_excuses_of_lost_nodes(&mut self) {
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
            self.update_marks(&node, &name, value.as_deref(), news);
        }
        let ids = if Feature::MakesValidIds.is_in(self.versions.level()) {
            Ids::Valid
        } else {
            Ids::Unchecked
        };
        // Rules may choose the parameters of a fence device by this attribute.
        let devices = if lifetime == Lifetime::Permanent { self.devices_in_use() } else { None };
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
            self.outdate_unfencings(devices);
            self.interrupt(&format!("attribute {name} of {node} changed"), news);
            news.push(What::Attribute { node, name, value });
        }
        Ok(())
    }
}
