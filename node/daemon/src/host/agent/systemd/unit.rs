//! Names of units, and the drop-in files that the cluster writes for them.

use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Kinds of units that can be resources.
const EXTENSIONS: [&str; 5] = [".service", ".socket", ".mount", ".timer", ".path"];
/// The extension of agents' names that have none.
const SERVICE: &str = ".service";
/// The instance of a template, `getty@`, that names none. Pacemaker starts the same one, so that its files on
/// the machine keep their names.
const INSTANCE: &str = "pacemaker";
/// The units of Lockstep. A shutdown has to stop them before any service.
pub(super) const OWN_UNITS: [&str; 2] = ["lockstep.service", "lockstep-executor.service"];
/// Name of the file that the cluster adds to a unit.
const OVERRIDE: &str = "50-lockstep.conf";

/// The unit that an agent's name means.
pub(super) fn name(kind: &str) -> String {
    let extension = extension(kind).unwrap_or(SERVICE);
    let stem = kind.trim_suffix(extension);
    let instance = if stem.ends_with('@') { INSTANCE } else { "" };
    format!("{stem}{instance}{extension}")
}

/// The agent's name by which a unit file goes, if it can be a resource.
pub(super) fn kind_of_file(path: &str) -> Option<&str> {
    let file = path.rsplit('/').next().unwrap_or(path);
    extension(file).map(|_| file.trim_suffix(SERVICE))
}

/// Whether a unit exists to start another one.
pub(super) fn is_trigger(unit: &str) -> bool {
    matches!(extension(unit), Some(".socket" | ".timer" | ".path"))
}

/// The description of a unit that has an override.
pub(super) fn description(unit: &str) -> String {
    format!("Cluster Controlled {unit}")
}

fn extension(name: &str) -> Option<&'static str> {
    EXTENSIONS.into_iter().find(|end| name.ends_with(end))
}

/// Settings that the cluster adds to a unit while it manages it. The cluster starts the unit, never
/// systemd; but systemd stops it when the machine shuts down, and must do so after the cluster had
/// its chance: units stop in reverse order. Nor may systemd restart a unit, because the cluster
/// wants to know that it ended.
pub(super) struct Override {
    file: PathBuf,
    text: String,
}

impl Override {
    /// The addition to a unit; `folder` is where systemd looks for settings that do not survive a
    /// boot.
    pub(super) fn of(folder: &Path, unit: &str) -> Self {
        let description = description(unit);
        let mut text =
            format!("[Unit]\nDescription={description}\nBefore={}\n", OWN_UNITS.join(" "));
        if unit.ends_with(SERVICE) {
            text.push_str("\n[Service]\nRestart=no\n");
        }
        Self { file: folder.join(format!("{unit}.d")).join(OVERRIDE), text }
    }

    /// Whether the cluster has started the unit, and has not stopped it yet.
    pub(super) fn exists(&self) -> bool {
        self.file.exists()
    }

    /// Writes it. systemd has to reload then.
    pub(super) fn write(&self) -> io::Result<()> {
        let folder = self.file.parent().unwrap_or(Path::new("/"));
        let mut make = std::fs::DirBuilder::new();
        make.recursive(true).mode(0o755).create(folder)?;
        let mut open = std::fs::OpenOptions::new();
        open.write(true).create(true).truncate(true).mode(0o644);
        let written = open
            .open(&self.file)
            .and_then(|mut file| io::Write::write_all(&mut file, self.text.as_bytes()));
        if written.is_err() {
            // Half of it would be worse than nothing.
            let _ = std::fs::remove_file(&self.file);
        }
        written
    }

    /// Takes it away; whether there was one, so that systemd has to reload.
    pub(super) fn remove(&self) -> io::Result<bool> {
        match std::fs::remove_file(&self.file) {
            Ok(()) => {
                // This fails if the folder has other files.
                let _ = self.file.parent().map(std::fs::remove_dir);
                Ok(true)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(error),
        }
    }
}
