//! Carries out the plan's actions on connections to remote nodes and guests.
//!
//! `ocf:pacemaker:remote` is not a program that can run. The executor on the other machine connects
//! by itself, so the leader only waits for it, and writes the result to the log.

use std::collections::BTreeMap;

use lockstep_base::moment::Moment;
use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::task::Task;

use crate::cluster::attributes;
use crate::cluster::command::{Command, Lifetime};
use crate::cluster::nodes::remote::{LEAVING, outcome_of};
use crate::cluster::plan::action::{interval_ms, is_on_connection, meta};
use crate::controller::{Controller, Effect, submit, tell};
use crate::orders::{OrderKey, Outcome, ResultCode, Status, ToExecutor};

#[cfg(test)]
mod tests;

/// Time in which a worker ends once its connection was stopped for its shutdown, in milliseconds.
const LEAVES_WITHIN_MS: u64 = 3_000;

/// An action on a connection whose result is not in the log yet.
#[derive(Clone, Copy, Debug)]
pub(in crate::controller) struct Pending {
    since_ms: u64,
    /// Whether the remote executor has been asked for a sign of life since.
    asked: bool,
    /// Whether the result has been submitted.
    proposed: bool,
}

impl Pending {
    fn since(since_ms: u64) -> Self {
        Self { since_ms, asked: false, proposed: false }
    }
}

/// Whether an action concerns a connection, and not an agent.
pub(in crate::controller) fn is_about_one(action: &GraphAction) -> bool {
    let for_agent = !matches!(action.to_task(), Task::Cancel | Task::Delete | Task::LrmDelete);
    is_on_connection(action) && action.kind == GraphActionKind::Resource && for_agent
}

impl Controller {
    /// Carries out the plan's actions on connections, and reports lost connections.
    pub(in crate::controller) fn watch_connections(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let Some(leading) = &self.leading else {
            return;
        };
        let known = |key| leading.connections.get(&key).copied();
        let mut connections = BTreeMap::new();
        let mut asked = Vec::new();
        // An abandoned plan has dropped its actions, and the next one is yet to repeat them.
        let is_abandoned = self.cluster.transition().is_some_and(|plan| plan.aborted.is_some());
        let mut connecting_ms =
            if is_abandoned { leading.connecting_ms.clone() } else { BTreeMap::new() };
        for (key, action, node) in self.actions_on_connections() {
            let since_ms = *leading.connecting_ms.get(&action.key).unwrap_or(&now.monotonic_ms);
            let mut pending = known(key).unwrap_or(Pending::since(since_ms));
            if !pending.asked
                && let Some(peer) = self.peers.get(node)
            {
                // The connected executor may have started before the machine's last restart, so it
                // is queried.
                pending.asked = true;
                asked.push(node.to_owned());
                out.push(tell(peer.connection, ToExecutor::Lead { term: self.term }));
            } else if !pending.proposed
                && let Some(outcome) = self.outcome(now, action, node, pending)
            {
                pending.proposed = true;
                out.push(submit(now, Command::Connection { key, outcome }));
            }
            if pending.proposed {
                connecting_ms.remove(&action.key);
            } else {
                connecting_ms.insert(action.key.clone(), since_ms);
            }
            connections.insert(key, pending);
        }
        for (node, (key, interval_ms)) in self.cluster.lost_connections() {
            let since_ms = self.absences.get(node).map(|absence| absence.since_ms);
            let since_ms = since_ms.or(self.started_ms).unwrap_or_default();
            let mut pending = known(key).unwrap_or(Pending::since(since_ms));
            if !pending.proposed && now.monotonic_ms.saturating_sub(since_ms) >= interval_ms {
                pending.proposed = true;
                let outcome = outcome_of(false);
                out.push(submit(now, Command::Connection { key, outcome }));
            }
            connections.insert(key, pending);
        }
        if let Some(leading) = &mut self.leading {
            leading.connections = connections;
            leading.connecting_ms = connecting_ms;
            for node in asked {
                leading.awaits_standing(&node);
            }
        }
    }

    /// Lets the plans connect again to workers that stay after their shutdown.
    pub(in crate::controller) fn watch_leaving(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let (Some(leading), cluster) = (&mut self.leading, &self.cluster) else { return };
        let is_marked =
            |node: &&String| attributes::transient(cluster.cib(), node, LEAVING).is_some();
        let earlier = std::mem::take(&mut leading.leaving_ms);
        for node in cluster.nodes.remote_names().filter(is_marked) {
            let mut since_ms = earlier.get(node).copied().unwrap_or(now.monotonic_ms);
            if now.monotonic_ms.saturating_sub(since_ms) >= LEAVES_WITHIN_MS {
                since_ms = now.monotonic_ms;
                let (node, name, lifetime) =
                    (node.clone(), LEAVING.to_owned(), Lifetime::Transient);
                out.push(submit(now, Command::SetAttribute { node, name, value: None, lifetime }));
            }
            leading.leaving_ms.insert(node.clone(), since_ms);
        }
    }

    /// Ready actions on connections: order, action, and the remote node.
    fn actions_on_connections(&self) -> impl Iterator<Item = (OrderKey, &GraphAction, &str)> {
        let transition = self.cluster.transition();
        transition.into_iter().flat_map(|transition| {
            let actions = transition.due_elsewhere().map(|at| (at, transition.action(at)));
            let about = actions.filter(|(_, action)| is_about_one(action));
            about.filter_map(|(at, action)| {
                Some((transition.order_of(at), action, action.primitive.as_ref()?.id.as_str()))
            })
        })
    }

    /// The result of an action on a connection; `None` if it is still pending.
    fn outcome(
        &self,
        now: Moment,
        action: &GraphAction,
        node: &str,
        pending: Pending,
    ) -> Option<Outcome> {
        let limit_ms = meta(action, "timeout").and_then(|text| text.parse().ok());
        let waited_ms = now.monotonic_ms.saturating_sub(pending.since_ms);
        let in_time = limit_ms.is_none_or(|limit_ms: u64| waited_ms < limit_ms);
        let is_there = self.has_answered(node);
        match action.to_task() {
            Task::Start | Task::MigrateFrom if is_there => Some(outcome_of(true)),
            Task::Start | Task::MigrateFrom if in_time => None,
            Task::Start | Task::MigrateFrom => {
                let reason = format!("no executor of {node} connected in time");
                let code = ResultCode::UNKNOWN_ERROR;
                Some(Outcome::new(code, Status::Timeout, reason))
            }
            Task::Monitor if !is_there && self.is_connected(node) && in_time => None,
            Task::Monitor if interval_ms(action) > 0 => Some(outcome_of(is_there)),
            Task::Monitor => {
                let host = action.node.as_ref().filter(|_| is_there);
                Some(outcome_of(
                    host.is_some_and(|it| self.cluster.cib.holds_connection(&it.name, node)),
                ))
            }
            Task::Stop if self.cluster.occupancy().abandons_services(action) => None,
            // The remote executor continues, whichever node holds the connection.
            Task::Stop | Task::MigrateTo | Task::Reload | Task::ReloadAgent => {
                Some(outcome_of(true))
            }
            task => {
                let reason = format!("a connection to a remote node has no task '{}'", task.name());
                Some(Outcome::not_supported(reason))
            }
        }
    }

    /// Whether a node's executor follows this leader, and the log contains its arrival.
    fn has_answered(&self, node: &str) -> bool {
        let record = self.cluster.nodes().get(node).filter(|node| node.online);
        let peer = self.peers.get(node);
        let is_known = record.is_some_and(|record| {
            peer.is_some_and(|peer| peer.executor.incarnation == record.incarnation)
        });
        is_known && self.leading.as_ref().is_some_and(|leading| leading.stands(node))
    }
}
