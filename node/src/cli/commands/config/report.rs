//! What the commands that apply a file say before and after their change.

use std::collections::BTreeSet;

use lockstep_base::text::some_of;
use lockstep_daemon::api::types::Preview;
use lockstep_engine::parse::Document;
use lockstep_model::edit;

use super::ReplaceArgs;
use crate::cli::shared::confirm::{Unattended, has_terminal};
use crate::cli::shared::failure::Outcome;
use crate::cli::shared::goal::check_nothing_down;
use crate::cli::shared::live::{Live, epoch};
use crate::cli::shared::{output, review};

pub(super) const NOTHING_TO_CHANGE: &str = "nothing to change\n";

/// What a file changes.
#[derive(Default)]
pub(super) struct Report {
    pub(super) changes: Vec<String>,
    pub(super) preview: Option<Preview>,
    /// The interventions in which the cluster differs from the file, and which stay.
    pub(super) interventions: Vec<String>,
}

impl Report {
    pub(super) fn print(&self) -> Outcome {
        output::print(&match &self.preview {
            Some(preview) => review::whole_text(&self.changes, preview),
            None => output::section("Change", &self.changes.join("\n")),
        })
    }

    /// `changed` says whether the file differs from what was in force.
    pub(super) fn print_json(&self, changed: bool, version: &str) -> Outcome {
        let Self { changes, preview, interventions } = self;
        output::json(&serde_json::json!({
            "changed": changed,
            "version": version,
            "changes": changes,
            "preview": preview,
            "interventions": interventions,
        }))
    }

    /// Says which version is in force, and waits for its effects if asked to. `index` is that of the change, if any.
    pub(super) fn finish(
        &self,
        live: &Live,
        index: Option<u64>,
        then: &ReplaceArgs,
        json: bool,
    ) -> Outcome {
        let version = if live.is_file() { epoch(&live.cib()?) } else { live.brief_status()?.epoch };
        match index {
            _ if json => self.print_json(index.is_some(), &version)?,
            Some(_) => output::print(&format!("configuration {version} is in force\n"))?,
            None => output::print(NOTHING_TO_CHANGE)?,
        }
        if !then.waiting.wait || live.is_file() || live.is_dry_run() {
            return live.check_fencings();
        }
        if json {
            live.settle(index.unwrap_or(0), &then.waiting.patience, true)?;
            live.check_fencings()?;
        } else {
            then.waiting.follow(live, index, None)?;
        }
        check_nothing_down(live)
    }
}

/// Asks on a terminal before resources are deleted because a file lacks them.
pub(super) fn confirm_deletions(
    live: &Live,
    [before, after]: [&Document; 2],
    force: bool,
) -> Outcome {
    let [before, after] = [before, after].map(|cib| {
        edit::section(cib, "resources").map_or_else(BTreeSet::new, |all| edit::primitives(cib, all))
    });
    let deleted = Vec::from_iter(before.difference(&after).map(|id| (*id).to_owned()));
    let is_agreed = deleted.is_empty() || force || live.is_file() || !has_terminal();
    live.confirm(
        &format!("this stops and deletes {}", some_of(&deleted)),
        is_agreed,
        Unattended::Proceeds,
    )
}
