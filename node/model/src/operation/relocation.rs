//! Decides which resource, role and node a move or a ban is about.

use std::collections::BTreeSet;

use lockstep_engine::config::Role;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::{Date, Timestamp};

use super::{Impossible, Scope, Step, Whereabouts, find, find_node};
use crate::edit::place::{Placed, Placement};
use crate::edit::{self, constrain, meta};
use crate::policy::next_nodes;

/// A move or a ban, as the operator has asked for it.
#[derive(Clone, Debug)]
pub struct Relocation {
    pub resource: String,
    /// By default, it concerns the node on which the resource runs or is promoted.
    pub node: Option<String>,
    /// Whether it concerns only the promoted role. A move of a whole promotable clone always does.
    pub promoted: bool,
    pub until: Option<Date>,
    pub scope: Scope,
}

/// The contents of the constraint that a move or a ban writes.
#[derive(Clone, Debug)]
pub struct Place {
    pub resource: String,
    pub node: String,
    pub promoted: bool,
    pub until: Option<Date>,
}

impl Place {
    pub(super) fn placement(&self) -> Placement<'_> {
        let Self { resource, node, promoted, until } = self;
        Placement { resource, node, promoted: *promoted, until: *until }
    }

    fn prefer(&self, leave: Option<&str>, displaced: &[String], scope: Scope) -> Step {
        let (leave, displaced) = (leave.map(str::to_owned), displaced.to_vec());
        Step::Prefer { place: self.clone(), leave, displaced, scope }
    }

    /// The nodes on which the resource has the role of this place after a step.
    fn nodes_after(
        &self,
        step: &Step,
        cib: &Document,
        now: Timestamp,
    ) -> Result<BTreeSet<String>, Impossible> {
        let mut after = cib.clone();
        step.apply(&mut after, now)?;
        let primitives = edit::primitives(cib, find(cib, &self.resource)?);
        let role = if self.promoted { Role::Promoted } else { Role::Started };
        Ok(next_nodes(&after, &primitives, role, now))
    }

    /// The step that brings the whole resource here from its present node. Only if nothing else does, and `may_ban` is
    /// set, the step bans the resource there.
    fn arrival(
        &self,
        present: &str,
        may_ban: bool,
        cib: &Document,
        now: Timestamp,
    ) -> Result<Step, Impossible> {
        let step = |leave, displaced: &[String]| self.prefer(leave, displaced, Scope::Whole);
        let arrives = |leave, displaced: &[String]| {
            let nodes = self.nodes_after(&step(leave, displaced), cib, now);
            nodes.map(|nodes| nodes.contains(&self.node))
        };
        let mut displaced = moved_to(cib, present);
        displaced.retain(|other| *other != self.resource);
        if displaced.is_empty() && !may_ban || arrives(None, &[])? {
            return Ok(step(None, &[]));
        }
        if !arrives(None, &displaced)? {
            let needs_ban = may_ban && arrives(Some(present), &[])?;
            return Ok(step(needs_ban.then_some(present), &[]));
        }
        // The earlier move of a colocated resource holds this one. Unrelated moves stay.
        for at in (0..displaced.len()).rev() {
            let other = displaced.remove(at);
            if !arrives(None, &displaced)? {
                displaced.insert(at, other);
            }
        }
        Ok(step(None, &displaced))
    }

    /// Moves the resource from here to the node that the cluster would choose. The step is a preference, because a ban
    /// would also keep the resource from returning when all other nodes have failed.
    fn leave(self, cib: &Document, force: bool, now: Timestamp) -> Result<Step, Impossible> {
        let others = self.nodes_after(&Step::Ban(self.clone()), cib, now)?;
        let Self { resource, node, .. } = self.clone();
        let Some(target) = others.into_iter().find(|other| *other != node) else {
            return Err(Impossible::NowhereToGo { resource, node });
        };
        match (Self { node: target, ..self }).arrival(&node, true, cib, now)? {
            Step::Prefer { leave: Some(_), .. } if !force => {
                Err(Impossible::Pinned { resource, node })
            }
            step => Ok(step),
        }
    }
}

impl Relocation {
    /// For all roles, and until it is cleared.
    pub fn new(resource: &str, node: Option<&str>) -> Self {
        let (resource, node) = (resource.to_owned(), node.map(str::to_owned));
        Self { resource, node, promoted: false, until: None, scope: Scope::Whole }
    }

    pub(super) fn banning(&self, cib: &Document, now: Timestamp) -> Result<Step, Impossible> {
        let named = find(cib, &self.resource)?;
        let whole = constrain::with_instances(cib, named).filter(|_| self.scope == Scope::Whole);
        let resource = whole.unwrap_or(named);
        Ok(Step::Ban(self.place(cib, resource, self.promoted, now)?))
    }

    pub(super) fn moving(
        &self,
        cib: &Document,
        force: bool,
        now: Timestamp,
    ) -> Result<Step, Impossible> {
        let (named, is_whole) = (find(cib, &self.resource)?, self.scope == Scope::Whole);
        let resource = if is_whole { moves_with(cib, named) } else { named };
        let promoted = self.promoted || is_whole && edit::is_promotable(cib, resource);
        let place = self.place(cib, resource, promoted, now)?;
        if self.node.is_none() {
            return if is_whole { place.leave(cib, force, now) } else { Ok(Step::Ban(place)) };
        }
        let found = Whereabouts::of(cib, resource, now);
        let has_primary = promoted || !found.promoted.is_empty();
        let present = only(if has_primary { &found.promoted } else { &found.active });
        let is_there = present == Some(&place.node);
        if is_there && !force && !(is_whole && is_sent_away(cib, resource, &place.node)) {
            return Ok(Step::Stay(place));
        }
        match present.map(String::as_str).filter(|_| !is_there) {
            Some(present) if is_whole => place.arrival(present, force, cib, now),
            present => Ok(place.prefer(present.filter(|_| force), &[], self.scope)),
        }
    }

    fn place(
        &self,
        cib: &Document,
        resource: ElementId,
        promoted: bool,
        now: Timestamp,
    ) -> Result<Place, Impossible> {
        let id = cib.id(resource).unwrap_or_default().to_owned();
        if promoted && !edit::is_promotable(cib, resource) {
            return Err(Impossible::NotPromotable(id));
        }
        let node = match &self.node {
            Some(node) => find_node(cib, node)?,
            None => present_node(&id, Whereabouts::of(cib, resource, now))?,
        };
        Ok(Place { resource: id, node, promoted, until: self.until })
    }
}

/// The clone, bundle or group that has to move for a resource to move.
fn moves_with(cib: &Document, resource: ElementId) -> ElementId {
    let is_colocated =
        |group: &ElementId| meta::get(cib, *group, "colocated").is_none_or(edit::is_true);
    let group = edit::parent(cib, resource).filter(is_colocated);
    constrain::with_instances(cib, resource).or(group).unwrap_or(resource)
}

/// Whether an earlier move or ban of a resource, or of a member, takes it away from a node.
fn is_sent_away(cib: &Document, resource: ElementId, node: &str) -> bool {
    let inside: BTreeSet<&str> = cib.subtree(resource).filter_map(|e| cib.id(e)).collect();
    constrain::all(cib).filter_map(|e| Placed::read(cib, e)).any(|placed| {
        inside.contains(placed.resource) && placed.is_ban == placed.node.eq_ignore_ascii_case(node)
    })
}

/// The resources that prefer a node because of a move.
fn moved_to(cib: &Document, node: &str) -> Vec<String> {
    let placed = constrain::all(cib).filter_map(|e| Placed::read(cib, e));
    let here = placed.filter(|placed| !placed.is_ban && placed.node.eq_ignore_ascii_case(node));
    here.map(|placed| placed.resource.to_owned()).collect()
}

fn only(nodes: &BTreeSet<String>) -> Option<&String> {
    nodes.first().filter(|_| nodes.len() == 1)
}

/// The only node on which a resource runs, or the only one where it is promoted.
fn present_node(resource: &str, found: Whereabouts) -> Result<String, Impossible> {
    let resource = resource.to_owned();
    match only(&found.active).or_else(|| only(&found.promoted)) {
        Some(node) => Ok(node.clone()),
        None if found.active.is_empty() => Err(Impossible::RunsNowhere(resource)),
        None => Err(Impossible::RunsOnSeveral { resource, nodes: Vec::from_iter(found.active) }),
    }
}
