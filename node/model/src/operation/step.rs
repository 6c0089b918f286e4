//! The steps of operations: their changes, their words and their goals.

use std::sync::Arc;

use lockstep_base::text::listed;
use lockstep_engine::config::Role;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::{Date, Timestamp};

use super::{
    Done, Goal, Impossible, Place, Promoted, Scope, Whereabouts, find, is_unmanaged_itself,
};
use crate::cluster::command::{Cleanup, Command, Lifetime};
use crate::cluster::sandbox;
use crate::command_line::CommandLine;
use crate::edit::hold::{self, Purpose};
use crate::edit::place::{self, Placement};
use crate::edit::{self, constrain, meta};
use crate::policy::Engine;

const ROLE: &str = "target-role";

/// One change of a cluster. It names resources and nodes, so it can be applied to a later version of the CIB.
#[derive(Clone, Debug)]
pub enum Step {
    Enable(String),
    Disable(String),
    Hold(Hold),
    Release(Hold),
    Delete(String),
    Manage(String),
    Unmanage(String),
    /// The resource is also banned from the node `leave`, and the `displaced` resources lose their preferences.
    Prefer {
        place: Place,
        leave: Option<String>,
        displaced: Vec<String>,
        scope: Scope,
    },
    /// No change: the resource is where it should move to.
    Stay(Place),
    Ban(Place),
    Clear {
        resource: String,
        node: Option<String>,
        scope: Scope,
    },
    CleanUp(Cleanup),
    Switch {
        nodes: Vec<String>,
        state: NodeState,
    },
}

/// A stop that only lasts for one operation.
#[derive(Clone, Debug)]
pub struct Hold {
    pub resource: String,
    /// Only the instance on this node is stopped.
    pub(super) node: Option<String>,
    pub(super) purpose: Purpose,
    pub(super) until: Option<Date>,
}

/// A state into which an operator puts a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeState {
    Standby(Lifetime),
    Online,
    Maintenance,
    Ready,
}

/// A new value of a node attribute.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Setting<'s> {
    pub node: &'s str,
    pub name: &'static str,
    /// `None` removes the attribute.
    pub value: Option<&'static str>,
    pub lifetime: Lifetime,
}

impl Step {
    /// Makes the change in a CIB. Returns the ids of the constraints that it has written or removed, and of the
    /// resources that it has changed or deleted besides its own.
    pub fn apply(&self, cib: &mut Document, now: Timestamp) -> Result<Vec<String>, Impossible> {
        match self {
            Self::Enable(id) => return Ok(enable(cib, find(cib, id)?)),
            Self::Manage(id) => return Ok(manage(cib, find(cib, id)?)),
            Self::Delete(id) => return Ok(edit::delete(cib, find(cib, id)?)),
            Self::Ban(place) => return Ok(vec![place::ban(cib, &place.placement())]),
            Self::Prefer { place, leave, displaced, scope } => {
                displaced.iter().for_each(|other| place::make_way(cib, other, &place.node));
                return prefer(cib, place, leave.as_deref(), *scope);
            }
            Self::Clear { resource, node, scope } => {
                return clear(cib, resource, node.as_deref(), *scope);
            }
            Self::Disable(id) => disable(cib, find(cib, id)?),
            Self::Unmanage(id) => meta::set(cib, find(cib, id)?, "is-managed", "false"),
            Self::Hold(hold) => hold.set(cib)?,
            Self::Release(hold) => hold.release(cib)?,
            Self::Stay(_) => {}
            Self::CleanUp(_) | Self::Switch { .. } => {
                for command in self.commands() {
                    sandbox::carry_out(cib, command, now.seconds, Arc::new(Engine))?;
                }
            }
        }
        Ok(Vec::new())
    }

    /// The commands that make the change. A step without any changes only the configuration, which is sent as a whole.
    pub fn commands(&self) -> Vec<Command> {
        let set = |Setting { node, name, value, lifetime }| Command::SetAttribute {
            node: node.to_owned(),
            name: name.to_owned(),
            value: value.map(str::to_owned),
            lifetime,
        };
        match self {
            Self::CleanUp(what) => vec![Command::Cleanup { what: what.clone() }],
            _ => self.settings().into_iter().map(set).collect(),
        }
    }

    /// The node attributes that it changes.
    pub fn settings(&self) -> Vec<Setting<'_>> {
        let Self::Switch { nodes, state } = self else { return Vec::new() };
        let (name, value, lifetimes) = match *state {
            NodeState::Standby(lifetime) => ("standby", Some("on"), vec![lifetime]),
            NodeState::Online => ("standby", None, vec![Lifetime::Permanent, Lifetime::Transient]),
            NodeState::Maintenance => ("maintenance", Some("true"), vec![Lifetime::Permanent]),
            NodeState::Ready => ("maintenance", None, vec![Lifetime::Permanent]),
        };
        let pairs = nodes.iter().flat_map(|node| lifetimes.iter().map(move |one| (node, *one)));
        pairs.map(|(node, lifetime)| Setting { node, name, value, lifetime }).collect()
    }

    /// The state that it is meant to bring about, if it has one.
    pub fn goal(&self) -> Option<Goal<'_>> {
        Some(match self {
            Self::Enable(id) | Self::Release(Hold { resource: id, .. }) => Goal::Runs(id),
            Self::Disable(id) => Goal::Stopped(id),
            Self::Hold(hold) => hold.goal(),
            Self::Manage(id) | Self::Clear { resource: id, .. } => Goal::AsConfigured(id),
            Self::Prefer { place, .. } | Self::Stay(place) => {
                Goal::On(&place.resource, &place.node, Promoted(place.promoted))
            }
            Self::Ban(place) => Goal::NotOn(&place.resource, &place.node, Promoted(place.promoted)),
            Self::Switch { nodes, state: NodeState::Standby(_) } => Goal::Empty(nodes),
            // The goal of a cleanup depends on the failures that the cluster finds.
            Self::Delete(_) | Self::Unmanage(_) | Self::CleanUp(_) | Self::Switch { .. } => {
                return None;
            }
        })
    }
}

impl Done {
    /// The result for the operator, as lines.
    pub fn words(&self) -> Vec<String> {
        let ids = &self.ids;
        let with = if ids.is_empty() { String::new() } else { format!(", with {}", listed(ids)) };
        let constraint = |what: String, Place { resource, until, .. }: &Place| {
            let cleared =
                || format!("`{}`", CommandLine::new("lockstep resource clear").arg(resource));
            let until = until.map_or_else(cleared, |until| until.to_string());
            format!("{what} until {until} (constraint {})", ids.join(", "))
        };
        vec![match &self.step {
            Step::Enable(id) => format!("{id} is enabled{with}"),
            Step::Disable(id) => format!("{id} is disabled: it is stopped, and stays stopped"),
            Step::Hold(hold) => format!("{} is being stopped", hold.resource),
            Step::Release(hold) => format!("{} was restarted", hold.resource),
            Step::Delete(id) => format!("{id} is deleted{with}"),
            Step::Manage(id) => format!("{id} is managed{with}"),
            Step::Unmanage(id) => format!("{id} is unmanaged: the cluster leaves it alone"),
            Step::Prefer { place, displaced, .. } => {
                let own = constraint(format!("{} prefers {}", place.subject(), place.node), place);
                let ended =
                    |other| format!("the earlier move of {other} has ended: it was in the way");
                return std::iter::once(own).chain(displaced.iter().map(ended)).collect();
            }
            Step::Stay(place) => format!("{} runs on {}", place.subject(), place.node),
            Step::Ban(place) => {
                constraint(format!("{} is banned from {}", place.subject(), place.node), place)
            }
            Step::Clear { .. } => return ids.iter().map(|id| format!("removed {id}")).collect(),
            Step::CleanUp(_) => "the failures are forgotten".to_owned(),
            Step::Switch { nodes, state } => {
                return nodes.iter().map(|node| format!("node {node} {}", state.words())).collect();
            }
        }]
    }
}

impl Place {
    fn subject(&self) -> String {
        let resource = &self.resource;
        if self.promoted { format!("the primary of {resource}") } else { resource.clone() }
    }
}

impl NodeState {
    fn words(self) -> &'static str {
        match self {
            Self::Standby(_) => "is standby: everything moves off it",
            Self::Online => "may run resources",
            Self::Maintenance => "is in maintenance: left as it is",
            Self::Ready => "is managed",
        }
    }
}

impl Hold {
    pub(super) fn whole(resource: String, purpose: Purpose) -> Self {
        Self { resource, node: None, purpose, until: None }
    }

    pub fn goal(&self) -> Goal<'_> {
        match &self.node {
            Some(node) => Goal::NotOn(&self.resource, node, Promoted(false)),
            None => Goal::Stopped(&self.resource),
        }
    }

    /// Whether a part of what it stops is running.
    pub fn is_running(&self, cib: &Document, now: Timestamp) -> bool {
        let found = edit::resource(cib, &self.resource).map(|e| Whereabouts::of(cib, e, now));
        let active = found.unwrap_or_default().active;
        self.node.as_ref().map_or(!active.is_empty(), |node| active.contains(node))
    }

    fn set(&self, cib: &mut Document) -> Result<(), Impossible> {
        let (resource, whole) =
            (find(cib, &self.resource)?, constrain::outermost(cib, &self.resource));
        match &self.node {
            Some(node) => hold::hold_instance(cib, &whole, node, self.until),
            None => hold::hold(cib, resource, self.purpose, self.until),
        }
        Ok(())
    }

    fn release(&self, cib: &mut Document) -> Result<(), Impossible> {
        let (resource, whole) =
            (find(cib, &self.resource)?, constrain::outermost(cib, &self.resource));
        match &self.node {
            Some(node) => hold::release_instance(cib, &whole, node),
            None => hold::release(cib, resource),
        }
        Ok(())
    }
}

fn role(cib: &Document, resource: ElementId) -> Option<Role> {
    meta::get(cib, resource, ROLE).and_then(Role::parse)
}

fn ids(cib: &Document, elements: impl IntoIterator<Item = ElementId>) -> Vec<String> {
    elements.into_iter().filter_map(|e| cib.id(e)).map(str::to_owned).collect()
}

/// Removes an option from the groups and clones around a resource for which it is `in_the_way`. Returns their ids.
fn lift_around(
    cib: &mut Document,
    resource: ElementId,
    option: &str,
    in_the_way: impl Fn(&Document, ElementId) -> bool,
) -> Vec<String> {
    let around = edit::with_parents(cib, resource).skip(1);
    let around: Vec<_> = around.filter(|e| in_the_way(cib, *e)).collect();
    for parent in &around {
        meta::remove(cib, *parent, option);
    }
    ids(cib, around)
}

fn enable(cib: &mut Document, resource: ElementId) -> Vec<String> {
    // The holds of other members stay, unless the whole is held.
    let held = edit::with_parents(cib, resource).filter(|e| hold::has_hold(cib, *e)).last();
    hold::release(cib, held.unwrap_or(resource));
    meta::remove(cib, resource, ROLE);
    if edit::defaults::get(cib, ROLE).and_then(Role::parse) == Some(Role::Stopped) {
        meta::set(cib, resource, ROLE, "Started");
    }
    lift_around(cib, resource, ROLE, |cib, e| role(cib, e) == Some(Role::Stopped))
}

fn manage(cib: &mut Document, resource: ElementId) -> Vec<String> {
    meta::manage(cib, resource);
    if edit::defaults::get(cib, "is-managed").is_some_and(|value| !edit::is_true(value)) {
        meta::set(cib, resource, "is-managed", "true");
    }
    lift_around(cib, resource, "is-managed", is_unmanaged_itself)
}

/// The members whose own `target-role` only repeats the default, and would keep them running.
fn started_members(cib: &Document, resource: ElementId) -> Vec<ElementId> {
    let members = cib.descendants(resource).filter(|e| edit::is_resource(cib, *e));
    members.filter(|e| matches!(role(cib, *e), Some(Role::Started | Role::Promoted))).collect()
}

fn disable(cib: &mut Document, resource: ElementId) {
    hold::release(cib, resource);
    for member in started_members(cib, resource) {
        meta::remove(cib, member, ROLE);
    }
    meta::disable(cib, resource);
}

/// Whether [`Command::Disable`] makes the same change as [`Step::Disable`].
pub fn is_plain_stop(cib: &Document, id: &str) -> bool {
    edit::resource(cib, id).is_none_or(|resource| {
        started_members(cib, resource).is_empty() && hold::holds_of(cib, resource).is_empty()
    })
}

fn prefer(
    cib: &mut Document,
    place: &Place,
    leave: Option<&str>,
    scope: Scope,
) -> Result<Vec<String>, Impossible> {
    let members = cib.descendants(find(cib, &place.resource)?);
    let members = members.filter(|e| scope == Scope::Whole && edit::is_resource(cib, *e));
    for member in ids(cib, members) {
        place::make_way(cib, &member, &place.node);
    }
    let id = place::move_to(cib, &place.placement());
    if let Some(node) = leave {
        place::ban(cib, &Placement { node, ..place.placement() });
    }
    Ok(vec![id])
}

fn clear(
    cib: &mut Document,
    id: &str,
    node: Option<&str>,
    scope: Scope,
) -> Result<Vec<String>, Impossible> {
    let resources = match scope {
        Scope::Whole => ids(cib, edit::with_parents(cib, find(cib, id)?)),
        Scope::Named => vec![id.to_owned()],
    };
    Ok(resources.iter().flat_map(|id| place::clear(cib, id, node)).collect())
}
