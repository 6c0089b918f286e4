//! Repeats recurring operations, and reports results that changed.

use super::{Effects, Executor, Job, JobKind, Repeat, RepeatKey};
use crate::orders::{Operation, Order, Outcome, Work};

/// Shortest time between two runs of a monitor that symptoms have caused, in milliseconds.
const HASTENED_EVERY_MS: u64 = 1_000;

impl Executor {
    /// Brings the most frequent monitor of each suspect resource forward. A monitor that is running may have looked too
    /// early, so it runs again.
    pub fn hasten_monitors(&mut self, now_ms: u64, is_suspect: impl Fn(&Operation) -> bool) {
        let mut previous = None;
        // The keys are sorted by resource, and then by interval.
        for ((resource, task, _), repeat) in &mut self.repeats {
            let is_first = task == "monitor" && previous.replace(resource) != Some(resource);
            let due_ms = now_ms.max(repeat.earliest_ms);
            if is_first && due_ms < repeat.next_at_ms && is_suspect(&repeat.operation) {
                repeat.next_at_ms = due_ms;
                repeat.earliest_ms = due_ms.saturating_add(HASTENED_EVERY_MS);
            }
        }
    }

    pub(super) fn queue_due_repeats(&mut self, now_ms: u64) {
        let due: Vec<RepeatKey> = self
            .repeats
            .iter_mut()
            .filter(|(_, repeat)| !repeat.busy && repeat.next_at_ms <= now_ms)
            .map(|(key, repeat)| {
                (repeat.busy, repeat.next_at_ms) = (true, u64::MAX);
                key.clone()
            })
            .collect();
        for key in due {
            let resource = key.0.clone();
            let what = JobKind::Repeat(key);
            self.enqueue(resource, Job { what, queued_at_ms: now_ms, not_before_ms: now_ms });
        }
    }

    /// Repeats the operation of an order from now on, if it recurs.
    pub(super) fn repeat(&mut self, now_ms: u64, order: &Order, outcome: &Outcome) {
        let Work::Operate(operation) = &order.work else {
            return;
        };
        if operation.interval_ms == 0 {
            return;
        }
        let name = (operation.resource.clone(), operation.task.clone(), operation.interval_ms);
        let repeat = Repeat {
            key: order.key,
            operation: operation.clone(),
            last: outcome.clone(),
            next_at_ms: now_ms.saturating_add(operation.interval_ms),
            earliest_ms: now_ms,
            busy: false,
        };
        self.repeats.insert(name, repeat);
    }

    pub(super) fn end_repeat(
        &mut self,
        now_ms: u64,
        key: &RepeatKey,
        outcome: Outcome,
        out: &mut Effects,
    ) {
        let Some(repeat) = self.repeats.get_mut(key) else {
            return;
        };
        repeat.busy = false;
        repeat.next_at_ms = repeat.next_at_ms.min(now_ms.saturating_add(key.2));
        if repeat.last.says_the_same_as(&outcome) {
            return;
        }
        repeat.last = outcome.clone();
        let order = repeat.key;
        let (resource, task, interval_ms) = key.clone();
        self.report(order, true, (resource, task, interval_ms), outcome, out);
    }
}
