//! Derives orderings for live migration.

use std::ops::Range;

use crate::base::id::ResourceId;
use crate::plan::draft::Draft;
use crate::plan::state::topology;
use crate::plan::task::{Effects, End, Repeat, Task, TaskOrdering};
use crate::plan::world::World;

/// Records `ordering`, and the equivalent orderings for a resource that migrates live instead of
/// stopping and starting. (See Pacemaker's `pcmk__order_migration_equivalents`.)
pub(crate) fn order(world: World<'_>, draft: &mut Draft, ordering: TaskOrdering) {
    let equivalents = migration_equivalents(world, draft, &ordering);
    draft.orderings.push(ordering);
    draft.orderings.extend(equivalents);
}

/// Records an ordering that the engine implies. `rule` explains it.
pub(crate) fn order_by_rule(
    world: World<'_>,
    draft: &mut Draft,
    first: End,
    then: End,
    effects: Effects,
    rule: &'static str,
) {
    order(world, draft, TaskOrdering::rule(first, then, effects, rule));
}

/// Records that the orderings at these positions are requested again at this point.
pub(crate) fn repeat(draft: &mut Draft, orderings: Range<usize>) {
    let at = draft.orderings.len();
    draft.repeats.push(Repeat { orderings, at });
}

fn migration_equivalents(
    world: World<'_>,
    draft: &Draft,
    ordering: &TaskOrdering,
) -> Vec<TaskOrdering> {
    let Some((first, then)) = unrelated(world, draft, ordering) else {
        return Vec::new();
    };
    let (Some(first_task), Some(then_task)) =
        (ordering.first.task_in(draft), ordering.then.task_in(draft))
    else {
        return Vec::new();
    };
    let can_migrate = CanMigrate {
        first: draft.resource[first].migratable,
        then: draft.resource[then].migratable,
        then_is_half_way: draft.resource[then].partial_migration.is_some(),
    };
    let make = |(first_task, then_task, effects): Equivalent| {
        let (first, then) = (End::task(first, first_task), End::task(then, then_task));
        TaskOrdering { first, then, effects, cause: ordering.cause.clone() }
    };
    equivalents(first_task, then_task, can_migrate).into_iter().map(make).collect()
}

/// The resources of both ends, if any of them can migrate and neither contains the other.
fn unrelated(
    world: World<'_>,
    draft: &Draft,
    ordering: &TaskOrdering,
) -> Option<(ResourceId, ResourceId)> {
    let first = ordering.first.resource_in(draft)?;
    let then = ordering.then.resource_in(draft)?;
    let relevant = first != then
        && (draft.resource[first].migratable || draft.resource[then].migratable)
        && !topology::is_inside(world.state, first, then)
        && !topology::is_inside(world.state, then, first);
    relevant.then_some((first, then))
}

/// Whether the resources of an ordering can migrate live.
#[derive(Clone, Copy, Debug)]
struct CanMigrate {
    first: bool,
    then: bool,
    /// Whether the second resource is in a partial migration that continues.
    then_is_half_way: bool,
}

/// First task, second task, and the effects of their ordering.
type Equivalent = (Task, Task, Effects);

/// The orderings that replace `first_task` before `then_task` if the resources migrate.
fn equivalents(first_task: &Task, then_task: &Task, can_migrate: CanMigrate) -> Vec<Equivalent> {
    let ordered = Effects::ORDERED;
    let unless_first_migrates =
        if can_migrate.first { ordered | Effects::IF_FIRST_UNMIGRATABLE } else { ordered };
    let going_down = |task: Task, effects: Effects| {
        let mut found = vec![(task.clone(), Task::MigrateTo, effects)];
        if can_migrate.then_is_half_way {
            found.push((task, Task::MigrateFrom, effects));
        }
        found
    };
    if !can_migrate.then {
        return Vec::new();
    }
    match (first_task, then_task) {
        (Task::Start, Task::Start) => {
            let mut found = Vec::new();
            if can_migrate.first {
                found.push((Task::MigrateFrom, Task::MigrateTo, ordered));
            }
            found.push((Task::Start, Task::MigrateTo, unless_first_migrates));
            found
        }
        (Task::Stop, Task::Stop) => going_down(Task::Stop, unless_first_migrates),
        (Task::Promote, Task::Start) => vec![(Task::Promote, Task::MigrateTo, ordered)],
        (Task::Demote, Task::Stop) => going_down(Task::Demote, ordered),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests;
