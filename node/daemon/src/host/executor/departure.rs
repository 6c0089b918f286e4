//! Has the cluster move all services off a worker before its executor ends.
//!
//! The worker asks for what `lockstep node shutdown` asks for, by a request that every released controller
//! answers. The cluster then stops its services, and orders the executor to leave. That order does not come to
//! remote nodes and guests: their connection is stopped instead, which the status shows.

use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_model::cluster::attributes::SHUTDOWN;

use super::relay::Relay;
use crate::api::types::{AttributeRequest, LifetimeText, Status};
use crate::host::fabric::Asked;

/// Pause between two queries of the status.
const POLL: Duration = Duration::from_millis(500);
/// Time limit for a controller to answer.
const ANSWER_TIME: Duration = Duration::from_secs(5);

/// A worker that was told to end.
pub(super) struct Departure {
    pub(super) node: String,
    pub(super) relay: Relay,
    /// Time without any action under way after which the executor stops waiting.
    pub(super) idle_limit: Duration,
}

/// What a worker does next, by the cluster's status.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Next {
    /// The executor ends, for this reason.
    End(&'static str),
    /// The cluster is carrying out a plan.
    Wait,
    /// The cluster does nothing, or cannot decide.
    Idle,
}

impl Departure {
    /// Returns when the executor may end, or when waiting longer is useless.
    pub(super) async fn complete(self) {
        tracing::info!(
            node = self.node,
            "leaving: the cluster moves all services off this worker (a second signal stops at once)"
        );
        let clock = Clock::start();
        let mut busy_ms = 0;
        let mut is_asked = false;
        loop {
            let status = self.status().await;
            let next = status.map_or(Next::Idle, |status| next(&status, &self.node));
            match next {
                Next::End(why) => {
                    tracing::info!(node = self.node, why, "this worker has left the cluster");
                    return;
                }
                Next::Wait => busy_ms = clock.monotonic_ms(),
                Next::Idle => {}
            }
            if !is_asked {
                is_asked = self.ask_for_shutdown(clock.unix_s()).await;
            }
            let idle_ms = clock.monotonic_ms() - busy_ms;
            if Duration::from_millis(idle_ms) >= self.idle_limit {
                tracing::error!(
                    node = self.node,
                    idle_ms,
                    "the cluster does not move the services off this worker"
                );
                return;
            }
            tokio::time::sleep(POLL).await;
        }
    }

    async fn status(&self) -> Option<Status> {
        let asked = Asked { change: false, path: "/v1/status".into(), body: Vec::new() };
        let answer = self.relay.ask_within(ANSWER_TIME, asked).await;
        serde_json::from_slice(&answer.body).ok().filter(|_| answer.code == 200)
    }

    async fn ask_for_shutdown(&self, now: i64) -> bool {
        let request = AttributeRequest {
            node: self.node.clone(),
            name: SHUTDOWN.into(),
            value: Some(now.to_string()),
            lifetime: LifetimeText::Reboot,
        };
        let body = serde_json::to_vec(&request).unwrap_or_default();
        let asked = Asked { change: true, path: "/v1/attribute".into(), body };
        let answer = self.relay.ask_within(ANSWER_TIME, asked).await;
        if answer.code != 200 {
            let why = answer.reason();
            tracing::warn!(
                node = self.node,
                why,
                "cannot ask the cluster to move the services: retrying"
            );
        }
        answer.code == 200
    }
}

pub fn next(status: &Status, node: &str) -> Next {
    if !status.configured {
        return Next::End("the cluster has no configuration, so no service runs here");
    }
    let known = status.nodes.iter().find(|known| known.name == node);
    let remote = status.remote_nodes.iter().find(|known| known.name == node);
    // A worker that connected before the configuration made it a remote node is in both lists.
    match (remote, known) {
        (Some(remote), _) if !remote.online => {
            return Next::End("the cluster has stopped the connection to this remote node");
        }
        (None, Some(known)) if !known.online => {
            return Next::End("the cluster counts it as offline");
        }
        (None, None) => return Next::End("the cluster does not know this node"),
        _ => {}
    }
    let is_under_way = |plan: &crate::api::types::PlanStatus| {
        plan.actions.iter().any(|action| action.since.is_some())
    };
    let is_busy = status.wanted.is_some() || status.plan.as_ref().is_some_and(is_under_way);
    if is_busy && status.behind.is_none() { Next::Wait } else { Next::Idle }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// A status of a cluster in which the database on w1 is being stopped, changed in one place.
    fn status(path: &str, value: Value) -> Status {
        let node = |name: &str| json!({"name": name, "online": true, "connected": true});
        let stop = json!({"order": "1:1", "key": "db_stop_0", "node": "w1", "progress": "sent", "since": 7});
        let mut status = json!({
            "cluster": "c", "epoch": "0.1.0", "configured": true, "resources": [], "wanted": null, "diverged": {},
            "controller": {"id": 1, "node": "n1", "pid": 1, "role": "leader", "leader": 1, "leader_node": "n1",
                "term": 1, "commit": 1, "applied": 1, "in_charge": true, "disk_full": false, "peers": {},
                "leads_since_us": null, "in_charge_since_us": null, "first_order_us": null, "strangers": 0},
            "nodes": [node("n1"), node("w1"), node("r1")], "remote_nodes": [node("r1")],
            "plan": {"transition": 1, "digest": "", "state": "running", "abandoned": null, "actions": [stop],
                "equal": [], "different": [], "voters": 1},
        });
        match status.pointer_mut(path) {
            Some(place) => *place = value,
            None => status[&path[1..]] = value,
        }
        serde_json::from_value(status).expect("it is a status")
    }

    #[test]
    fn a_worker_waits_while_its_services_stop_and_ends_when_they_have() {
        let ends = |status: &Status, node: &str| matches!(next(status, node), Next::End(_));
        let stopping = status("/configured", true.into());
        assert_eq!(next(&stopping, "w1"), Next::Wait);
        assert_eq!(next(&stopping, "r1"), Next::Wait);
        assert!(ends(&stopping, "unknown"));
        assert!(ends(&status("/nodes/1/online", false.into()), "w1"));
        assert!(ends(&status("/remote_nodes/0/online", false.into()), "r1"));
        assert!(ends(&status("/configured", false.into()), "w1"));
        // A stop that failed blocks everything, or there is no quorum.
        assert_eq!(next(&status("/plan/actions", json!([])), "w1"), Next::Idle);
        assert_eq!(next(&status("/behind", "no leader".into()), "w1"), Next::Idle);
    }
}
