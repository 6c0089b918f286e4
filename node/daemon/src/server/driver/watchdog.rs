//! This machine's watchdog and shared disks. [`SelfFencing`] decides what is done with them.
//!
//! All of this happens in the core's own thread, so that a core that hangs also ends in a reset.

mod device;
mod disks;
mod sysrq;
#[cfg(test)]
mod tests;

use std::io;
use std::path::Path;

use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::command::Epoch;
use lockstep_model::controller::alone::self_fencing::{self, Source};
use lockstep_model::controller::{DiskGuard, Guard};

use self::device::Device;
use self::disks::Disks;
use crate::host::config::Config;
use crate::host::stock_sbd;

/// The watchdog for shared disks, unless a file names another.
const DEFAULT_DEVICE: &str = "/dev/watchdog";

pub(super) type SelfFencing = self_fencing::SelfFencing<Device, Disks>;

/// `None` for a node that never resets itself. Unless `is_machine`, the node is a process in a trial, and uses no
/// device that its own file does not name.
pub(super) fn of(config: &Config, is_machine: bool) -> io::Result<Option<SelfFencing>> {
    let runs_services = is_machine && config.executor && !config.agents.stand_in;
    let sbd =
        if runs_services { stock_sbd::Settings::read() } else { stock_sbd::Settings::default() };
    let (path, source) = match (config.watchdog.as_deref(), sbd.watchdog.as_deref()) {
        (Some(path), _) => (path, Source::Own),
        (None, Some(path)) => (path, Source::Sbd),
        (None, None) if runs_services => (Path::new(DEFAULT_DEVICE), Source::Default),
        (None, None) => return Ok(None),
    };
    let (node, election_ms) = (&config.node, config.timers.election_ms);
    let guard = Guard::new(node, election_ms).with_timeout(sbd.watchdog_timeout_ms);
    let disks = if runs_services {
        let disks = Disks::new(config, path);
        Some((DiskGuard::new(node, election_ms, sbd.paths, disks.promise()?), disks))
    } else {
        None
    };
    Ok(Some(SelfFencing::new(Device::new(path), guard, source, disks)))
}

/// Starts the queries that lead to [`SelfFencing::in_touch`], once they are needed.
pub(super) struct Touch {
    start: Option<Box<dyn FnOnce() + Send>>,
    /// The epoch and number of voters at which they were not needed.
    unneeded_at: Option<(Epoch, usize)>,
}

impl Touch {
    pub(super) fn new(start: impl FnOnce() + Send + 'static) -> Self {
        Self { start: Some(Box::new(start)), unneeded_at: None }
    }

    pub(super) fn start_if_needed(&mut self, fencing: &SelfFencing, cluster: &Cluster) {
        let version = (cluster.epoch(), cluster.voter_count());
        if self.start.is_none() || self.unneeded_at.replace(version) == Some(version) {
            return;
        }
        if let Some(start) = self.start.take_if(|_| fencing.needs_touch(cluster)) {
            start();
        }
    }
}
