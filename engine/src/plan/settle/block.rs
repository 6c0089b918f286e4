//! Blocks resources whose mandatory colocation partner cannot run.

use std::sync::Arc;

use super::{Settler, VerdictChange, Via};
use crate::base::id::{ActionId, ResourceId};
use crate::base::value::Score;
use crate::plan::config::{Role, Variant};
use crate::plan::task::{Became, Reason, Task};

impl Settler<'_> {
    /// If `action` is a start or promotion that cannot run anywhere, blocks the dependents of its
    /// resource.
    pub(super) fn block_dependents(&mut self, action: ActionId) {
        let (task, resource) = {
            let action = self.action(action);
            if action.runnable || !matches!(action.task, Task::Start | Task::Promote) {
                return;
            }
            let Some(resource) = action.resource else {
                return;
            };
            (action.task.clone(), resource)
        };
        let primary = self.outermost(resource);
        let colocations = self.mandatory_with(primary);
        // Each member of a group gets here, and would look at all the others.
        if colocations.is_empty() {
            return;
        }
        for &child in Arc::clone(&self.draft.resource[primary].children).iter() {
            match self.find(child, &task, None) {
                Some(child_action) if !self.action(child_action).runnable => {}
                _ => return, // some member can run
            }
        }
        let placement = self.placement;
        for &index in colocations.iter() {
            let colocation = &placement.colocations[index as usize];
            if task == Task::Promote && colocation.primary_role != Some(Role::Promoted) {
                continue;
            }
            let blocked = match colocation.dependent_role {
                Some(Role::Promoted) => Task::Promote,
                _ => Task::Start,
            };
            let cause = (action, Via::Colocation(index));
            self.block(colocation.dependent, &blocked, resource, cause);
        }
    }

    fn mandatory_with(&mut self, primary: ResourceId) -> Arc<[u32]> {
        let Settler { world, placement, dependents, .. } = self;
        let is_mandatory =
            |index: &u32| placement.colocations[*index as usize].score >= Score::INFINITY;
        let find =
            || placement.with_this(*world, primary).into_iter().filter(is_mandatory).collect();
        Arc::clone(dependents.entry(primary).or_insert_with(find))
    }

    fn block(
        &mut self,
        dependent: ResourceId,
        task: &Task,
        primary: ResourceId,
        cause: (ActionId, Via),
    ) {
        let own: Vec<ActionId> = self.draft.of(dependent).iter().rev().copied().collect();
        for id in own {
            let action = self.action(id);
            if !action.runnable || action.task != *task {
                continue;
            }
            self.set_runnable(id, false);
            let action = &mut self.draft.actions[id];
            action.reason.get_or_insert_with(|| Box::new(Reason::Colocation(primary)));
            let change = Became::Unrunnable;
            self.verdicts.push(VerdictChange {
                action: id,
                change,
                because: cause.0,
                via: cause.1,
            });
            self.block_dependents(id);
            self.update(id);
        }
        for &child in Arc::clone(&self.draft.resource[dependent].children).iter() {
            self.block(child, task, primary, cause);
        }
    }

    /// The topmost ancestor, or the innermost bundle.
    fn outermost(&self, resource: ResourceId) -> ResourceId {
        let mut top = resource;
        while let Some(parent) = self.world.state.resources[top].parent {
            top = parent;
            if matches!(self.variant(top), Variant::Bundle(_)) {
                break;
            }
        }
        top
    }
}
