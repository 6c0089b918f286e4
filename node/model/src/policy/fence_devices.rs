//! Finds fence devices and fencing levels that would not do what an operator expects.

use std::collections::BTreeSet;

use lockstep_engine::config::NodeKind;
use lockstep_engine::constraint::Constraints;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Cluster, Diagnostic};

use crate::cluster::fencing::devices::{self, Configured};
use crate::cluster::fencing::self_fencing::configured_wait_ms;
use crate::cluster::fencing::topology::{all_levels, devices_of, selects, topology};
use crate::cluster::plan::policy::guarded;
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
    /// Whether the setting is wrong however the machines are wired.
    is_certain: bool,
}

impl Hazard {
    fn new(device: &Configured, fault: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            device: device.id.clone(),
            fault: fault.into(),
            remedy: remedy.into(),
            is_certain: false,
        }
    }
}

/// The hazards, and the devices and levels that have no effect.
pub(super) fn diagnostics(
    cib: &Document,
    cluster: &Cluster,
    constraints: &Constraints,
    now: Timestamp,
) -> Vec<Diagnostic> {
    let setup = Setup::new(cib, cluster, constraints, now);
    let doubts =
        setup.devices.iter().flat_map(|it| [setup.never_on(it), setup.hidden(it)]).flatten();
    let of_devices = setup.hazards().chain(doubts).map(|hazard| {
        let Hazard { device, fault, remedy, is_certain } = hazard;
        let message = format!("fence device '{device}' {fault}: {remedy}");
        let diagnostic = if is_certain { Diagnostic::error } else { Diagnostic::warning };
        diagnostic(edit::resource(cib, &device), message)
    });
    all_levels(cib).filter_map(|level| setup.without_nodes(level)).chain(of_devices).collect()
}

/// What the fencing of a configuration cannot prevent.
#[derive(Debug, Default)]
pub struct Gaps {
    /// The nodes that can only reset themselves, through a watchdog or a shared disk. A paused machine does not.
    pub self_fenced: BTreeSet<String>,
    /// The services that may migrate while a node can only be cut off from its storage. Such a node still completes a
    /// migration.
    pub migrating: BTreeSet<String>,
    /// The devices that unfence. A change of such a device restarts the services of its nodes.
    pub unfencing: BTreeSet<String>,
}

impl Gaps {
    /// There are none if fencing is disabled, or the engine cannot read the configuration.
    pub fn of(cib: &Document, now: Timestamp) -> Self {
        let read = guarded(|| Cluster::read(cib, now).ok()).flatten();
        let Some(Cluster { state, .. }) = read.filter(|it| it.config.options.fencing_enabled)
        else {
            return Self::default();
        };
        let devices = devices::devices(cib, now);
        let has_watchdogs = configured_wait_ms(cib).is_some();
        let (mut gaps, mut is_only_cut_off) = (Self::default(), false);
        for node in state.nodes.iter().filter(|node| node.kind != NodeKind::Guest) {
            let own = devices.iter().filter(|it| it.can_fence(&node.name) && !it.only_listens());
            let (resets, others): (Vec<_>, Vec<_>) =
                own.partition(|it| it.uses_disks() || it.is_watchdog());
            let may_reset = node.kind == NodeKind::Cluster && (has_watchdogs || !resets.is_empty());
            if may_reset && others.is_empty() {
                gaps.self_fenced.insert(node.name.clone());
            }
            is_only_cut_off |= resets.is_empty()
                && !others.is_empty()
                && others.iter().all(|it| it.only_takes_access());
        }
        let services = state.resources.iter().filter(|it| it.agent().is_some() && !it.removed);
        let migrating = services.filter(|it| it.meta.allow_migrate && it.connection_to.is_none());
        gaps.migrating.extend(migrating.filter(|_| is_only_cut_off).map(|it| it.config_id.clone()));
        gaps.unfencing.extend(devices.into_iter().filter(|it| it.unfences).map(|it| it.id));
        gaps
    }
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
    Some(Hazard {
        is_certain: true,
        ..Hazard::new(device, fault, "write NODE:PLUG,PLUG without blanks")
    })
}

fn defused(device: &Configured) -> Option<Hazard> {
    device.settings().find_map(|settings| {
        let action = ["reboot", "off"].into_iter().find(|action| settings.is_defused(action))?;
        let fault = format!("cannot fence with pcmk_{action}_action={}", settings.action(action));
        Some(Hazard { is_certain: true, ..Hazard::new(device, fault, "remove that") })
    })
}
