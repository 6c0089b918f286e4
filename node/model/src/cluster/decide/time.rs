//! The cluster's time, which plans and records get.
//!
//! It follows the times of entries, and does not go back with them: the engine orders results of different nodes by
//! their times. Only a plan sets it back, if wrong clocks have put it ahead. Whatever was recorded for a later time has
//! then happened now, so that failures expire and time limits end.

use crate::cluster::command::Command;
use crate::cluster::{Cluster, status};

/// The cluster's time is wrong if it is this far ahead of a controller's, in seconds. Entries wait for a leader, and
/// controllers keep their own clocks if these are nearly right.
const AHEAD_S: i64 = 10;

impl Cluster {
    /// By how many seconds the cluster's time is ahead of `now`, if that matters.
    pub fn time_ahead(&self, now: i64) -> Option<i64> {
        Some(self.cib.time.saturating_sub(now)).filter(|ahead_s| *ahead_s > AHEAD_S)
    }

    /// Takes in the time of an entry.
    pub(in crate::cluster) fn keep_time(&mut self, at: i64, command: &Command) {
        match command {
            // Each plan leads to digests. With a wrong time, each of them would lead to another plan.
            Command::Digest { .. } | Command::Understands { .. } => {}
            plan if plan.is_plan() && self.time_ahead(at).is_some() => self.turn_back(at),
            _ => self.cib.time = self.cib.time.max(at),
        }
    }

    fn turn_back(&mut self, now: i64) {
        self.cib.time = now;
        self.plans.wanted.get_or_insert_with(|| "the cluster's time was ahead".to_owned());
        status::limit_times(&mut self.cib.xml, now);
        self.fencing.history.limit_times(now);
        self.fencing.loops.limit_times(now);
        let rollout = &mut self.rollout;
        (rollout.began_at, rollout.stepped_at) =
            (rollout.began_at.min(now), rollout.stepped_at.min(now));
    }
}
