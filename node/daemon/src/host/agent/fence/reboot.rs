//! Reboots a machine in two steps: `off`, which counts, and `on`, which does not.
//!
//! An agent on the library of `fence-agents` takes the same steps for `reboot`. But it only answers once the machine is on
//! again, so the fencing of a broken machine would time out. It would also resume a suspended guest.

use std::sync::Arc;
use std::time::Duration;

use lockstep_model::orders::{
    Device, Operation, Outcome, ResultCode, TARGET, may_hide_suspension, switches_machines,
};

use super::Fence;
use crate::host::agent::Run;
use crate::host::agent::metadata::Metadata;
use crate::host::agent::process::Finished;
use crate::host::agent::read_result;

/// A parameter that all agents on that library have.
const LIBRARY_PARAMETER: &str = "disable_timeout";
/// The parameter that names the agent's action for a reboot.
const REBOOT_ACTION: &str = "pcmk_reboot_action";
/// The line that the library prints if `off` had nothing to do.
const ALREADY_OFF: &str = "Success: Already OFF";
/// The output of a reboot whose `on` has failed.
pub(super) const LEFT_OFF: &str = "on has failed";
/// The longest time for which an `on` in the background keeps other actions from its device.
const TURN_OF_ON: Duration = Duration::from_secs(5);

/// A device has failed to switch a fenced machine on again.
pub(super) struct LeftOff;

impl Fence {
    /// Whether a device's reboot is replaced by the two steps. An operator's choice of action or method stays.
    pub(super) async fn reboots_in_steps(&self, operation: &Operation) -> bool {
        let takes_steps = |metadata: Arc<Metadata>| {
            let method = metadata.parameters.iter().find(|it| it.name == "method");
            let method = operation.parameter("method").or_else(|| method?.default.as_deref());
            metadata.has_parameter(LIBRARY_PARAMETER)
                && metadata.has_action("off")
                && method.is_none_or(|method| !method.eq_ignore_ascii_case("cycle"))
        };
        operation.parameter(REBOOT_ACTION).is_none()
            && !self.uses_disks(&operation.agent.kind)
            && self.metadata(&operation.agent).await.is_some_and(takes_steps)
            && self.gives_back(operation).await
    }

    /// Takes both steps. Returns the outcome of the first one.
    pub(super) async fn reboot_in_steps(
        self: &Arc<Self>,
        operation: &Operation,
        target: &str,
        run: &Run,
    ) -> Outcome {
        // The step keeps the timeout and the retries of a reboot.
        let mut first = operation.clone();
        first.parameters.push((REBOOT_ACTION.into(), "off".into()));
        let off = self.switch(&first, "reboot", target, run).await;
        if off.code == ResultCode::OK
            && !stays_off(operation, &off)
            && self.switch_on(operation, run).await.is_err()
        {
            return off.with_output(LEFT_OFF.as_bytes());
        }
        off
    }

    /// Switches a fenced machine on again, in the background if that is safe. It is not for an outlet: another node may
    /// share that, and its fencing begins when this one has ended.
    pub(super) async fn switch_on(
        self: &Arc<Self>,
        operation: &Operation,
        run: &Run,
    ) -> Result<(), LeftOff> {
        if switches_machines(&operation.agent.kind) {
            tokio::spawn(self.clone().switch_on_aside(operation.clone(), run.order.clone()));
            Ok(())
        } else {
            let target = operation.parameter(TARGET).unwrap_or_default();
            let on = self.switch(operation, "on", target, run).await;
            let result = if on.code == ResultCode::OK { Ok(()) } else { Err(LeftOff) };
            log_failure(operation, on);
            result
        }
    }

    async fn switch_on_aside(self: Arc<Self>, operation: Operation, order: String) {
        let limit = Device::new(&operation.parameters).action_limit();
        let room = self.room(&operation.resource, limit).await;
        let run = Run { order, started: Box::new(|_| ()) };
        let mut call = std::pin::pin!(self.call_agent(&operation, "on", &run));
        let outcome = if let Ok(outcome) = tokio::time::timeout(TURN_OF_ON, &mut call).await {
            outcome
        } else {
            drop(room);
            call.await
        };
        log_failure(&operation, outcome);
    }
}

/// Whether a machine stays off after this `off`, because it may have been suspended before.
pub(super) fn stays_off(operation: &Operation, off: &Outcome) -> bool {
    off.output == ALREADY_OFF && may_hide_suspension(&operation.agent.kind)
}

/// The outcome of a fence agent. The output of a success tells whether the machine was off already.
pub(super) fn read_switching(operation: &Operation, finished: Finished) -> Outcome {
    let was_off = finished.succeeded()
        && String::from_utf8_lossy(&finished.stdout).lines().any(|it| it.trim() == ALREADY_OFF);
    let outcome = read_result(operation, finished);
    if was_off { outcome.with_output(ALREADY_OFF.as_bytes()) } else { outcome }
}

fn log_failure(operation: &Operation, on: Outcome) {
    if on.code != ResultCode::OK {
        let (device, node) = (&operation.resource, operation.parameter(TARGET));
        tracing::warn!(
            device,
            node,
            reason = on.reason,
            "the fenced machine has not come on again"
        );
    }
}
