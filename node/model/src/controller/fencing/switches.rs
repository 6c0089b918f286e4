//! Selects the fence devices that can tell whether a machine has power.

use lockstep_engine::parse::Document;

use super::{can_be_had, is_disabled, levels};
use crate::checks;
use crate::cluster::Cluster;
use crate::cluster::fencing::devices::Configured;
use crate::orders::{Attempt, Operation};

/// The fence devices of a cluster, read once for several questions.
pub(crate) struct Switches<'c> {
    cib: &'c Document,
    devices: Vec<Configured>,
}

/// The devices that can be asked about the power of one machine.
pub(crate) struct TargetSwitches {
    /// The levels that can prove that it is off. No check has found that one of their devices calls it off while it runs.
    pub(crate) exact: Vec<Vec<Operation>>,
    /// The devices of the other levels, which can only prove that it is on.
    pub(crate) others: Vec<Operation>,
}

impl<'c> Switches<'c> {
    pub(crate) fn of(cluster: &'c Cluster) -> Self {
        let cib = cluster.cib();
        let devices = if is_disabled(cib) { Vec::new() } else { cluster.fence_devices() };
        Self { cib, devices }
    }

    /// The power switches of a target's fencing. There are none if the node `asker` may not use one of them, which might
    /// say "on".
    pub(crate) fn of_target(&self, target: &str, asker: &str) -> TargetSwitches {
        let device =
            |call: &Operation| self.devices.iter().find(|device| device.id == call.resource);
        let is_switch = |call: &Operation| device(call).is_some_and(Configured::is_power_switch);
        let is_exact = |call: &Operation| {
            device(call).is_some_and(|device| device.has_exact_status)
                && !checks::says_off(self.cib, &call.resource, target)
        };
        let switches = |level: Vec<Attempt>| -> Vec<Operation> {
            level.into_iter().map(|attempt| attempt.operation).filter(is_switch).collect()
        };
        let mut levels = levels(self.cib, &self.devices, target, "off");
        levels.retain(|level| level.iter().any(|attempt| is_switch(&attempt.operation)));
        if !levels.iter().all(|level| can_be_had(&self.devices, level, asker)) {
            levels.clear();
        }
        let (exact, others): (Vec<_>, Vec<_>) =
            levels.into_iter().map(switches).partition(|level| level.iter().all(is_exact));
        TargetSwitches { exact, others: others.concat() }
    }
}
