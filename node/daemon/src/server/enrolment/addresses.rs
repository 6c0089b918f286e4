//! Takes the addresses of all controllers from `corosync.conf` before this machine's controller starts. Like Corosync,
//! it resolves the names again at each start. It only waits for name servers if this machine has lost its last address.

use std::path::Path;

use super::corosync::describes;
use crate::host::config::Config;
use crate::host::founding::addresses::copy;
use crate::host::founding::described::Described;
use crate::host::founding::origin::{Origin, is_own};

/// Copies the addresses into the configuration file `path`. If that fails, the controller starts with its earlier ones.
pub(super) fn follow(path: &Path, conf: &Path) {
    if Origin::read(path).is_ok_and(|origin| origin.is_some())
        && describes(conf)
        && let Err(error) = copy_at_start(path, conf)
    {
        tracing::warn!(error, "cannot apply the addresses of corosync.conf");
    }
}

fn copy_at_start(path: &Path, conf: &Path) -> Result<(), String> {
    let config = Config::read(path).map_err(|error| error.to_string())?;
    let can_start = config.controller().is_none_or(|present| is_own(present.address.ip()));
    copy(path, &if can_start { Described::read_quickly(conf) } else { Described::read(conf) }?)
}
