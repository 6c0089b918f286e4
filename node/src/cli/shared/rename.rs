//! Has resources renamed, for `resource rename` and for manifests.

use lockstep_daemon::api::types::{ConfigAnswer, RenameRequest};
use lockstep_model::edit::rename::Names;

use super::failure::Failure;
use super::live::Live;

/// Asks the cluster. In a dry run, it only checks whether it would agree.
pub(crate) fn request(
    live: &Live,
    names: &Names,
    expected: Option<String>,
    message: Option<String>,
) -> Result<ConfigAnswer, Failure> {
    live.catch_up()?;
    let request =
        RenameRequest { names: names.clone(), expected, message, dry_run: live.is_dry_run() };
    live.send(|client| client.rename(&request))
}

/// The renames as changes, for a report.
pub(crate) fn in_words(names: &Names) -> Vec<String> {
    names.iter().map(|(old, new)| format!("renamed {old} to {new}")).collect()
}
