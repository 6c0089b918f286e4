//! Migrations from nodes that were fenced, but not switched off.
//!
//! A node without its storage can harm no data. But it can still complete a migration, because the target has the
//! storage. So until that node is back or off, the resource may only begin to run on the target of the migration, and
//! only as it was sent. Then the target refuses to run it a second time.

#[cfg(test)]
pub(super) mod tests;

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use lockstep_engine::graph::GraphAction;

use super::Migrations;
use super::survivors::has_any_survivor;
use crate::cluster::cib::Cib;
use crate::cluster::event::What;
use crate::cluster::nodes::Nodes;
use crate::cluster::plan::action::{destination, resource};
use crate::cluster::safety::life::Phase;

/// The migrations that fenced nodes may still complete, by source.
pub(in crate::cluster) type Senders = BTreeMap<String, BTreeSet<Migration>>;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(in crate::cluster) struct Migration {
    resource: String,
    target: String,
}

impl Migrations {
    /// Records that a fenced node may still send these resources, each to its target.
    pub(in crate::cluster) fn add_sender(&mut self, node: &str, unfinished: Vec<(String, String)>) {
        let migrations =
            unfinished.into_iter().map(|(resource, target)| Migration { resource, target });
        self.senders.entry(node.to_owned()).or_default().extend(migrations);
    }

    /// The fenced node that may still send a resource of which this action would run another instance.
    pub(crate) fn sender_against(&self, action: &GraphAction) -> Option<&str> {
        let place = destination(action)?;
        let name = resource(action)?;
        let is_same = |it: &Migration| it.target == place && self.is_as_sent(place, action);
        let conflicts = |it: &Migration| it.resource == name && !is_same(it);
        let found = self.senders.iter().find(|(_, migrations)| migrations.iter().any(conflicts));
        found.map(|(sender, _)| sender.as_str())
    }

    /// Whether a fenced node may still send a resource somewhere.
    fn may_be_sent(&self, resource: &str) -> bool {
        self.senders.values().flatten().any(|migration| migration.resource == resource)
    }

    /// Lets go of the senders that are back, or were removed.
    pub(in crate::cluster) fn settle_senders(
        &mut self,
        cib: &mut Cib,
        nodes: &Nodes,
        news: &mut Vec<What>,
    ) {
        let is_away =
            |node: &str| nodes.is_in_phase(node, &Phase::Fenced) && !nodes.is_removed(node);
        for node in Vec::from_iter(self.senders.keys().filter(|node| !is_away(node)).cloned()) {
            self.forget_sender(cib, &node, news);
        }
    }

    /// Has the targets of a node probed, now that it can send nothing more. Returns whether it had any.
    pub(in crate::cluster) fn forget_sender(
        &mut self,
        cib: &mut Cib,
        node: &str,
        news: &mut Vec<What>,
    ) -> bool {
        let Some(migrations) = self.senders.remove(node) else { return false };
        news.extend(
            migrations.iter().filter_map(|it| cib.probe_if_stopped(&it.target, &it.resource)),
        );
        true
    }

    /// Whether an agent that has no order any more may still send a resource somewhere.
    pub(in crate::cluster) fn may_yet_arrive(
        &self,
        cib: &Cib,
        nodes: &Nodes,
        resource: &str,
    ) -> bool {
        has_any_survivor(cib, nodes, resource) || self.may_be_sent(resource)
    }

    /// Forgets the arrivals on a fenced node, unless they may still happen.
    pub(in crate::cluster) fn forget_arrivals(&mut self, cib: &Cib, nodes: &Nodes, node: &str) {
        let mut arrivals = std::mem::take(&mut self.arrivals);
        arrivals.retain(|(target, resource), _| {
            target != node || self.may_yet_arrive(cib, nodes, resource)
        });
        self.arrivals = arrivals;
    }
}
