//! Fencing through shared disks, in the format of `sbd`.
//!
//! Each node has a slot on one to three disks, and [polls](Poll) it. Another node fences it by writing a [`Pill`] there.
//! The sender cannot see whether the target obeys. It relies on the target's [`Announcement`], and on the watchdog
//! behind that. [`DiskGuard`](crate::controller::DiskGuard) has the rules.

mod announcement;
mod format;
mod pill;
mod poll;
#[cfg(test)]
pub(crate) mod tests;

pub use announcement::{Announcement, Slot, Trouble, Watch};
pub use format::{Disk, DiskError, Header, Mailbox, Message, Sectors};
pub use pill::{Pill, Undeliverable};
pub use poll::{Poll, Reading};

use crate::orders::Device;

/// The usual agent of a fence device that uses shared disks.
pub const AGENT: &str = "fence_sbd";
/// The agent's name in orders to fence. The configured name would call the installed agent, which reports success
/// whether or not the target watches.
pub const BUILT_IN: &str = "lockstep/sbd";
/// The parameter of such an order that contains the target's [`Announcement`].
pub const ANNOUNCED: &str = "lockstep_announced";
/// Upper limit for the disks of a fence device.
pub const MAX_DISKS: usize = 3;

/// Whether a fence agent stands for shared disks.
pub fn is_agent(kind: &str) -> bool {
    [AGENT, "external/sbd", BUILT_IN].contains(&kind)
}

/// The disks that the parameters of a fence device name. Without any, `SBD_DEVICE` of each machine applies.
pub fn configured_paths(device: Device<'_>) -> Vec<String> {
    split_paths(device.get("devices").or(device.get("sbd_device")).unwrap_or_default())
}

pub fn split_paths(list: &str) -> Vec<String> {
    let paths = list.split([',', ';']).map(str::trim);
    paths.filter(|path| !path.is_empty()).map(str::to_owned).collect()
}

/// Number of disks that a pill has to reach: 1 of 1, 2 of 2, 2 of 3.
pub(crate) fn needed_to_fence(disks: usize) -> usize {
    disks / 2 + 1
}

/// Number of disks that a node has to read so that it misses no such pill: 1 of 1, 1 of 2, 2 of 3.
pub(crate) fn needed_to_run(disks: usize) -> usize {
    disks.div_ceil(2).max(1)
}
