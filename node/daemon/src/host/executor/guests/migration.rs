//! Reports the progress of an outgoing migration, and cancels it on an operator's request.

use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_model::checks::Verdict;
use lockstep_model::orders::{Outcome, ResultCode};
use tokio::time::sleep;

use super::GuestRun;
use crate::host::agent::Pending;
use crate::host::executor::warnings::{Topic, Warning};

/// Pause between two looks at the progress. Each change costs an entry in the log.
const LOOK_EVERY: Duration = Duration::from_secs(3);
/// Pause between two attempts to cancel. libvirt has no job to abort while the agent is still connecting.
const ABORT_AGAIN: Duration = Duration::from_secs(1);

impl GuestRun {
    pub(super) async fn migrate(&self, order: &str, call: Pending<Outcome>) -> Outcome {
        let Some(guest) = self.find().await else { return call.await };
        self.begin_migration(&guest);
        let mut is_cancelled = false;
        let outcome = tokio::select! {
            outcome = call => outcome,
            never = self.show_progress(&guest.name) => never,
            never = self.abort_on_request(order, &guest.name, &mut is_cancelled) => never,
        };
        if is_cancelled && outcome.code.effective() != ResultCode::OK {
            return Outcome { reason: "an operator has cancelled it".into(), ..outcome };
        }
        outcome
    }

    async fn show_progress(&self, guest: &str) -> ! {
        let note = Warning::new(&self.guests.warnings, &self.operation.resource, Topic::Migration);
        let to = self.operation.parameter("CRM_meta_migrate_target").unwrap_or_default();
        let (since, timeout_s) = (Clock::start().unix_s(), self.operation.timeout_ms / 1000);
        let mut percent = None;
        loop {
            note.raise(Verdict::Migrates { to: to.to_owned(), since, timeout_s, percent });
            sleep(LOOK_EVERY).await;
            percent = self.hypervisor.progress_of(guest).await;
        }
    }

    async fn abort_on_request(&self, order: &str, guest: &str, is_cancelled: &mut bool) -> ! {
        let mut demands = self.guests.demands.clone();
        if demands.wait_for(|demand| demand.cancelled.as_deref() == Some(order)).await.is_err() {
            std::future::pending::<!>().await;
        }
        // The agent may end before `virsh` has confirmed the abort.
        *is_cancelled = true;
        while let Err(error) = self.hypervisor.abort_migration(guest).await {
            tracing::debug!(guest, %error, "cannot cancel the migration yet");
            sleep(ABORT_AGAIN).await;
        }
        std::future::pending().await
    }
}
