//! Assigns resources to nodes, and chooses their roles.
//!
//! First, every resource gets scores that do not depend on other resources ([`prepare`]: shutdown
//! locks, locations, stickiness, failure thresholds). Then resources are assigned one after another
//! ([`resource_order`]). Connections to remote nodes come first, because they decide which nodes
//! are available. A resource waits for its primaries and considers the preferences of its
//! dependents ([`colocation`]). Then it gets the best node ([`node_order`], [`utilization`]).
//!
//! The strategy [`fit`] chooses the nodes of primitives and groups by a search instead.
//!
//! [`resource`] dispatches to a file for each variant: [`primitive`], [`group`], [`clone`] and
//! [`bundle`]. The last two use [`instances`], and [`promotable`] for promotable clones.
//!
//! The state of the pass is private ([`assigner`]). Clone instances are first assigned on trial
//! ([`trial`]). Every score change goes through the [`Ledger`]. A planner that omits resources
//! passes them as [`omitted`].
//!
//! Some results of Pacemaker depend on how its lists are sorted and its hash tables are iterated.
//! [`hash_order`] and the crate's `merge_sort` reproduce this.

mod assigner;
mod bundle;
mod clone;
mod colocation;
mod fit;
mod full_nodes;
mod group;
mod hash_order;
mod instance_index;
mod instances;
mod last_choice;
mod location;
mod node_order;
mod nodes;
mod omitted;
mod prepare;
mod primitive;
mod promotable;
mod ranking;
mod report;
mod resource;
mod resource_order;
mod shared_change;
mod shutdown_lock;
mod stays;
mod stickiness;
#[cfg(test)]
mod tests;
mod threshold;
mod trial;
mod types;
mod utilization;

pub(crate) use fit::Reason as PackingReason;
pub(crate) use last_choice::is_last_choice;
pub use last_choice::{LAST_CHOICE, NOT_PACKED, RELIEVED};
pub use node_order::Loads;
pub(crate) use omitted::OmittedResources;
pub use promotable::COUNTS_PRIMARIES;
pub use report::Report;
pub use stays::STAYS;
pub(crate) use stays::staying_on;
pub use types::*;
pub use utilization::Shortage;

use crate::base::id::{NodeId, ResourceId};
use crate::plan::score::Ledger;
use crate::plan::world::World;
use assigner::{Assigner, Attempt};
use fit::Fit;

/// Assigns every resource to a node, or to none.
#[must_use]
pub fn assign(world: World<'_>) -> Placement {
    assign_into(world, Ledger::default())
}

/// Like [`assign`], with a ledger that may record the score changes.
#[must_use]
pub fn assign_into(world: World<'_>, ledger: Ledger) -> Placement {
    run(Assigner::new(world, ledger, None))
}

/// Assigns the resources of an excerpt of a cluster from which other resources are omitted.
#[must_use]
pub(crate) fn assign_excerpt(world: World<'_>, omitted: OmittedResources<'_>) -> Placement {
    run(Assigner::new(world, Ledger::default(), Some(omitted)))
}

/// Assigns with the strategy `fit`, whatever the configured one is.
pub(crate) fn assign_to_fit(world: World<'_>) -> Placement {
    run(fitting(world))
}

/// Live migrations that even out the load: the primitives that move together, and their target.
pub(crate) fn spreading_migrations(world: World<'_>) -> Vec<(Vec<ResourceId>, NodeId)> {
    let mut assigner = fitting(world);
    begin(&mut assigner);
    assigner.spreading_migrations()
}

fn fitting(world: World<'_>) -> Assigner<'_> {
    let fit = Some(Fit::new(world.state.resources.len()));
    Assigner { fit, ..Assigner::new(world, Ledger::default(), None) }
}

/// Prepares the scores, and assigns the connections to remote nodes.
fn begin(assigner: &mut Assigner<'_>) {
    let state = assigner.world.state;
    assigner.prepare();
    assigner.remember_insertions();
    assigner.sort_resources();
    assigner.show_capacities("Original");
    if assigner.fit.is_some() {
        assigner.reserve_current_nodes();
    }
    // Without remote nodes, connections are treated like other resources.
    let has_remote_nodes = state.has_remote_nodes();
    for resource in assigner.top.clone() {
        if has_remote_nodes && state.resources[resource].remote_connection {
            let target =
                state.resource_states[resource].partial_migration.map(|(_, target)| target);
            assigner.assign(resource, target, Attempt::Final);
        }
    }
}

fn assign_all(assigner: &mut Assigner<'_>) {
    let world = assigner.world;
    begin(assigner);
    if assigner.fit.is_some() {
        assigner.pack();
    }
    let is_connection = |resource| world.state.resources[resource].remote_connection;
    for resource in assigner.top.clone() {
        let omitted = assigner.account_for_omitted_before(resource);
        if !is_connection(resource) {
            assigner.assign(resource, None, Attempt::Final);
        }
        let end = assigner.assigned.len();
        assigner.turns.push(Turn { end, omitted });
    }
    assigner.account_for_other_omitted();
    assigner.show_capacities("Remaining");
}

fn run(mut assigner: Assigner<'_>) -> Placement {
    let world = assigner.world;
    assign_all(&mut assigner);
    let placement = assigner.finish();
    debug_assert_eq!(placement.resource.len(), world.state.resources.len());
    debug_assert_eq!(placement.node.len(), world.state.nodes.len());
    debug_assert_eq!(placement.top.len(), world.state.top.len());
    placement
}
