//! Keeps the configuration of a controller that gives up its log, and reports the file until an operator deletes it.

use std::path::Path;

use lockstep_consensus::durable::{self, Access};
use lockstep_engine::parse::Document;
use lockstep_model::command_line::CommandLine;
use lockstep_model::controller::health::rivals::Defeat;

use crate::analysis::assessment::Remark;

/// The beginning of the files' names. The time follows, in seconds since the epoch.
const PREFIX: &str = "discarded-cib-";

/// Saves the configuration if operators have changed it. After an error, the log must stay.
pub(super) fn keep(
    defeat: &Defeat,
    cib: &Document,
    data_dir: &Path,
    now: i64,
) -> Result<(), String> {
    let Defeat { winner, has_changes } = defeat;
    tracing::warn!(winner, "both nodes have gone on alone: this one takes the log of the other");
    if !has_changes {
        return Ok(());
    }
    let path = data_dir.join(format!("{PREFIX}{now}.xml"));
    durable::replace(&path, cib.to_xml().as_bytes(), Access::Private).map_err(|error| {
        format!("cannot save this node's configuration as {}: {error}", path.display())
    })?;
    tracing::warn!(path = %path.display(), "saved the changes that were made here meanwhile");
    Ok(())
}

pub(super) fn remarks(data_dir: &Path) -> Vec<Remark> {
    let files = std::fs::read_dir(data_dir).into_iter().flatten().flatten();
    let saved = files.filter(|file| file.file_name().to_string_lossy().starts_with(PREFIX));
    let mut paths = Vec::from_iter(saved.map(|file| file.path()));
    paths.sort();
    let remark = |path: &Path| {
        Remark::warning(
            "Changes of the configuration were discarded",
            "both nodes went on alone, and the configuration of the other one has won",
            "repeat the changes that you still want, and delete the saved file. This shows them there:",
        )
        .with_command(CommandLine::new("lockstep config diff").arg(path.to_string_lossy()))
    };
    paths.iter().map(|path| remark(path)).collect()
}
