//! What an operator can do to resources and nodes.
//!
//! Commands, Pacemaker's tools, the API and remedies only build an [`Operation`]. For a CIB, it decides on its [`Step`]s.
//! Each step has its change, its words and its [`Goal`]. The same steps are carried out on the cluster, and played on a
//! copy for a preview.

mod goal;
mod relocation;
mod retirement;
mod step;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use lockstep_base::text::listed;
use lockstep_engine::config::Role;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::{Date, Timestamp};

pub use self::goal::{Goal, Promoted};
pub use self::relocation::{Place, Relocation};
pub use self::retirement::Retirement;
pub use self::step::{Hold, NodeState, Setting, Step, is_plain_stop};
use crate::cluster::command::Cleanup;
use crate::cluster::{Refusal, status, view};
use crate::command_line::CommandLine;
use crate::edit::hold::{self, Purpose};
use crate::edit::{self, constrain, meta};

/// An operator's request. Resources and nodes have the names that the operator gave.
#[derive(Clone, Debug)]
pub enum Operation {
    /// Lets a resource run, and the groups and clones around it.
    Start(String),
    /// Stops a resource, and keeps it stopped.
    Stop(String),
    /// Stops a resource or its instance on a node, and starts it again. With a limit, the stop ends by itself, even if
    /// the second step never comes.
    Restart {
        resource: String,
        node: Option<String>,
        limit_s: Option<u32>,
    },
    /// The second step of a restart alone, for a client that waits between the steps by itself.
    Resume(String),
    /// Stops a resource if it runs, and deletes it.
    Delete(String),
    /// Lets the cluster manage a resource, its members, and the groups and clones around it.
    Manage(String),
    Unmanage(String),
    /// Makes a resource prefer a node: by default, the best one besides its present node. With `force`, it is also
    /// banned from its present node, if nothing else moves it.
    Move {
        relocation: Relocation,
        force: bool,
    },
    Ban(Relocation),
    /// Removes the constraints of moves and bans.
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

/// The resource that a constraint names if the operator has named a member of a group or clone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// The resource around the member, where only that has the wanted effect.
    Whole,
    /// The member, as with `crm_resource`. A move also writes the same bans as that tool.
    Named,
}

/// Why an operation cannot be carried out.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Impossible {
    #[error("there is no resource '{0}'")]
    NoResource(String),
    #[error("there is no node '{0}'")]
    NoNode(String),
    #[error("cannot restart {resource}: it is not running {}", node.as_ref().map_or("anywhere".into(), |node| format!("on {node}")))]
    NotRunning { resource: String, node: Option<String> },
    #[error("cannot restart {0}: it is disabled; to start it: {enable}", enable = CommandLine::new("lockstep resource enable").arg(.0))]
    Disabled(String),
    #[error("cannot restart {0}: it is not managed")]
    Unmanaged(String),
    #[error("{0} is running and not managed, so the cluster cannot stop it")]
    CannotStop(String),
    #[error("{0} cannot be promoted")]
    NotPromotable(String),
    #[error("{0} runs nowhere: name a node")]
    RunsNowhere(String),
    #[error("{resource} runs on {}: name one of them", listed(nodes))]
    RunsOnSeveral { resource: String, nodes: Vec<String> },
    #[error("{resource} stays on {node}, because no other node would take it")]
    NowhereToGo { resource: String, node: String },
    #[error("{resource} stays on {node}, because it has an infinite score there")]
    Pinned { resource: String, node: String },
    #[error(transparent)]
    Refused(#[from] Refusal),
}

/// The steps of an operation.
#[derive(Clone, Debug)]
pub struct Steps {
    /// A stop that has to be complete before the last step. If it fails, it is released instead.
    pub hold: Option<Hold>,
    pub last: Step,
}

impl Steps {
    /// The step that changes the cluster first.
    pub fn first(&self) -> Step {
        self.hold.clone().map_or_else(|| self.last.clone(), Step::Hold)
    }
}

impl Operation {
    /// Decides on the steps, for a CIB with its status.
    pub fn steps(&self, cib: &Document, now: Timestamp) -> Result<Steps, Impossible> {
        let known = |id: &String| find(cib, id).map(|_| id.clone());
        let last = match self {
            Self::Restart { resource, node, limit_s } => {
                return restart(cib, resource, node.as_deref(), *limit_s, now);
            }
            Self::Delete(resource) => return delete(cib, resource, now),
            Self::Start(resource) => Step::Enable(known(resource)?),
            Self::Stop(resource) => Step::Disable(known(resource)?),
            Self::Resume(resource) => {
                Step::Release(Hold::whole(known(resource)?, Purpose::Restart))
            }
            Self::Manage(resource) => Step::Manage(known(resource)?),
            Self::Unmanage(resource) => Step::Unmanage(known(resource)?),
            Self::Move { relocation, force } => relocation.moving(cib, *force, now)?,
            Self::Ban(relocation) => relocation.banning(cib, now)?,
            Self::Clear { resource, node, scope } => {
                Step::Clear { resource: known(resource)?, node: node.clone(), scope: *scope }
            }
            Self::CleanUp(cleanup) => {
                cleanup.resource.as_ref().map(known).transpose()?;
                Step::CleanUp(cleanup.clone())
            }
            Self::Switch { nodes, state } => {
                let nodes = nodes.iter().map(|node| find_node(cib, node));
                Step::Switch { nodes: nodes.collect::<Result<_, _>>()?, state: *state }
            }
        };
        Ok(Steps { hold: None, last })
    }

    /// Makes the change of the first step in a CIB.
    pub fn begin(&self, cib: &mut Document, now: Timestamp) -> Result<Done, Impossible> {
        let step = self.steps(cib, now)?.first();
        Ok(Done { ids: step.apply(cib, now)?, step })
    }
}

/// A step that was applied.
#[derive(Clone, Debug)]
pub struct Done {
    pub step: Step,
    /// The result of [`Step::apply`].
    pub ids: Vec<String>,
}

fn restart(
    cib: &Document,
    id: &str,
    node: Option<&str>,
    limit_s: Option<u32>,
    now: Timestamp,
) -> Result<Steps, Impossible> {
    let resource = find(cib, id)?;
    let node = node.map(|node| find_node(cib, node)).transpose()?;
    let active = Whereabouts::of(cib, resource, now).active;
    if node.as_ref().map_or(active.is_empty(), |node| !active.contains(node)) {
        return Err(Impossible::NotRunning { resource: id.to_owned(), node });
    }
    // An earlier restart may have left a hold that has expired.
    let is_stopped =
        meta::get(cib, resource, "target-role").and_then(Role::parse) == Some(Role::Stopped);
    if is_stopped && !hold::has_hold(cib, resource) {
        return Err(Impossible::Disabled(id.to_owned()));
    }
    if !is_managed(cib, resource) {
        return Err(Impossible::Unmanaged(id.to_owned()));
    }
    let end =
        |limit_s| Timestamp { seconds: now.seconds.saturating_add(i64::from(limit_s)), ..now };
    let hold = Hold {
        node: node.filter(|_| constrain::with_instances(cib, resource).is_some()),
        until: limit_s.map(|limit_s| Date::new(end(limit_s))),
        ..Hold::whole(id.to_owned(), Purpose::Restart)
    };
    Ok(Steps { last: Step::Release(hold.clone()), hold: Some(hold) })
}

/// A resource that is deleted while it runs would be stopped without its options, timeouts and constraints.
fn delete(cib: &Document, id: &str, now: Timestamp) -> Result<Steps, Impossible> {
    let resource = find(cib, id)?;
    let hold = Some(Hold::whole(id.to_owned(), Purpose::Deletion));
    let hold = hold.filter(|hold| hold.is_running(cib, now));
    match hold.as_ref().and_then(|_| unmanaged_inside(cib, resource, now)) {
        Some(unmanaged) => Err(Impossible::CannotStop(unmanaged)),
        None => Ok(Steps { hold, last: Step::Delete(id.to_owned()) }),
    }
}

/// An unmanaged member of a resource, or an unmanaged service in the guest of a member.
fn unmanaged_inside(cib: &Document, resource: ElementId, now: Timestamp) -> Option<String> {
    let members = || cib.subtree(resource).filter(|e| edit::is_resource(cib, *e));
    if let Some(member) = members().find(|e| !is_managed(cib, *e)) {
        return cib.id(member).map(str::to_owned);
    }
    members().filter_map(|e| meta::get(cib, e, "remote-node")).find_map(|guest| {
        let mut unmanaged = view::resources_at(cib, now).into_iter().filter(|it| it.unmanaged);
        unmanaged.find(|it| it.active.iter().any(|on| on.node == guest)).map(|it| it.id)
    })
}

fn find(cib: &Document, id: &str) -> Result<ElementId, Impossible> {
    edit::resource(cib, id).ok_or_else(|| Impossible::NoResource(id.to_owned()))
}

/// The name of a node as the cluster spells it.
pub fn find_node(cib: &Document, given: &str) -> Result<String, Impossible> {
    let node = status::spelled(cib, given);
    // A remote node may appear only in the status.
    let is_known =
        status::node_id(cib, &node).is_some() || status::find_state(cib, &node).is_some();
    if is_known { Ok(node) } else { Err(Impossible::NoNode(given.to_owned())) }
}

fn is_unmanaged_itself(cib: &Document, resource: ElementId) -> bool {
    meta::get(cib, resource, "is-managed").is_some_and(|text| !edit::is_true(text))
}

/// Whether neither a resource nor its group, clone or bundle has `is-managed=false`.
fn is_managed(cib: &Document, resource: ElementId) -> bool {
    !edit::with_parents(cib, resource).any(|e| is_unmanaged_itself(cib, e))
}

/// The nodes on which a part of a resource runs, and those where it is promoted.
#[derive(Debug, Default)]
pub struct Whereabouts {
    pub active: BTreeSet<String>,
    pub promoted: BTreeSet<String>,
}

impl Whereabouts {
    pub fn of(cib: &Document, resource: ElementId, now: Timestamp) -> Self {
        let inside = edit::primitives(cib, resource);
        let primitives = view::resources_at(cib, now).into_iter();
        let primitives = primitives.filter(|primitive| inside.contains(primitive.id.as_str()));
        let mut found = Self::default();
        for view::Activity { node, role, .. } in primitives.flat_map(|primitive| primitive.active) {
            if role == view::Role::Promoted {
                found.promoted.insert(node.clone());
            }
            if role != view::Role::Stopped {
                found.active.insert(node);
            }
        }
        found
    }
}
