//! `resource move`, `ban` and `clear`.

use std::collections::BTreeSet;

use lockstep_base::exit::Exit;
use lockstep_engine::parse::Document;
use lockstep_model::edit::constrain::outermost;
use lockstep_model::edit::{self, place};

use super::whereabouts;
use crate::cli::shared::consent::Consent;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::goal::{Goal, Promoted};
use crate::cli::shared::live::{Live, until};
use crate::cli::shared::lookup::{find, find_node};
use crate::cli::shared::revise::revise;
use crate::cli::shared::then::{ChangeArgs, finish};
use crate::cli::shared::{notes, output};

// Arguments that `move` and `ban` share.
#[derive(Clone, Debug, clap::Args)]
struct Limits {
    /// Only for the promoted role
    #[arg(long)]
    promoted: bool,
    /// Until this time has passed: 30min, 2h, 1d, or an ISO 8601 duration
    #[arg(long, value_name = "DURATION")]
    lifetime: Option<String>,
    /// Whether the name of a promotable clone's member stands for its primary.
    #[arg(skip)]
    moves_primary: bool,
}

#[derive(Debug, clap::Args)]
pub(super) struct MoveArgs {
    resource: String,
    /// The new node; without it, the resource is banned from its present one
    node: Option<String>,
    #[command(flatten)]
    limits: Limits,
    /// Ban it from its present node, too; prefer a node even if it already runs there; accept a reduced reserve
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    then: ChangeArgs,
}

#[derive(Debug, clap::Args)]
pub(super) struct BanArgs {
    resource: String,
    /// The node; by default the one where it runs now
    node: Option<String>,
    #[command(flatten)]
    limits: Limits,
    /// Ban it even if that reduces the reserve
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    then: ChangeArgs,
}

#[derive(Debug, clap::Args)]
pub(super) struct ClearArgs {
    /// The resource
    #[arg(required_unless_present = "expired")]
    resource: Option<String>,
    /// Only for this node
    node: Option<String>,
    /// Only constraints that have expired; for all resources if none is given
    #[arg(long)]
    expired: bool,
    #[command(flatten)]
    then: ChangeArgs,
}

/// The constraint that was created, if any, and the node that it names.
type Made = (Option<String>, String);

pub(super) fn move_to(arguments: &MoveArgs) -> Outcome {
    let MoveArgs { resource, node, limits, force, then } = arguments;
    let limits = &Limits { moves_primary: true, ..limits.clone() };
    let Some(node) = node else {
        return constrain(resource, None, limits, *force, then, |cib, placement| {
            Some(place::ban(cib, placement))
        });
    };
    constrain(resource, Some(node), limits, *force, then, |cib, placement| {
        to_node(cib, placement, *force)
    })
}

/// Makes a resource prefer a node. Returns `None` if it already runs there, unless this is forced:
/// then it is also banned from its present node.
pub(crate) fn to_node(
    cib: &mut Document,
    placement: &place::Placement<'_>,
    force: bool,
) -> Option<String> {
    let found = edit::resource(cib, placement.resource).map(|e| whereabouts(cib, e));
    let now = found.unwrap_or_default();
    let only =
        if placement.promoted || !now.promoted.is_empty() { &now.promoted } else { &now.active };
    // Its present node, if there is exactly one.
    let current = only.iter().next().filter(|_| only.len() == 1);
    let is_there = current.is_some_and(|current| current == placement.node);
    if is_there && !force {
        return None;
    }
    let made = place::move_to(cib, placement);
    if let Some(current) = current.filter(|_| force && !is_there) {
        let away = place::Placement { node: current, ..*placement };
        place::ban(cib, &away);
    }
    Some(made)
}

pub(super) fn ban(arguments: &BanArgs) -> Outcome {
    let BanArgs { resource, node, limits, force, then } = arguments;
    constrain(resource, node.as_deref(), limits, *force, then, |cib, placement| {
        Some(place::ban(cib, placement))
    })
}

/// Creates a constraint for a node, or for the one where the resource runs now.
fn constrain(
    resource: &str,
    node: Option<&str>,
    limits: &Limits,
    force: bool,
    then: &ChangeArgs,
    mut make: impl FnMut(&mut Document, &place::Placement<'_>) -> Option<String>,
) -> Outcome {
    let until = until(limits.lifetime.as_deref())?;
    let live = then.cluster_or_file()?;
    let (named, mut whole, mut promoted) = (resource, String::new(), false);
    let changed = revise(
        &live,
        Consent { errors: true, ..Consent::to_all(force) },
        |cib| -> Result<Made, Failure> {
            // Constraints can only name a clone as a whole.
            whole = outermost(cib, named);
            let resource = whole.as_str();
            let element = find(cib, resource)?;
            promoted = limits.promoted
                || limits.moves_primary && resource != named && edit::is_promotable(cib, element);
            if promoted && !edit::is_promotable(cib, element) {
                let message = format!("{resource} cannot be promoted: omit --promoted");
                return Err(Failure::new(Exit::Usage, message));
            }
            let node = match node {
                Some(node) => find_node(cib, node)?,
                None => only_node(cib, resource)?,
            };
            let placement = place::Placement { resource, node: &node, promoted, until };
            Ok((make(cib, &placement), node))
        },
    )?;
    let (resource, (id, node)) = (whole.as_str(), &changed.result);
    let done = match id {
        None => format!("{resource} runs on {node}"),
        Some(id) => {
            let what = if id.starts_with("cli-ban-") {
                format!("{resource} is banned from {node}")
            } else if promoted {
                format!("the primary of {resource} prefers {node}")
            } else {
                format!("{resource} prefers {node}")
            };
            let how_long = match until {
                Some(until) => until.to_string(),
                None => format!("`lockstep resource clear {resource}`"),
            };
            format!("{what} until {how_long} (constraint {id})")
        }
    };
    let changed = super::Changed { result: (), index: changed.index, notes: changed.notes };
    let promoted = Promoted(promoted);
    let goal = match id {
        Some(id) if id.starts_with("cli-ban-") => Goal::NotOn(resource, node, promoted),
        _ => Goal::On(resource, node, promoted),
    };
    finish(&live, then, &done, &changed, Some(goal))
}

/// The only node on which a resource runs, or the only one where it is promoted.
pub(crate) fn only_node(cib: &Document, resource: &str) -> Result<String, Failure> {
    let found = whereabouts(cib, find(cib, resource)?);
    let one = |nodes: &BTreeSet<String>| match nodes.len() {
        1 => nodes.first().cloned(),
        _ => None,
    };
    one(&found.active).or_else(|| one(&found.promoted)).ok_or_else(|| {
        let message = if found.active.is_empty() {
            format!("{resource} runs nowhere: name a node")
        } else {
            let nodes: Vec<&str> = found.active.iter().map(String::as_str).collect();
            format!("{resource} runs on {}: name one of them", nodes.join(", "))
        };
        Failure::new(Exit::Usage, message)
    })
}

pub(super) fn clear(arguments: &ClearArgs) -> Outcome {
    let ClearArgs { resource, node, expired, then } = arguments;
    let live = then.cluster_or_file()?;
    let changed = revise(&live, Consent::ROUTINE, |cib| {
        if let Some(resource) = resource {
            find(cib, resource)?;
        }
        let (resource, node) = (resource.as_deref(), node.as_deref());
        Ok(match (expired, resource) {
            (false, Some(resource)) => {
                [resource, &outermost(cib, resource)].map(|id| place::clear(cib, id, node)).concat()
            }
            _ => place::clear_expired(cib, resource, node, Live::now()),
        })
    })?;
    notes::remark(&changed.notes);
    if !then.json {
        for id in &changed.result {
            output::print(&format!("removed {id}\n"))?;
        }
        if changed.result.is_empty() {
            output::print("there was nothing to clear\n")?;
        }
    }
    if then.waiting.wait {
        let index = changed.index.unwrap_or(0);
        let cleared = Vec::from_iter(resource.as_deref());
        live.reach(index, &then.waiting.patience, then.json, Some(Goal::NotDown(&cleared)))?;
    }
    if then.json { output::json(&serde_json::json!({ "removed": changed.result })) } else { Ok(()) }
}
