//! Has a node leave the cluster in order.
//!
//! The controller decides each step ([`Departure`]). This module notices requests, waits for the result, and does what
//! has to follow it.

use std::time::Duration;

use lockstep_base::lock;
use lockstep_base::process::Process;
use lockstep_consensus::runtime;
use lockstep_model::cluster::attributes;
use lockstep_model::controller::Departure;

use super::DaemonError;
use crate::host::config::Config;
use crate::host::security::files::Files;
use crate::server::driver::membership::successor;
use crate::server::driver::{CoreHandle, Membership};

/// Pause between two checks whether the node has left.
const POLL: Duration = Duration::from_millis(50);
/// Time for the executor's process to end after it has left.
const EXECUTOR_ENDS: Duration = Duration::from_secs(5);
const SECOND: Duration = Duration::from_secs(1);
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

/// Returns when the shutdown of this node was requested. `began` is the time at which its controller started, in
/// seconds since the epoch.
///
/// Requests to an earlier process do not count. A controller that restarts sees them again as it catches up, and they
/// may still be there after the crash of a whole cluster. So a request counts if it is newer than this process, or if
/// it arrives after the process has caught up: the client may have another clock.
pub(super) async fn asked(node: &str, began: i64, core: &CoreHandle, group: &runtime::Handle) {
    let mut news = core.news();
    let mut upto = None;
    let mut earlier = None;
    loop {
        if upto.is_none() {
            upto = group.read_index().await.ok();
        }
        news.borrow_and_update();
        let name = node.to_owned();
        let seen = core.ask(move |view| {
            let cluster = view.cluster();
            (cluster.index(), attributes::shutdown_asked(cluster.cib(), &name))
        });
        let Some((index, asked)) = seen.await else {
            // The core ended; others notice that.
            return std::future::pending().await;
        };
        match upto {
            Some(upto) if index >= upto => {
                let is_old = asked.filter(|at| is_of_earlier_life(*at, began));
                let known = *earlier.get_or_insert(is_old);
                if asked.is_some() && asked != known {
                    return;
                }
                if news.changed().await.is_err() {
                    return std::future::pending().await;
                }
            }
            _ => tokio::time::sleep(POLL).await,
        }
    }
}

/// Whether a request made in the second `at` is older than a process that `began` in that one.
fn is_of_earlier_life(at: i64, began: i64) -> bool {
    at < began
}

/// Whether a process that starts `now` would take a request made in the second `at` for its own.
fn is_present(at: i64, now: i64) -> bool {
    at == now
}

/// Waits until the second is over in which the shutdown was requested. A controller that started within it would
/// take the request for its own.
pub(super) async fn outlast_request(node: &str, core: &CoreHandle) {
    let node = node.to_owned();
    let is_asked_now = || {
        let node = node.clone();
        core.ask(move |view| {
            let asked = attributes::shutdown_asked(view.cluster().cib(), &node);
            asked.is_some_and(|at| is_present(at, view.now().at))
        })
    };
    let wait = async {
        let mut polls = tokio::time::interval(POLL);
        while is_asked_now().await == Some(true) {
            polls.tick().await;
        }
    };
    // It takes longer only if the clock is set back meanwhile.
    let _ = tokio::time::timeout(SECOND, wait).await;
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
    // The leader gives the executor of a held node no orders, not even to leave.
    let name = node.clone();
    if core.ask(move |view| view.cluster().is_held(&name)).await == Some(true)
        && let Some(executor) = lock::holder(&config.executor_dir())
    {
        executor.kill();
    }
    let ended = async {
        while lock::holder(&config.executor_dir()).is_some_and(Process::is_running) {
            polls.tick().await;
        }
    };
    if tokio::time::timeout(EXECUTOR_ENDS, ended).await.is_err() {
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
pub(super) async fn hand_over(group: &runtime::Handle) {
    let status = group.status();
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

    #[test]
    fn when_a_life_is_over_the_next_one_knows_its_request_for_an_old_one() {
        let at = 7;
        let over = (at..).find(|now| !is_present(at, *now));
        assert_eq!(over.map(|next| is_of_earlier_life(at, next)), Some(true));
        assert!(!is_of_earlier_life(at, at), "its own");
    }
}
