//! Gives the rows and events of an entry its index, which only the log decides.

use crate::cluster::Cluster;
use crate::cluster::event::{Event, What};

/// Stands for the index of the entry that is being drafted.
pub(in crate::cluster) const UNCOMMITTED: u64 = u64::MAX;

impl Cluster {
    /// Replaces each [`UNCOMMITTED`] by the present index.
    pub(super) fn enter_index(&mut self) {
        let Self { index, changelog, messages, rollout, fencing, nodes, plans, .. } = self;
        let places = (changelog.0.iter_mut().map(|change| &mut change.index))
            .chain([&mut rollout.version])
            .chain(fencing.request_results.values_mut().map(|result| &mut result.index))
            .chain(nodes.renames.values_mut().flatten().map(|rename| &mut rename.index))
            .chain(plans.history.latest_mut().map(|plan| &mut plan.index))
            .chain(plans.transition.as_mut().map(|plan| &mut plan.index));
        places.filter(|place| **place == UNCOMMITTED).for_each(|place| *place = *index);
        if let Some(message) = messages.remove(&UNCOMMITTED) {
            messages.insert(*index, message);
        }
    }

    pub(super) fn event_of(&self, mut what: What) -> Event {
        if let What::Signed { index, .. } = &mut what {
            *index = self.index;
        }
        Event { index: self.index, at: self.cib.time, what }
    }
}
