//! Applies colocations during assignment.
//!
//! For a dependent, the effect depends on the node of its primary ([`apply`], [`collective`]). For
//! a primary, the preferences of its dependents are merged into its scores ([`merge`],
//! [`score_sums`]). For a clone with many instances and dependents, [`followers`] and [`dependents`]
//! are short cuts with the same results.

mod apply;
mod attribute;
mod collective;
mod dependents;
mod followers;
mod lists;
mod merge;
mod score_sums;

pub(super) use apply::{Affects, add_priorities};
pub(super) use attribute::AttributeClasses;
pub(super) use dependents::DependentsCache;
pub(super) use followers::FollowerCache;
pub(crate) use lists::ColocationLists;
pub(super) use lists::{Link, Side};
pub(super) use merge::{MergeOptions, MergedScores, max_merge_steps};
pub(super) use score_sums::{ScoreFunction, SumCache};

use super::assigner::Assigner;
use crate::base::id::ResourceId;

impl Assigner<'_> {
    /// All colocations of a resource on one side, in the order in which they are considered.
    pub(super) fn colocations_of(&self, resource: ResourceId, side: Side) -> Vec<u32> {
        self.lists.effective(self.world, &self.resources, side, resource).into_owned()
    }
}
