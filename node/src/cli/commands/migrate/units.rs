//! Finds out which of the two systems systemd starts here, and whose services keep running at shutdown.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::{fs, io};

use lockstep_base::exit::Exit;
use lockstep_daemon::host::founding::MIGRATION;

use super::{Failure, Outcome};

/// The folder of settings that do not survive a boot.
const SETTINGS: &str = "/run/systemd/system";
/// Lockstep's unit on a machine with a controller.
pub(super) const LOCKSTEP: &str = "lockstep.service";
/// Pacemaker's units, in the order in which they start.
pub(super) const PACEMAKER: [&str; 2] = ["corosync.service", "pacemaker.service"];
/// The beginnings of the names of units that belong to one of the two systems.
const OF_CLUSTERS: [&str; 4] = ["corosync", "lockstep", "pacemaker", "sbd."];
/// The file with the [`Orders`].
const KEPT: &str = "/etc/systemd/system/lockstep.service.d/50-migrated.conf";

/// Fails where units cannot be started and stopped.
pub(super) fn ensure_systemd() -> Outcome {
    if Path::new(SETTINGS).exists() {
        Ok(())
    } else {
        Err(Failure::new(
            Exit::Unavailable,
            "systemd does not run here: it has to start and stop the units of both systems",
        ))
    }
}

pub(super) fn is_active(unit: &str) -> bool {
    let asked = systemctl(&["is-active", "--quiet", unit]);
    asked.is_ok()
}

/// Starts units now, and with the machine.
pub(super) fn start(units: &[&str]) -> Outcome {
    for unit in units {
        systemctl(&["enable", "--quiet", "--now", unit])?;
    }
    Ok(())
}

/// Stops units, the last one first, and keeps them from starting with the machine.
pub(super) fn stop(units: &[&str]) -> Outcome {
    for unit in units.iter().rev() {
        systemctl(&["stop", unit])?;
    }
    forget(units)
}

/// Keeps units from starting with the machine; those that run go on.
pub(super) fn forget(units: &[&str]) -> Outcome {
    for unit in units {
        systemctl(&["disable", "--quiet", unit])?;
    }
    Ok(())
}

/// Lets Pacemaker's units start beside Lockstep's. Otherwise a drop-in of the package refuses that.
pub(super) fn begin_overlap() -> Outcome {
    let folder = Path::new(MIGRATION).parent().unwrap_or(Path::new("/"));
    fs::create_dir_all(folder)
        .and_then(|()| fs::write(MIGRATION, "`lockstep migrate` is handing this machine over.\n"))
        .map_err(|error| Failure::new(Exit::Io, format!("{MIGRATION}: {error}")))
}

pub(super) fn is_overlapping() -> bool {
    Path::new(MIGRATION).exists()
}

pub(super) fn end_overlap() -> Outcome {
    fs::remove_file(MIGRATION)
        .map_err(|error| Failure::new(Exit::Io, format!("{MIGRATION}: {error}")))
}

/// What a system adds to the units that it starts: systemd ends them after that system.
pub(super) struct Added {
    file: &'static str,
    systems: &'static str,
}

pub(super) const BY_PACEMAKER: Added =
    Added { file: "50-pacemaker.conf", systems: "pacemaker.service pacemaker_remote.service" };
pub(super) const BY_LOCKSTEP: Added =
    Added { file: "50-lockstep.conf", systems: "lockstep.service lockstep-executor.service" };

/// Has units that one system has started end after another one, which also takes these settings
/// away in time.
pub(super) fn inherit(folder: &Path, old: &Added, new: &Added) -> io::Result<()> {
    for unit in fs::read_dir(folder)? {
        let unit = unit?.path();
        let added = unit.join(old.file);
        if !added.exists() {
            continue;
        }
        let text = fs::read_to_string(&added)?;
        fs::write(unit.join(new.file), text.replace(old.systems, new.systems))?;
        fs::remove_file(added)?;
    }
    Ok(())
}

/// The same on this machine.
pub(super) fn inherit_here(old: &Added, new: &Added) -> Outcome {
    inherit(Path::new(SETTINGS), old, new)
        .map_err(|error| Failure::new(Exit::Io, format!("{SETTINGS}: {error}")))?;
    systemctl(&["daemon-reload"]).map(drop)
}

/// What a site has Pacemaker's units start after, and pull in, and Lockstep's unit lacks. systemd stops those units only
/// after the cluster.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Orders {
    pub(super) after: BTreeSet<String>,
    wants: BTreeSet<String>,
}

impl Orders {
    pub(super) fn here() -> Result<Self, Failure> {
        let show = |units: &[&str]| {
            systemctl(&[&["show", "--property=After,Wants,Requires"], units].concat())
        };
        Ok(Self::of(&show(&PACEMAKER)?, &show(&[LOCKSTEP])?).without_services(Path::new(SETTINGS)))
    }

    /// Drops the units that Pacemaker has started. Their order has to end with their stop, or a shutdown would stop them
    /// only after Lockstep, which waits for them.
    fn without_services(mut self, folder: &Path) -> Self {
        let added = |unit: &String| folder.join(format!("{unit}.d")).join(BY_PACEMAKER.file);
        self.after.retain(|unit| !added(unit).exists());
        self
    }

    fn of(pacemaker: &str, lockstep: &str) -> Self {
        let units = |shown: &str, keys: &[&str]| {
            let lines = shown.lines().filter_map(|line| line.split_once('='));
            let units = lines
                .filter(|(key, _)| keys.contains(key))
                .flat_map(|(_, all)| all.split_whitespace());
            let is_foreign = |unit: &&str| !OF_CLUSTERS.iter().any(|name| unit.starts_with(name));
            units.filter(is_foreign).map(str::to_owned).collect::<BTreeSet<_>>()
        };
        let lacking = |keys| &units(pacemaker, keys) - &units(lockstep, keys);
        Self { after: lacking(&["After"]), wants: lacking(&["Wants", "Requires"]) }
    }

    /// Gives them to Lockstep's unit.
    pub(super) fn keep(&self) -> Outcome {
        let lines = [("After", &self.after), ("Wants", &self.wants)].into_iter();
        let lines =
            lines.flat_map(|(key, units)| units.iter().map(move |unit| format!("{key}={unit}\n")));
        let lines: String = lines.collect();
        if lines.is_empty() {
            return Ok(());
        }
        let text = format!("# From Pacemaker's units, by `lockstep migrate`.\n[Unit]\n{lines}");
        let folder = Path::new(KEPT).parent().unwrap_or(Path::new("/"));
        fs::create_dir_all(folder)
            .and_then(|()| fs::write(KEPT, text))
            .map_err(|error| Failure::new(Exit::Io, format!("{KEPT}: {error}")))
    }

    /// Takes them back, if there were any.
    pub(super) fn forget() {
        let _ = fs::remove_file(KEPT);
    }
}

/// Returns what it prints.
fn systemctl(arguments: &[&str]) -> Result<String, Failure> {
    let command = format!("systemctl {}", arguments.join(" "));
    let output = Command::new("systemctl").args(arguments).output();
    let output =
        output.map_err(|error| Failure::new(Exit::OsError, format!("{command}: {error}")))?;
    if output.status.success() {
        Ok(String::from_utf8_lossy_owned(output.stdout))
    } else {
        let told = String::from_utf8_lossy(&output.stderr);
        let message = format!("{command}: {}\n{}", output.status, told.trim());
        Err(Failure::new(Exit::Error, message.trim_end()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_of_a_service_of_the_cluster_is_not_kept() {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir(folder.path().join("app.service.d")).unwrap();
        fs::write(folder.path().join("app.service.d/50-pacemaker.conf"), "").unwrap();
        let orders = Orders::of("After=app.service hana.service\n", "");
        assert!(orders.without_services(folder.path()).after.iter().eq(["hana.service"]));
    }

    #[test]
    fn only_the_orders_of_the_site_are_carried_over() {
        let pacemaker = "After=dbus.service hana.service corosync.service\nWants=hana.service\n\nRequires=sbd.service\n";
        let site = || BTreeSet::from(["hana.service".to_owned()]);
        assert_eq!(
            Orders::of(pacemaker, "After=dbus.service\n"),
            Orders { after: site(), wants: site() }
        );
    }

    #[test]
    fn units_end_after_the_system_that_looks_after_them() {
        let folder = tempfile::tempdir().unwrap();
        let unit = folder.path().join("nginx.service.d");
        fs::create_dir_all(&unit).unwrap();
        fs::create_dir(folder.path().join("other.service.d")).unwrap();
        let text = "[Unit]\nBefore=pacemaker.service pacemaker_remote.service\n";
        fs::write(unit.join("50-pacemaker.conf"), text).unwrap();
        inherit(folder.path(), &BY_PACEMAKER, &BY_LOCKSTEP).unwrap();
        let now = fs::read_to_string(unit.join("50-lockstep.conf")).unwrap();
        assert_eq!(now, "[Unit]\nBefore=lockstep.service lockstep-executor.service\n");
        inherit(folder.path(), &BY_LOCKSTEP, &BY_PACEMAKER).unwrap();
        assert!(!unit.join("50-lockstep.conf").exists());
        assert_eq!(fs::read_to_string(unit.join("50-pacemaker.conf")).unwrap(), text);
    }
}
