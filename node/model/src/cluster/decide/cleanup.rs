//! Applies a cleanup.
//!
//! It deletes the history of a resource on a node, and its fail counts there. What has no history is probed by the next
//! plan. With a cleanup, an operator also says that the service was looked at:
//!
//! - That probe may hand the service to the configured agent and parameters, if it is unmanaged or cannot be stopped.
//!   Any other service is about to be restarted with them.
//! - If no probe can follow, a [suspicion](Cluster::drop_suspicion) ends.
//! - A deleted resource in maintenance is released, if the refresh names it, or its former group or clone.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use crate::cluster::Cluster;
use crate::cluster::command::{Cleanup, CleanupOperation};
use crate::cluster::event::What;
use crate::cluster::migrations::{duplicates, marks, traces};
use crate::cluster::plan::action::instance;
use crate::cluster::refusal::Refusal;
use crate::cluster::status::{
    self, Entry, Presence, attributes, base_name, configured_primitives, erase_entries, failures,
    owned_names,
};
use crate::cluster::view::left_behind::{is_in_maintenance, unmanaged_places};
use crate::edit;
use crate::orders::RELEASED;

impl Cluster {
    pub(in crate::cluster) fn cleanup(
        &mut self,
        what: &Cleanup,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let places = self.begin_cleanup(what, news)?;
        let configured = configured_primitives(&self.cib);
        let unreached =
            self.nodes.lives.keys().filter(|node| self.occupancy().is_out_of_reach(node));
        let unreached = BTreeSet::from_iter(unreached.cloned());
        let kept = self.occupancy().unmanaged_guests(|_| true);
        let unmanaged =
            unmanaged_places(&self.cib, Timestamp::utc(self.cib.time)).unwrap_or_default();
        let mut cleaned = Vec::new();
        for (node, resource) in places {
            if unreached.contains(&node) && !self.has_only_failed(&node, &resource)
                // Only the failure of its connection has a remote node fenced.
                || self.nodes.is_remote(&resource) && self.occupancy().is_lost_with_services(&resource)
            {
                continue;
            }
            let was_counted = clear_failures(&mut self.cib.xml, &node, &resource, what);
            if what.everything && what.resource.is_some() && self.may_release(&node, &resource) {
                self.release(&node, &resource);
                cleaned.push(What::Released { resource, node });
                continue;
            }
            // A resource that was removed from the configuration is not probed. The engine stops
            // it, and deletes its history.
            let is_probed = configured.contains(base_name(&resource)) && !kept.contains(&resource);
            let has_history = status::resource_history(&self.cib, &node, &resource).is_some();
            let forgets = has_failure(&self.cib, &node, &resource, what.operation.as_ref())
                || what.everything && is_probed && has_history;
            let may_adopt = unmanaged.contains(&(node.clone(), base_name(&resource).to_owned()))
                || self.cib.presence_on(&node, &resource).and_then(Presence::failed_stop).is_some();
            if forgets && !what.everything && self.needs_its_history(&node, &resource) {
                status::remove_entries(&mut self.cib.xml, &node, &resource, |it| it.has_failed());
            } else if forgets {
                let names = std::slice::from_ref(&resource);
                self.migrations.doubt_guests(&self.cib, &self.plans, &node, names);
                cleaned.append(&mut traces::forget_counterparts(&mut self.cib, &node, &resource));
                erase_entries(&mut self.cib.xml, &node, &resource);
            }
            status::note_cleanup(&mut self.cib.xml, &node, &resource, may_adopt);
            if forgets && unreached.contains(&node) {
                // A mark that no probe reaches would count as running.
                self.drop_suspicion(&node, &resource);
            }
            if forgets || was_counted {
                cleaned.push(What::Cleaned { resource, node });
            }
        }
        self.end_cleanup(what, cleaned, news);
        Ok(())
    }

    /// Whether a cleanup loses nothing but a failure, on a remote node that runs without a connection.
    fn has_only_failed(&self, node: &str, resource: &str) -> bool {
        self.nodes.is_online(node)
            && self.is_at_most_suspected(node, resource)
            && has_failure(&self.cib, node, resource, None)
    }

    /// Checks the names in a cleanup, and ends the hold of its node. Returns the nodes and resources that it is about.
    fn begin_cleanup(
        &mut self,
        what: &Cleanup,
        news: &mut Vec<What>,
    ) -> Result<BTreeSet<(String, String)>, Refusal> {
        if let Some(node) = &what.node
            && status::find_state(&self.cib, node).is_none()
            && status::node_id(&self.cib, node).is_none()
        {
            return Err(Refusal::UnknownNode(node.clone()));
        }
        let wanted = match &what.resource {
            Some(id) => Some(
                primitives_of(&self.cib, id)
                    .or_else(|| self.deleted_members(id))
                    .ok_or_else(|| Refusal::UnknownResource(id.clone()))?,
            ),
            None => None,
        };
        self.fencing.admit(what, wanted.as_ref(), news);
        let mut places = known(&self.cib);
        places.retain(|(node, resource)| {
            what.node.as_ref().is_none_or(|wanted| wanted == node)
                && wanted.as_ref().is_none_or(|wanted| wanted.contains(base_name(resource)))
        });
        Ok(places)
    }

    /// The primitives that were deleted with a group or clone. `None` if no node knows any of them.
    fn deleted_members(&self, id: &str) -> Option<BTreeSet<String>> {
        let differences = self.changelog().iter().rev().flat_map(|change| &*change.differences);
        let mut members = differences
            .filter(|it| it.section == "resources")
            .find_map(|it| it.former_members(id))?;
        let configured = configured_primitives(&self.cib);
        let known = known(&self.cib);
        members.retain(|member| {
            !configured.contains(&**member)
                && known.iter().any(|(_, name)| base_name(name) == member)
        });
        (!members.is_empty()).then_some(members)
    }

    fn end_cleanup(&mut self, what: &Cleanup, mut cleaned: Vec<What>, news: &mut Vec<What>) {
        if !cleaned.is_empty() {
            status::bump(&mut self.cib.xml, "num_updates");
            news.append(&mut cleaned);
            let of = what.resource.as_deref().unwrap_or("resources");
            self.interrupt(&format!("{of} cleaned up"), news);
        }
    }

    /// Whether a resource is deleted, and the cluster leaves its service alone on a node.
    fn may_release(&self, node: &str, resource: &str) -> bool {
        let mut open = self.plans.transition.iter().flat_map(|plan| plan.open_actions());
        is_in_maintenance(&self.cib, node)
            && self.nodes.is_online(node)
            && !self.nodes.configured_or_implied(&self.cib).contains(base_name(resource))
            // The services of a remote node or guest would be released with it.
            && !self.nodes.is_remote(resource)
            && self.nodes.machines.values().all(|machine| machine != resource)
            && !self.claims.ledger.has_open_orders(resource)
            && open.all(|(_, action)| instance(action) != Some(resource))
    }

    /// Lets a service leave the cluster while it runs. The node's executor forgets it, too.
    fn release(&mut self, node: &str, resource: &str) {
        if self.claims.ledger.get(resource, node).is_some() {
            self.record_release(base_name(resource));
        }
        self.claims.waive_claim(&self.plans, &self.nodes, resource, node);
        self.migrations.arrivals.remove(&(node.to_owned(), resource.to_owned()));
        status::forget_resource(&mut self.cib.xml, node, resource);
        self.nodes.begin_rename(self.index, [resource, RELEASED], [node.to_owned()].iter());
    }

    /// Whether an instance has recovered, and no probe may find its role again. It would have to be restarted.
    fn needs_its_history(&self, node: &str, resource: &str) -> bool {
        matches!(self.cib.presence_on(node, resource), Some(Presence::Running(_)))
            && self.cib.is_promotable(resource)
            && self.nodes.may_skip_probes(&self.cib)
    }
}

/// Deletes the fail counts and marks of a resource on a node. Returns whether there were any.
fn clear_failures(cib: &mut Document, node: &str, resource: &str, what: &Cleanup) -> bool {
    let operation = what.operation.as_ref().map(|it| (it.task.as_str(), it.interval_ms));
    // Counts use the name in the history, or the one that all instances share.
    failures::clear(cib, node, resource, operation)
        | failures::clear(cib, node, base_name(resource), operation)
        | duplicates::clear(cib, node, resource)
        | marks::clear(cib, node, resource)
}

/// Names of the primitives in a configured resource, without instance numbers; `None` if there is
/// no such resource.
fn primitives_of(cib: &Document, id: &str) -> Option<BTreeSet<String>> {
    let base = base_name(id);
    // A CIB without a section of resources has none, even if there are histories.
    edit::section(cib, "resources")?;
    if let Some(found) = edit::resource(cib, id).or_else(|| edit::resource(cib, base)) {
        return Some(owned_names(edit::primitives(cib, found)));
    }
    // It may have been removed from the configuration, but still have a history.
    let known = known(cib).into_iter().map(|(_, resource)| resource);
    let matching: BTreeSet<_> = known
        .map(|resource| base_name(&resource).to_owned())
        .filter(|resource| resource == base)
        .collect();
    (!matching.is_empty()).then_some(matching)
}

/// Every resource with a history or a fail count, with the node.
fn known(cib: &Document) -> BTreeSet<(String, String)> {
    let mut known = BTreeSet::new();
    for (node, state) in status::states(cib) {
        for (resource, _) in status::histories(cib, state) {
            known.insert((node.to_owned(), resource.to_owned()));
        }
        for name in attributes::transient_names(cib, node) {
            if let Some(resource) = failures::resource_of(&name) {
                known.insert((node.to_owned(), resource.to_owned()));
            }
        }
    }
    known
}

/// Whether an operation of a resource on a node had an unexpected result.
pub(in crate::cluster) fn has_failure(
    cib: &Document,
    node: &str,
    resource: &str,
    wanted: Option<&CleanupOperation>,
) -> bool {
    let Some(history) = status::resource_history(cib, node, resource) else {
        return false;
    };
    let is_wanted = |entry: &Entry<'_>| {
        wanted.is_none_or(|wanted| entry.is_of(&wanted.task, wanted.interval_ms))
    };
    let mut entries = status::entries(cib, history).filter(is_wanted);
    entries.any(Entry::has_failed)
}
