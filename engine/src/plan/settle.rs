//! Settles which actions are required and which can run.
//!
//! 1. [`apply`] turns orderings of tasks into links between actions, and creates missing actions
//!    where Pacemaker does.
//! 2. [`block`] blocks resources whose mandatory colocation partner cannot start.
//! 3. `relate::probe` adds the links that depend on probes.
//! 4. [`update`] applies the effects of all links repeatedly until nothing changes. [`effects`]
//!    decides about two actions, [`sides`] summarizes the actions of a collective resource's
//!    members, and [`collective`] propagates changes to them.
//! 5. [`validity`] disables links that cannot be satisfied.
//!
//! [`inputs`] then tells which actions are carried out, and which inputs they wait for.
//!
//! The result depends on the order in which links are visited, and users see the reasons. So the
//! order is the same as in Pacemaker: the newest action first, and for each action the newest link
//! first.

mod apply;
mod block;
mod collective;
mod effects;
mod inputs;
mod members;
mod sides;
#[cfg(test)]
mod tests;
mod update;
mod validity;

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::base::id::{ActionId, NodeId, ResourceId};
use crate::plan::assign::Placement;
use crate::plan::draft::{Action, Draft, LinkId};
use crate::plan::relate::instances::{InstancesByNode, When};
use crate::plan::task::{Became, Reason, Task};
use crate::plan::world::World;
pub(crate) use inputs::{InputUse, is_carried_out, use_of_input};
use members::CountCache;

/// A draft whose actions have their final verdicts.
#[derive(Clone, Debug)]
pub struct Settled {
    /// Actions and links with their final verdicts.
    pub draft: Draft,
    /// All verdicts that orderings have changed, in order.
    pub verdicts: Vec<VerdictChange>,
    /// Instances without a partner to run with.
    pub given_up: Vec<GivenUp>,
}

/// An instance that lost its node: it belongs to an interleaved clone, and there is no instance of
/// the other clone for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GivenUp {
    pub resource: ResourceId,
    /// The other clone's action.
    pub first: ActionId,
    /// The ordering between the two clones.
    pub via: LinkId,
}

/// A change of an action's verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VerdictChange {
    /// The changed action.
    pub action: ActionId,
    pub change: Became,
    /// The action that caused the change.
    pub because: ActionId,
    pub via: Via,
}

/// The relation between two actions through which one changes the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Via {
    /// An ordering between them, or between collective resources that they belong to.
    Link(LinkId),
    /// A mandatory colocation: an index into `Placement::colocations`.
    Colocation(u32),
}

/// Settles the verdicts of all actions.
#[must_use]
pub fn settle(world: World<'_>, placement: &Placement, mut draft: Draft) -> Settled {
    let mut settler = Settler::new(world, placement, &mut draft);
    settler.apply_orderings();
    for action in settler.newest_first() {
        settler.block_dependents(action);
    }
    crate::plan::relate::probe::order(world, placement, settler.draft);
    settler.reset_counts();
    for action in settler.newest_first() {
        settler.update(action);
    }
    settler.disable_invalid_links();
    let (verdicts, given_up) = (settler.verdicts, settler.given_up);
    Settled { draft, verdicts, given_up }
}

/// The state of this pass.
struct Settler<'a> {
    world: World<'a>,
    placement: &'a Placement,
    draft: &'a mut Draft,
    verdicts: Vec<VerdictChange>,
    given_up: Vec<GivenUp>,
    counts: CountCache,
    /// Cached nodes to which all members of a group are assigned.
    group_nodes: BTreeMap<ResourceId, Option<NodeId>>,
    /// Cached instances that belong to another resource, now or after the transition.
    partners: BTreeMap<(ResourceId, ResourceId, When), Option<ResourceId>>,
    /// Cached instances of clones and bundles, from which partners are chosen.
    instances_by_node: BTreeMap<(ResourceId, When), InstancesByNode>,
    /// Cached mandatory colocations of other resources with an outermost one.
    dependents: BTreeMap<ResourceId, Arc<[u32]>>,
    /// Remaining updates, to guarantee termination. Inputs that converge need far fewer.
    budget: u64,
}

/// Which actions of a link have changed.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Changed {
    first: bool,
    then: bool,
}

impl Changed {
    fn join(&mut self, other: Changed) {
        self.first |= other.first;
        self.then |= other.then;
    }
}

/// The verdicts of an action at some point.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Verdicts {
    optional: bool,
    runnable: bool,
    migratable: bool,
    pseudo: bool,
    always_in_graph: bool,
}

impl Verdicts {
    fn of(action: &Action) -> Verdicts {
        Verdicts {
            optional: action.optional,
            runnable: action.runnable,
            migratable: action.migratable,
            pseudo: action.pseudo,
            always_in_graph: action.always_in_graph,
        }
    }
}

impl<'a> Settler<'a> {
    fn new(world: World<'a>, placement: &'a Placement, draft: &'a mut Draft) -> Self {
        let size = (draft.actions.len() + draft.links.len() + draft.orderings.len()) as u64;
        Settler {
            world,
            placement,
            draft,
            verdicts: Vec::new(),
            given_up: Vec::new(),
            counts: CountCache::default(),
            group_nodes: BTreeMap::new(),
            partners: BTreeMap::new(),
            instances_by_node: BTreeMap::new(),
            dependents: BTreeMap::new(),
            budget: 2_000 * size + 1_000_000,
        }
    }

    /// All existing actions, newest first. Actions that are created meanwhile are not visited.
    fn newest_first(&self) -> impl Iterator<Item = ActionId> + use<> {
        self.draft.actions.ids().rev()
    }

    fn action(&self, id: ActionId) -> &Action {
        &self.draft.actions[id]
    }

    /// The newest action of `resource` with this task, on `node` if one is given.
    fn find(&self, resource: ResourceId, task: &Task, node: Option<NodeId>) -> Option<ActionId> {
        self.draft.newest(resource, task, node)
    }

    fn link(&self, id: LinkId) -> &crate::plan::draft::Link {
        &self.draft.links[id]
    }

    /// Makes `action` required, unrunnable or unmigratable because of another action. Records the
    /// first reason, if the other action belongs to another resource.
    pub(super) fn make(
        &mut self,
        action: ActionId,
        change: Became,
        because: ActionId,
        via: LinkId,
    ) {
        let target = &mut self.draft.actions[action];
        let had = match change {
            Became::Required => target.optional,
            Became::Unrunnable => target.runnable,
            Became::Unmigrateable => target.migratable,
        };
        if !had {
            return;
        }
        match change {
            Became::Required => self.set_optional(action, false),
            Became::Unrunnable => self.set_runnable(action, false),
            Became::Unmigrateable => target.migratable = false,
        }
        self.verdicts.push(VerdictChange { action, change, because, via: Via::Link(via) });
        let (resource, task) = (self.action(because).resource, self.action(because).task.clone());
        let target = &mut self.draft.actions[action];
        if target.resource != resource && target.reason.is_none() {
            target.reason = Some(Box::new(Reason::Because { verb: change, resource, task }));
        }
    }
}

/// A reusable buffer for [`write_back_sides`].
#[derive(Default)]
pub(crate) struct Scratch(CountCache);

/// Updates the actions of a clone from the actions of its instances.
pub(crate) fn write_back_sides(
    world: World<'_>,
    placement: &Placement,
    draft: &mut Draft,
    clone: ResourceId,
    scratch: &mut Scratch,
) {
    let mut settler = Settler::new(world, placement, draft);
    std::mem::swap(&mut settler.counts, &mut scratch.0);
    settler.reset_counts();
    for action in settler.draft.of(clone).to_vec().into_iter().rev() {
        settler.side(action, None);
    }
    std::mem::swap(&mut settler.counts, &mut scratch.0);
}
