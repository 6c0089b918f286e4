//! The arguments of a change, and what follows it: its report, and the wait for its effects.

use super::failure::Failure;
use super::goal::Goal;
use super::live::{Changed, Live};
use super::review::Changing;
use super::wait::Waiting;
use super::{notes, output};

// The arguments of commands that change the configuration, or the mode of a node.
#[derive(Debug, clap::Args)]
pub(crate) struct ChangeArgs {
    #[command(flatten)]
    pub(crate) waiting: Waiting,
    /// Print as JSON
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) changing: Changing,
}

// The arguments of commands that change the state of a node or a ticket.
#[derive(Debug, clap::Args)]
pub(crate) struct StateChangeArgs {
    #[command(flatten)]
    pub(crate) waiting: Waiting,
    #[command(flatten)]
    pub(crate) changing: Changing,
}

impl ChangeArgs {
    pub(crate) fn cluster_or_file(&self) -> Result<Live, Failure> {
        Ok(self.changing.cluster_or_file()?.reviewing(self.changing.review(self.json)))
    }
}

/// Reports what a change did. With `--wait`, waits until the cluster has reached the expected
/// state, or cannot reach it.
pub(crate) fn finish(
    live: &Live,
    then: &ChangeArgs,
    done: &str,
    changed: &Changed<()>,
    goal: Option<Goal<'_>>,
) -> Result<(), Failure> {
    notes::remark(&changed.notes);
    if !then.json {
        let already = if changed.index.is_none() { " already" } else { "" };
        output::print(&format!("{done}{already}\n"))?;
        return then.waiting.follow(live, changed.index, goal);
    }
    let reach = || live.reach_quietly(changed.index.unwrap_or(0), &then.waiting.patience, goal);
    let (status, outcome) = then.waiting.wait.then(reach).transpose()?.unzip();
    let resources = status.as_ref().map(|status| &status.resources);
    output::json(&serde_json::json!({
                "changed": changed.index.is_some(),
                "index": changed.index,
                "resources": resources,
    }))?;
    outcome.unwrap_or_else(|| live.check_fencings())
}
