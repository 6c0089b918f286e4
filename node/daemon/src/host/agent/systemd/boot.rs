//! Keeps a boot from starting the units that the cluster manages.
//!
//! The units stay enabled. A generator of systemd gives each of them a condition that fails until the boot has passed the
//! unit, so an operator can start it afterwards. The generator does nothing on a machine without Lockstep.

use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use lockstep_consensus::durable::{self, Access};

use super::unit;

const SCRIPT: &str = include_str!("boot/generator.sh");

/// The files by which units are held back.
#[derive(Clone, Debug)]
pub struct BootHold {
    generator: PathBuf,
    /// The folder with a flag for each unit that may start. A boot empties it.
    flags: PathBuf,
}

impl BootHold {
    /// The files of this machine, if systemd runs this process as Lockstep. A trial must not change how its host boots.
    pub(crate) fn of_own_unit() -> Option<Self> {
        lockstep_base::machine::own_unit().map(|_| Self {
            generator: "/etc/systemd/system-generators/lockstep".into(),
            flags: "/run/lockstep-released".into(),
        })
    }

    /// Has the next boot start all units as usual, because this machine has left its cluster.
    pub fn end_on_this_machine() {
        if let Some(Err(error)) = Self::of_own_unit().map(|it| it.hold(&BTreeSet::new())) {
            tracing::warn!(%error, "a boot will still skip the units of the former cluster");
        }
    }

    /// Holds back the units of these agents, and no others, from the next boot on.
    pub(crate) fn hold(&self, kinds: &BTreeSet<String>) -> io::Result<()> {
        let units = BTreeSet::from_iter(kinds.iter().filter_map(|kind| HeldUnit::of(kind)));
        if units.is_empty() {
            return if self.generator.exists() { fs::remove_file(&self.generator) } else { Ok(()) };
        }
        let present = self.script();
        // The next reload of systemd runs the generator, too.
        for unit in units.iter().filter(|unit| !present.contains(&unit.line())) {
            fs::create_dir_all(self.flags.join(unit.plain_name()))?;
        }
        let mut script = SCRIPT.replace("@FLAGS@", &self.flags.to_string_lossy());
        script.extend(units.iter().map(HeldUnit::line));
        if script != present {
            fs::create_dir_all(self.generator.parent().unwrap_or(Path::new("/")))?;
            durable::replace(&self.generator, script.as_bytes(), Access::Private)?;
        }
        let file = File::open(&self.generator)?;
        if file.metadata()?.permissions().mode() & 0o100 == 0 {
            file.set_permissions(Permissions::from_mode(0o755))?;
            file.sync_all()?;
        }
        Ok(())
    }

    pub(super) fn holds(&self, kind: &str) -> bool {
        HeldUnit::of(kind).is_some_and(|unit| self.script().contains(&unit.line()))
    }

    /// Lets a unit start now. The cluster may be quicker than the rest of the boot.
    pub(in crate::host::agent) fn release(&self, kind: &str) {
        let Some(unit) = HeldUnit::of(kind) else { return };
        if let Err(error) = fs::create_dir_all(self.flags.join(unit.plain_name())) {
            tracing::warn!(unit = unit.0, %error, "systemd may skip its start");
        }
    }

    fn script(&self) -> String {
        fs::read_to_string(&self.generator).unwrap_or_default()
    }
}

/// The name of a unit, which only has the characters that systemd allows. So it is safe in quotes and paths.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct HeldUnit(String);

impl HeldUnit {
    fn of(kind: &str) -> Option<Self> {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || ":-_.@\\".contains(c);
        kind.chars().all(is_allowed).then(|| Self(unit::name(kind)))
    }

    /// The name without the characters that have a meaning in unit files.
    fn plain_name(&self) -> String {
        self.0.replace(['@', '\\'], ":")
    }

    fn line(&self) -> String {
        format!("hold '{}' {}\n", self.0, self.plain_name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_generator_holds_the_configured_units_until_they_are_released() {
        let folder = tempfile::tempdir().unwrap();
        let [generator, flags] = ["etc/lockstep", "flags"].map(|name| folder.path().join(name));
        let boot = BootHold { generator, flags };
        let hold = |kinds: &[&str]| boot.hold(&kinds.iter().map(|it| it.to_string()).collect());
        let held = || {
            let generated = tempfile::tempdir().unwrap();
            let on_a_node = boot.script().replace("|| exit 0", "");
            let mut shell = std::process::Command::new("sh");
            let status = shell.args(["-c", &on_a_node, "-"]).arg(generated.path()).status();
            assert!(status.unwrap().success());
            let names = fs::read_dir(&generated).unwrap().map(|it| it.unwrap().file_name());
            let units = names.filter_map(|it| Some(it.to_str()?.strip_suffix(".d")?.to_owned()));
            Vec::from_iter(BTreeSet::from_iter(units))
        };
        hold(&["web", "db@main", "srv-a\\x2db.mount", "/etc/init.d/old", "it's"]).unwrap();
        assert_eq!(held(), [""; 0], "this boot is over");
        fs::remove_dir_all(&boot.flags).unwrap();
        assert_eq!(held(), ["db@main.service", "srv-a\\x2db.mount", "web.service"]);
        boot.release("web.service");
        hold(&["web", "db@main"]).unwrap();
        assert_eq!(held(), ["db@main.service"]);
        assert!(boot.holds("web.service") && !boot.holds("we"));
        assert!(crate::host::agent::process::is_program(&boot.generator));
        hold(&[]).unwrap();
        assert!(!boot.generator.exists());
    }
}
