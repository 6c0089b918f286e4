//! Controls this machine's watchdog, a device that resets the machine unless its timer is reset
//! regularly.
//!
//! If the cluster relies on it (`fencing-watchdog-timeout`), it is armed as long as the node takes
//! part, and its timer is reset only while the [`Guard`] permits it. Otherwise it is armed when
//! quorum is lost and there are resources to stop. It is not armed earlier, so that a controller
//! that crashes while the others have a quorum does not take its node's services down. While
//! resources are being stopped, the timer is reset. The watchdog is disarmed when all have stopped
//! or quorum is back, if the device supports that. If they cannot be stopped, the timer runs out.
//!
//! With shared disks, other rules apply: [`SelfFencing`] chooses.
//!
//! All of this happens in the core's own thread, so that a core that hangs also ends in a reset.

mod device;
mod disks;
mod self_fencing;
mod sysrq;
#[cfg(test)]
mod tests;

use std::io;
use std::path::Path;

use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::command::Command;
use lockstep_model::controller::{Guard, GuardAct, WithoutQuorum};

use device::Device;
pub(super) use self_fencing::SelfFencing;

/// This machine's watchdog, or a file that stands in for one.
#[derive(Debug)]
struct Watchdog {
    device: Device,
    guard: Guard,
    /// Its timer is never reset again.
    let_go: bool,
}

impl Watchdog {
    /// A watchdog that is not armed yet.
    fn new(path: &Path, guard: Guard) -> Self {
        Self { device: Device::new(path), guard, let_go: false }
    }

    /// Acts on the state of the node without a quorum. If the cluster relies on watchdogs
    /// (`is_counted_on`), only the guard resets the timer: an earlier process of this controller
    /// may have armed the device.
    ///
    /// # Errors
    /// If the device cannot be opened or written to.
    fn take(&mut self, fate: &WithoutQuorum, is_counted_on: bool) -> io::Result<()> {
        match fate {
            WithoutQuorum::FenceSelf(_) if self.guard.is_armed() => {
                self.let_go = true;
                Ok(())
            }
            _ if is_counted_on || self.guard.is_armed() => Ok(()),
            WithoutQuorum::Acts(0) => Ok(()),
            WithoutQuorum::Acts(_) => self.device.arm(),
            WithoutQuorum::FenceSelf(_) => {
                self.let_go = true;
                // There may have been nothing to stop first.
                self.device.arm()
            }
            WithoutQuorum::Done | WithoutQuorum::Regained => self.disarm(),
        }
    }

    /// Records that this controller has applied everything that was committed at `asked_ms`.
    /// Returns what to tell the cluster.
    ///
    /// # Errors
    /// If the device cannot be used.
    fn in_touch(&mut self, cluster: &Cluster, asked_ms: u64) -> io::Result<Option<Command>> {
        match self.guard.in_touch(cluster, asked_ms) {
            None if cluster.counts_on_watchdogs().is_none() => self.device.take_up().map(|()| None),
            None => Ok(None),
            Some(GuardAct::Say(command)) => Ok(Some(*command)),
            Some(GuardAct::Disarm) => self.disarm().map(|()| None),
            Some(GuardAct::Arm { timeout_ms }) => {
                let armed = self.device.arm_for(timeout_ms);
                let armed = armed.and_then(|actual_ms| {
                    if self.guard.armed(actual_ms, timeout_ms, asked_ms) {
                        Ok(())
                    } else {
                        Err(io::Error::other(format!(
                            "its timeout is {actual_ms} ms, and has to be {timeout_ms} ms at least"
                        )))
                    }
                });
                if let Err(error) = armed {
                    self.guard.not_armed(asked_ms);
                    self.disarm()?;
                    return Err(error);
                }
                Ok(None)
            }
        }
    }

    /// Disarms the watchdog, because the node left the cluster in order.
    ///
    /// # Errors
    /// If the device cannot be written to.
    fn left(&mut self) -> io::Result<()> {
        if self.guard.left() { self.disarm() } else { Ok(()) }
    }

    /// Resets the timer, unless the machine is meant to be reset.
    ///
    /// # Errors
    /// If the device cannot be written to.
    fn put_off(&mut self, now_ms: u64) -> io::Result<()> {
        if !self.let_go && self.guard.lets_run(now_ms) { self.device.put_off() } else { Ok(()) }
    }

    /// A node that failed to stop its resources is not spared later.
    fn disarm(&mut self) -> io::Result<()> {
        if self.let_go { Ok(()) } else { self.device.disarm() }
    }
}
