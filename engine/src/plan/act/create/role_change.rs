//! Creates the actions for the role changes of a primitive.

use crate::base::id::{ActionId, NodeId, ResourceId};
use crate::cib::diagnostic::Diagnostic;
use crate::plan::act::roles::{Change, step};
use crate::plan::config::{Requires, Role};
use crate::plan::draft::{Draft, fencing, link};
use crate::plan::task::{Cause, Effects, Key, Need, Reason, Task, rules};
use crate::plan::world::World;

/// The role changes of a primitive. It is first stopped and restored to its current role, then
/// changed to its next role. The actions of the first part are optional unless the primitive has to
/// stop.
pub(super) struct RoleChange<'a> {
    pub(super) world: World<'a>,
    pub(super) primitive: ResourceId,
    /// Whether this is the first part: the restart.
    pub(super) restarting: bool,
    /// Why the actions are needed, if they are.
    pub(super) need: Need,
}

impl RoleChange<'_> {
    /// Stops the resource and restores its current role, unless its next role is lower.
    pub(super) fn restart(&self, draft: &mut Draft, stops: bool, promotes: bool) {
        let present = draft.resource[self.primitive].role;
        let mut role = present;
        while let Some((next, change)) = step(role, Role::Stopped) {
            self.carry_out(draft, change, !stops);
            role = next;
        }
        // Without quorum, the next role can become lower on the way.
        while present <= draft.resource[self.primitive].next_role
            && !draft.resource[self.primitive].blocked
        {
            let Some((next, change)) = step(role, present) else {
                break;
            };
            self.carry_out(draft, change, !(stops || promotes && next == Role::Promoted));
            role = next;
        }
    }

    /// Changes the resource to its next role.
    pub(super) fn transition(&self, draft: &mut Draft) {
        let mut role = draft.resource[self.primitive].role;
        while let Some((next, change)) = step(role, draft.resource[self.primitive].next_role) {
            self.carry_out(draft, change, false);
            role = next;
        }
    }

    fn carry_out(&self, draft: &mut Draft, change: Change, optional: bool) {
        match change {
            Change::Stop => self.stop(draft, optional),
            Change::Start => self.start(draft, optional),
            Change::Promote => self.promote(draft, optional),
            Change::Demote => self.demote(draft, optional),
        }
    }

    /// Records the need for an action, if this step requires it.
    fn justify_required(&self, draft: &mut Draft, action: ActionId, optional: bool) {
        if !optional {
            draft.justify(action, self.need);
        }
    }

    /// Whether a resource that is active on several nodes keeps running on this one.
    fn stays(&self, draft: &Draft, node: NodeId) -> bool {
        let drafted = &draft.resource[self.primitive];
        self.restarting
            && drafted.stop_unexpected
            && drafted.next_role > Role::Stopped
            && drafted.node == Some(node)
    }

    fn stop(&self, draft: &mut Draft, mut optional: bool) {
        let Self { world, primitive, .. } = *self;
        for node in world.state.resource_states[primitive].active_on.iter().copied() {
            if self.stays(draft, node) {
                continue;
            }
            let drafted = &draft.resource[primitive];
            if let Some((_, target)) = drafted.partial_migration {
                if target == node && drafted.node == Some(node) {
                    continue; // the migration continues
                }
                optional = false;
            }
            let stop = draft.operation(world, primitive, Task::Stop, Some(node), optional);
            self.justify_required(draft, stop, optional);
            let drafted = &draft.resource[primitive];
            if drafted.node.is_none() {
                draft.actions[stop].set_reason(Some(Reason::NodeAvailability), true);
            } else if self.restarting && drafted.stop_unexpected {
                draft.actions[stop].set_reason(Some(Reason::MultiplyActive), true);
            }
            if !draft.resource[primitive].managed {
                draft.actions[stop].runnable = false;
            }
            if world.state.resource_states[primitive].requires == Requires::Unfencing
                && !world.config.options.unfences_in_place
            {
                let unfence = fencing::offer_unfencing(world, draft, node);
                let cause = Cause::Rule(rules::UNFENCING);
                link(draft, stop, unfence, Effects::THEN_IMPLIES_FIRST, cause);
                if !fencing::is_unfenced(world, node) {
                    let resource = &world.state.resources[primitive];
                    let message = format!(
                        "Stopping {} until {} can be unfenced",
                        resource.id, world.state.nodes[node].name
                    );
                    let message = Diagnostic::error(resource.element, message).event();
                    draft.diagnostics.push(message);
                }
            }
        }
    }

    fn start(&self, draft: &mut Draft, optional: bool) {
        let Self { world, primitive, .. } = *self;
        let Some(node) = draft.resource[primitive].node else {
            return;
        };
        let id = draft.offer(world, primitive, Task::Start, Some(node));
        let in_place = world.config.options.unfences_in_place;
        let effects = if in_place { Effects::ORDERED } else { Effects::FIRST_IMPLIES_THEN };
        fencing::order_after_unfencing(world, draft, primitive, node, id, effects);
        let stays = self.stays(draft, node);
        let start = &mut draft.actions[id];
        start.optional &= optional || !start.runnable;
        start.pseudo |= stays;
        self.justify_required(draft, id, optional);
    }

    fn promote(&self, draft: &mut Draft, optional: bool) {
        let Self { world, primitive, .. } = *self;
        let Some(node) = draft.resource[primitive].node else {
            return;
        };
        let start = draft.on_node(&Key::once(primitive, Task::Start), node);
        if start.is_none_or(|start| draft.actions[start].runnable) {
            let stays = self.stays(draft, node);
            let promote = draft.operation(world, primitive, Task::Promote, Some(node), optional);
            self.justify_required(draft, promote, optional);
            draft.actions[promote].pseudo |= stays;
        } else if let Some(promote) = draft.on_node(&Key::once(primitive, Task::Promote), node) {
            draft.actions[promote].runnable = false;
        }
    }

    fn demote(&self, draft: &mut Draft, optional: bool) {
        let Self { world, primitive, .. } = *self;
        for node in world.state.resource_states[primitive].active_on.iter().copied() {
            if !self.stays(draft, node) {
                let demote = draft.operation(world, primitive, Task::Demote, Some(node), optional);
                self.justify_required(draft, demote, optional);
            }
        }
    }
}
