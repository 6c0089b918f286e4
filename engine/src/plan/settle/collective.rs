//! Propagates effects on a collective resource's action to its members.

use std::sync::Arc;

use super::effects::LinkEffect;
use super::inputs::is_about;
use super::{Changed, GivenUp, Settler};
use crate::base::id::{ActionId, NodeId, ResourceId};
use crate::plan::assign::Loads;
use crate::plan::config::{Role, Variant};
use crate::plan::draft::{LinkId, link};
use crate::plan::relate::instances;
use crate::plan::relate::instances::{InstancesByNode, When};
use crate::plan::task::{Effects, Need, Task};

impl Settler<'_> {
    /// Applies an effect to an action of `owner`, and to its members' actions.
    pub(super) fn propagate(&mut self, owner: ResourceId, link_effect: LinkEffect) -> Changed {
        match self.variant(owner) {
            Variant::Primitive(_) => self.apply_effect(link_effect),
            Variant::Group(_) => self.propagate_to_members(link_effect),
            Variant::Clone(_) | Variant::Bundle(_) => self.propagate_to_instances(link_effect),
        }
    }

    fn propagate_to_members(&mut self, link_effect: LinkEffect) -> Changed {
        if self.is_idle(&link_effect) {
            return Changed::default();
        }
        let mut changed = self.apply_effect(link_effect);
        let Some(group) = self.action(link_effect.then).resource else {
            return changed;
        };
        let members = match link_effect.node {
            None => Arc::clone(&self.member_counts(link_effect.then, group).same),
            node => {
                let task = &self.action(link_effect.then).task;
                let members = self.draft.resource[group].children.iter();
                members.filter_map(|&member| self.find(member, task, node)).collect()
            }
        };
        for &then in members.iter() {
            changed.join(self.apply_effect(LinkEffect { then, ..link_effect }));
        }
        changed
    }

    fn propagate_to_instances(&mut self, link_effect: LinkEffect) -> Changed {
        let Some(collective) = self.action(link_effect.then).resource else {
            return Changed::default();
        };
        if self.interleaves(link_effect.first, link_effect.then) {
            return self.interleave(link_effect);
        }
        // Checking an instance that is a group can change the group's own verdicts. All instances
        // are of the same variant.
        let instances = self.instances(collective);
        if self.is_idle(&link_effect)
            && instances.first().is_none_or(|&first| self.is_primitive(first))
        {
            return Changed::default();
        }
        let mut changed = self.apply_effect(link_effect);
        for &instance in instances.iter() {
            let task = self.action(link_effect.then).task.clone();
            let Some(then) = self.find(instance, &task, link_effect.node) else {
                continue;
            };
            if !self.side(then, link_effect.node).runnable {
                continue;
            }
            let more = self.propagate(instance, LinkEffect { then, ..link_effect });
            if more.then {
                self.update_after(then);
            }
            changed.join(more);
        }
        changed
    }

    /// Whether the actions of two clones or bundles are ordered instance by instance.
    fn interleaves(&self, first: ActionId, then: ActionId) -> bool {
        let (Some(first_resource), Some(then_resource)) =
            (self.action(first).resource, self.action(then).resource)
        else {
            return false;
        };
        let has_instances = |resource: ResourceId| {
            matches!(self.variant(resource), Variant::Clone(_) | Variant::Bundle(_))
        };
        if first_resource == then_resource
            || !has_instances(first_resource)
            || !has_instances(then_resource)
        {
            return false;
        }
        let going_down = is_about(self.action(then), &[Task::Stop, Task::Demote]);
        let decider = if going_down { first_resource } else { then_resource };
        if let Variant::Clone(clone) = self.variant(decider) {
            return clone.interleave;
        }
        self.world.state.resources[decider].meta_is_true("interleave")
    }

    fn interleave(&mut self, link_effect: LinkEffect) -> Changed {
        let LinkEffect { first, then, node, effect, via, .. } = link_effect;
        let mut changed = Changed::default();
        let (Some(first_resource), Some(then_resource)) =
            (self.action(first).resource, self.action(then).resource)
        else {
            return changed;
        };
        let first_task = self.instance_task(first, first_resource);
        // An instance that stops belongs to the instance on its current node, not on the next one.
        let is_down = is_about(self.action(first), &[Task::Stopped, Task::Demoted]);
        let when = if is_down { When::Now } else { When::Planned };
        for &then_instance in self.instances(then_resource).iter() {
            let Some(first_instance) = self.partner(then_instance, first_resource, when) else {
                changed.then |=
                    self.unassign_if_mandatory(then_instance, (first, via), effect, when);
                continue;
            };
            let Some(first_action) = first_task.as_ref().and_then(|task| {
                let down = matches!(self.action(first).task, Task::Stop | Task::Stopped);
                self.instance_action(first_instance, task, node, !down)
            }) else {
                continue;
            };
            let then_task = self.action(then).task.clone();
            let inside =
                matches!(then_task, Task::Promote | Task::Promoted | Task::Demote | Task::Demoted);
            let Some(then_action) = self.instance_action(then_instance, &then_task, node, inside)
            else {
                continue;
            };
            if first_action == then_action {
                continue;
            }
            let cause = self.draft.links.cause(via).clone();
            if link(self.draft, first_action, then_action, effect, cause) {
                changed.join(Changed { first: true, then: true });
            }
            let side = self.side(first_action, node);
            let pair = LinkEffect { first: first_action, then: then_action, side, ..link_effect };
            let more = self.propagate(then_instance, pair);
            changed.join(more);
        }
        changed
    }

    /// The instance of another clone that belongs to an instance. Cached, because it is needed for
    /// every effect of every link between the two clones.
    fn partner(
        &mut self,
        instance: ResourceId,
        collective: ResourceId,
        when: When,
    ) -> Option<ResourceId> {
        let Settler { world, placement, draft, partners, instances_by_node, .. } = self;
        let find = || {
            instances_by_node
                .entry((collective, when))
                .or_insert_with(|| InstancesByNode::new(*world, draft, collective, when))
                .compatible(*world, placement, draft, instance)
        };
        let asked = (instance, collective, when);
        *partners.entry(asked).or_insert_with(find)
    }

    /// The action of an instance, or of the resource inside a bundle's container.
    fn instance_action(
        &self,
        instance: ResourceId,
        task: &Task,
        node: Option<NodeId>,
        inside: bool,
    ) -> Option<ActionId> {
        match self.inside_container(instance).filter(|_| inside) {
            // The action runs on the bundle node.
            Some(contained) => self.find(contained, task, None),
            None => self.find(instance, task, node),
        }
    }

    fn inside_container(&self, container: ResourceId) -> Option<ResourceId> {
        let top = self.world.state.resources[container].parent?;
        let Variant::Bundle(bundle) = self.variant(top) else {
            return None;
        };
        bundle.replicas.iter().find(|replica| replica.container == container)?.child
    }

    /// Unassigns an instance for which there is no partner, if the ordering is mandatory.
    fn unassign_if_mandatory(
        &mut self,
        instance: ResourceId,
        cause: (ActionId, LinkId),
        effect: Effects,
        when: When,
    ) -> bool {
        let mandatory =
            matches!(effect, Effects::UNRUNNABLE_FIRST_BLOCKS | Effects::FIRST_IMPLIES_THEN);
        when == When::Planned && mandatory && self.unassign(instance, cause)
    }

    fn unassign(&mut self, resource: ResourceId, cause: (ActionId, LinkId)) -> bool {
        let children = self.draft.resource[resource].children.clone();
        if !children.is_empty() {
            let mut changed = false;
            for &child in children.iter() {
                changed |= self.unassign(child, cause);
            }
            return changed;
        }
        let drafted = &mut self.draft.resource[resource];
        let node = drafted.node.take();
        drafted.next_role = Role::Stopped;
        let changed = node.is_some();
        if let Some(node) = node {
            let since = || Loads::of(self.placement);
            self.draft.loads.get_or_insert_with(since).give_up(node, resource);
            let (first, via) = cause;
            self.given_up.push(GivenUp { resource, first, via });
            self.group_nodes.clear();
            self.partners.clear();
            self.instances_by_node.clear();
        }
        for at in 0..self.draft.of(resource).len() {
            let id = self.draft.of(resource)[at];
            let action = self.action(id);
            match action.task {
                Task::Stop => {
                    self.set_optional(id, false);
                    self.draft.justify(id, Need::NoPeer);
                }
                Task::Start => self.set_runnable(id, false),
                _ if action.key.interval_ms() > 0 && !action.expects_stopped() => {
                    self.set_runnable(id, false);
                }
                _ => {}
            }
        }
        changed
    }

    /// The node that decides the conditions for actions on the same node. For the start of a group,
    /// it is the node of all members.
    pub(super) fn ordering_node(&mut self, action: ActionId) -> Option<NodeId> {
        let action = self.action(action);
        match action.resource {
            Some(resource)
                if action.task == Task::Start
                    && matches!(self.variant(resource), Variant::Group(_)) =>
            {
                self.group_node(resource)
            }
            _ => action.node,
        }
    }

    /// The node to which all members of a group are assigned. Cached, because it is needed for
    /// every link of the group.
    fn group_node(&mut self, group: ResourceId) -> Option<NodeId> {
        let Settler { world, draft, group_nodes, .. } = self;
        let find = || instances::location(world.state, draft, group, When::Planned);
        *group_nodes.entry(group).or_insert_with(find)
    }
}
