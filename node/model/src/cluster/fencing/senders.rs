//! Migrations from nodes that were fenced, but not switched off.
//!
//! A node without its storage can harm no data. But it can still complete a migration, because the target has the
//! storage. So until that node is back or off, the resource may only begin to run on the target of the migration.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use lockstep_engine::action::Task;
use lockstep_engine::config::Role;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::value::boolean;

use crate::cluster::event::What;
use crate::cluster::life::Phase;
use crate::cluster::plans::action::{meta, resource};
use crate::cluster::{Cluster, base_name, status};
use crate::edit;
use crate::orders::fence_agents::controls_access;
use crate::orders::{CUTS_POWER, fencing_device};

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
    /// The fenced node that may still send a resource to another node than the one on which this action would run it.
    pub(crate) fn sender_against(&self, action: &GraphAction) -> Option<&str> {
        let place = match action.to_task() {
            Task::Start => &action.node.as_ref()?.name,
            Task::MigrateTo => meta(action, "migrate_target")?,
            _ => return None,
        };
        let name = resource(action)?;
        let conflicts = |it: &Migration| it.resource == name && it.target != place;
        let found = self.senders.iter().find(|(_, migrations)| migrations.iter().any(conflicts));
        found.map(|(sender, _)| sender.as_str())
    }

    /// Whether a fenced node may still send a resource somewhere.
    pub(in crate::cluster) fn may_be_sent(&self, resource: &str) -> bool {
        self.senders.values().flatten().any(|migration| migration.resource == resource)
    }

    /// Whether a node may still run after the fencing with this report. If it names no device, any may have done it.
    pub(in crate::cluster) fn may_outlive(&self, target: &str, report: &str) -> bool {
        let cib = &self.cib;
        let named = fencing_device(report, target).map(base_name);
        let all = edit::section(cib, "resources").into_iter().flat_map(|it| cib.descendants(it));
        all.filter(|device| named.is_none() || cib.attr(*device, "id") == named)
            .any(|device| only_takes_access(cib, device))
    }

    /// Remembers the unfinished migrations of a node that outlives its fencing, before its history is deleted.
    pub(in crate::cluster) fn note_sender(&mut self, node: &str) {
        self.note_open_migrations(node);
        for (resource, target) in self.unfinished_migrations(node) {
            self.senders.entry(node.to_owned()).or_default().insert(Migration { resource, target });
        }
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
    pub(in crate::cluster) fn forget_sender(&mut self, node: &str, news: &mut Vec<What>) -> bool {
        let Some(migrations) = self.senders.remove(node) else { return false };
        let level = self.versions.level();
        for Migration { resource, target } in migrations {
            let history = status::resource_history(&self.cib, &target, &resource);
            if history.is_some_and(|it| status::role_in(&self.cib, it, level) == Role::Stopped) {
                status::forget_resource(&mut self.cib, &target, &resource);
                news.push(What::Cleaned { resource, node: target });
            }
        }
        true
    }
}

fn only_takes_access(cib: &Document, device: ElementId) -> bool {
    let option = |name| edit::meta::get(cib, device, name);
    let unfences = cib.attr(device, "type").is_some_and(controls_access)
        || option("provides").is_some_and(|what| what.eq_ignore_ascii_case("unfencing"));
    unfences && option(CUTS_POWER).and_then(boolean) != Some(true)
}
