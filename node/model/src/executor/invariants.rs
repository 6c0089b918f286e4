//! Invariants of the executor's state machine. The simulator checks them after each input.

use std::collections::BTreeSet;

use super::{Executor, Job, JobKind, KnownOrder};
use crate::orders::OrderKey;

impl Executor {
    /// Which of the rules that this state machine is written by does not hold, if any.
    pub fn contradiction(&self) -> Option<&'static str> {
        let waiting = || self.lanes.values().flat_map(|lane| &lane.waiting);
        let jobs = || self.jobs();
        let order = |job: &Job| match &job.what {
            JobKind::Order(order) => Some(order.key),
            _ => None,
        };
        let is_under_way = |entry: &KnownOrder| matches!(entry, KnownOrder::UnderWay);
        let ledger = self.ledger.iter().filter(|(_, entry)| is_under_way(entry));
        let under_way: BTreeSet<OrderKey> = ledger.map(|(key, _)| *key).collect();
        let has_lane = self.running.iter().all(|(run, running)| {
            let lane = self.lanes.get(&running.resource);
            lane.is_some_and(|lane| lane.running == Some(*run))
        });
        let occupied = self.lanes.values().filter(|lane| lane.running.is_some());
        let mut repeats = self.repeats.iter().filter(|(_, repeat)| repeat.busy);
        let told = self.acknowledged + 1..self.next_sequence;
        let rules = [
            (
                has_lane && occupied.count() == self.running.len(),
                "of each resource one agent runs at a time",
            ),
            (waiting().count() == self.waiting, "all that wait are counted"),
            (
                jobs().filter_map(order).collect::<BTreeSet<_>>() == under_way,
                "an order is under way as long as it waits or runs",
            ),
            (jobs().filter_map(order).count() == under_way.len(), "no order waits or runs twice"),
            (
                repeats.all(|(key, _)| {
                    jobs().any(|job| matches!(&job.what, JobKind::Repeat(of) if of == key))
                }),
                "a recurring operation that is due waits or runs",
            ),
            (
                self.outbox.keys().all(|sequence| told.contains(sequence)),
                "a report is kept until it is acknowledged, and no longer",
            ),
        ];
        rules.into_iter().find(|(holds, _)| !holds).map(|(_, rule)| rule)
    }
}
