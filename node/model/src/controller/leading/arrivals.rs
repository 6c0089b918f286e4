//! Keeps executors waiting whose nodes must not join yet.
//!
//! A node waits while it is [held](crate::cluster::Cluster::is_held). A restarted node also waits while its
//! fencing is under way: otherwise it would join, lose its power, and be fenced again as a lost node. Waiting is always
//! safe, because the rest of the cluster cannot tell it from a slow connection.

use std::collections::BTreeMap;

use super::{Leading, knows};
use crate::cluster::Cluster;
use crate::cluster::fencing::self_fencing::is_switching_off;
use crate::cluster::plans::action::is_on;
use crate::controller::{Controller, Effect, Joined, tell};
use crate::orders::{FromExecutor, OrderKey, ToExecutor};

/// The executors that wait, by node. The leader ignores their reports.
#[derive(Debug, Default)]
pub(super) struct Arrivals(BTreeMap<String, Stage>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Barred,
    /// The node may join once its executor answers. The connection of a machine that lost its power stays open for a
    /// while.
    Asked,
    Answered,
}

impl Arrivals {
    pub(super) fn is_waiting(&self, node: &str) -> bool {
        self.0.contains_key(node)
    }

    pub(super) fn is_barred(&self, node: &str) -> bool {
        self.0.get(node) == Some(&Stage::Barred)
    }

    /// Forgets an executor whose connection began or ended.
    pub(super) fn forget(&mut self, node: &str) {
        self.0.remove(node);
    }

    /// Takes a message of an executor. Returns whether that executor waits.
    pub(super) fn intercepts(&mut self, node: &str, message: &FromExecutor) -> bool {
        let Some(stage) = self.0.get_mut(node) else {
            return false;
        };
        if *stage == Stage::Asked && matches!(message, FromExecutor::Standing { .. }) {
            *stage = Stage::Answered;
        }
        true
    }
}

impl Controller {
    /// Decides which connected executors have to wait, and which may go on.
    pub(super) fn watch_arrivals(&mut self, out: &mut Vec<Effect>) {
        let Some(leading) = &mut self.leading else {
            return;
        };
        for (node, peer) in &self.peers {
            let has_joined = knows(&self.cluster, &peer.executor);
            let stage = leading.arrivals.0.get(node).copied();
            if !has_joined && must_wait(&self.cluster, leading, &peer.executor) {
                if stage != Some(Stage::Barred) {
                    leading.arrivals.0.insert(node.clone(), Stage::Barred);
                }
                continue;
            }
            match stage {
                None => continue,
                Some(Stage::Barred) if !has_joined => {
                    leading.arrivals.0.insert(node.clone(), Stage::Asked);
                }
                Some(Stage::Asked) if !has_joined => continue,
                Some(_) => {
                    leading.arrivals.forget(node);
                    leading.awaits_standing(node);
                }
            }
            // The executor answers with its orders under way, and with all reports that were ignored.
            out.push(tell(peer.connection, ToExecutor::Lead { term: self.term }));
        }
    }
}

fn must_wait(cluster: &Cluster, leading: &Leading, executor: &Joined) -> bool {
    let node = executor.node.as_str();
    if cluster.is_held(node) {
        return true;
    }
    let record = cluster.nodes().get(node);
    if record.is_some_and(|record| record.incarnation == executor.incarnation) {
        // The result of a fencing will apply to this process, whether it joins or not.
        return false;
    }
    let fences_it = |key: &OrderKey| {
        let plan = cluster.transition().filter(|plan| plan.number == key.transition);
        let action = plan.and_then(|plan| Some(plan.action(plan.synapse_of(key.action)?)));
        action.is_some_and(|action| is_switching_off(action) && is_on(action, node))
    };
    // A node that has reset itself usually need not wait, unless more depends on the result.
    let needs_result = || cluster.is_about_to_be_held(node) || cluster.is_fencing_requested(node);
    leading.open_orders.keys().any(fences_it)
        || leading.resets.keys().any(fences_it) && needs_result()
}
