//! Tells which machine this is, and which of its boots.

use std::fs::read_to_string;
use std::path::Path;

use lockstep_base::process::Process;
use lockstep_consensus::durable::{self, Access};
use lockstep_model::executor::tenancy::Host;

use crate::host::agent::power::POWER_CUTS;

/// Differs from boot to boot.
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
/// Differs between virtual machines, also between copies.
const PRODUCT: &str = "/sys/class/dmi/id/product_uuid";
/// Files in which a copy differs if its maker has taken care of that. An operator may also change them on the original.
const NAMES: [&str; 2] = ["/etc/machine-id", "/proc/sys/kernel/hostname"];
/// The file in the executor's folder in which every version notes the boot id of its last start.
const NOTE: &str = "boot";

/// This machine and its boot, for the executor with this folder.
pub(crate) fn host(folder: &Path, is_worker: bool) -> Host {
    // A container shares the kernel's boot id, but has a first process of its own.
    let first_process = Process::of(1).started.to_string();
    let boot = [read(BOOT_ID.as_ref()), first_process, read(&folder.join(POWER_CUTS))];
    Host { machine: machine(is_worker), boot: digest(&boot) }
}

/// What tells this machine from a copy. Only a worker is also known by its names: a controller has its address.
pub(crate) fn machine(is_worker: bool) -> u64 {
    let marks = NAMES.into_iter().filter(|_| is_worker).chain([PRODUCT]);
    digest(&Vec::from_iter(marks.map(|path| read(path.as_ref()))))
}

/// Whether the firmware tells this machine from its copies. That of Power, s390 and many small boards does not.
pub(super) fn has_product_uuid() -> bool {
    Path::new(PRODUCT).exists()
}

fn read(path: &Path) -> String {
    read_to_string(path).unwrap_or_default()
}

fn digest(parts: &[String]) -> u64 {
    let digest = ring::digest::digest(&ring::digest::SHA256, parts.join("\0").as_bytes());
    digest.as_ref().first_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes))
}

/// Whether the machine was restarted since an executor last ran here. Notes the present boot for
/// the next time. Where nothing is known the answer is no: then services may still run.
pub(super) fn is_first_start_since(folder: &Path) -> bool {
    read_to_string(BOOT_ID).is_ok_and(|present| is_another(&folder.join(NOTE), &present))
}

fn is_another(note: &Path, present: &str) -> bool {
    let noted = read_to_string(note).ok();
    if noted.as_deref() == Some(present) {
        return false;
    }
    if let Err(error) = durable::replace(note, present.as_bytes(), Access::Shared) {
        tracing::warn!(%error, "cannot note that the machine was restarted");
    }
    noted.is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_start_after_a_boot_is_one() {
        let folder = tempfile::tempdir().expect("a folder");
        let note = folder.path().join(NOTE);
        let starts = ["a", "a", "b", "b"].map(|boot| is_another(&note, boot));
        assert_eq!(starts, [false, false, true, false]);
        assert!(!is_first_start_since(&folder.path().join("missing")));
    }
}
