//! Finds fence devices and fencing levels that would not do what an operator expects.

use lockstep_engine::config::NodeKind;
use lockstep_engine::constraint::Constraints;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Cluster, Diagnostic};

use crate::cluster::fencing::devices::{self, Configured};
use crate::cluster::fencing::topology::{all_levels, devices_of, selects, topology};
use crate::orders::Device;
use crate::{completion, edit};

#[cfg(test)]
mod tests;

/// The enabled devices of a cluster, and their targets.
pub struct Setup<'c> {
    cib: &'c Document,
    devices: Vec<Configured>,
    /// The nodes that devices fence, each with the devices in its levels, if it has levels.
    nodes: Vec<(&'c str, Option<Vec<&'c str>>)>,
    has_unfencing: bool,
}

/// A setting with which a device fails, or reports a fencing that has not happened.
pub struct Hazard {
    pub device: String,
    /// What the device does, to follow its name.
    pub fault: String,
    pub remedy: String,
}

impl Hazard {
    fn new(device: &Configured, fault: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { device: device.id.clone(), fault: fault.into(), remedy: remedy.into() }
    }
}

/// The hazards, and the devices and levels that have no effect.
pub(super) fn warnings(
    cib: &Document,
    cluster: &Cluster,
    constraints: &Constraints,
    now: Timestamp,
) -> Vec<Diagnostic> {
    let setup = Setup::new(cib, cluster, constraints, now);
    let doubts =
        setup.devices.iter().flat_map(|it| [setup.never_on(it), setup.hidden(it)]).flatten();
    let of_devices = setup.hazards().chain(doubts).map(|Hazard { device, fault, remedy }| {
        let message = format!("fence device '{device}' {fault}: {remedy}");
        Diagnostic::warning(edit::resource(cib, &device), message)
    });
    all_levels(cib).filter_map(|level| setup.without_nodes(level)).chain(of_devices).collect()
}

impl<'c> Setup<'c> {
    pub fn new(
        cib: &'c Document,
        cluster: &'c Cluster,
        constraints: &Constraints,
        now: Timestamp,
    ) -> Self {
        let machines = cluster.state.nodes.iter().filter(|node| node.kind != NodeKind::Guest);
        let in_levels = |node| Some(topology(cib, node)?.into_values().flatten().collect());
        Self {
            cib,
            devices: devices::enabled(devices::of_state(
                cib,
                &cluster.config,
                &cluster.state,
                constraints,
                now,
            )),
            nodes: machines.map(|node| (&*node.name, in_levels(&node.name))).collect(),
            has_unfencing: cluster.config.options.unfencing || completion::adds_unfencing(cib),
        }
    }

    /// Whether a device should be able to fence a node through shared disks.
    pub fn has_disks_for(&self, node: &str) -> bool {
        self.devices.iter().any(|device| device.uses_disks() && device.can_fence(node))
    }

    /// A node that joins can cause one without any change by an operator.
    pub fn hazards(&self) -> impl Iterator<Item = Hazard> {
        self.devices
            .iter()
            .flat_map(|it| [self.leaves_a_supply(it), stray_entry(it), defused(it)])
            .flatten()
    }

    /// The engine reports the levels that name an unknown node.
    fn without_nodes(&self, level: ElementId) -> Option<Diagnostic> {
        let cib = self.cib;
        let is_idle = cib.attr(level, "target").is_none()
            && !self.nodes.is_empty()
            && !self.nodes.iter().any(|(node, _)| selects(cib, level, node));
        let id = cib.id(level).filter(|_| is_idle)?;
        let message = format!("fencing level '{id}' has no effect, because it matches no node");
        Some(Diagnostic::warning(level, message))
    }

    fn never_on(&self, device: &Configured) -> Option<Hazard> {
        let is_undone = device.unfences && self.has_unfencing;
        (device.only_takes_access() && !device.only_listens() && !is_undone).then(|| {
            let remedy = "unless it switches the power, set its option provides=unfencing";
            Hazard::new(device, "never gives a node its access back", remedy)
        })
    }

    fn hidden(&self, device: &Configured) -> Option<Hazard> {
        let mut targets = self.nodes.iter().filter(|(node, _)| device.can_fence(node)).peekable();
        targets.peek()?;
        targets
            .all(|(_, used)| used.as_ref().is_some_and(|used| !used.contains(&&*device.id)))
            .then(|| {
                let fault = "fences no node, because no fencing level of its nodes names it";
                Hazard::new(device, fault, "add it to one")
            })
    }

    /// A device that acts together with another one of its kind only switches one of a machine's supplies or paths.
    fn leaves_a_supply(&self, device: &Configured) -> Option<Hazard> {
        let is_alike = |other: &&Configured| {
            other.id != device.id
                && (other.agent == device.agent || other.is_outlet() && device.is_outlet())
        };
        let share_a_level = |other: &Configured| {
            let names = |level, it: &Configured| devices_of(self.cib, level).any(|id| id == it.id);
            all_levels(self.cib).any(|level| names(level, device) && names(level, other))
        };
        let shared_without_levels = |other: &Configured| {
            let mut nodes = self.nodes.iter().filter(|(_, used)| used.is_none()).map(|it| it.0);
            nodes.find(|node| device.can_fence(node) && other.can_fence(node))
        };
        let partner = self.devices.iter().filter(is_alike).find(|other| {
            share_a_level(other) || device.is_outlet() && shared_without_levels(other).is_some()
        })?;
        let other = &partner.id;
        if device.settings().any(|it| it.action("off") == "reboot") {
            let fault = format!("is never off together with '{other}'");
            return Some(Hazard::new(device, fault, "remove pcmk_off_action=reboot"));
        }
        // Outlets need no level.
        let node = shared_without_levels(partner).filter(|_| !device.is_outlet())?;
        let fault = format!("may fence {node} without '{other}'");
        Some(Hazard::new(device, fault, format!("give {node} a fencing level")))
    }
}

fn stray_entry(device: &Configured) -> Option<Hazard> {
    let entry = device.settings().find_map(Device::stray_entry)?;
    let fault = format!("ignores '{entry}' in pcmk_host_map");
    Some(Hazard::new(device, fault, "write NODE:PLUG,PLUG without blanks"))
}

fn defused(device: &Configured) -> Option<Hazard> {
    device.settings().find_map(|settings| {
        let action = ["reboot", "off"].into_iter().find(|action| settings.is_defused(action))?;
        let fault = format!("cannot fence with pcmk_{action}_action={}", settings.action(action));
        Some(Hazard::new(device, fault, "remove that"))
    })
}
