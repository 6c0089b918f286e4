//! Finds a guest that has migrated to a host which cannot read its definition.
//!
//! libvirt sends the definition along, so the migration succeeds. The agent then fails, and calls the guest stopped.

use lockstep_model::orders::{Outcome, ResultCode, Status};

use super::GuestRun;
use crate::host::agent::Pending;
use crate::host::agent::libvirt::GuestState;

impl GuestRun {
    pub(super) async fn arrive(&self, call: Pending<Outcome>) -> Outcome {
        let outcome = call.await;
        if outcome.code != ResultCode::NOT_INSTALLED {
            return outcome;
        }
        let Some(guest) = self.find().await else {
            self.guests.known().unseen.insert(self.operation.resource.clone());
            return outcome;
        };
        match self.hypervisor.state_of(Some(&guest.name)).await {
            // Its monitor will warn.
            GuestState::Running | GuestState::Paused(_) => {
                Outcome::new(ResultCode::OK, Status::Done, "")
            }
            _ => outcome,
        }
    }
}
