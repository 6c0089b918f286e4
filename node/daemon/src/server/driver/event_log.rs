//! The latest events, kept for clients.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use lockstep_model::cluster::event::{Event, What};
use lockstep_model::cluster::plans::transition::Transition;

/// Number of events to keep.
const EVENTS_KEPT: usize = 10_000;

/// The latest events, in the order of the log. Clones share them.
#[derive(Clone, Debug, Default)]
pub(super) struct EventLog(Arc<Mutex<VecDeque<Event>>>);

impl EventLog {
    fn events(&self) -> MutexGuard<'_, VecDeque<Event>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn add(&self, event: Event) {
        let mut events = self.events();
        events.push_back(event);
        if events.len() > EVENTS_KEPT {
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
