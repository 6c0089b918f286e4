//! Lets the stop of a guest succeed only after its process has ended.

use std::time::Duration;

use lockstep_model::orders::{Outcome, ResultCode};

use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::{Guest, GuestRun};
use crate::host::agent::Pending;
use crate::host::agent::libvirt::GuestState;

/// The longest time that a process gets to end by itself after its agent's stop.
const GRACE: Duration = Duration::from_secs(5);
/// The least time that a process gets in all, even if the agent has used up the timeout.
const LEAST_WAIT: Duration = Duration::from_secs(2);
/// Pause between two looks at a process.
const LOOK_EVERY: Duration = Duration::from_millis(50);
const UNSEEN: &str = "the guest has migrated here, and cannot be found without its definition";

impl GuestRun {
    pub(super) async fn stop(&self, call: Pending<Outcome>) -> Outcome {
        let began = Instant::now();
        let guest = self.find().await;
        let was_unseen = self.guests.known().unseen.remove(&self.operation.resource);
        match &guest {
            Some(guest) => self.discard_if_frozen(guest).await,
            None if was_unseen => return Outcome::error(UNSEEN),
            None => {}
        }
        let outcome = call.await;
        if outcome.code.effective() != ResultCode::OK {
            return outcome;
        }
        let left = Duration::from_millis(self.operation.timeout_ms).saturating_sub(began.elapsed());
        if let Some(guest) = guest
            && !guest.end_within(left.max(LEAST_WAIT)).await
        {
            let (name, process) = (guest.name, guest.process.id);
            let why =
                format!("the agent calls {name} stopped, but its process {process} still runs");
            return Outcome::error(why).with_output(outcome.output.as_bytes());
        }
        self.forget();
        outcome
    }

    /// A half of a migration cannot shut down. The agent would wait for that until its timeout.
    async fn discard_if_frozen(&self, guest: &Guest) {
        let (state, guest) = (self.present_state(guest).await, &guest.name);
        if matches!(state, GuestState::Stranded | GuestState::Incomplete)
            && let Err(error) = self.hypervisor.destroy(guest).await
        {
            tracing::warn!(guest, %error, "cannot discard a half of a migration");
        }
    }
}

impl Guest {
    /// Returns whether the process has ended. One that outlives the agent's success gets SIGTERM, as from the
    /// `virsh destroy` with which the agent ends any guest that stays. Failing instead would end all guests of the host.
    async fn end_within(&self, time: Duration) -> bool {
        let grace = GRACE.min(time / 2);
        if self.ends_by_itself(grace).await {
            return true;
        }
        let (guest, process) = (&self.name, self.process.id);
        tracing::warn!(guest, process, "the agent has not stopped its guest: sending SIGTERM");
        self.process.terminate();
        self.ends_by_itself(time.saturating_sub(grace)).await
    }

    async fn ends_by_itself(&self, time: Duration) -> bool {
        let began = Instant::now();
        loop {
            // The last look comes after the limit, also if the executor has paused.
            let (guest, is_last) = (self.clone(), began.elapsed() >= time);
            let has_ended = spawn_blocking(move || !guest.runs()).await.unwrap_or(false);
            if has_ended || is_last {
                return has_ended;
            }
            sleep(LOOK_EVERY).await;
        }
    }
}
