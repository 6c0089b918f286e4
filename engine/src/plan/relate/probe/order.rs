//! Orders further actions after probes, when orderings have become links.
//!
//! A probe can find a resource active, which changes what has to be done. So actions that depend on
//! the resource's state wait for the probe:
//! - starts of clone instances, if the probe of their clone cannot run;
//! - stops and demotions that belong to a restart or repeated promotion which waits for the probe;
//! - actions that wait for the resource's stop.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::apart::Apart;
use crate::base::id::{ActionId, Id, IdSet, ResourceId};
use crate::plan::assign::Placement;
use crate::plan::config::{FenceAction, Variant};
use crate::plan::draft::{Draft, LinkId, link};
use crate::plan::relate::instances::{InstancesByNode, When};
use crate::plan::state::topology;
use crate::plan::task::{Cause, Effects, End, Key, Task, TaskOrdering};
use crate::plan::world::World;

const CAUSE: Cause = Cause::Rule("what relies on a resource's state waits for its probe");

/// Adds links from probes to the actions that have to wait for them.
pub(crate) fn order(world: World<'_>, placement: &Placement, draft: &mut Draft) {
    let visited = vec![0; draft.actions.len()];
    let mut pass = Pass {
        world,
        placement,
        draft,
        visited,
        walk: 0,
        isolated: IdSet::new(),
        instances: BTreeMap::new(),
    };
    for &resource in &placement.top {
        pass.resource(resource);
    }
    let isolated = pass.isolated;
    let orderings = std::mem::take(&mut draft.orderings);
    let apart = Apart::new(draft, &orderings, isolated);
    for ordering in &orderings {
        after_stop(world, draft, ordering, &apart);
    }
    draft.orderings = orderings;
}

struct Pass<'a, 'd> {
    world: World<'a>,
    placement: &'a Placement,
    draft: &'d mut Draft,
    /// The latest traversal that reached each action.
    visited: Vec<u32>,
    walk: u32,
    /// See [`Apart`].
    isolated: IdSet<ResourceId>,
    /// Cached instances of interleaved clones and bundles.
    instances: BTreeMap<ResourceId, InstancesByNode>,
}

impl Pass<'_, '_> {
    fn resource(&mut self, resource: ResourceId) {
        if !self.is_primitive(resource) {
            for &child in Arc::clone(&self.draft.resource[resource].children).iter() {
                self.resource(child);
            }
            return;
        }
        // The traversal does not depend on the node of the probe.
        let mut found: Vec<(ActionId, Vec<ActionId>)> = Vec::new();
        let mut isolated = true;
        for probe in self.draft.once(resource, &Task::Monitor).to_vec() {
            isolated &= self.draft.links.newest_before(probe).is_none()
                && self.draft.actions[probe].node.is_some();
            let mut next = self.draft.links.newest_after(probe);
            while let Some(id) = next {
                next = self.draft.links[id].older_after;
                self.starts_of_instances(probe, resource, id);
                let then = self.draft.links[id].then;
                isolated &= self.draft.actions[then].resource == Some(resource);
                let known = found.iter().position(|(from, _)| *from == then);
                let known = known.unwrap_or_else(|| {
                    found.push((then, self.restarts_after(resource, then)));
                    found.len() - 1
                });
                for &down in &found[known].1 {
                    link(self.draft, probe, down, Effects::ORDERED, CAUSE);
                }
            }
        }
        if isolated {
            self.isolated.insert(resource);
        }
    }

    fn is_primitive(&self, resource: ResourceId) -> bool {
        matches!(self.world.state.resources[resource].variant, Variant::Primitive(_))
    }

    fn is_clone_or_bundle(&self, resource: ResourceId) -> bool {
        let variant = &self.world.state.resources[resource].variant;
        matches!(variant, Variant::Clone(_) | Variant::Bundle(_))
    }

    /// The links after an action, newest first.
    fn links_after(&self, action: ActionId) -> Vec<LinkId> {
        self.draft.links.after(action).collect()
    }

    /// Blocks the starts of inactive instances if a probe of their clone cannot run, because there
    /// could be too many instances. The start of the clone itself is not blocked, because that
    /// would stop active instances.
    fn starts_of_instances(&mut self, probe: ActionId, resource: ResourceId, id: LinkId) {
        let after = &self.draft.links[id];
        let (start, effects) = (after.then, after.effects_of_first);
        let top = topology::top_below_bundle(self.world.state, resource);
        if self.draft.actions[start].resource != Some(top)
            || !self.is_clone_or_bundle(top)
            || self.draft.actions[start].task != Task::Start
            || self.draft.actions[probe].runnable
            || effects.contains(Effects::UNRUNNABLE_FIRST_BLOCKS)
        {
            return;
        }
        for id in self.links_after(start) {
            let then = self.draft.links[id].then;
            let action = &self.draft.actions[then];
            let Some(instance) = action.resource.filter(|_| action.task == Task::Start) else {
                continue;
            };
            if self.world.state.resource_states[instance].active_on.is_empty()
                && topology::top_below_bundle(self.world.state, instance) == top
            {
                let effects = Effects::ORDERED | Effects::UNRUNNABLE_FIRST_BLOCKS;
                link(self.draft, probe, then, effects, CAUSE);
            }
        }
    }

    /// Follows all required actions after a probe of `resource`, and the members of collective
    /// resources. Collects the stops of other primitives that may restart, and the demotions of
    /// those that may be promoted again.
    fn restarts_after(&mut self, resource: ResourceId, from: ActionId) -> Vec<ActionId> {
        self.walk += 1;
        let mut found = Vec::new();
        let mut pending = vec![from];
        while let Some(action) = pending.pop() {
            if std::mem::replace(&mut self.visited[action.index()], self.walk) == self.walk {
                continue;
            }
            self.collect_down(resource, action, &mut found);
            let only = self.interleaved_with(resource, action);
            let start = pending.len();
            let followed = |id: &LinkId| self.follows(resource, action, *id, only);
            let after = self.draft.links.after(action).filter(followed);
            pending.extend(after.map(|id| self.draft.links[id].then));
            // The newest link is followed first.
            pending[start..].reverse();
        }
        found
    }

    fn collect_down(&self, resource: ResourceId, action: ActionId, found: &mut Vec<ActionId>) {
        let action = &self.draft.actions[action];
        let Some(other) = action.resource.filter(|id| *id != resource) else {
            return;
        };
        let down = match action.task {
            Task::Start => Task::Stop,
            Task::Promote => Task::Demote,
            _ => return,
        };
        if self.is_primitive(other) {
            // Pseudo-actions are implied by fencing, so they need not wait.
            let real = |id: &&ActionId| !self.draft.actions[**id].pseudo;
            found.extend(self.draft.once(other, &down).iter().filter(real));
        }
    }

    /// For an action of an interleaved clone or bundle, the only instance that affects `resource`.
    /// The inner `None` means that there is none.
    fn interleaved_with(
        &mut self,
        resource: ResourceId,
        action: ActionId,
    ) -> Option<Option<ResourceId>> {
        let collective = self.draft.actions[action].resource?;
        let interleaved = self.is_clone_or_bundle(collective)
            && self.world.state.resources[collective].meta_is_true("interleave");
        interleaved.then(|| {
            let Pass { world, placement, ref draft, .. } = *self;
            self.instances
                .entry(collective)
                .or_insert_with(|| InstancesByNode::new(world, draft, collective, When::Planned))
                .compatible(world, placement, draft, resource)
        })
    }

    fn follows(
        &self,
        resource: ResourceId,
        action: ActionId,
        id: LinkId,
        only: Option<Option<ResourceId>>,
    ) -> bool {
        let link = &self.draft.links[id];
        if link.effects_of_first.contains(Effects::FIRST_IMPLIES_THEN) {
            return true;
        }
        // The action of a collective resource leads to those of its members.
        let parent = |id: ResourceId| self.world.state.resources[id].parent;
        match (self.draft.actions[action].resource, self.draft.actions[link.then].resource) {
            (Some(collective), Some(part)) => {
                parent(part) == Some(collective)
                    && parent(resource) != Some(collective)
                    && !self.is_clone_or_bundle(part)
                    && only.is_none_or(|only| only == Some(part))
            }
            _ => false,
        }
    }
}

/// Orders the actions that wait for a resource's stop after its probes: if a probe finds the
/// resource active, it has to stop first.
fn after_stop(world: World<'_>, draft: &mut Draft, ordering: &TaskOrdering, apart: &Apart) {
    let is_stop = |end: &End| end.task_in(draft) == Some(&Task::Stop);
    // Checked first, because few orderings begin with a stop.
    if ordering.effects.is_empty() || !is_stop(&ordering.first) {
        return;
    }
    let Some(resource) = ordering.first.resource_in(draft) else {
        return;
    };
    let then_resource = ordering.then.resource_in(draft);
    if then_resource == Some(resource) {
        return;
    }
    // A launched resource can be probed only after its launcher has started again.
    let launcher = world.state.resources[resource].launcher;
    if launcher.is_some() && launcher == then_resource && is_stop(&ordering.then) {
        return;
    }
    if draft.once(resource, &Task::Monitor).is_empty() {
        return;
    }
    let thens = match &ordering.then {
        End::Action(then) => vec![*then],
        End::Task { resource, task } => draft.once(*resource, task).to_vec(),
        End::Helper(_) | End::Room(_) | End::Probes(_) | End::Probed => Vec::new(),
    };
    let effects = kept(ordering.effects);
    let only_node = match thens[..] {
        [then] => apart.only_node(draft, resource, ordering, then),
        _ => None,
    };
    let probes = match only_node {
        Some(node) => {
            draft.apart.entry(thens[0]).or_default().push(resource);
            let probe = Key::once(resource, Task::Monitor);
            draft.on_node(&probe, node).into_iter().collect()
        }
        None => draft.once(resource, &Task::Monitor).to_vec(),
    };
    for probe in probes {
        for &then in &thens {
            if has_to_wait(draft, probe, then) {
                link(draft, probe, then, effects, CAUSE);
            }
        }
    }
}

/// The effects of an ordering that also apply to the orderings derived from it.
fn kept(effects: Effects) -> Effects {
    let sole = [Effects::REQUIRED_SAME_NODE, Effects::SAME_NODE_OR_TARGET];
    if sole.contains(&effects) {
        return effects;
    }
    [Effects::IF_FIRST_UNMIGRATABLE, Effects::SAME_NODE]
        .into_iter()
        .filter(|condition| effects.contains(*condition))
        .fold(Effects::ORDERED, Effects::with)
}

/// Whether an action has to wait for a probe. Probes run after the unfencing of their node, and
/// before its shutdown.
fn has_to_wait(draft: &Draft, probe: ActionId, then: ActionId) -> bool {
    let (probe, then) = (&draft.actions[probe], &draft.actions[then]);
    let same_node = probe.node.is_some() && probe.node == then.node;
    match then.task {
        Task::Fence => !(same_node && then.fence_operation() == Some(FenceAction::On)),
        Task::Shutdown => same_node || probe.node.is_none() || then.node.is_none(),
        _ => true,
    }
}

#[cfg(test)]
mod tests;
