//! Keeps the secrets that an order does not need from a machine without a controller.

use crate::orders::{MAY_ADOPT, Operation, Work, is_own_parameter};
use crate::watching::HEALTH_CHECK_PARAMETER;

pub(super) fn withhold(work: &mut Work) {
    let Work::Operate(operation) = work else { return };
    operation.parameters.retain(|(name, _)| name != HEALTH_CHECK_PARAMETER);
    if spares_its_device(operation) {
        operation.parameters.retain(|(name, _)| !is_own_parameter(name) && name != MAY_ADOPT);
    }
}

/// A stop never calls a fence device. A probe only does where it was started, with the parameters of that start.
fn spares_its_device(operation: &Operation) -> bool {
    operation.agent.class == "stonith"
        && operation.interval_ms == 0
        && matches!(operation.task.as_str(), "monitor" | "stop")
}
