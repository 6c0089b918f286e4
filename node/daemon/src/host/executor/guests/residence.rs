//! Tells a guest that was restored in a paused state from a half of a migration.
//!
//! libvirt calls both `paused (migrating)`. A guest that was started here is only stranded after an order to migrate.

use lockstep_base::process::Process;
use lockstep_model::orders::Outcome;

use super::{Guest, GuestRun};
use crate::host::agent::Pending;
use crate::host::agent::libvirt::GuestState;

impl GuestRun {
    pub(super) async fn start(&self, call: Pending<Outcome>) -> Outcome {
        let outcome = call.await;
        if outcome.is_running()
            && let Some(Guest { process, .. }) = self.find().await
        {
            self.guests.resident.change(|all| {
                all.retain(|&(id, started)| Process { id, started }.is_running());
                all.insert((process.id, process.started));
            });
        }
        outcome
    }

    pub(super) fn begin_migration(&self, Guest { process, .. }: &Guest) {
        self.guests.resident.change(|all| all.remove(&(process.id, process.started)));
    }

    /// The hypervisor's word about a guest, corrected by the orders since its start.
    pub(super) async fn present_state(&self, Guest { name, process, .. }: &Guest) -> GuestState {
        let is_resident =
            || self.guests.resident.change(|all| all.contains(&(process.id, process.started)));
        match self.hypervisor.state_of(Some(name)).await {
            GuestState::Stranded if is_resident() => GuestState::Paused("restored".to_owned()),
            state => state,
        }
    }
}
