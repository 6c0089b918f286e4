//! Creates the actions that lead from the observed state to the placement.
//!
//! Actions come from histories and constraints, from changes of the configuration, from probes, and
//! from the role changes of resources. Actions are numbered in the order in which they are first
//! requested, and the numbers are visible in the graph. [`act`] shows this order. `relate` adds the
//! orderings in between.
//!
//! [`Draft::request`] creates or reuses an action.

pub mod roles;

mod assignment;
mod clear_failcount;
mod config_change;
mod create;
mod migration;
mod recurring;
mod replay;

pub use config_change::DIGESTS_OF;

use config_change::UnchangedHistories;

use crate::plan::assign::Placement;
use crate::plan::draft::{Descriptions, Draft};
use crate::plan::relate;
use crate::plan::task::End;
use crate::plan::world::World;

/// Results that can be reused for the next plan with the same configuration.
#[derive(Clone, Debug, Default)]
pub(crate) struct ActCache {
    pub(crate) descriptions: Option<Descriptions>,
    pub(crate) unchanged_histories: UnchangedHistories,
}

/// Creates all actions that a placement needs, and their orderings.
#[must_use]
pub fn act(world: World<'_>, placement: &Placement) -> Draft {
    act_with_cache(world, placement, &mut ActCache::default())
}

/// Like [`act`], with results from the previous plan. Updates them, except for the descriptions,
/// which the draft takes over.
pub(crate) fn act_with_cache(
    world: World<'_>,
    placement: &Placement,
    cache: &mut ActCache,
) -> Draft {
    let mut draft = match cache.descriptions.take() {
        Some(known) => Draft::with_descriptions(world, placement, known),
        None => Draft::new(world, placement),
    };

    // Based on the observed state, because nothing is assigned yet.
    replay::status(world, &mut draft);
    draft.made.by_histories = draft.actions.len();
    replay::constraints(world, &mut draft);
    relate::locks::erase_void(world, &mut draft);
    relate::internal(world, placement, &mut draft);
    let changes = config_change::check(world, &mut draft, &mut cache.unchanged_histories);

    // Based on the placement.
    assignment::adopt(world, &mut draft, placement);
    changes.deferred(&mut draft);
    relate::probe::schedule(world, placement, &mut draft);
    clear_failcount::of_removed(world, &mut draft, &placement.top);
    for resource in &placement.top {
        draft.made.by_top.push(draft.actions.len());
        create::actions_of(world, &mut draft, *resource);
    }
    draft.made.by_top.push(draft.actions.len());

    // Nodes come last, because the previous steps can request their fencing.
    relate::remote::order(world, &mut draft);
    relate::fencing::schedule(world, placement, &mut draft);
    debug_assert!(
        draft.orderings.iter().all(|ordering| {
            !matches!(ordering.first, End::Helper(_)) && !matches!(ordering.then, End::Helper(_))
        }),
        "orderings refer to actions or tasks, because all helper actions exist",
    );
    draft
}

#[cfg(test)]
mod tests;
