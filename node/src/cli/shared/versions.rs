//! Versions of the configuration, and the way back to one.

use lockstep_daemon::api::types::ConfigVersion;

use super::live::Live;
use super::output;

pub(crate) fn author(version: &ConfigVersion) -> &str {
    version.author.as_deref().unwrap_or("the cluster")
}

/// `root on n1: stopped web`
pub(crate) fn summary(version: &ConfigVersion) -> String {
    match version.changes.as_slice() {
        [first, others @ ..] if others.len() > 2 => {
            format!("{}: {first}, and {} more changes", author(version), others.len())
        }
        all => format!("{}: {}", author(version), all.join("; ")),
    }
}

/// Prints the command that returns to a version, if the cluster has recorded the changes since.
pub(crate) fn name_undo(live: &Live, version: &str) {
    if live.ask(|client| client.reverted_config(Some(version))).is_ok() {
        output::remark(&format!("to undo it: lockstep config revert {version}"));
    }
}
