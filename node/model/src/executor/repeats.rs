//! Repeats recurring operations, and reports results that changed.

use super::{Effects, Executor, Job, JobKind, Repeat, RepeatKey};
use crate::orders::{Operation, Order, OrderKey, Outcome, ResultCode, Status, Work};

/// Shortest time between two runs of a monitor that symptoms have caused, in milliseconds.
const HASTENED_EVERY_MS: u64 = 1_000;

/// Time that a service gets to return after it has ended in order, in milliseconds.
const GRACE_MS: u64 = 5_000;

/// Time after which such a service is monitored at the latest, in milliseconds. An operator may be working on it: a
/// recovery would fail, and the operator's start would then make a second instance.
const WORK_MS: u64 = 60_000;

impl Repeat {
    /// An operation that has just had its first result.
    fn new(now_ms: u64, key: OrderKey, operation: &Operation, last: Outcome) -> Self {
        Self {
            key,
            operation: operation.clone(),
            took_ms: last.exec_ms,
            last,
            is_delayed: false,
            next_at_ms: now_ms.saturating_add(operation.interval_ms),
            earliest_ms: now_ms,
            spared_until_ms: 0,
            objection: None,
            busy: false,
        }
    }

    /// Whether symptoms and health checks may use it. They must not cut a delay short.
    fn is_watching(&self) -> bool {
        self.operation.task == "monitor" && !self.is_delayed
    }
}

impl Executor {
    /// Gives a service some time to return, or what it needs. Its most frequent monitor runs after that.
    pub fn spare_monitors(&mut self, now_ms: u64, resource: &str) {
        self.spare(now_ms, resource, GRACE_MS);
    }

    /// The same for a service that was told to end. It is left to its regular monitors, unless those are rare.
    pub fn spare_stopped(&mut self, now_ms: u64, resource: &str) {
        self.spare(now_ms, resource, WORK_MS);
    }

    fn spare(&mut self, now_ms: u64, resource: &str, monitor_within_ms: u64) {
        let until_ms = now_ms.saturating_add(GRACE_MS);
        // A service that keeps ending does not get more time.
        let monitors = self.monitors_of(resource).filter(|(_, it)| it.spared_until_ms <= now_ms);
        for (at, (_, repeat)) in monitors.enumerate() {
            repeat.spared_until_ms = until_ms;
            if at == 0 {
                repeat.next_at_ms = repeat.next_at_ms.min(now_ms.saturating_add(monitor_within_ms));
            }
        }
    }

    /// The resources that their monitors have found running, or that only fail their health checks. Each comes with the
    /// order of its most frequent monitor.
    pub fn running_services(&self) -> impl Iterator<Item = (&str, OrderKey)> {
        self.watching_running().map(|repeat| (repeat.operation.resource.as_str(), repeat.key))
    }

    /// The most frequent monitor of each of these resources.
    pub fn monitors_of_running(&self) -> impl Iterator<Item = &Operation> {
        self.watching_running().map(|repeat| &repeat.operation)
    }

    /// The duration of the latest run of a monitor that has found its service running.
    pub fn previous_duration_ms(&self, monitor: &Operation) -> Option<u64> {
        let key = (monitor.resource.clone(), monitor.task.clone(), monitor.interval_ms);
        let repeat = self.repeats.get(&key).filter(|it| it.is_watching() && it.last.is_running());
        repeat.map(|repeat| repeat.took_ms)
    }

    fn watching_running(&self) -> impl Iterator<Item = &Repeat> {
        let mut previous = None;
        let first = self.repeats.iter().filter(move |((resource, ..), repeat)| {
            repeat.is_watching() && previous.replace(resource) != Some(resource)
        });
        first.map(|(_, repeat)| repeat).filter(|it| it.last.is_running() || it.objection.is_some())
    }

    /// A failed health check counts as a failure of the most frequent monitor. That is reported without asking the agent,
    /// which may hang together with its service.
    pub(super) fn hear_of_check(
        &mut self,
        now_ms: u64,
        resource: &str,
        failure: Option<String>,
        out: &mut Effects,
    ) {
        let Some((key, repeat)) = self.monitors_of(resource).next() else { return };
        repeat.objection =
            failure.map(|reason| Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Done, reason));
        if let Some(outcome) = repeat.objection.clone().filter(|_| repeat.last.is_running()) {
            let key = key.clone();
            self.report_change(now_ms, &key, outcome, out);
        }
    }

    /// The monitors that watch a resource, the most frequent first.
    fn monitors_of(&mut self, resource: &str) -> impl Iterator<Item = (&RepeatKey, &mut Repeat)> {
        let key = |interval_ms| (resource.to_owned(), "monitor".to_owned(), interval_ms);
        self.repeats.range_mut(key(0)..=key(u64::MAX)).filter(|(_, repeat)| repeat.is_watching())
    }

    /// Brings the most frequent monitor of each suspect resource forward. A monitor that is running may have looked too
    /// early, so it runs again.
    pub fn hasten_monitors(&mut self, now_ms: u64, is_suspect: impl Fn(&Operation) -> bool) {
        let mut previous = None;
        // The keys are sorted by resource, and then by interval.
        for ((resource, ..), repeat) in &mut self.repeats {
            let is_first = repeat.is_watching() && previous.replace(resource) != Some(resource);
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
        if let Work::Operate(operation) = &order.work
            && operation.interval_ms > 0
        {
            self.add_repeat(Repeat::new(now_ms, order.key, operation, outcome.clone()));
        }
    }

    /// Confirms a recurring operation at once, and runs it after its delay. That may be a day, for which neither a plan
    /// nor another job of the resource can wait. A first result that is not the expected one is reported like any change.
    pub(super) fn delay_first_run(
        &mut self,
        now_ms: u64,
        order: &Order,
        operation: &Operation,
        out: &mut Effects,
    ) {
        // The plan did not know of that report. In the history, an assumed result must not come after it.
        if self.outbox.values().any(|it| it.repeated && it.resource == operation.resource) {
            return self.finish(
                order,
                Outcome::unknown("the state of its resource has changed"),
                out,
            );
        }
        let assumed = Outcome::new(operation.expected_code(), Status::Done, "");
        self.add_repeat(Repeat {
            is_delayed: true,
            next_at_ms: now_ms.saturating_add(operation.start_delay_ms),
            ..Repeat::new(now_ms, order.key, operation, assumed.clone())
        });
        self.finish(order, assumed, out);
    }

    fn add_repeat(&mut self, repeat: Repeat) {
        let Operation { resource, task, interval_ms, .. } = &repeat.operation;
        self.repeats.insert((resource.clone(), task.clone(), *interval_ms), repeat);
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
        (repeat.busy, repeat.is_delayed, repeat.took_ms) = (false, false, outcome.exec_ms);
        repeat.next_at_ms = repeat.next_at_ms.min(now_ms.saturating_add(key.2));
        let outcome = repeat.objection.clone().filter(|_| outcome.is_running()).unwrap_or(outcome);
        self.report_change(now_ms, key, outcome, out);
    }

    fn report_change(&mut self, now_ms: u64, key: &RepeatKey, outcome: Outcome, out: &mut Effects) {
        let changed = self.repeats.get_mut(key).filter(|it| !it.last.says_the_same_as(&outcome));
        let Some(repeat) = changed else { return };
        if now_ms < repeat.spared_until_ms {
            repeat.next_at_ms = repeat.next_at_ms.min(repeat.spared_until_ms);
            return;
        }
        repeat.last = outcome.clone();
        let order = repeat.key;
        let (resource, task, interval_ms) = key.clone();
        self.report(order, true, (resource, task, interval_ms), outcome, out);
    }
}
