//! Decides what one effect of a link changes in the verdicts of two actions.

use smallvec::SmallVec;

use super::sides::Side;
use super::{Changed, Settler, Verdicts};
use crate::base::id::{ActionId, NodeId, ResourceId};
use crate::plan::config::Role;
use crate::plan::draft::{Action, LinkId};
use crate::plan::task::{Became, Effects, Task};

/// One effect of a link on two actions: those of the link, or actions of their members.
#[derive(Clone, Copy)]
pub(super) struct LinkEffect {
    pub(super) first: ActionId,
    pub(super) then: ActionId,
    /// The node whose members' actions are affected; `None` means all nodes.
    pub(super) node: Option<NodeId>,
    /// The side of `first`.
    pub(super) side: Side,
    pub(super) effect: Effects,
    /// The link that has the effect.
    pub(super) via: LinkId,
}

/// A change that an effect makes to one of its two actions. The other action is the cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Decision {
    First(Became),
    Then(Became),
    /// `then` is carried out, and is no longer a pseudo-action.
    ThenIsReal,
}

type Decisions = SmallVec<Decision, 3>;

/// Decides about a stop that another action follows: the restart of the same resource, or the stop
/// of an earlier member of its group. `recovers`: the stop belongs to a restart, and is needed even
/// if the resource cannot start again.
fn intermediate_stop(first: Verdicts, then: Verdicts, recovers: bool) -> Decisions {
    let mut decisions = Decisions::new();
    let restarts = !then.optional;
    if !restarts && (then.runnable || !recovers) {
        return decisions;
    }
    let requires_stop = first.runnable || restarts;
    if requires_stop {
        decisions.push(Decision::First(Became::Required));
    }
    if !then.migratable {
        decisions.push(Decision::First(Became::Unmigrateable));
    }
    if !first.runnable && (requires_stop || !first.optional) {
        decisions.push(Decision::Then(Became::Unrunnable));
    }
    decisions
}

/// Decides about an action of a live migration whose next action is `then`.
fn unmigratable_then_blocks(then: Verdicts) -> Decisions {
    let mut decisions = Decisions::new();
    if !then.migratable || !then.runnable {
        decisions.push(Decision::First(Became::Unrunnable));
    }
    if !then.optional {
        decisions.push(Decision::First(Became::Required));
    }
    decisions
}

/// Decides what an effect changes in an action without a resource, such as fencing.
pub(super) fn change_of_cluster_action(
    effect: Effects,
    side: Side,
    first: Verdicts,
    then: Verdicts,
) -> Option<Decision> {
    match effect {
        Effects::FIRST_IMPLIES_THEN if !side.optional && then.optional => {
            Some(Decision::Then(Became::Required))
        }
        Effects::UNRUNNABLE_FIRST_BLOCKS if !side.runnable && then.runnable => {
            Some(Decision::Then(Became::Unrunnable))
        }
        // One would expect that `first` becomes required. In Pacemaker, a required `first` becomes
        // unrunnable instead.
        Effects::THEN_IMPLIES_FIRST if !side.optional && first.runnable => {
            Some(Decision::First(Became::Unrunnable))
        }
        _ => None,
    }
}

impl Settler<'_> {
    /// Applies an effect to its two actions.
    pub(super) fn apply_effect(&mut self, link_effect: LinkEffect) -> Changed {
        if self.is_idle(&link_effect) {
            return Changed::default();
        }
        let LinkEffect { first, then, via, .. } = link_effect;
        let first_was = Verdicts::of(self.action(first));
        let then_was = Verdicts::of(self.action(then));
        for decision in self.decide(link_effect) {
            match decision {
                Decision::First(change) => self.make(first, change, then, via),
                Decision::Then(change) => self.make(then, change, first, via),
                Decision::ThenIsReal => self.draft.actions[then].pseudo = false,
            }
        }
        let then_changed = then_was != Verdicts::of(self.action(then));
        if then_changed && self.has_parent(then) {
            // A restart has to reach the other members of a cloned group.
            self.update(then);
        }
        // The update can have changed `first` as well, which may even be the same action.
        Changed { first: first_was != Verdicts::of(self.action(first)), then: then_changed }
    }

    /// Whether an effect changes nothing because of the state of `first`. This is the most common
    /// case, and saves looking for the members of `then`.
    pub(super) fn is_idle(&self, link_effect: &LinkEffect) -> bool {
        let first = self.action(link_effect.first);
        match link_effect.effect {
            Effects::ORDERED => true,
            Effects::UNRUNNABLE_FIRST_BLOCKS => link_effect.side.runnable,
            Effects::FIRST_IMPLIES_THEN => link_effect.side.optional || first.migratable,
            Effects::FIRST_ELSE_THEN | Effects::ASYMMETRIC => first.runnable,
            Effects::INTERMEDIATE_STOP => first.resource.is_none_or(|id| !self.is_primitive(id)),
            _ => false,
        }
    }

    /// Decides what an effect changes. The effect is not idle: see [`Self::is_idle`].
    fn decide(&self, link_effect: LinkEffect) -> Decisions {
        let (first, then) = (self.action(link_effect.first), self.action(link_effect.then));
        match link_effect.effect {
            Effects::FIRST_IMPLIES_THEN => Decisions::from([Decision::Then(Became::Required)]),
            Effects::INTERMEDIATE_STOP => self.decide_intermediate_stop(first, then),
            Effects::THEN_IMPLIES_FIRST
                if !then.optional && !then.migratable && link_effect.side.migratable =>
            {
                Decisions::from([Decision::First(Became::Unmigrateable)])
            }
            Effects::PROMOTED_THEN_IMPLIES_FIRST if !then.optional && self.is_promoted(then) => {
                Decisions::from([Decision::First(Became::Required)])
            }
            Effects::UNRUNNABLE_FIRST_BLOCKS if then.runnable => Decisions::from([
                Decision::Then(Became::Unrunnable),
                Decision::Then(Became::Unmigrateable),
            ]),
            Effects::UNMIGRATABLE_THEN_BLOCKS => unmigratable_then_blocks(Verdicts::of(then)),
            Effects::FIRST_ELSE_THEN => {
                Decisions::from([Decision::Then(Became::Unmigrateable), Decision::ThenIsReal])
            }
            Effects::ASYMMETRIC if self.has_work(then) => Decisions::from([
                Decision::Then(Became::Required),
                Decision::Then(Became::Unrunnable),
            ]),
            _ => Decisions::new(),
        }
    }

    fn decide_intermediate_stop(&self, first: &Action, then: &Action) -> Decisions {
        let (Some(first_resource), Some(then_resource)) = (first.resource, then.resource) else {
            return Decisions::new();
        };
        if !self.is_primitive(first_resource) || !self.is_primitive(then_resource) {
            return Decisions::new();
        }
        let recovers =
            first_resource == then_resource && self.draft.resource[then_resource].managed;
        intermediate_stop(Verdicts::of(first), Verdicts::of(then), recovers)
    }

    fn has_parent(&self, action: ActionId) -> bool {
        self.action(action)
            .resource
            .is_some_and(|resource| self.world.state.resources[resource].parent.is_some())
    }

    fn is_promoted(&self, action: &Action) -> bool {
        action.resource.is_some_and(|id| self.draft.resource[id].role == Role::Promoted)
    }

    /// Whether a resource's action is required, or would change the resource's state.
    fn has_work(&self, action: &Action) -> bool {
        action.resource.is_some_and(|id| !action.optional || !self.is_done(action, id))
    }

    /// Whether a resource is already in the state that a start or stop leads to.
    fn is_done(&self, action: &Action, resource: ResourceId) -> bool {
        let role = self.role(resource);
        let active_on = &self.world.state.resource_states[resource].active_on;
        match action.task {
            Task::Stop => role == Role::Stopped,
            Task::Start => {
                role >= Role::Started
                    && matches!(active_on[..], [node] if Some(node) == action.node)
            }
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OPTIONAL: Verdicts = Verdicts {
        optional: true,
        runnable: true,
        migratable: true,
        pseudo: false,
        always_in_graph: false,
    };
    const REQUIRED: Verdicts = Verdicts { optional: false, ..OPTIONAL };

    #[test]
    fn a_restart_requires_the_stop() {
        assert!(intermediate_stop(OPTIONAL, OPTIONAL, true).is_empty());
        let decisions = intermediate_stop(OPTIONAL, REQUIRED, true);
        assert_eq!(decisions[..], [Decision::First(Became::Required)]);
    }

    #[test]
    fn a_resource_that_cannot_start_again_is_still_stopped() {
        let blocked = Verdicts { runnable: false, ..OPTIONAL };
        let decisions = intermediate_stop(OPTIONAL, blocked, true);
        assert_eq!(decisions[..], [Decision::First(Became::Required)]);
        assert!(intermediate_stop(OPTIONAL, blocked, false).is_empty());
    }

    #[test]
    fn a_restart_is_blocked_if_the_stop_cannot_run() {
        let stuck = Verdicts { runnable: false, ..REQUIRED };
        let decisions = intermediate_stop(stuck, REQUIRED, true);
        assert!(decisions.contains(&Decision::Then(Became::Unrunnable)));
    }
}
