//! Migrations from nodes that were fenced, but not switched off.
//!
//! A node without its storage can harm no data. But it can still complete a migration, because the target has the
//! storage. So until that node is back or off, the resource may only begin to run on the target of the migration, and
//! only as it was sent. Then the target refuses to run it a second time.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use lockstep_engine::graph::GraphAction;

use crate::cluster::event::What;
use crate::cluster::life::Phase;
use crate::cluster::plans::action::{destination, resource};
use crate::cluster::{Cluster, base_name};
use crate::orders::fencing_devices;

#[cfg(test)]
mod tests;

/// The migrations that fenced nodes may still complete, by source.
pub(in crate::cluster) type Senders = BTreeMap<String, BTreeSet<Migration>>;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub(in crate::cluster) struct Migration {
    resource: String,
    target: String,
}

impl Cluster {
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
    pub(in crate::cluster) fn may_be_sent(&self, resource: &str) -> bool {
        self.senders.values().flatten().any(|migration| migration.resource == resource)
    }

    /// Notes what a node may still send after its fencing, before its history is deleted. `report` is that of a fence
    /// device. Returns whether migrations have ended that were noted before.
    pub(in crate::cluster) fn note_sender(
        &mut self,
        node: &str,
        report: Option<&str>,
        news: &mut Vec<What>,
    ) -> bool {
        self.note_open_migrations(node);
        let unfinished = self.unfinished_migrations(node);
        // Reading the devices takes long in a large cluster.
        if unfinished.is_empty() && !self.senders.contains_key(node) {
            return false;
        }
        if !report.is_some_and(|report| self.may_outlive(node, report)) {
            return self.forget_sender(node, news);
        }
        let migrations =
            unfinished.into_iter().map(|(resource, target)| Migration { resource, target });
        self.senders.entry(node.to_owned()).or_default().extend(migrations);
        false
    }

    /// Whether a node may still run after the fencing with this report.
    pub(in crate::cluster) fn may_outlive(&self, target: &str, report: &str) -> bool {
        let devices = self.fence_devices();
        let one_takes_access =
            devices.iter().any(|it| it.only_takes_access() && it.can_fence(target));
        let spares = |named| {
            let device = devices.iter().find(|device| device.id == base_name(named));
            device.is_none_or(|device| one_takes_access && !device.cuts_power())
        };
        fencing_devices(report, target).map(spares).min().unwrap_or(one_takes_access)
    }

    /// Lets go of the senders that are back, or were removed.
    pub(in crate::cluster) fn settle_senders(&mut self, news: &mut Vec<What>) {
        let is_away = |node: &str| {
            self.lives.get(node).is_some_and(|life| life.phase == Phase::Fenced)
                && !self.is_removed(node)
        };
        for node in Vec::from_iter(self.senders.keys().filter(|node| !is_away(node)).cloned()) {
            self.forget_sender(&node, news);
        }
    }

    /// Has the targets of a node probed, now that it can send nothing more. Returns whether it had any.
    fn forget_sender(&mut self, node: &str, news: &mut Vec<What>) -> bool {
        let Some(migrations) = self.senders.remove(node) else { return false };
        news.extend(
            migrations.iter().filter_map(|it| self.probe_if_stopped(&it.target, &it.resource)),
        );
        true
    }
}
