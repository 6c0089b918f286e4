//! The latest events, kept for clients. Those that explain an outage are kept for longer.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use lockstep_model::cluster::event::{Event, What};
use lockstep_model::cluster::plan::transition::Transition;

use crate::api::types::FailureText;

/// Number of the latest events to keep.
const EVENTS_KEPT: usize = 10_000;
/// Number of earlier events to keep that explain an outage.
const OUTAGE_EVENTS_KEPT: usize = 1_000;

/// The latest events, in the order of the log. Clones share them.
#[derive(Clone, Debug)]
pub(super) struct EventLog(Arc<Mutex<VecDeque<Event>>>);

impl Default for EventLog {
    fn default() -> Self {
        // A ring uses all of its capacity in the end, and would grow to the next power of two.
        let events = VecDeque::with_capacity(EVENTS_KEPT + OUTAGE_EVENTS_KEPT + 1);
        Self(Arc::new(Mutex::new(events)))
    }
}

impl EventLog {
    fn events(&self) -> MutexGuard<'_, VecDeque<Event>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn add(&self, event: Event) {
        let mut events = self.events();
        events.push_back(event);
        // The event at this place has just ceased to be among the latest.
        let Some(aged) = events.len().checked_sub(EVENTS_KEPT + 1) else { return };
        if !explains_outage(&events[aged]) {
            events.remove(aged);
        } else if aged == OUTAGE_EVENTS_KEPT {
            events.pop_front();
        }
    }

    /// The events of one log entry.
    pub(super) fn at(&self, index: u64) -> Vec<Event> {
        self.between(index.saturating_sub(1), index)
    }

    /// The events of the log entries after one index, up to another.
    pub(super) fn between(&self, after: u64, upto: u64) -> Vec<Event> {
        let events = self.events();
        // There can be many.
        let from = events.partition_point(|event| event.index <= after);
        events.range(from..).take_while(|event| event.index <= upto).cloned().collect()
    }

    /// Reads all of them, the oldest first.
    pub(super) fn read<T>(&self, read: impl FnOnce(&VecDeque<Event>) -> T) -> T {
        read(&self.events())
    }

    /// The times at which actions of a plan ended, by their ids.
    pub(super) fn ended(&self, plan: &Transition) -> BTreeMap<u32, i64> {
        let events = self.events();
        let since = events.iter().rev().take_while(|event| event.index >= plan.index);
        let ended = since.filter_map(|event| match &event.what {
            What::Done { order, .. } => Some((plan.action_of(*order)?.id, event.at)),
            _ => None,
        });
        ended.collect()
    }
}

fn explains_outage(event: &Event) -> bool {
    match &event.what {
        What::NodeLost { .. }
        | What::NodeUp { .. }
        | What::SwitchedOff { .. }
        | What::ConfirmedFenced { .. }
        | What::FencingRequested { .. }
        | What::Held { .. }
        | What::Leads { .. } => true,
        What::Done { key, .. } if key.starts_with("stonith-") => true,
        _ => FailureText::of(event).is_some(),
    }
}

#[cfg(test)]
mod tests {
    use lockstep_model::orders::Outcome;

    use super::*;

    #[test]
    fn routine_does_not_push_a_failure_out_and_failures_are_bounded_too() {
        let log = EventLog::default();
        let mut indexes = 1..;
        let mut add = |what: &What, count| {
            for index in indexes.by_ref().take(count) {
                log.add(Event { index, at: 0, what: what.clone() });
            }
            log.read(|events| (events[0].index, events.len()))
        };
        let (node, key) = ("n1".into(), "db_monitor_10000".into());
        let failure = What::Observed { node, key, outcome: Outcome::error("gone") };
        add(&failure, 1);
        assert_eq!(add(&What::Completed { transition: 1 }, 2 * EVENTS_KEPT), (1, EVENTS_KEPT + 1));
        assert_eq!(add(&failure, 2 * EVENTS_KEPT).1, EVENTS_KEPT + OUTAGE_EVENTS_KEPT);
    }
}
