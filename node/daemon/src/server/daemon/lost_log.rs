//! Waits until a controller has got the leader's log, if its own is lost, given up, or may be a copy.
//!
//! Nothing else of the controller runs meanwhile. With an empty state, it would answer requests and overwrite its copies
//! of the configuration as if the cluster were empty. So to its node, it is a controller that is down.

use std::time::Duration;

use futures_util::future::{join, pending};
use lockstep_consensus::log::Damage;
use lockstep_consensus::runtime::Handle;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::last_machine::LastMachine;
use super::{DaemonError, Log, Sockets, refusals};
use crate::analysis::assessment::{copied_log, lost_log};

/// Time for which clients wait, before they are told the reason. A majority sends the log sooner.
const PATIENCE: Duration = Duration::from_secs(2);

/// Time for which a controller that has given up its log waits for the other one.
const WINNER_TIME: Duration = Duration::from_secs(10);

/// Returns at once if the controller can trust its log.
pub(super) async fn wait(
    node: &str,
    group: &Handle,
    machine: &LastMachine,
    sockets: &mut Sockets,
    stop: &mut watch::Receiver<u32>,
) -> Result<(), DaemonError> {
    let (problem, why) = match group.damage() {
        Some(Damage::Lost(finding)) => (lost_log(node, &finding), "its log is damaged"),
        Some(Damage::GivenUp) => return wait_for_winner(group, stop).await,
        _ if group.is_on_probation() => (copied_log(node, &machine.path), "it may be a copy"),
        _ => return Ok(()),
    };
    let refuse = async {
        sleep(PATIENCE).await;
        tracing::error!(advice = problem.advice, "{}", problem.text);
        let reason = move || (problem.text.clone(), problem.advice.clone());
        let why = format!("{why}, and `lockstep status` there says more");
        join(
            refusals::to_clients(&sockets.api, || true, reason),
            refusals::to_nodes(&mut sockets.nodes, &why, drop),
        )
        .await;
        pending().await
    };
    tokio::select! {
        () = group.wait_for_log() => Ok(()),
        Ok(_) = stop.wait_for(|signals| *signals > 0) => Err(stopped()),
        Some(_) = group.wait_for(|status| status.removed) => Err(DaemonError::Removed { while_running: false }),
        never = refuse => never,
    }
}

/// If the winner is gone again, the own files are still there.
async fn wait_for_winner(group: &Handle, stop: &watch::Receiver<u32>) -> Result<(), DaemonError> {
    if timeout(WINNER_TIME, group.wait_for_log()).await.is_ok() {
        return Ok(());
    }
    group.shutdown().await;
    Err(if *stop.borrow() > 0 { stopped() } else { DaemonError::ChangesLog(Log::Own) })
}

fn stopped() -> DaemonError {
    DaemonError::NotStopped(
        "stopped without a log: services on this node were left as they are".into(),
    )
}
