//! `resource restart`: restarts a resource with everything that depends on it.
//!
//! As in `crm_resource --restart`, the resource is disabled until everything has stopped, and then
//! its earlier setting is restored. An instance of a clone on one node is banned from that node
//! instead. The setting is also restored if waiting ends with an error or a signal. If that keeps
//! failing, the error says how to do it by hand.

use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::analysis::drill::preview_restart;
use lockstep_engine::config::Role;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::edit::{self, meta, place};

use super::{is_managed, whereabouts};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::goal::{Goal, Promoted};
use crate::cli::shared::live::{Changed, Live};
use crate::cli::shared::lookup::{find, find_node};
use crate::cli::shared::output;
use crate::cli::shared::review::{self, Changing};
use crate::cli::shared::wait::Patience;

/// How long to try to restore the earlier setting, in milliseconds. A controller may be restarting.
const PUT_BACK_MS: u64 = 60_000;
/// Pause between two such attempts.
const PUT_BACK_EACH: Duration = Duration::from_millis(500);

#[derive(Debug, clap::Args)]
pub(super) struct Args {
    resource: String,
    /// Restart only the instance on this node
    node: Option<String>,
    /// Do not print progress
    #[arg(short, long)]
    quiet: bool,
    #[command(flatten)]
    patience: Patience,
    #[command(flatten)]
    changing: Changing,
}

/// The change that stopped the resource, and that has to be undone.
enum Stop {
    /// The resource's `target-role`, with its earlier value.
    Role(Option<String>),
    /// A ban of the resource from a node.
    Ban { resource: String, node: String },
}

impl Stop {
    /// The command that lets the resource run again.
    fn undone_by(&self, id: &str) -> String {
        match self {
            Self::Role(_) => format!("lockstep resource enable {id}"),
            Self::Ban { resource, node } => format!("lockstep resource clear {resource} {node}"),
        }
    }
}

pub(super) fn run(arguments: &Args) -> Outcome {
    let live = arguments.changing.cluster()?;
    let Args { resource, node, patience, quiet, .. } = arguments;
    if live.is_dry_run() {
        let before = live.cib()?;
        let mut stopped = before.clone();
        stop(&mut stopped, resource, node.as_deref())?;
        let preview = review::with_conditions(&live, |conditions| {
            Ok(preview_restart([&before, &stopped], Live::now(), conditions)?)
        });
        return review::show(&live, &[], &preview?);
    }
    restart(&live, resource, node.as_deref(), patience, *quiet)
}

/// Stops a resource, or its instance on a node, and starts it again.
pub(crate) fn restart(
    live: &Live,
    id: &str,
    node: Option<&str>,
    patience: &Patience,
    quiet: bool,
) -> Outcome {
    // Without a quorum, it would stay unknown whether the resource is left disabled.
    live.catch_up()?;
    let interrupted = live.connection()?.catch_signals()?;
    let settle = |live: &Live, changed: Option<u64>| {
        live.settle_for(changed.unwrap_or(0), patience, quiet, Some(Goal::Runs(id)))
    };
    let mut how = None;
    let stopping = live.change(|cib| {
        let (stop, active) = stop(cib, id, node)?;
        how = Some(stop);
        Ok(active)
    });
    let stopped = stopping.and_then(|Changed { result, index, .. }| {
        live.interruptible(&interrupted, |live| {
            settle(live, index)?;
            // A failed stop or maintenance mode also leaves the cluster with nothing to do.
            match &how {
                Some(Stop::Ban { node, .. }) => Goal::NotOn(id, node, Promoted(false)).check(live),
                _ => Goal::Stopped(id).check(live),
            }
        })?;
        Ok(result)
    });
    // Even if it is unknown whether the change took effect.
    let starting = match &how {
        Some(stop) => put_back(live, id, stop)?,
        None => None,
    };
    let before = stopped.map_err(|Failure { exit, message }| match &how {
        Some(_) => {
            let message = format!("{id} did not stop; it was enabled again: {message}");
            Failure::new(exit, message)
        }
        None => Failure { exit, message },
    })?;
    live.interruptible(&interrupted, |live| settle(live, starting))?;
    let cib = live.cib()?;
    let after = whereabouts(&cib, find(&cib, id)?).active;
    if after.len() < before {
        let message = format!("{id} had {before} active instances, and now has {}", after.len());
        return Err(Failure::new(Exit::Error, message));
    }
    let nodes: Vec<_> = after.into_iter().collect();
    output::print(&format!("{id} was restarted on {}\n", nodes.join(", ")))
}

/// Stops a resource. Returns how, and on how many nodes it was active.
fn stop(cib: &mut Document, id: &str, node: Option<&str>) -> Result<(Stop, usize), Failure> {
    let resource = find(cib, id)?;
    let active = whereabouts(cib, resource).active;
    let node = node.map(|node| find_node(cib, node)).transpose()?;
    let node = node.as_deref();
    let runs = node.map_or(!active.is_empty(), |node| active.contains(node));
    if !runs {
        let place = node.map_or("anywhere".to_owned(), |node| format!("on {node}"));
        let message = format!("cannot restart {id}: it is not running {place}");
        return Err(Failure::new(Exit::NoSuch, message));
    }
    if meta::get(cib, resource, "target-role").and_then(Role::parse) == Some(Role::Stopped) {
        let message = format!(
            "cannot restart {id}: it is disabled; to start it: lockstep resource enable {id}"
        );
        return Err(Failure::new(Exit::TryLater, message));
    }
    if !is_managed(cib, resource) {
        let message = format!("cannot restart {id}: it is not managed");
        return Err(Failure::new(Exit::TryLater, message));
    }
    let outermost = with_instances(cib, resource);
    let stop = match node.zip(outermost) {
        Some((node, resource)) => {
            let placement =
                place::Placement { resource: &resource, node, promoted: false, until: None };
            place::ban(cib, &placement);
            let node = node.to_owned();
            Stop::Ban { resource, node }
        }
        None => {
            let before = meta::get(cib, resource, "target-role").map(str::to_owned);
            meta::set(cib, resource, "target-role", "Stopped");
            Stop::Role(before)
        }
    };
    Ok((stop, active.len()))
}

/// Restores the earlier setting, with retries for a limited time. Returns the change's index.
fn put_back(live: &Live, id: &str, stop: &Stop) -> Result<Option<u64>, Failure> {
    let clock = Clock::start();
    let deadline_ms = clock.monotonic_ms() + PUT_BACK_MS;
    loop {
        let failure = match live.change(|cib| restore(cib, id, stop)) {
            Ok(changed) => return Ok(changed.index),
            Err(failure) => failure,
        };
        let may_pass = failure.may_pass() || failure.exit == Exit::Exists;
        if !may_pass || clock.monotonic_ms() >= deadline_ms {
            let (Failure { exit, message }, undo) = (failure, stop.undone_by(id));
            let message = format!(
                "{id} is KEPT STOPPED, because that could not be undone: {message}\n\
                 `{undo}` lets it run again"
            );
            return Err(Failure::new(exit, message));
        }
        live.pause(PUT_BACK_EACH);
    }
}

fn restore(cib: &mut Document, id: &str, stop: &Stop) -> Result<(), Failure> {
    let resource = find(cib, id)?;
    match stop {
        Stop::Role(Some(before)) => meta::set(cib, resource, "target-role", before),
        Stop::Role(None) => drop(meta::remove(cib, resource, "target-role")),
        Stop::Ban { resource, node } => drop(place::clear(cib, resource, Some(node))),
    }
    Ok(())
}

/// The clone or bundle that the resource is, or is part of.
fn with_instances(cib: &Document, resource: ElementId) -> Option<String> {
    let mut above = edit::with_parents(cib, resource);
    let found = above.find(|e| matches!(cib.name(*e), "clone" | "master" | "bundle"))?;
    cib.id(found).map(str::to_owned)
}
