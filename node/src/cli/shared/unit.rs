//! The state of this machine's systemd unit.

use std::process::{Command, Stdio};

/// Whether systemd has started the controller. `systemctl start` returns before the controller opens its socket.
pub(crate) fn is_active() -> bool {
    let mut command = Command::new("systemctl");
    command.args(["is-active", "--quiet", "lockstep.service"]);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}
