//! Deals with processes that hang when their service is to stop, or outlive that stop.
//!
//! An agent only stops what it knows of. For example, the workers of a killed server may keep its port.

use std::collections::BTreeMap;
use std::time::Duration;

use lockstep_model::orders::{Operation, Outcome, ResultCode};

use tokio::sync::watch;

use super::logins::Logins;
use crate::host::agent::{Agents, Pending};

/// Time that processes get to follow the stop of their service, and the pause between later looks.
const LOOK_AFTER: Duration = Duration::from_secs(5);
/// Time limit for systemd. The stop goes on without its answer.
const KILL_TIME: Duration = Duration::from_secs(2);

/// When the processes of a service are killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Force {
    Never,
    AfterStop,
    /// Also before its agent is called: a service that answers nothing would not end in order either.
    BeforeStop,
}

/// The scopes that still have processes after a stop, each with its resource.
pub(super) type Leftovers = watch::Sender<BTreeMap<String, String>>;

/// Carries out a stop.
pub(super) async fn stop(
    operation: &Operation,
    call: Pending<Outcome>,
    force: Force,
    (agents, leftovers, logins): (Agents, Leftovers, Logins),
) -> Outcome {
    let kill = async || {
        let both = async {
            tokio::join!(agents.kill_service(operation), logins.kill(&operation.resource))
        };
        if tokio::time::timeout(KILL_TIME, both).await.is_err() {
            tracing::warn!(resource = operation.resource, "systemd has not confirmed the kill");
        }
    };
    if force == Force::BeforeStop {
        kill().await;
    }
    let outcome = call.await;
    match force {
        _ if outcome.code != ResultCode::OK => return outcome,
        Force::Never => drop(tokio::spawn(watch(operation.resource.clone(), agents, leftovers))),
        Force::AfterStop | Force::BeforeStop => kill().await,
    }
    logins.forget(&operation.resource);
    outcome
}

/// Lists the scopes that a resource has now, for as long as they last. A later start gets another one.
async fn watch(resource: String, agents: Agents, leftovers: Leftovers) {
    let mut left = agents.scopes_of(&resource).await;
    while !left.is_empty() {
        tokio::time::sleep(LOOK_AFTER).await;
        let present = agents.scopes_of(&resource).await;
        leftovers.send_if_modified(|all| {
            let before = all.clone();
            all.retain(|scope, _| present.contains(scope) || !left.contains(scope));
            left.retain(|scope| present.contains(scope));
            all.extend(left.iter().map(|scope| (scope.clone(), resource.clone())));
            *all != before
        });
    }
}
