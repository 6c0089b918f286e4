//! Gives a new cluster its defaults, once, on the machine that has founded it.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep_model::cluster::command::Command;

use super::{CoreHandle, SubmitError};

/// An empty file in the data folder, which exists until the defaults are in the log.
const PENDING: &str = "presets-pending";
/// Time for which clients wait. A founder is alone, so it leads at once.
const PRESET_TIMEOUT: Duration = Duration::from_secs(5);

/// Has the first start of the controller in this folder apply them.
pub(crate) fn request(data_dir: &Path) -> io::Result<()> {
    std::fs::write(data_dir.join(PENDING), "")
}

pub(super) async fn apply(data_dir: PathBuf, core: CoreHandle) {
    let pending = data_dir.join(PENDING);
    if !pending.exists() {
        return;
    }
    let mut news = core.news();
    let submitted = tokio::spawn(async move {
        // A new group has no leader at first.
        while !matches!(core.submit(Command::Preset).await, Ok(_) | Err(SubmitError::Refused(_))) {
            if news.changed().await.is_err() {
                return;
            }
        }
        // Otherwise the next start repeats the command, which a configured cluster ignores.
        let _ = std::fs::remove_file(pending);
    });
    let _ = tokio::time::timeout(PRESET_TIMEOUT, submitted).await;
}
