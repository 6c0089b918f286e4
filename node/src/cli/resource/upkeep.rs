//! `resource cleanup`, `refresh` and `wait`.

use super::super::goal::{Goal, check_all};
use super::super::live::{Live, Patience};
use super::super::status::whereabouts;
use super::super::{Outcome, Target, output};
use super::{Then, find};
use crate::api::types::CleanupRequest;
use crate::model::edit;

#[derive(Debug, clap::Args)]
pub(super) struct CleanupArgs {
    /// Resource; by default all resources
    resource: Option<String>,
    /// Only on this node
    #[arg(long)]
    node: Option<String>,
    /// Only if this operation failed (`start`, `monitor`, …)
    #[arg(long, value_name = "TASK")]
    operation: Option<String>,
    /// Interval of that operation, in milliseconds
    #[arg(long, value_name = "MS", default_value_t = 0, requires = "operation")]
    interval: u64,
    #[command(flatten)]
    then: Then,
}

#[derive(Debug, clap::Args)]
pub(super) struct WaitArgs {
    /// Also print where this resource runs (exit code 1 if it should run and does not)
    resource: Option<String>,
    /// Do not print progress
    #[arg(short, long)]
    quiet: bool,
    #[command(flatten)]
    patience: Patience,
    #[command(flatten)]
    target: Target,
}

/// Clears failures or, with `everything`, the whole known state.
pub(super) fn cleanup(arguments: CleanupArgs, everything: bool) -> Outcome {
    let then = arguments.then;
    let live = Live::or_file(&then.target)?;
    let request = CleanupRequest {
        resource: arguments.resource,
        node: arguments.node.map(|node| live.node_name(&node)).transpose()?,
        task: arguments.operation,
        interval_ms: arguments.interval,
        everything,
    };
    let answer = live.clean_up(&request)?;
    let cleaned = answer.events.iter().filter(|event| event.kind == "cleaned");
    let cleaned: Vec<_> = cleaned.collect();
    if !then.json {
        let done = answer
            .events
            .iter()
            .filter(|event| ["cleaned", "admitted"].contains(&event.kind.as_str()));
        let lines: String = done.map(|event| format!("{}\n", event.text)).collect();
        output::print(if lines.is_empty() { "there was nothing to clean up\n" } else { &lines })?;
    }
    if then.waiting.wait {
        live.settle(answer.index, &then.waiting.patience, then.json)?;
    }
    if then.json {
        output::json(&answer)?;
    }
    // A cleanup is expected to solve the problem; a refresh only looks.
    if everything || !then.waiting.wait {
        return Ok(());
    }
    let names = cleaned.iter().filter_map(|event| event.resource.as_deref());
    Goal::Well(&names.collect::<Vec<_>>()).check(&live)
}

pub(super) fn wait(arguments: &WaitArgs) -> Outcome {
    let live = Live::new(&arguments.target)?;
    let wanted = match &arguments.resource {
        Some(id) => {
            let cib = live.cib()?;
            let resource = find(&cib, id)?;
            let inside = edit::primitives(&cib, resource).into_iter();
            inside.map(str::to_owned).collect()
        }
        None => Vec::new(),
    };
    let status = live.settle(0, &arguments.patience, arguments.quiet)?;
    let mut all_run = true;
    for resource in &status.resources {
        if !wanted.contains(&resource.id) {
            continue;
        }
        output::print(&format!("{}: {}\n", resource.id, whereabouts(resource, &status)))?;
        all_run &= resource.active.iter().any(|on| on.role != "stopped");
    }
    match &arguments.resource {
        Some(id) if !all_run => Goal::Runs(id).check(&live),
        Some(_) => Ok(()),
        None => check_all(&live),
    }
}
