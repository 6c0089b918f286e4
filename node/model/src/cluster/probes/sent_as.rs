//! Remembers with which agent and parameters a resource was sent to another node.
//!
//! A migration brings a service to its target before the target's executor gets an order for it. If the migration
//! fails, or its source is lost, that order is a stop or a probe, and the configuration may have changed since. The
//! configured agent would then miss the service. So these orders also say how the resource was sent.

use std::collections::BTreeMap;

use lockstep_engine::action::Task;
use lockstep_engine::graph::GraphAction;

use crate::cluster::Cluster;
use crate::cluster::levels::feature::Feature;
use crate::cluster::plans::action::{agent, meta, resource};
use crate::orders::{Remains, ResultCode};

/// Resources that may have arrived unnoticed, by target node and resource. The values are those of
/// [`SENT_AS`](crate::orders::SENT_AS).
pub(in crate::cluster) type Arrivals = BTreeMap<(String, String), String>;

impl Cluster {
    /// How a resource was sent to a node, if it may run there without the knowledge of that node's executor.
    pub(crate) fn sent_as(&self, node: &str, resource: &str) -> Option<&str> {
        let arrivals = &self.additions.arrivals;
        arrivals.get(&(node.to_owned(), resource.to_owned())).map(String::as_str)
    }

    /// Whether an action has the agent and the parameters with which its resource was sent to a node.
    pub(in crate::cluster) fn is_as_sent(&self, node: &str, action: &GraphAction) -> bool {
        let sent = resource(action).and_then(|name| self.sent_as(node, name));
        let sent = sent.and_then(|sent| serde_json::from_str::<Remains>(sent).ok());
        sent.zip(service_of(action))
            .is_some_and(|(sent, own)| (sent.agent, sent.parameters) == (own.agent, own.parameters))
    }

    /// All such resources: the node, the resource, and how it was sent.
    pub(crate) fn arrivals(&self) -> impl Iterator<Item = (&str, &str, Remains)> {
        self.additions.arrivals.iter().filter_map(|((node, resource), sent)| {
            Some((node.as_str(), resource.as_str(), serde_json::from_str(sent).ok()?))
        })
    }

    /// The same for a migration that has no result yet. Only a node without a quorum acts before it has one.
    pub(crate) fn being_sent_as(&self, node: &str, name: &str) -> Option<String> {
        self.being_sent_to(node).find(|action| resource(action) == Some(name)).and_then(sent_as)
    }

    /// Records that the action of a migration may have had its effect.
    pub(in crate::cluster) fn expect_arrival(&mut self, action: &GraphAction) {
        if let Some(target) = meta(action, "migrate_target") {
            self.expect_arrival_on(target, action);
        }
    }

    /// Records that the resource of an action may have been sent to a node, with the action's parameters.
    pub(in crate::cluster) fn expect_arrival_on(&mut self, target: &str, action: &GraphAction) {
        if Feature::RemembersArrivals.is_in(self.versions.level())
            && let Some((name, sent)) = resource(action).zip(sent_as(action))
        {
            self.additions.arrivals.insert((target.to_owned(), name.to_owned()), sent);
        }
    }

    /// Takes in the result of an action on a node: it may begin an arrival, or settle one.
    pub(in crate::cluster) fn track_arrival(
        &mut self,
        node: &str,
        action: &GraphAction,
        code: ResultCode,
    ) {
        let is_settled = match action.to_task() {
            Task::MigrateTo => return self.expect_arrival(action),
            Task::MigrateFrom | Task::Stop => code == ResultCode::OK,
            Task::Monitor => code == ResultCode::NOT_RUNNING,
            _ => false,
        };
        if let Some(primitive) = action.primitive.as_ref().filter(|_| is_settled) {
            self.settle_arrival(node, &primitive.id);
        }
    }

    /// Forgets how a resource was sent to a node, now that it is known whether it runs there.
    pub(super) fn settle_arrival(&mut self, node: &str, name: &str) {
        let was_sent = self.additions.arrivals.keys().any(|(_, sent)| sent == name);
        if !was_sent || self.may_yet_arrive(name) {
            return;
        }
        self.additions.arrivals.remove(&(node.to_owned(), name.to_owned()));
        if self.receiver_of(name).is_some() {
            self.wanted.get_or_insert_with(|| format!("{name} may have reached a fenced node"));
        }
    }

    /// Whether an agent that has no order any more may still send a resource somewhere.
    pub(in crate::cluster) fn may_yet_arrive(&self, resource: &str) -> bool {
        self.has_survivor(resource) || self.may_be_sent(resource)
    }

    /// Forgets the arrivals on a node that was switched off, unless they may still happen.
    pub(in crate::cluster) fn forget_arrivals(&mut self, node: &str) {
        let mut arrivals = std::mem::take(&mut self.additions.arrivals);
        arrivals.retain(|(target, resource), _| target != node || self.may_yet_arrive(resource));
        self.additions.arrivals = arrivals;
    }
}

fn sent_as(action: &GraphAction) -> Option<String> {
    service_of(action).map(|sent| sent.to_parameter())
}

/// The agent and parameters of an action.
pub(crate) fn service_of(action: &GraphAction) -> Option<Remains> {
    let own = action.attributes.iter().filter(|(name, _)| !name.starts_with("CRM_meta_"));
    Some(Remains {
        task: action.task.clone(),
        agent: agent(action)?,
        parameters: own.cloned().collect(),
    })
}
