//! Reads from the configuration how soon a fencing would end its target.

use lockstep_engine::graph::GraphAction;
use lockstep_engine::value::duration_ms;

use super::{levels, priority_delay_ms};
use crate::cluster::Cluster;
use crate::orders::fence_agents::asks_a_cloud;

/// The configured delay of a node's fencing, and the kind of its devices.
#[derive(Clone, Copy, Debug)]
pub(in crate::controller) struct Pace {
    /// The bounds of the delay, in milliseconds. They differ if it is random.
    pub(in crate::controller) least_ms: u64,
    pub(in crate::controller) most_ms: u64,
    pub(in crate::controller) asks_a_cloud: bool,
}

impl Pace {
    /// The pace of the first level that ends a node, with the delay of its planned fencing; `None` without such a level.
    pub(in crate::controller) fn of(
        cluster: &Cluster,
        target: &str,
        planned: Option<&GraphAction>,
    ) -> Option<Self> {
        let devices = cluster.fence_devices();
        let levels = levels(cluster.cib(), &devices, target, "reboot");
        let level = levels.iter().find(|level| level.ends_processes(cluster.voter_count()))?;
        let delays = level.devices.iter().flat_map(|it| it.settings()).map(|settings| {
            // Most agents have a delay of their own.
            let own_ms = settings.get("delay").and_then(duration_ms).unwrap_or(0).unsigned_abs();
            let (least_ms, most_ms) = settings.delay_ms(target);
            (least_ms.saturating_add(own_ms), most_ms.saturating_add(own_ms))
        });
        let (least_ms, most_ms) = delays.max()?;
        let priority_ms = planned.map_or(0, priority_delay_ms);
        Some(Self {
            least_ms: least_ms.saturating_add(priority_ms),
            most_ms: most_ms.saturating_add(priority_ms),
            asks_a_cloud: level.devices.iter().any(|device| asks_a_cloud(&device.agent.kind)),
        })
    }
}
