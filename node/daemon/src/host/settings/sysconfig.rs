//! Reads the sysconfig files of Pacemaker and sbd.

use std::num::NonZeroU32;
use std::path::Path;

use super::keys::{Group, PACEMAKER, SBD, Votes};
use super::{Remark, ignored, syntax};

/// The files that the unit `lockstep` reads, in the same order.
const PACEMAKER_FILES: [&str; 4] = [
    "/etc/default/pacemaker",
    "/etc/sysconfig/pacemaker",
    "/etc/default/lockstep",
    "/etc/sysconfig/lockstep",
];
/// The settings of `sbd`: on SUSE and Red Hat, and on Debian. Only the first one that exists counts.
const SBD_FILES: [&str; 2] = ["/etc/sysconfig/sbd", "/etc/default/sbd"];

/// The sysconfig files of one program.
#[derive(Debug, Default)]
pub struct Sysconfig {
    /// Paths and texts. Later files override earlier ones.
    files: Vec<(&'static str, String)>,
}

impl Sysconfig {
    pub(crate) fn of_pacemaker() -> Self {
        Self { files: PACEMAKER_FILES.into_iter().filter_map(read).collect() }
    }

    pub(crate) fn of_sbd() -> Self {
        Self { files: SBD_FILES.into_iter().find_map(read).into_iter().collect() }
    }

    #[cfg(any(test, fuzzing))]
    pub fn of_text(text: &str) -> Self {
        Self { files: vec![("sysconfig", text.to_owned())] }
    }

    /// The value of a variable, unless it is empty.
    pub(crate) fn value(&self, name: &str) -> Option<&str> {
        let entries = self.files.iter().flat_map(|(_, text)| syntax::variables(text));
        let last = entries.rev().find(|entry| entry.key == name)?;
        Some(last.value).filter(|value| !value.is_empty())
    }

    /// The value that the attribute `standby` gets when this node starts.
    pub(crate) fn standby_at_start(&self) -> Option<&'static str> {
        match self.value("PCMK_node_start_state")?.to_ascii_lowercase().as_str() {
            "standby" => Some("on"),
            "online" => Some("off"),
            _ => None,
        }
    }

    /// The limit that replaces `node-action-limit` for this node.
    pub(crate) fn action_limit(&self) -> Option<NonZeroU32> {
        self.value("PCMK_node_action_limit")?.parse().ok()
    }

    /// Checks the variables that begin with `prefix` in any case. The files may have others, which are for agents.
    pub(super) fn remarks(&self, table: &[Group], prefix: &str) -> Vec<Remark> {
        let of_file = |(path, text): &(&'static str, String)| {
            let mut entries = syntax::variables(text);
            entries.retain(|entry| {
                !entry.value.is_empty() && entry.key.to_ascii_uppercase().starts_with(prefix)
            });
            let path = Path::new(*path);
            ignored(table, &entries, Votes::default()).into_iter().map(move |one| one.remark(path))
        };
        self.files.iter().flat_map(of_file).collect()
    }
}

fn read(path: &'static str) -> Option<(&'static str, String)> {
    Some((path, syntax::read(Path::new(path)).ok()?))
}

/// The settings in this machine's sysconfig files that have no effect.
pub fn remarks() -> Vec<Remark> {
    let of_pacemaker = Sysconfig::of_pacemaker().remarks(PACEMAKER, "PCMK_");
    [of_pacemaker, Sysconfig::of_sbd().remarks(SBD, "SBD_")].concat()
}
