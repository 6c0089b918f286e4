//! Selects the fence devices that can tell whether a machine has power.

use lockstep_engine::parse::Document;

use super::devices::{Configured, devices};
use super::{can_be_had, is_disabled, levels, planned_for};
use crate::checks;
use crate::cluster::Cluster;
use crate::orders::{Attempt, Operation};

/// The fence devices of a cluster, read once for several questions.
pub(crate) struct Switches<'c> {
    cib: &'c Document,
    devices: Vec<Configured>,
}

impl<'c> Switches<'c> {
    pub(crate) fn of(cluster: &'c Cluster) -> Self {
        let cib = cluster.cib();
        let devices =
            if is_disabled(cib) { Vec::new() } else { devices(cib, planned_for(cluster)) };
        Self { cib, devices }
    }

    /// The power switches in those levels of a target's fencing that the node `asker` may use. A level is left out if a
    /// check has found that one of them calls the running machine off.
    pub(crate) fn levels(&self, target: &str, asker: &str) -> Vec<Vec<Operation>> {
        let is_switch = |call: &Operation| {
            self.devices.iter().any(|device| device.id == call.resource && device.is_power_switch())
        };
        let is_credible = |call: &Operation| !checks::says_off(self.cib, &call.resource, target);
        let switches = |level: Vec<Attempt>| -> Vec<Operation> {
            level.into_iter().map(|attempt| attempt.operation).filter(is_switch).collect()
        };
        levels(self.cib, &self.devices, target, "off")
            .into_iter()
            .filter(|level| can_be_had(&self.devices, level, asker))
            .map(switches)
            .filter(|level| !level.is_empty() && level.iter().all(is_credible))
            .collect()
    }
}
