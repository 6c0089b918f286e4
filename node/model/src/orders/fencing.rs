//! The plan for fencing a node: levels of attempts.

use bincode::{Decode, Encode};

use super::Operation;

/// The task of an order to fence: parameter `action` is the action, `nodename` the target.
pub const FENCE: &str = "fence";
/// The parameter that contains the cluster's name for the target.
pub const TARGET: &str = "nodename";
/// The parameter of a call that its level does without if the device lists only other nodes.
pub const IF_LISTED: &str = "CRM_meta_if_listed";
/// Stands for the nodes' own watchdogs. There is no such program.
pub const WATCHDOG_AGENT: &str = "fence_watchdog";

/// The meta attribute of a fence device by which an operator says whether it ends everything that runs on its target.
pub const CUTS_POWER: &str = "lockstep-cuts-power";

/// The meta attribute of a fence device by which an operator says whether its status "off" is always true.
pub(crate) const EXACT_STATUS: &str = "lockstep-exact-status";

const LEFT_OFF: &str = " stays off";

/// The text with which an executor reports a successful fencing. The log and snapshots contain it,
/// and [`fencing_device`] reads the device from it, so its form stays the same.
pub fn fencing_report(action: &str, target: &str, device: &str) -> String {
    format!("{action} of {target} by {device}")
}

/// The part of a report that says that a device has failed to switch its target on again.
pub fn left_off_report(device: &str) -> String {
    format!("{device}{LEFT_OFF}")
}

/// The devices that have a [`left_off_report`] in the report of a fencing.
pub(crate) fn devices_left_off(report: &str) -> impl Iterator<Item = &str> {
    report.split(", ").filter_map(|part| part.strip_suffix(LEFT_OFF))
}

/// The first device that fenced a node, according to the [`fencing_report`] about it. The action can be another
/// one than was ordered: a device that cannot reboot a node switches it off and on.
pub fn fencing_device<'r>(report: &'r str, target: &str) -> Option<&'r str> {
    fencing_devices(report, target).next()
}

/// All devices in the report of a level, which joins their reports with commas.
pub(crate) fn fencing_devices<'r>(report: &'r str, target: &str) -> impl Iterator<Item = &'r str> {
    report.split(", ").filter_map(move |part| {
        let (action, rest) = part.split_once(" of ")?;
        rest.strip_prefix(target)?.strip_prefix(" by ").filter(|_| !action.contains(' '))
    })
}

/// The devices in the reason of a failed fencing, which has `DEVICE: why` for each, separated by semicolons.
pub fn failed_devices(reason: &str) -> impl Iterator<Item = &str> {
    let names = reason.split("; ").filter_map(|failure| Some(failure.split_once(": ")?.0));
    names.filter(|name| !name.contains(' '))
}

/// The way to fence a node: levels are tried in turn until one succeeds. A level succeeds if all
/// its attempts do.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Fencing {
    /// Name of the lane. Orders in one lane run one after another; no resource has this name.
    pub lane: String,
    /// The levels, each with at least one attempt.
    pub levels: Vec<Vec<Attempt>>,
}

/// One device's part in a level.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Attempt {
    /// The call of the fence agent.
    pub operation: Operation,
    /// Whether the level fails if this fails. Restoring power may fail.
    pub required: bool,
}

impl Fencing {
    /// The attempts of all levels.
    pub fn attempts(&self) -> impl Iterator<Item = &Attempt> {
        self.levels.iter().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::{fencing_device, fencing_report};

    #[test]
    fn the_device_is_known_whatever_it_did() {
        for action in ["reboot", "off"] {
            let report = fencing_report(action, "n1", "power of rack 1");
            assert_eq!(fencing_device(&report, "n1"), Some("power of rack 1"));
            assert_eq!(fencing_device(&report, "n10"), None);
        }
        assert_eq!(fencing_device("the operator confirmed it", "n1"), None);
    }
}
