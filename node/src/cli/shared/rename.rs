//! Has resources renamed, for `resource rename` and for manifests.

use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::ClientError;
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
    let answer = live.send(async |client| Ok(client.rename(&request).await))?;
    answer.map_err(|error| match error {
        // The callers have made sure that the resources exist.
        ClientError::Refused { code: 404 | 405, .. } => Failure::new(
            Exit::NotSafe,
            format!("cannot rename: {error}\nThis needs level 7. See `lockstep cluster members`."),
        ),
        error => error.into(),
    })
}

/// The renames as changes, for a report.
pub(crate) fn in_words(names: &Names) -> Vec<String> {
    names.iter().map(|(old, new)| format!("renamed {old} to {new}")).collect()
}
