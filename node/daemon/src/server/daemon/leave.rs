//! Has a node leave the cluster in order.
//!
//! The controller decides each step ([`Departure`]). This module waits for the result, and does what has to follow it.

use std::collections::BTreeSet;
use std::time::Duration;

use lockstep_base::lock;
use lockstep_base::process::Process;
use lockstep_consensus::runtime;
use lockstep_consensus::types::NodeId;
use lockstep_model::controller::{Departure, EXECUTOR_ENDS_MS};

use super::DaemonError;
use crate::host::config::Config;
use crate::host::security::files::Files;
use crate::server::driver::membership::successor;
use crate::server::driver::{CoreHandle, Membership};

/// Pause between two checks whether the node has left.
const POLL: Duration = Duration::from_millis(50);
/// Time for which a controller still answers after its node has left. Clients that wait for the shutdown read the
/// result from it.
const FAREWELL: Duration = Duration::from_secs(1);

/// The reason for which a node leaves.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Why {
    /// Its process was told to stop.
    Stopped,
    /// The cluster was asked to shut it down.
    Asked,
    /// The node ceases to be a member.
    ForGood,
}

/// How a departure ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum End {
    /// The managed services and the executor have stopped.
    InOrder,
    /// A second signal asked for the end at once.
    Interrupted,
    /// Services may still be running, for this reason.
    GaveUp(String),
}

/// Has the node leave, and waits until its controller may end.
pub(super) async fn leave(config: &Config, why: Why, core: &CoreHandle) -> End {
    let node = &config.node;
    tracing::info!(node, "leaving the cluster (a second signal stops at once)");
    let mut polls = tokio::time::interval(POLL);
    let mut last = None;
    loop {
        polls.tick().await;
        match core.leave().await {
            Some(Departure::Waits(awaited)) if last.replace(awaited) != Some(awaited) => {
                tracing::info!(node, "leaving: {awaited}");
            }
            Some(Departure::Waits(_)) => {}
            Some(Departure::Done) => break,
            Some(Departure::GivesUp(reason)) => return End::GaveUp(reason),
            // The core ended; others notice that.
            None => std::future::pending().await,
        }
    }
    if core.ask(|view| view.has_to_end_executor()).await == Some(true)
        && let Some(executor) = lock::holder(&config.executor_dir())
    {
        executor.kill();
    }
    let ended = async {
        while lock::holder(&config.executor_dir()).is_some_and(Process::is_running) {
            polls.tick().await;
        }
    };
    if tokio::time::timeout(Duration::from_millis(EXECUTOR_ENDS_MS), ended).await.is_err() {
        return End::GaveUp("its executor has not ended".to_owned());
    }
    if why == Why::Asked {
        tokio::time::sleep(FAREWELL).await;
    }
    End::InOrder
}

/// The result of a controller that was told to stop.
pub(super) fn outcome(end: &End, is_watchdog_armed: bool) -> Result<(), DaemonError> {
    const RESET: &str = "its watchdog is still armed, and will RESET this machine";
    const REMEDY: &str = "Start Lockstep again, and see `lockstep status`";
    let problem = match (end, is_watchdog_armed) {
        (End::InOrder | End::Interrupted, false) => return Ok(()),
        (End::InOrder | End::Interrupted, true) => format!("Lockstep has ended, but {RESET}"),
        (End::GaveUp(why), false) => {
            format!(
                "this node did not leave in order: {why}. Services may still run here. {REMEDY}"
            )
        }
        (End::GaveUp(why), true) => format!("this node did not leave in order: {why}; {RESET}"),
    };
    Err(DaemonError::NotStopped(problem))
}

/// Transfers leadership before this controller ends, which is faster than an election.
pub(super) async fn hand_over(group: &runtime::Handle, silent: &BTreeSet<NodeId>) {
    let mut status = group.status();
    // This controller still has requests, and could not send them through a closed port.
    status.peers.retain(|peer| !silent.contains(&peer.id));
    if status.role != lockstep_consensus::types::Role::Leader {
        return;
    }
    if let Some(next) = successor(&status, status.node_id)
        && group.transfer_to(next).await.is_ok()
    {
        let follows =
            group.wait_for(|status| status.role != lockstep_consensus::types::Role::Leader);
        let _ = tokio::time::timeout(Duration::from_secs(2), follows).await;
    }
}

/// Ends this node's membership, and removes its keys.
pub(super) async fn leave_for_good(
    config: &Config,
    membership: &Membership,
    in_order: bool,
) -> Result<(), DaemonError> {
    let still = |why: &str| DaemonError::Fatal(format!("this node is still a member: {why}"));
    if !in_order {
        return Err(still("what runs here was not moved away in time"));
    }
    let removed = membership.remove(membership.me()).await;
    removed.map_err(|why| still(&why))?;
    Files::of_config(config).forget()?;
    tracing::info!("this machine left the cluster, and forgot its keys");
    Ok(())
}

#[cfg(test)]
mod tests {
    use lockstep_base::exit::Exit;

    use super::*;

    #[test]
    fn a_controller_fails_and_says_so_if_services_run_on_or_a_reset_follows() {
        for end in [End::InOrder, End::Interrupted, End::GaveUp("db is busy".into())] {
            for is_armed in [false, true] {
                let error = outcome(&end, is_armed).err();
                let text = error.as_ref().map(ToString::to_string).unwrap_or_default();
                let has_given_up = matches!(end, End::GaveUp(_));
                assert_eq!(
                    error.map(|error| error.exit()),
                    (has_given_up || is_armed).then_some(Exit::Error)
                );
                assert_eq!(text.contains("RESET"), is_armed, "{text}");
                assert_eq!(text.contains("db is busy"), has_given_up, "{text}");
            }
        }
    }
}
