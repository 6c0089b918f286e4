//! Assigns the instances of a clone.

use std::sync::Arc;

use super::assigner::{Assigner, Attempt};
use super::colocation::Side;
use super::report::Source;
use crate::base::id::{NodeId, ResourceId};
use crate::plan::config::CloneSettings;

impl Assigner<'_> {
    /// Assigns the instances, and chooses their roles if the clone is promotable.
    ///
    /// The instances inherit the clone's colocations and apply them themselves. Here, the primaries
    /// are only assigned first. The preferences of dependents change the clone's own scores, which
    /// limit where instances can run.
    pub(super) fn assign_clone(
        &mut self,
        clone: ResourceId,
        settings: &CloneSettings,
        prefer: Option<NodeId>,
        attempt: Attempt,
    ) {
        let scratch = &mut self.resources[clone];
        if !scratch.unassigned || scratch.assigning {
            return;
        }
        scratch.assigning = true;
        // Not in a bundle: there, assigning the replicas resets the `assigning` flag.
        let guarded = u32::from(self.configured(clone).parent.is_none());
        self.guarded += guarded;
        let promotable = self.configured(clone).promotable;
        if promotable {
            self.add_promotion_scores(clone);
        }
        for index in self.colocations_of(clone, Side::ThisWith) {
            self.assign(self.lists.link(index).primary, prefer, attempt);
        }
        self.cache_dependents(clone);
        if let Some(preferences) = self.shared_preferences(clone, None, None) {
            self.add_preferences(clone, &preferences);
        } else {
            for index in self.colocations_of(clone, Side::WithThis) {
                self.add_dependent_scores(clone, index);
            }
        }
        self.show_scores(Source::Clone, clone);

        let mut instances = self.children(clone);
        self.sort_instances(Arc::make_mut(&mut instances));
        self.resources[clone].children = Arc::clone(&instances);
        self.assign_instances(clone, &instances, settings.max, settings.node_max);
        self.dependents = None;
        if promotable {
            self.choose_roles(clone);
        }
        self.guarded -= guarded;
        let scratch = &mut self.resources[clone];
        scratch.assigning = false;
        scratch.unassigned = false;
    }
}
