//! Cancels recurring operations that a new order replaces or makes pointless.
//!
//! Without this, a hung monitor would hold up the stop of its resource until the monitor's timeout. The stop
//! would then fail, and the node would be fenced. Pacemaker cancels the same operations
//! (`should_cancel_recurring`, `cancel_all_recurring`). Probes are never cancelled: plans wait for their
//! results.

use std::collections::VecDeque;

use super::{Cut, Effects, Executor, Job, JobKind};
use crate::orders::{FENCE, Operation, Order, Outcome, Status, Work};

impl Executor {
    /// Cancels everything that a new order pre-empts, and kills its agent if that is running.
    pub(super) fn preempt(&mut self, order: &Work, out: &mut Effects) {
        let resource = order.resource();
        self.repeats.retain(|(of, task, interval_ms), _| {
            of != resource || !ends_recurring(order, task, *interval_ms)
        });
        let Some(lane) = self.lanes.get_mut(resource) else {
            return;
        };
        let waiting = std::mem::take(&mut lane.waiting);
        let (cancelled, waiting): (VecDeque<Job>, VecDeque<Job>) =
            waiting.into_iter().partition(|job| preempts(order, &job.what));
        lane.waiting = waiting;
        self.waiting -= cancelled.len();
        if let Some(run) = lane.running
            && let Some(running) = self.running.get_mut(&run)
            && preempts(order, &running.job.what)
        {
            let was_cut = running.cut.replace(Cut::Cancelled).is_some();
            // Some power switches accept one session at a time. A killed agent would leave its session open.
            if !was_cut && !running.is_fence_agent {
                out.kills.push(run);
            }
        }
        for job in cancelled {
            self.end_cancelled(&job, out);
        }
    }

    /// Cancels the fencings that were ordered without a quorum. There is a leader again, and their targets may be part of
    /// its quorum. The shell lets a level finish that has called a device.
    pub(super) fn cancel_take_over(&mut self, out: &mut Effects) {
        let is_take_over =
            |order: &Order| order.work.task() == FENCE && self.alone.contains(&order.key);
        let running = self.running.iter().filter(
            |(_, running)| matches!(&running.job.what, JobKind::Order(it) if is_take_over(it)),
        );
        out.kills.extend(running.map(|(run, _)| *run));
        let mut cancelled = Vec::new();
        for lane in self.lanes.values_mut() {
            lane.waiting.retain(|job| match &job.what {
                JobKind::Order(order) if is_take_over(order) => {
                    cancelled.push(order.clone());
                    false
                }
                _ => true,
            });
        }
        self.waiting -= cancelled.len();
        for order in cancelled {
            self.finish(&order, Outcome::error("cancelled, because the quorum is back"), out);
        }
    }

    /// Reports a cancelled job, if the leader waits for its result.
    pub(super) fn end_cancelled(&mut self, job: &Job, out: &mut Effects) {
        if let JobKind::Order(order) = &job.what
            && let Work::Operate(operation) = &order.work
        {
            self.finish(order, cancelled(operation), out);
        }
    }
}

/// Whether an order ends this recurring operation of its resource.
fn ends_recurring(order: &Work, task: &str, interval_ms: u64) -> bool {
    match order {
        // A recurring operation replaces the earlier one with the same name.
        Work::Operate(new) if new.interval_ms > 0 => {
            (new.task.as_str(), new.interval_ms) == (task, interval_ms)
        }
        Work::Operate(new) => new.changes_state(),
        Work::Cancel { task: ended, interval_ms: every_ms, .. } => {
            (ended.as_str(), *every_ms) == (task, interval_ms)
        }
        Work::Forget { .. } => true,
        Work::Leave | Work::Fence(_) => false,
    }
}

/// Whether an order cancels a job of the same resource that waits or runs.
fn preempts(order: &Work, job: &JobKind) -> bool {
    match job {
        JobKind::Repeat((_, task, interval_ms)) => ends_recurring(order, task, *interval_ms),
        // The first run of a recurring operation.
        JobKind::Order(earlier) => match &earlier.work {
            Work::Operate(first) if first.interval_ms > 0 => {
                ends_recurring(order, &first.task, first.interval_ms)
            }
            _ => false,
        },
        // A stop goes to the agent that started the resource, whether it still runs or not. Other orders need
        // to know what is running.
        JobKind::Look(_) => order.task() == "stop",
    }
}

/// The outcome of a cancelled operation. It has the expected exit code, because the resource did not fail.
fn cancelled(operation: &Operation) -> Outcome {
    Outcome::new(operation.expected_code(), Status::Cancelled, "cancelled by a later order")
}
