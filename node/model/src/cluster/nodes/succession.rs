//! Has a failed primary give way to a replica, if it would come back without its data.
//!
//! The engine restarts a failed primary in place. That is right for durable data, because a failover would lose
//! asynchronous commits. But the replicas of Redis would copy the empty state of their restarted primary, as soon as it
//! listens again. So it only starts after a replica's promotion, and is only promoted again after it has run as a replica.

use std::borrow::Cow;
use std::collections::BTreeSet;

use lockstep_engine::config::Role;
use lockstep_engine::parse::Document;
use lockstep_engine::state::{ResourceState, State};
use lockstep_engine::time::Timestamp;

use super::failing::failure_attributes;
use crate::cluster::plan::policy::{Policy, guarded};
use crate::cluster::status::{attributes, base_name, failures};
use crate::edit::update;
use crate::known_agents::Fact;

/// The task and interval in the name of the fail count that keeps an instance stopped.
const GIVES_WAY: &str = "succession_0";

/// Changes the input of one plan, wherever that plan then has a running instance for the primary.
pub(in crate::cluster) fn prefer_replicas(
    cib: &mut Cow<'_, Document>,
    policy: &dyn Policy,
    now: Timestamp,
) {
    let failed = failure_attributes(cib).filter_map(|(_, name)| failures::resource_of(name));
    let mut services = BTreeSet::from_iter(failed.map(base_name));
    services.retain(|id| {
        update::agent_of(cib, id).is_some_and(|agent| Fact::ComesBackEmpty.holds_for(&agent.kind))
    });
    let services = Vec::from_iter(services.into_iter().map(str::to_owned));
    let read = || lockstep_engine::Cluster::read(cib, now).ok();
    let Some(read) = services.first().and_then(|_| guarded(read).flatten()) else { return };
    for service in &services {
        let instances = Instances { service, state: &read.state };
        let Some(trial) = instances.hold_back_failed(cib, now) else { continue };
        let prospects = policy.prospects(&trial, now);
        if instances.nodes(has_data).any(|node| prospects.have_primary_on(service, node)) {
            *cib = Cow::Owned(trial);
        }
    }
}

/// The instances of one service.
struct Instances<'s> {
    service: &'s str,
    state: &'s State,
}

impl Instances<'_> {
    /// A copy of the CIB in which the instances that restart after a failure cannot be primaries. `None` if there are none.
    fn hold_back_failed(&self, cib: &Document, now: Timestamp) -> Option<Document> {
        let service = self.service;
        let with_data = BTreeSet::from_iter(self.nodes(has_data));
        let all = self.state.nodes.iter().map(|node| node.name.as_str());
        let mut restarting = all
            .filter(|node| !with_data.contains(node) && failures::total(cib, node, service) > 0)
            .peekable();
        restarting.peek()?;
        let has_primary = self.nodes(is_working_primary).next().is_some();
        let starting = BTreeSet::from_iter(self.nodes(|seen| seen.start_pending));
        let (mut trial, now) = (cib.clone(), now.seconds.to_string());
        for node in restarting {
            let mut set = |name: String, value: &str| {
                attributes::set_transient(&mut trial, node, &name, Some(value));
            };
            set(format!("master-{service}"), "-INFINITY");
            if !has_primary && !starting.contains(node) {
                set(format!("fail-count-{service}#{GIVES_WAY}"), "INFINITY");
                set(format!("last-failure-{service}#{GIVES_WAY}"), &now);
            }
        }
        Some(trial)
    }

    /// The nodes with an instance that meets a condition.
    fn nodes(&self, is_meant: fn(&ResourceState) -> bool) -> impl Iterator<Item = &str> {
        let own = self.state.resources.enumerate().filter(|(_, it)| it.config_id == self.service);
        own.map(|(id, _)| &self.state.resource_states[id])
            .filter(move |seen| is_meant(seen))
            .flat_map(|seen| &seen.active_on)
            .map(|node| self.state.nodes[*node].name.as_str())
    }
}

/// Whether an instance runs, and needs no restart.
fn has_data(seen: &ResourceState) -> bool {
    !seen.start_pending && !(seen.failed && seen.stop_if_failed)
}

fn is_working_primary(seen: &ResourceState) -> bool {
    has_data(seen)
        && seen.role == Role::Promoted
        && seen.pending.as_ref().is_none_or(|(task, _)| task != "promote")
}
