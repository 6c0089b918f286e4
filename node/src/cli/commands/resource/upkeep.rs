//! `resource cleanup`, `refresh` and `wait`.

use lockstep_base::text::some_of;
use lockstep_daemon::api::types::CleanupRequest;
use lockstep_model::edit;
use lockstep_model::operation::Operation;

use crate::cli::shared::arguments::Target;
use crate::cli::shared::consent::ForceFencing;
use crate::cli::shared::failure::Outcome;
use crate::cli::shared::goal::{Goal, check_all};
use crate::cli::shared::live::Live;
use crate::cli::shared::lookup::{find, refusal};
use crate::cli::shared::status_text::states::whereabouts;
use crate::cli::shared::then::ChangeArgs;
use crate::cli::shared::wait::Patience;
use crate::cli::shared::{output, review};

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
    force: ForceFencing,
    #[command(flatten)]
    then: ChangeArgs,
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
    let live = then.cluster_or_file()?;
    let request = CleanupRequest {
        resource: arguments.resource,
        node: arguments.node.map(|node| live.node_name(&node)).transpose()?,
        task: arguments.operation,
        interval_ms: arguments.interval,
        everything,
    };
    let operation = Operation::CleanUp(request.clone().into());
    review::repair(&live, arguments.force.into(), |cib| {
        operation.begin(cib, Live::now()).map(drop).map_err(|why| refusal(cib, why))
    })?;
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
    if everything {
        warn_of_absent_nodes(&live, request.node.as_deref());
    }
    let names: Vec<&str> = cleaned.iter().filter_map(|event| event.resource.as_deref()).collect();
    // A cleanup is expected to solve the problem; a refresh only looks, so old failures may stay.
    let named = Vec::from_iter(request.resource.as_deref());
    let goal = Some(if everything { Goal::NotDown(&named) } else { Goal::Well(&names) });
    let reached = then
        .waiting
        .wait
        .then(|| live.reach(answer.index, &then.waiting.patience, then.json, goal));
    if then.json {
        output::json(&answer)?;
    }
    reached.unwrap_or(Ok(()))
}

/// An operator who has moved a service by hand relies on the probes.
fn warn_of_absent_nodes(live: &Live, only: Option<&str>) {
    let Some(status) = (!live.is_file()).then(|| live.status().ok()).flatten() else { return };
    let absent =
        status.all_nodes().filter(|node| !node.online && only.is_none_or(|it| it == node.name));
    let absent = Vec::from_iter(absent.map(|node| node.name.clone()));
    if !absent.is_empty() {
        output::remark(&format!("warning: no probe reaches {} while offline", some_of(&absent)));
    }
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
    for resource in &status.resources {
        if !wanted.contains(&resource.id) {
            continue;
        }
        output::print(&format!("{}: {}\n", resource.id, whereabouts(resource, &status)))?;
    }
    match &arguments.resource {
        Some(id) => live.check(Goal::Runs(id)),
        None => check_all(&live),
    }
}
