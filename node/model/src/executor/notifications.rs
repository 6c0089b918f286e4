//! Lets notifications pass recurring operations.
//!
//! The recovery of a clone begins with notifications, also on the node where the service hangs. Each of them would
//! wait for the timeout of a monitor there. So the monitor is killed, and runs again after the notification.

use std::collections::VecDeque;

use super::{Cut, Effects, Executor, Job, JobKind, Lane};
use crate::orders::{Status, Work};

/// Time for which a recurring operation may run before it gives way, in milliseconds.
const GRACE_MS: u64 = 5_000;

impl Job {
    fn is_notification(&self) -> bool {
        matches!(&self.what, JobKind::Order(order) if order.work.task() == "notify")
    }

    fn recurs(&self) -> bool {
        match &self.what {
            JobKind::Repeat(_) => true,
            JobKind::Order(order) => {
                matches!(&order.work, Work::Operate(operation) if operation.interval_ms > 0)
            }
            JobKind::Look(_) => false,
        }
    }

    /// The place of a new job among those that wait.
    pub(super) fn place_in(&self, waiting: &VecDeque<Self>) -> usize {
        let passed = waiting.iter().rev().take_while(|job| self.is_notification() && job.recurs());
        waiting.len() - passed.count()
    }
}

impl Executor {
    /// When the running job of a lane has to give way to a notification. It gets no time if its last run timed out.
    pub(super) fn gives_way_at_ms(&self, lane: &Lane) -> Option<u64> {
        let running = self.running.get(&lane.running?)?;
        let is_in_the_way = running.cut.is_none()
            && running.job.recurs()
            && lane.waiting.iter().any(Job::is_notification);
        let hangs = matches!(&running.job.what, JobKind::Repeat(key)
            if self.repeats.get(key).is_some_and(|repeat| repeat.last.status == Status::Timeout));
        // The shell kills before it starts, so a run cannot be killed in the step that begins it.
        let grace_ms = if hangs { 1 } else { GRACE_MS };
        is_in_the_way.then(|| running.started_at_ms.saturating_add(grace_ms))
    }

    /// Kills the running job of a resource, if it has to give way now.
    pub(super) fn make_way(&mut self, now_ms: u64, resource: &str, out: &mut Effects) {
        if let Some(lane) = self.lanes.get(resource)
            && self.gives_way_at_ms(lane).is_some_and(|at_ms| at_ms <= now_ms)
            && let Some(run) = lane.running
            && let Some(running) = self.running.get_mut(&run)
        {
            running.cut = Some(Cut::Postponed);
            out.kills.push(run);
        }
    }
}
