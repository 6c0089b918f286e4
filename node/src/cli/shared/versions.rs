//! Versions of the configuration, and the way back to one.

use lockstep_daemon::api::types::behalf::encoded;
use lockstep_daemon::api::types::{ConfigText, ConfigVersion};

use super::failure::Failure;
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

/// The present configuration without the operators' changes since a version.
pub(crate) fn reverted(live: &Live, version: Option<&str>) -> Result<ConfigText, Failure> {
    let query =
        version.map_or_else(String::new, |version| format!("?version={}", encoded(version)));
    live.get(&format!("/v1/config/reverted{query}"))
}

/// Prints the command that returns to a version, if the cluster has recorded the changes since.
pub(crate) fn name_undo(live: &Live, version: &str) {
    if reverted(live, Some(version)).is_ok() {
        output::remark(&format!("to undo it: lockstep config revert {version}"));
    }
}
