//! Remembers with which agent and parameters a resource was sent to another node.
//!
//! A migration brings a service to its target before the target's executor gets an order for it. If the migration
//! fails, or its source is lost, that order is a stop or a probe, and the configuration may have changed since. The
//! configured agent would then miss the service. So these orders also say how the resource was sent.

use std::collections::BTreeMap;

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::task::Task;

use super::Migrations;
use super::survivors::has_survivor;
use super::traces::{PENDING, forget_earlier_arrivals};
use crate::cluster::cib::Cib;
use crate::cluster::plan::Plans;
use crate::cluster::plan::action::{self, agent, is_on, meta, resource};
use crate::cluster::plan::policy::ActionResult;
use crate::cluster::plan::transition::Progress;
use crate::cluster::status::{self, Entry, entries};
use crate::orders::Remains;
use crate::orders::tenure::Services;

/// `rc-code` of a result that is not known yet.
const NOT_KNOWN: i32 = 193;

/// Resources that may have arrived unnoticed, by target node and resource. The values are those of
/// [`SENT_AS`](crate::orders::SENT_AS).
pub(in crate::cluster) type Arrivals = BTreeMap<(String, String), String>;

impl Migrations {
    /// How a resource was sent to a node, if it may run there without the knowledge of that node's executor.
    pub(crate) fn sent_as(&self, node: &str, resource: &str) -> Option<&str> {
        let arrivals = &self.arrivals;
        arrivals.get(&(node.to_owned(), resource.to_owned())).map(String::as_str)
    }

    /// Whether an action has the agent and the parameters with which its resource was sent to a node.
    pub(super) fn is_as_sent(&self, node: &str, action: &GraphAction) -> bool {
        let sent = resource(action).and_then(|name| self.sent_as(node, name));
        let sent = sent.and_then(|sent| serde_json::from_str::<Remains>(sent).ok());
        sent.zip(service_of(action))
            .is_some_and(|(sent, own)| (sent.agent, sent.parameters) == (own.agent, own.parameters))
    }

    /// All such resources: the node, the resource, and how it was sent.
    pub(crate) fn arrivals(&self) -> impl Iterator<Item = (&str, &str, Remains)> {
        self.arrivals.iter().filter_map(|((node, resource), sent)| {
            Some((node.as_str(), resource.as_str(), serde_json::from_str(sent).ok()?))
        })
    }

    /// Records that the action of a migration may have had its effect.
    pub(in crate::cluster) fn expect_arrival(&mut self, action: &GraphAction) {
        if let Some(target) = meta(action, "migrate_target") {
            self.expect_arrival_on(target, action);
        }
    }

    /// Records that the resource of an action may have been sent to a node, with the action's parameters.
    pub(in crate::cluster) fn expect_arrival_on(&mut self, target: &str, action: &GraphAction) {
        if let Some((name, sent)) = resource(action).zip(parameter_for(action)) {
            self.arrivals.insert((target.to_owned(), name.to_owned()), sent);
        }
    }

    /// Takes over what a node's executor knows about migrations that the log has lost, or counts as ended.
    pub(in crate::cluster) fn recall_arrivals(&mut self, node: &str, services: &Services) {
        let sent = services.iter().filter(|(_, it)| it.is_on_its_way());
        for (name, service) in sent {
            self.arrivals.insert((node.to_owned(), name.clone()), service.to_parameter());
        }
    }

    /// Records migrations from a node whose executor is disconnected: a resource may already be at
    /// its target.
    pub(in crate::cluster) fn note_open_migrations(
        &mut self,
        cib: &mut Cib,
        plans: &Plans,
        node: &str,
    ) {
        let Some(transition) = &plans.transition else {
            return;
        };
        let here = |action: &GraphAction| {
            action.kind == GraphActionKind::Resource
                && action.to_task() == Task::MigrateTo
                && is_on(action, node)
        };
        let open = transition.ready().filter(|synapse| {
            here(transition.action(*synapse)) && transition.progress(*synapse) == Progress::Waiting
        });
        let open = open.map(|at| (transition.order_of(at), transition.action(at).clone()));
        for (order, action) in &open.collect::<Vec<_>>() {
            self.expect_arrival(action);
            let wanted = action::expected_code(action);
            let resource = action.primitive.as_ref().map(|primitive| &primitive.id);
            let result = ActionResult {
                rc: NOT_KNOWN,
                op_status: PENDING,
                expected_rc: wanted,
                exit_reason: String::new(),
                transition_key: cib.transition_key(*order, wanted),
                last_rc_change: cib.time,
                exec_ms: 0,
                queue_ms: 0,
                restart_for: None,
                node: node.to_owned(),
            };
            cib.record(action, &result);
            if let Some(resource) = resource {
                forget_earlier_arrivals(&mut cib.xml, node, resource);
            }
        }
    }

    /// The resources that a node may still be sending, each with its target: the agent has no result, or has survived
    /// its kill.
    pub(in crate::cluster) fn unfinished_migrations(
        &self,
        cib: &Cib,
        node: &str,
    ) -> Vec<(String, String)> {
        let state = status::find_state(cib, node).into_iter();
        let mut found = Vec::new();
        for (resource, history) in state.flat_map(|state| status::histories(cib, state)) {
            let has_survivor = has_survivor(cib, history);
            let sent = entries(cib, history).filter(|entry| has_survivor || !entry.has_ended());
            // A cleanup deletes the entry, and leaves the arrival.
            let expected = self.arrivals.keys();
            let expected = expected.filter(|(_, sent)| has_survivor && sent == resource);
            let targets = sent.filter_map(Entry::sent_to).chain(expected.map(|(to, _)| &**to));
            found.extend(targets.map(|target| (resource.to_owned(), target.to_owned())));
        }
        found
    }
}

/// How a migration without a result sends a resource to a node. Only a node without a quorum acts before that result.
pub(in crate::cluster) fn being_sent_as(plans: &Plans, node: &str, name: &str) -> Option<String> {
    plans.being_sent_to(node).find(|action| resource(action) == Some(name)).and_then(parameter_for)
}

fn parameter_for(action: &GraphAction) -> Option<String> {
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
