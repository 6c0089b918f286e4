//! Fence devices that use shared disks.

use lockstep_engine::parse::Document;

use crate::cluster::{Cluster, attributes};
use crate::controller::Controller;
use crate::orders::{Device, Operation};
use crate::sbd::{self, Announcement};

/// The disks that a node has to watch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::controller) struct DiskSet {
    pub(in crate::controller) paths: Vec<String>,
    /// The name in the node's slots.
    pub(in crate::controller) name: String,
}

/// The disks of the first such device that may fence a node.
pub(in crate::controller) fn configured_for(cluster: &Cluster, node: &str) -> Option<DiskSet> {
    if !cluster.has_shared_disks() {
        return None;
    }
    let devices = cluster.fence_devices();
    let device = devices.iter().find(|device| device.uses_disks() && device.can_fence(node))?;
    let device = Device::new(device.parameters_on(node));
    Some(DiskSet { paths: sbd::configured_paths(device), name: device.plug(node).into_owned() })
}

/// Adds the target's announcement to an order. The time that the target needs comes on top of the timeout.
pub(super) fn complete_order(operation: &mut Operation, cib: &Document, target: &str) {
    let announced = attributes::of_last_life(cib, target, Announcement::ATTRIBUTE);
    let wait_ms = announced.and_then(Announcement::watch_in).map_or(0, |watch| watch.off_within_ms);
    operation.agent.kind = sbd::BUILT_IN.to_owned();
    operation.timeout_ms = operation.timeout_ms.saturating_add(wait_ms);
    operation.parameters.push((sbd::ANNOUNCED.into(), announced.unwrap_or_default().into()));
}

impl Controller {
    /// Whether the log contains the present process of a node's executor.
    pub fn has_joined(&self, node: &str) -> bool {
        let known = self.peers.get(node).zip(self.cluster.nodes().get(node));
        known.is_some_and(|(peer, record)| peer.executor.incarnation == record.incarnation)
    }

    /// Refuses a take-over while the other controller may rely on an announcement of this node's earlier life. That
    /// controller would count this node as fenced, and both would continue.
    ///
    /// A node announces only after its arrival was committed. So a controller that stored the announcement knows
    /// about the arrival. The announcement is the controller's, and outlasts a restart of the executor.
    pub(in crate::controller) fn check_own_announcement(&self, own: &str) -> Result<(), String> {
        let known = self.peers.get(own).zip(self.cluster.life(own));
        let is_same_tenure = known.is_some_and(|(peer, life)| life.is_open_for(&peer.tenant()));
        let is_current = (is_same_tenure || self.has_joined(own))
            && self.cluster.disk_announcement(own).is_some();
        if is_current || configured_for(&self.cluster, own).is_none() {
            return Ok(());
        }
        Err(format!("{own} has not announced since its start whether it watches the shared disks"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controller::testing::Sim;

    #[test]
    fn an_announcement_outlasts_its_executor_but_no_boot() {
        for boots in [false, true] {
            let mut sim = Sim::machines(3);
            sim.configure_as(
                r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
                <primitive id="sbd" class="stonith" type="fence_sbd"/></resources><constraints/></configuration></cib>"#,
            );
            sim.run(3_000);
            sim.set_attribute(0, Announcement::ATTRIBUTE, r#""idle""#);
            sim.cut_power(&[1, 2]);
            if boots {
                sim.cut_power(&[0]);
                sim.boot_machine(0);
            } else {
                sim.kill_executor(0);
                sim.run_executor(0);
            }
            sim.run(200);
            assert!(!sim.controller(0).has_joined("n1"));
            assert_eq!(sim.controller(0).check_own_announcement("n1").is_err(), boots);
        }
    }
}
