//! Changes of the configuration that operate one resource, as the buttons of the web page do.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::{Date, Timestamp};
use lockstep_model::cluster::status;
use lockstep_model::cluster::view::{self, Role};
use lockstep_model::edit::{self, meta, place};
use serde::Deserialize;
use utoipa::ToSchema;

/// A restart ends by itself after this time, in seconds, even if the page that began it is closed.
const RESTART_S: i64 = 300;

/// What to do with a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(in crate::server::http) enum Operation {
    /// Stop it, and keep it stopped.
    Stop,
    /// Let it run again.
    Start,
    /// Stop it for a restart: for at most 5 minutes, or until `resume`.
    Restart,
    /// End the stop of `restart`.
    Resume,
    /// Prefer `node` until `clear`; without it, ban the resource from its present node.
    Move,
    /// Remove what `move` has added.
    Clear,
    /// Let the cluster manage it again.
    Manage,
}

/// Changes a configuration for an operation. Returns why that is impossible.
pub(super) fn carry_out(
    cib: &mut Document,
    operation: Operation,
    id: &str,
    node: Option<&str>,
    seconds: Option<u32>,
    now: Timestamp,
) -> Result<(), String> {
    let resource = edit::resource(cib, id).ok_or_else(|| format!("there is no resource '{id}'"))?;
    if let Some(node) = node
        && status::node_id(cib, node).is_none()
        && status::find_state(cib, node).is_none()
    {
        return Err(format!("there is no node '{node}'"));
    }
    match operation {
        Operation::Stop => meta::set(cib, resource, "target-role", "Stopped"),
        Operation::Start => {
            resume(cib, resource);
            for element in Vec::from_iter(edit::with_parents(cib, resource)) {
                if meta::get(cib, element, "target-role").is_some_and(is_stopped) {
                    meta::remove(cib, element, "target-role");
                }
            }
        }
        Operation::Restart => stop_for_restart(cib, resource, now),
        Operation::Resume => resume(cib, resource),
        Operation::Move => move_away_or_to(cib, resource, node, seconds, now)?,
        Operation::Clear => {
            for name in names(cib, resource) {
                place::clear(cib, &name, node);
            }
        }
        Operation::Manage => {
            let inside = cib.subtree(resource).filter(|e| edit::is_resource(cib, *e));
            let concerned: Vec<_> = inside.chain(edit::with_parents(cib, resource)).collect();
            for element in concerned {
                meta::remove(cib, element, "is-managed");
            }
        }
    }
    Ok(())
}

fn is_stopped(role: &str) -> bool {
    role.eq_ignore_ascii_case("stopped")
}

fn names(cib: &Document, resource: ElementId) -> Vec<String> {
    let all = edit::with_parents(cib, resource);
    all.filter_map(|e| cib.id(e).map(str::to_owned)).collect()
}

/// The options that keep a resource stopped during a restart.
fn restart_id(cib: &Document, resource: ElementId) -> String {
    format!("{}-restart", cib.id(resource).unwrap_or_default())
}

/// Stops a resource with a rule that ends by itself. Its own `target-role` stays as it is.
fn stop_for_restart(cib: &mut Document, resource: ElementId, now: Timestamp) {
    resume(cib, resource);
    let id = restart_id(cib, resource);
    let options = edit::new_set(cib, resource, "meta_attributes");
    cib.set_attr(options, "id", &id);
    cib.set_attr(options, "score", "INFINITY");
    let rule = cib.append(options, "rule");
    for (name, value) in [("id", "rule"), ("score", "INFINITY"), ("boolean-op", "and")] {
        let value = if name == "id" { format!("{id}-{value}") } else { value.to_owned() };
        cib.set_attr(rule, name, &value);
    }
    let until = Date::new(Timestamp { seconds: now.seconds + RESTART_S, ..now });
    let lifetime = cib.append(rule, "date_expression");
    cib.set_attr(lifetime, "id", &format!("{id}-lifetime"));
    cib.set_attr(lifetime, "operation", "lt");
    cib.set_attr(lifetime, "end", &until.to_string());
    edit::add_pair(cib, options, &format!("{id}-target-role"), "target-role", "Stopped");
}

fn resume(cib: &mut Document, resource: ElementId) {
    let id = restart_id(cib, resource);
    let options: Vec<_> = cib.children_named(resource, "meta_attributes").collect();
    for set in options {
        if cib.id(set) == Some(id.as_str()) {
            cib.remove(set);
        }
    }
}

/// Moves a resource as a whole: a group keeps its members together.
fn move_away_or_to(
    cib: &mut Document,
    resource: ElementId,
    node: Option<&str>,
    seconds: Option<u32>,
    now: Timestamp,
) -> Result<(), String> {
    let until =
        seconds.map(|more| Date::new(Timestamp { seconds: now.seconds + i64::from(more), ..now }));
    let whole = edit::with_parents(cib, resource).last().unwrap_or(resource);
    let name = cib.id(whole).unwrap_or_default().to_owned();
    let promoted = edit::is_promotable(cib, whole);
    let placement = |node| place::Placement { resource: &name, node, promoted, until };
    if let Some(node) = node {
        place::move_to(cib, &placement(node));
        return Ok(());
    }
    match &places(cib, whole, promoted, now)[..] {
        [present] => place::ban(cib, &placement(present)),
        [] => return Err(format!("{name} is not running")),
        several => return Err(format!("{name} runs on {}: choose a node", several.join(" and "))),
    };
    Ok(())
}

/// The nodes on which a resource is active, or promoted.
fn places(cib: &Document, resource: ElementId, promoted: bool, now: Timestamp) -> Vec<String> {
    let inside = edit::primitives(cib, resource);
    let least = if promoted { Role::Promoted } else { Role::Started };
    let resources = view::resources_at(cib, now).into_iter();
    let active =
        resources.filter(|one| inside.contains(one.id.as_str())).flat_map(|one| one.active);
    let mut nodes: Vec<_> =
        active.filter(|activity| activity.role >= least).map(|activity| activity.node).collect();
    nodes.sort();
    nodes.dedup();
    nodes
}

#[cfg(test)]
mod tests;
