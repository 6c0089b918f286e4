//! Detects that the machine was restarted since an executor last ran here.

use std::fs::read_to_string;
use std::path::Path;

use lockstep_consensus::durable::{self, Access};

/// Differs from boot to boot.
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
/// The file for the boot id of the last start, in the executor's folder.
const NOTE: &str = "boot";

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
