//! Reads the settings and the state of the package `sbd` on this machine.

use std::fs;
use std::path::{Path, PathBuf};

use lockstep_model::sbd::{Trouble, split_paths};

use crate::host::settings::sysconfig::Sysconfig;

const PID_FILE: &str = "/run/sbd.pid";
/// The links that `systemctl enable sbd` makes.
const UNIT_LINKS: [&str; 2] = [
    "/etc/systemd/system/corosync.service.requires/sbd.service",
    "/etc/systemd/system/pacemaker.service.requires/sbd.service",
];
/// The file of `lockstep-tools` that keeps the unit from starting the daemon.
const DROP_IN: &str = "/usr/lib/systemd/system/sbd.service.d/lockstep.conf";

/// The settings of `sbd` that Lockstep uses as defaults.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// `SBD_DEVICE`
    pub paths: Vec<String>,
    /// `SBD_WATCHDOG_DEV`
    pub(crate) watchdog: Option<PathBuf>,
    /// `SBD_WATCHDOG_TIMEOUT`
    pub watchdog_timeout_ms: Option<u64>,
}

impl Settings {
    pub(crate) fn read() -> Self {
        Self::of(&Sysconfig::of_sbd())
    }

    pub fn of(sysconfig: &Sysconfig) -> Self {
        let value = |name| sysconfig.value(name);
        Self {
            paths: split_paths(value("SBD_DEVICE").unwrap_or_default()),
            watchdog: value("SBD_WATCHDOG_DEV").map(PathBuf::from),
            watchdog_timeout_ms: value("SBD_WATCHDOG_TIMEOUT")
                .and_then(|seconds| seconds.parse::<u32>().ok())
                .filter(|seconds| *seconds > 0)
                .map(|seconds| u64::from(seconds) * 1_000),
        }
    }
}

/// Whether the daemon runs or is enabled.
pub(crate) fn daemon() -> Option<Trouble> {
    let pid = fs::read_to_string(PID_FILE).ok().and_then(|text| text.trim().parse::<u32>().ok());
    let program = pid.and_then(|pid| fs::read_to_string(format!("/proc/{pid}/comm")).ok());
    if program.is_some_and(|program| program.trim() == "sbd") {
        return Some(Trouble::DaemonRuns);
    }
    let is_enabled = UNIT_LINKS.iter().any(|link| Path::new(link).exists());
    (is_enabled && !Path::new(DROP_IN).exists()).then_some(Trouble::DaemonEnabled)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_settings_of_sbd_are_read() {
        let text = "#SBD_DEVICE=/dev/x\nSBD_DEVICE=\"/dev/a; /dev/b;\"\nSBD_WATCHDOG_DEV=\n";
        let paths = vec!["/dev/a".into(), "/dev/b".into()];
        assert_eq!(
            Settings::of(&Sysconfig::of_text(text)),
            Settings { paths, ..Settings::default() }
        );
        for (seconds, ms) in [("60", Some(60_000)), ("0", None), ("long", None)] {
            let settings =
                Settings::of(&Sysconfig::of_text(&format!("SBD_WATCHDOG_TIMEOUT={seconds}")));
            assert_eq!(settings.watchdog_timeout_ms, ms);
        }
    }
}
