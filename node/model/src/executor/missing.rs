//! Remembers the services whose start has found no software here.
//!
//! Their stop would fail for the same reason, and have the node fenced for a service that never ran on it.

use std::collections::BTreeMap;

use crate::orders::{Operation, OrderKey, Outcome, ResultCode, SENT_FROM};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Lack {
    /// Nothing was run.
    Agent,
    /// The agent has said "not installed". It may have done a part of the start, which its stop can undo.
    Program,
}

/// By resource, each with the plan of that start.
#[derive(Clone, Debug, Default)]
pub(super) struct MissingSoftware(BTreeMap<String, (Lack, u64)>);

impl Lack {
    fn of(outcome: &Outcome) -> Option<Self> {
        if outcome.status.lacks_agent() {
            return Some(Self::Agent);
        }
        (outcome.code == ResultCode::NOT_INSTALLED).then_some(Self::Program)
    }
}

impl MissingSoftware {
    /// Takes in the end of an order. `was_held` says whether an earlier one may have left the service running.
    pub(super) fn note(
        &mut self,
        key: OrderKey,
        operation: &Operation,
        end: &Outcome,
        was_held: bool,
    ) {
        let resource = &operation.resource;
        match (operation.task.as_str(), Lack::of(end)) {
            ("start", Some(lack)) if !was_held => {
                self.0.insert(resource.clone(), (lack, key.transition));
            }
            // A stop is ordered again if its result has not reached the log.
            ("stop" | "notify", _) | ("start" | "monitor" | "demote", Some(_)) => {}
            _ => self.forget(resource),
        }
    }

    /// A migration or a rename brings a service without a start.
    pub(super) fn forget(&mut self, resource: &str) {
        self.0.remove(resource);
    }

    pub(super) fn forget_before(&mut self, oldest_plan: u64) {
        self.0.retain(|_, (_, plan)| *plan >= oldest_plan);
    }

    /// Whether an operation is a stop that needs no agent.
    pub(super) fn has_nothing_to_stop(&self, operation: &Operation) -> bool {
        self.before_stop(operation) == Some(Lack::Agent)
    }

    /// Whether a stop has only failed for the same reason as the start.
    pub(super) fn excuses(&self, operation: &Operation, end: &Outcome) -> bool {
        self.before_stop(operation).is_some() && Lack::of(end) == Some(Lack::Program)
    }

    fn before_stop(&self, operation: &Operation) -> Option<Lack> {
        let is_own_stop = operation.task == "stop" && operation.parameter(SENT_FROM).is_none();
        self.0.get(&operation.resource).filter(|_| is_own_stop).map(|(lack, _)| *lack)
    }
}
