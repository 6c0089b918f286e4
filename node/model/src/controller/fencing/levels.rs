//! Puts the devices that fence a node into their order, and writes their calls for the node that makes them.

use lockstep_engine::parse::Document;
use lockstep_engine::value::duration_ms;

use super::disks;
use crate::cluster::fencing::devices::Configured;
use crate::cluster::fencing::topology::topology;
use crate::cluster::status;
use crate::orders::{Attempt, Device, FENCE, IF_LISTED, Operation, Reach, TARGET};

/// Time limit for one device unless the configuration has another, in milliseconds.
const DEFAULT_TIMEOUT_MS: u64 = 60_000;

/// Devices that act on a node together.
pub(super) struct Level<'a> {
    cib: &'a Document,
    target: &'a str,
    action: &'a str,
    pub(super) devices: Vec<&'a Configured>,
    /// Whether these are all outlets that may feed the target, and not a level of the configuration.
    pub(super) is_all_outlets: bool,
}

/// The levels to try in turn for an action on a node.
pub(super) fn levels<'a>(
    cib: &'a Document,
    devices: &'a [Configured],
    target: &'a str,
    action: &'a str,
) -> Vec<Level<'a>> {
    let level = |devices| Level { cib, target, action, devices, is_all_outlets: false };
    let able = || devices.iter().filter(|it| !it.is_watchdog() && it.can_fence(target));
    // Every device that has to let a node in does.
    let unfencing = Vec::from_iter(able().filter(|it| action == "on" && it.unfences));
    if !unfencing.is_empty() {
        return vec![level(unfencing)];
    }
    let mut levels: Vec<Level<'a>> = if let Some(topology) = topology(cib, target) {
        // A level with a device that is not there cannot be had.
        let named =
            |ids: Vec<&str>| ids.into_iter().map(|id| able().find(|it| it.id == id)).collect();
        topology.into_values().filter_map(named).map(level).collect()
    } else {
        // A second outlet is another supply of the machine, and never an alternative.
        let (outlets, others): (Vec<_>, Vec<_>) = able().partition(|it| it.is_outlet());
        let mut levels = Vec::from_iter(others.into_iter().map(|device| level(vec![device])));
        if let Some(first) = able().position(Configured::is_outlet) {
            levels.insert(first, Level { is_all_outlets: true, ..level(outlets) });
        }
        levels
    };
    levels.retain(|level| !level.devices.iter().all(|it| it.is_heuristic()));
    levels
}

impl Level<'_> {
    /// Whether nothing runs on the target any more when half of these voters have fenced it with this level.
    pub(super) fn ends_processes(&self, voters: usize) -> bool {
        self.devices.iter().any(|device| device.ends_processes(voters))
    }

    pub(super) fn is_usable_from(&self, node: &str) -> bool {
        self.devices.iter().all(|device| {
            device.may_be_used_from(node)
                && Device::new(device.parameters_on(node)).reach(self.target) != Reach::No
        })
    }

    /// The calls that a node makes for this level.
    pub(super) fn attempts_from(&self, node: &str) -> Vec<Attempt> {
        let attempt = |device: &Configured, action: &str, required| Attempt {
            operation: self.call(device, node, action),
            required,
        };
        let all = self.devices.iter();
        if !self.is_split(node) {
            return all.map(|device| attempt(device, self.action, true)).collect();
        }
        let supplies = all.clone().filter(|device| !device.only_takes_access());
        let off = all.map(|device| attempt(device, "off", true));
        off.chain(supplies.map(|device| attempt(device, "on", false))).collect()
    }

    /// Whether a reboot is split into `off` for all devices, and then `on` for the supplies of power.
    fn is_split(&self, node: &str) -> bool {
        match self.devices[..] {
            _ if self.action != "reboot" => false,
            [only] if only.only_takes_access() => {
                let settings = Device::new(only.parameters_on(node));
                // The agent's own reboot may give the storage back, and an executor would switch several plugs on again.
                only.unfences && settings.get("pcmk_reboot_action").is_none()
                    || settings.plugs(self.target).len() > 1
            }
            [_] => false,
            _ => true,
        }
    }

    fn call(&self, device: &Configured, node: &str, action: &str) -> Operation {
        let Self { cib, target, .. } = *self;
        let settings = Device::new(device.parameters_on(node));
        let is_usual = settings.plug_parameter().is_none();
        // Action and target come from the order, not from the configuration.
        let is_said = |name: &str| match name {
            "plug" => is_usual,
            name => name == "action" || name == TARGET,
        };
        let mut parameters = device.parameters_on(node).to_vec();
        parameters.retain(|(name, _)| !is_said(name));
        parameters
            .extend(is_usual.then(|| ("plug".into(), settings.argument("plug", target).into())));
        parameters.push(("action".into(), action.to_owned()));
        parameters.push((TARGET.into(), target.to_owned()));
        if self.is_all_outlets && self.devices.len() > 1 {
            parameters.push((IF_LISTED.into(), "true".into()));
        }
        // A single device keeps the timeout of the reboot that its `off` replaces.
        let of_reboot = || settings.timeout_ms(self.action).filter(|_| self.devices.len() == 1);
        let timeout_ms = settings.timeout_ms(action).or_else(of_reboot);
        let mut operation = Operation {
            resource: device.id.clone(),
            agent: device.agent.clone(),
            task: FENCE.to_owned(),
            interval_ms: 0,
            timeout_ms: timeout_ms.unwrap_or_else(|| cluster_timeout_ms(cib)),
            start_delay_ms: 0,
            parameters,
        };
        if device.uses_disks() {
            disks::complete_order(&mut operation, cib, target);
        }
        operation
    }
}

/// Time limit for one device by the cluster's options, in milliseconds.
pub(super) fn cluster_timeout_ms(cib: &Document) -> u64 {
    let ms = status::option(cib, "fencing-timeout").and_then(duration_ms);
    let ms = ms.and_then(|ms| u64::try_from(ms).ok());
    ms.filter(|ms| *ms > 0).unwrap_or(DEFAULT_TIMEOUT_MS)
}
