//! Asks a fence device about a node, without fencing it.

use lockstep_model::checks::Verdict;
use lockstep_model::controller::forecast::controls_access;
use lockstep_model::orders::{Ask, Device, Operation, Reach, ResultCode, Status, TARGET};

use super::{Fence, IS_OFF};
use crate::host::agent::check::fails;
use crate::host::agent::ocf::read_result;
use crate::host::agent::{Run, process};

impl Fence {
    /// Whether the device of a fencing would work. The question takes no turn from real fencings, and is not repeated.
    pub(in crate::host::agent) async fn check(&self, fencing: &Operation, run: &Run) -> Verdict {
        let kind = &fencing.agent.kind;
        // The controllers watch shared disks all the time.
        if self.uses_disks(kind) {
            return Verdict::Works;
        }
        let device = Device::new(&fencing.parameters);
        let target = device.last(TARGET).unwrap_or_default();
        let metadata = self.metadata(&fencing.agent).await;
        let has = |action| metadata.as_ref().is_some_and(|metadata| metadata.has_action(action));
        let may_list = matches!(device.reach(target), Reach::Ask(Ask::List | Ask::Either));
        if may_list && has("list") && self.is_listed(fencing, target, run).await == Some(false) {
            return Verdict::OutOfReach;
        }
        let action = if has("status") { "status" } else { "monitor" };
        let outcome = match self.ask(fencing, device.action(action), process::KEPT, run).await {
            Ok(finished) => read_result(fencing, finished),
            Err(outcome) => outcome,
        };
        match outcome.code {
            ResultCode::OK => Verdict::Works,
            IS_OFF if action == "status" && outcome.status == Status::Done => {
                // A node has no access to its disks until it is let in.
                if controls_access(kind) { Verdict::Works } else { Verdict::SaysOff }
            }
            _ => fails(outcome),
        }
    }
}
