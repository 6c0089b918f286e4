//! Tells the target of a migration about it, before the source begins.
//!
//! A migration brings a service to a node without an order for that node. Its executor has to know: otherwise it could
//! lose its quorum, and sign off as if nothing ran there.

use std::collections::BTreeMap;

use lockstep_engine::graph::GraphAction;

use super::{Leading, knows};
use crate::cluster::Cluster;
use crate::cluster::migrations::arrivals::service_of;
use crate::cluster::plan::action::{is_on_connection, migration_target};
use crate::cluster::plan::transition::Transition;
use crate::controller::{Controller, Effect, Peer, tell};
use crate::orders::ToExecutor;
use crate::orders::tenure::Services;

/// What an executor knows about migrations to its node.
#[derive(Clone, Debug, Default)]
pub(super) struct Expectation {
    pub(super) stored: Services,
    /// What it was told since, without an answer so far.
    told: Option<Services>,
}

impl Expectation {
    pub(super) fn confirm(&mut self, stored: Services) {
        self.told.take_if(|told| *told == stored);
        self.stored = stored;
    }
}

/// The synapses of a plan that begin migrations, with the plan's number.
#[derive(Debug, Default)]
pub(super) struct Migrations(u64, Vec<u32>);

impl Migrations {
    fn of(&mut self, plan: &Transition) -> &[u32] {
        if self.0 != plan.number {
            let all = (0..).zip(&plan.graph.synapses);
            let found = all.filter(|(_, synapse)| target_of(&synapse.action).is_some());
            *self = Self(plan.number, found.map(|(at, _)| at).collect());
        }
        &self.1
    }
}

/// The target and the resource, if an action begins the migration of a service.
fn target_of(action: &GraphAction) -> Option<(&str, &str)> {
    let resource = action.primitive.as_ref().filter(|_| !is_on_connection(action))?;
    Some((migration_target(action)?, &resource.id))
}

impl Leading {
    /// The target of a migration, if it does not know about that migration yet.
    pub(in crate::controller) fn unaware_target<'a>(
        &self,
        action: &'a GraphAction,
        peers: &BTreeMap<String, Peer>,
    ) -> Option<&'a str> {
        let (target, resource) = target_of(action)?;
        let expects = |following: &super::Following| {
            let Expectation { stored, told } = &following.expectation;
            told.is_none() && stored.contains_key(resource)
        };
        let is_ready = peers.contains_key(target) && self.nodes.get(target).is_some_and(expects);
        (!is_ready).then_some(target)
    }

    /// The services that may arrive on each node: by the plan, or by an earlier migration without a certain result.
    fn expected(&mut self, cluster: &Cluster) -> BTreeMap<String, Services> {
        let mut expected: BTreeMap<String, Services> = BTreeMap::new();
        let planned = cluster.transition().map(|plan| (plan, self.migrations.of(plan)));
        let open = planned.into_iter().flat_map(|(plan, synapses)| {
            let open = synapses.iter().filter(|at| plan.is_open(**at));
            open.map(|at| plan.action(*at))
        });
        let open = open.filter_map(|action| {
            let (target, resource) = target_of(action)?;
            Some((target, resource, service_of(action)?))
        });
        for (target, resource, service) in cluster.migrations.arrivals().chain(open) {
            expected.entry(target.to_owned()).or_default().insert(resource.to_owned(), service);
        }
        expected
    }
}

impl Controller {
    /// Tells executors when the services that may arrive on their nodes have changed.
    pub(super) fn watch_migrations(&mut self, out: &mut Vec<Effect>) {
        let Some(leading) = &mut self.leading else {
            return;
        };
        let mut expected = leading.expected(&self.cluster);
        for (node, following) in leading.nodes.iter_mut().filter(|(_, it)| it.standing) {
            let services = expected.remove(node).unwrap_or_default();
            let Expectation { stored, told } = &mut following.expectation;
            if *told.as_ref().unwrap_or(stored) != services
                && let Some(peer) = self.peers.get(node)
                // The log forgets the arrivals on a fenced node. Only its executor still knows what it has to stop.
                && knows(&self.cluster, &peer.executor)
            {
                *told = Some(services.clone());
                out.push(tell(peer.connection, ToExecutor::Expect { term: self.term, services }));
            }
        }
    }
}
