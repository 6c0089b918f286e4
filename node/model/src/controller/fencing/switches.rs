//! Selects the fence devices that can tell whether a machine has power.

use lockstep_engine::parse::Document;

use super::{Level, is_disabled, levels};
use crate::checks;
use crate::cluster::Cluster;
use crate::cluster::fencing::devices::Configured;
use crate::orders::Operation;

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
        let mut levels = levels(self.cib, &self.devices, target, "off");
        levels.retain(|level| level.devices.iter().any(|device| device.is_power_switch()));
        if !levels.iter().all(|level| level.is_usable_from(asker)) {
            levels.clear();
        }
        for level in &mut levels {
            level.devices.retain(|device| device.is_power_switch());
        }
        let is_exact = |device: &&Configured| {
            device.has_exact_status && !checks::says_off(self.cib, &device.id, target)
        };
        let (exact, others): (Vec<_>, Vec<_>) =
            levels.into_iter().partition(|level| level.devices.iter().all(is_exact));
        let calls = |level: &Level<'_>| -> Vec<Operation> {
            level.attempts_from(asker).into_iter().map(|attempt| attempt.operation).collect()
        };
        TargetSwitches {
            exact: exact.iter().map(calls).collect(),
            others: others.iter().flat_map(calls).collect(),
        }
    }
}
