//! Carries out one check, without getting in the way of actions, of fencings, or of other nodes' checks.

use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::process::KillScope;
use lockstep_model::checks::{Check, Subject, Verdict};
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::time::{Instant, sleep, timeout};

use super::ask;
use crate::host::executor::cancellation::Agent;
use crate::host::executor::relay::Relay;
use crate::host::executor::runner::Runner;
use crate::host::fabric::peer_request::PeerRequest;

/// Number of times that a check is begun.
const ATTEMPTS: usize = 3;
/// Time for which each attempt waits until its resource is idle.
const IDLE_WITHIN: Duration = Duration::from_secs(10);
/// The least pause between two requests for a device.
const ASK_AGAIN: Duration = Duration::from_millis(200);
/// Time in which an agent can close its session with a device.
const LOG_OUT: Duration = Duration::from_millis(300);

pub(super) async fn verdict(check: &Check, runner: &Runner, relay: &Relay) -> Verdict {
    let (verdict, why) = match &check.subject {
        Subject::Device { device, .. } => {
            let verdict = of_device(check, device, runner, relay).await;
            ask::<bool>(relay, PeerRequest::DeviceTurn(None)).await;
            (verdict, "a fencing or another check needs the device")
        }
        _ => (of_service(check, runner).await, "its other actions have not paused"),
    };
    verdict.unwrap_or_else(|| Verdict::Unchecked { why: why.to_owned() })
}

async fn of_service(check: &Check, runner: &Runner) -> Option<Verdict> {
    for _ in 0..ATTEMPTS {
        if let Some(verdict) = attempt(check, runner, std::future::pending()).await {
            return Some(verdict);
        }
    }
    None
}

async fn of_device(check: &Check, device: &str, runner: &Runner, relay: &Relay) -> Option<Verdict> {
    // A controller that does not answer holds no check up.
    let has_turn =
        async || ask(relay, PeerRequest::DeviceTurn(Some(device.to_owned()))).await != Some(false);
    let until =
        Instant::now() + Duration::from_millis(check.timeout_ms).saturating_mul(ATTEMPTS as u32);
    let mut attempts = 0..ATTEMPTS;
    while Instant::now() < until {
        if has_turn().await {
            attempts.next()?;
            let is_over = async {
                while has_turn().await {
                    sleep(ASK_AGAIN).await;
                }
            };
            if let Some(verdict) = attempt(check, runner, is_over).await {
                return Some(verdict);
            }
        }
        // Nodes that have stepped back together must not return together.
        sleep(ASK_AGAIN + Duration::from_micros(Clock::start().unix_us() % 1_000 * 300)).await;
    }
    None
}

/// `None` if the resource was busy, or an action has wanted it, or the turn `is_over`.
async fn attempt(
    check: &Check,
    runner: &Runner,
    is_over: impl Future<Output = ()>,
) -> Option<Verdict> {
    let resource = check.operation("").resource;
    let turn = timeout(IDLE_WITHIN, runner.turns.for_check(&resource)).await.ok()?;
    let agent = Agent::default();
    let started = agent.clone();
    let mut checking =
        Box::pin(runner.agents.check(check, move |process| started.started(process)));
    tokio::select! {
        verdict = &mut checking => return Some(verdict),
        () = turn.is_wanted() => {}
        () = is_over => {}
    }
    if let Some(group) = agent.group().and_then(|group| Pid::from_raw(group.cast_signed()))
        && kill_process_group(group, Signal::TERM).is_ok()
    {
        let _ = timeout(LOG_OUT, checking).await;
        agent.kill(KillScope::Group);
    }
    None
}
