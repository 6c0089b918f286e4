//! Tells whether the cluster was already running before this controller became leader.
//!
//! A leader that has just started may not know all nodes. If all machines were switched on
//! together, some are still booting, and fencing them would only delay them. If the cluster was
//! running all the time and only this controller restarted, no machine is booting: the previous
//! leader was connected to every node when it made a plan.

use crate::cluster::event::What;

/// Terms of the log for which this process knows the leader.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct FollowedTerms {
    /// The first term in which another controller was leader while this process was running.
    followed_from: Option<u64>,
    /// The present term of the log.
    term: u64,
    /// The term of the latest plan.
    planned_in: Option<u64>,
}

impl FollowedTerms {
    /// Records another controller as leader of this term.
    pub(super) fn follows(&mut self, term: u64) {
        self.followed_from.get_or_insert(term);
    }

    pub(super) fn follow(&mut self, event: &What) {
        match event {
            What::Leads { term, .. } => self.term = *term,
            What::Planned { .. } | What::NotPlanned { .. } => self.planned_in = Some(self.term),
            _ => {}
        }
    }

    /// Whether a plan was made by a leader that this process followed, or by a later one. Then all
    /// nodes that the log shows as online were up at that time, or came later.
    pub(super) fn saw_cluster_at_work(&self) -> bool {
        self.followed_from
            .is_some_and(|from| self.planned_in.is_some_and(|planned| planned >= from))
    }
}
