//! Has a node leave the cluster in order.
//!
//! Its attribute `shutdown` requests that: the controller sets it when it receives SIGTERM, or an operator does. The
//! cluster then moves all services off the node and orders its executor to leave. The controller ends once the log
//! says that the executor has left.

use std::time::Duration;

use lockstep_consensus::runtime;

use super::DaemonError;
use super::deadline::Deadline;
use crate::base::clock::Clock;
use crate::base::lock;
use crate::host::config::Config;
use crate::host::security::files::Files;
use crate::model::cluster::attributes::{self, SHUTDOWN};
use crate::model::cluster::command::{Command, Lifetime};
use crate::model::cluster::status;
use crate::server::driver::membership::successor;
use crate::server::driver::{CoreHandle, Membership};

/// Pause between two checks whether the node has left.
const POLL: Duration = Duration::from_millis(50);
/// Pause between two queries for the actions that the node still has to wait for.
const POLL_PLAN: Duration = Duration::from_millis(200);
/// Number of checks in a row without a leader after which the controller ends without one.
const POLLS_WITHOUT_LEADER: u32 = 60;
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

/// Returns when leaving in order has taken too long: after `shutdown-escalation` if that option is set, else when
/// all actions that the shutdown waits for have had their own time, and the cluster `timers.stop_ms` besides.
pub(super) async fn too_long(config: &Config, core: &CoreHandle) {
    let limit = core.ask(|view| status::interval_ms(view.cluster().cib(), "shutdown-escalation"));
    if let Some(limit_ms) = limit.await.flatten().filter(|ms| *ms > 0) {
        return tokio::time::sleep(Duration::from_millis(limit_ms)).await;
    }
    let clock = Clock::start();
    let mut deadline = Deadline::new(0, config.timers.stop_ms);
    let mut polls = tokio::time::interval(POLL_PLAN);
    while !deadline.has_passed(clock.monotonic_ms()) {
        polls.tick().await;
        let node = config.node.clone();
        let pending = core.ask(move |view| view.cluster().delaying_shutdown_of(&node)).await;
        deadline.extend(clock.monotonic_ms(), &pending.unwrap_or_default());
    }
}

/// Has the cluster move all services off this node, and waits until its executor has left.
pub(super) async fn leave(config: &Config, why: Why, core: &CoreHandle, group: &runtime::Handle) {
    let node = config.node.clone();
    if core.ask(|view| view.cluster().is_configured()).await == Some(false) {
        tracing::info!(node, "leaving: nothing is configured, so nothing runs");
        return;
    }
    tracing::info!(
        node,
        "leaving: the cluster moves what runs here (a second signal stops at once)"
    );
    if why != Why::Asked {
        let value = core.ask(|view| view.now().at.to_string()).await;
        let command = Command::SetAttribute {
            node: node.clone(),
            name: SHUTDOWN.into(),
            value,
            lifetime: Lifetime::Transient,
        };
        if let Err(error) = core.submit(command).await {
            tracing::warn!(%error, "cannot ask the cluster to move what runs here");
            return;
        }
    }
    known_gone(config, core, group).await;
    if why == Why::Asked {
        tokio::time::sleep(FAREWELL).await;
    }
}

/// Waits until the log says that this node's executor has left.
async fn known_gone(config: &Config, core: &CoreHandle, group: &runtime::Handle) {
    let folder = config.executor_dir();
    let mut leaderless = 0;
    let mut polls = tokio::time::interval(POLL);
    loop {
        polls.tick().await;
        let known_gone = core.ask({
            let node = config.node.clone();
            move |view| view.cluster().nodes().get(&node).is_none_or(|record| !record.online)
        });
        if known_gone.await.unwrap_or(true) {
            return;
        }
        // Other controllers may leave at the same time. Without a majority, no entry can say that the executor left.
        leaderless = if group.status().leader.is_none() { leaderless + 1 } else { 0 };
        if leaderless >= POLLS_WITHOUT_LEADER && lock::holder(&folder).is_none() {
            return;
        }
    }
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
    // First, because only a member can change the list.
    membership.unlist(&config.node).await;
    let removed = membership.remove(membership.me()).await;
    removed.map_err(|why| still(&why))?;
    // Without a configuration there is no plan, so the executor was not ordered to leave.
    if let Some(executor) = lock::holder(&config.executor_dir()) {
        executor.kill();
    }
    Files::of_config(config).forget()?;
    tracing::info!("this machine left the cluster, and forgot its keys");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{is_of_earlier_life, is_present};

    #[test]
    fn when_a_life_is_over_the_next_one_knows_its_request_for_an_old_one() {
        let at = 7;
        let over = (at..).find(|now| !is_present(at, *now));
        assert_eq!(over.map(|next| is_of_earlier_life(at, next)), Some(true));
        assert!(!is_of_earlier_life(at, at), "its own");
    }
}
