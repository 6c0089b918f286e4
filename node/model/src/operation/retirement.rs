//! Applies a configuration that deletes running resources, in two steps.
//!
//! Without its definition, a resource would be stopped with the default timeout, in any order, and beside the start of
//! its successor. So the first step holds it under the old configuration. The second one makes the whole change.

use std::collections::BTreeSet;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::patch::{self, PatchError};
use lockstep_engine::places;
use lockstep_engine::time::Timestamp;

use super::{Hold, Impossible, Step, is_managed};
use crate::cluster::view;
use crate::edit;
use crate::edit::hold::Purpose;

/// The resources that have to stop, and the change that waits for that.
#[derive(Clone, Debug)]
pub struct Retirement {
    holds: Vec<Hold>,
    /// A patch, so that the changes of others during the stop are kept.
    change: Document,
}

impl Retirement {
    /// `None` if nothing runs that `after` deletes. The status of `present` says what runs.
    pub fn of(
        [before, after]: [&Document; 2],
        present: &Document,
        now: Timestamp,
    ) -> Result<Option<Self>, Impossible> {
        let running = running(present, now);
        let mut holds = Vec::new();
        for resource in deleted(before, after) {
            if !edit::primitives(before, resource).iter().any(|id| running.contains(*id)) {
                continue;
            }
            let id = |e| before.id(e).unwrap_or_default().to_owned();
            let mut members = before.subtree(resource).filter(|e| edit::is_resource(before, *e));
            if let Some(unmanaged) = members.find(|e| !is_managed(before, *e)) {
                return Err(Impossible::CannotStop(id(unmanaged)));
            }
            holds.push(Hold::whole(id(resource), Purpose::Deletion));
        }
        if holds.is_empty() {
            return Ok(None);
        }
        let [before, after] = [before, after].map(|cib| {
            let (mut cib, root) = (cib.clone(), cib.root());
            places::remove_children(&mut cib, root, "status");
            cib
        });
        Ok(patch::make(&before, &after).map(|change| Self { holds, change }))
    }

    pub fn holds(&self) -> &[Hold] {
        &self.holds
    }

    /// The first step.
    pub fn begin(&self, cib: &mut Document, now: Timestamp) {
        self.apply_to_all(Step::Hold, cib, now);
    }

    /// Lets the resources run again.
    pub fn give_up(&self, cib: &mut Document, now: Timestamp) {
        self.apply_to_all(Step::Release, cib, now);
    }

    /// The second step. It fails if another change has removed something that this one changes.
    pub fn finish(&self, cib: &mut Document, now: Timestamp) -> Result<(), PatchError> {
        self.give_up(cib, now);
        patch::apply(cib, &self.change)
    }

    /// One of the resources that has not stopped.
    pub fn remaining(&self, cib: &Document, now: Timestamp) -> Option<&str> {
        let running = running(cib, now);
        self.holds.iter().map(|hold| hold.resource.as_str()).find(|id| {
            let inside = edit::resource(cib, id).map(|e| edit::primitives(cib, e));
            inside.unwrap_or_default().iter().any(|id| running.contains(*id))
        })
    }

    fn apply_to_all(&self, step: fn(Hold) -> Step, cib: &mut Document, now: Timestamp) {
        for hold in &self.holds {
            // It only fails for a resource that another user has deleted.
            _ = step(hold.clone()).apply(cib, now);
        }
    }
}

/// The ids of the primitives that run.
fn running(cib: &Document, now: Timestamp) -> BTreeSet<String> {
    let all = view::resources_at(cib, now).into_iter();
    let running = all.filter(|one| one.active.iter().any(|it| it.role != view::Role::Stopped));
    running.map(|one| one.id).collect()
}

/// The outermost resources of which `after` has no primitive.
fn deleted(before: &Document, after: &Document) -> Vec<ElementId> {
    let staying = edit::section(after, "resources").map(|all| edit::primitives(after, all));
    let staying = staying.unwrap_or_default();
    let is_gone = |e: &ElementId| {
        edit::is_resource(before, *e) && edit::primitives(before, *e).is_disjoint(&staying)
    };
    let all = edit::section(before, "resources").into_iter().flat_map(|e| before.descendants(e));
    all.filter(|e| is_gone(e) && !edit::parent(before, *e).is_some_and(|e| is_gone(&e))).collect()
}
