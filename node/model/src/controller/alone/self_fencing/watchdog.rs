//! Decides when a watchdog is armed, fed and disarmed, unless it serves for shared disks.
//!
//! If the cluster relies on it (`fencing-watchdog-timeout`), it is armed as long as the node takes
//! part, and its timer is reset only while the [`Guard`] permits it. Otherwise it is armed when
//! quorum is lost and there are resources to stop. It is not armed earlier, so that a controller
//! that crashes while the others have a quorum does not take its node's services down. While
//! resources are being stopped, the timer is reset. The watchdog is disarmed when all have stopped
//! or quorum is back, if the device supports that. If they cannot be stopped, the timer runs out.

use crate::cluster::Cluster;
use crate::cluster::command::Command;
use crate::controller::{Guard, GuardAct, WithoutQuorum};

/// A device that resets its machine unless its timer is reset regularly.
pub trait Device {
    /// Its name, for people.
    fn name(&self) -> String;
    /// Whether this process has armed it.
    fn is_armed(&self) -> bool;
    fn arm(&mut self) -> Result<(), String>;
    /// Arms the device and, if possible, sets its timeout. Returns the actual timeout, in milliseconds.
    fn arm_for(&mut self, timeout_ms: u64) -> Result<u64, String>;
    /// Resets the timer, if this process has armed it.
    fn put_off(&mut self) -> Result<(), String>;
    /// Disarms the device, if this process has armed it.
    fn disarm(&mut self) -> Result<(), String>;
    /// Takes over a device that an earlier process could not disarm.
    fn take_up(&mut self) -> Result<(), String>;
    /// Whether an earlier process has left the device running. Only the first call may say so.
    fn was_left_running(&mut self) -> bool {
        false
    }
    /// Refuses a device that stops when its process dies.
    fn check_outlasts_process(&self) -> Result<(), String>;
}

/// A machine's watchdog. Its methods fail if the device cannot be used.
#[derive(Debug)]
pub struct Watchdog<W> {
    pub device: W,
    pub(super) guard: Guard,
    /// Its timer is never reset again.
    pub(super) let_go: bool,
}

impl<W: Device> Watchdog<W> {
    /// A watchdog that is not armed yet.
    pub fn new(device: W, guard: Guard) -> Self {
        Self { device, guard, let_go: false }
    }

    /// Acts on the state of the node without a quorum. If the cluster relies on watchdogs
    /// (`is_counted_on`), only the guard resets the timer: an earlier process of this controller
    /// may have armed the device.
    pub fn take(&mut self, fate: &WithoutQuorum, is_counted_on: bool) -> Result<(), String> {
        match fate {
            WithoutQuorum::FenceSelf(_) if self.guard.is_armed() => {
                self.let_go = true;
                Ok(())
            }
            _ if is_counted_on || self.guard.is_armed() => Ok(()),
            WithoutQuorum::Acts(0) => Ok(()),
            WithoutQuorum::Acts(_) => self.device.arm(),
            WithoutQuorum::FenceSelf(_) => {
                // There may have been nothing to stop first. If no reset can follow, the watchdog may serve again later.
                self.device.arm()?;
                self.let_go = true;
                Ok(())
            }
            WithoutQuorum::Done | WithoutQuorum::Regained => self.disarm(),
        }
    }

    /// Records that this controller has applied everything that was committed at `asked_ms`.
    /// Returns what to tell the cluster.
    pub fn in_touch(
        &mut self,
        cluster: &Cluster,
        asked_ms: u64,
    ) -> Result<Option<Command>, String> {
        match self.guard.in_touch(cluster, asked_ms) {
            None if cluster.counts_on_watchdogs().is_none() => self.inherit(cluster).map(|()| None),
            None => Ok(None),
            Some(GuardAct::Say(command)) => Ok(Some(*command)),
            Some(GuardAct::Disarm) => self.disarm().map(|()| None),
            Some(GuardAct::Arm { timeout_ms }) => {
                let armed = self.device.arm_for(timeout_ms);
                let armed = armed.and_then(|actual_ms| {
                    if self.guard.armed(actual_ms, timeout_ms, asked_ms) {
                        Ok(())
                    } else {
                        Err(format!(
                            "its timeout is {actual_ms} ms, and has to be {timeout_ms} ms at least"
                        ))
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

    /// Deals with a device that an earlier process has armed, while the cluster does not rely on it. A node that the
    /// cluster trusts gets services, so it must not be reset. If it has to be fenced, the cluster does that.
    fn inherit(&mut self, cluster: &Cluster) -> Result<(), String> {
        self.device.take_up()?;
        let node = self.guard.node();
        let is_needless = cluster.is_trusted(node) && cluster.off_within_ms(node).is_none();
        if is_needless && self.device.was_left_running() && cluster.cib.is_fencing_enabled() {
            // Only an open device can be disarmed.
            self.device.arm()?;
            self.disarm()?;
        }
        Ok(())
    }

    /// Disarms the watchdog, because the node left the cluster in order.
    pub fn left(&mut self) -> Result<(), String> {
        if self.guard.left() { self.disarm() } else { Ok(()) }
    }

    /// Resets the timer, unless the machine is meant to be reset.
    pub fn put_off(&mut self, now_ms: u64) -> Result<(), String> {
        if !self.let_go && self.guard.lets_run(now_ms) { self.device.put_off() } else { Ok(()) }
    }

    /// A node that failed to stop its resources is not spared later.
    fn disarm(&mut self) -> Result<(), String> {
        if self.let_go { Ok(()) } else { self.device.disarm() }
    }
}
