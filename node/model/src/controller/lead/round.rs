//! Limits a leader's work after a result to what that result can change.
//!
//! A full round looks at every node and every open order. Almost all inputs of a large plan are results, and each of
//! them only makes room on one node and releases a few actions. So the leader keeps a [`Round`] between them. Every
//! other input begins a full round, which computes it again.

use std::collections::BTreeSet;

use lockstep_base::moment::Moment;

use super::limits::{self, Bounds, Jobs};
use crate::cluster::plan::transition::{Candidates, Transition};
use crate::orders::OrderKey;

/// Upper bound on the time between two full rounds, in milliseconds. They notice timeouts, and a busy controller
/// skips ticks.
const FULL_ROUND_MS: u64 = 100;

/// The kind of input that a leader reacts to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::controller) enum Cause {
    /// Nothing has changed that a round would notice. For example, a command waits for its decision.
    Nothing,
    /// The result of this open order was applied.
    Result(OrderKey),
    Other,
}

/// What the latest full round found out about the plan in force, updated with each result since.
#[derive(Debug)]
pub(in crate::controller) struct Round {
    /// The time of the full round.
    began_ms: u64,
    transition: u64,
    pub(in crate::controller) bounds: Bounds,
    pub(in crate::controller) jobs: Jobs,
    /// The option `cluster-delay`.
    pub(in crate::controller) cluster_delay_ms: u64,
    /// Whether the limit for the whole cluster kept the leader from looking at all candidates.
    pub(in crate::controller) is_throttled: bool,
    /// A node for whose reports all starts wait.
    pub(in crate::controller) awaited: Option<String>,
    was_probing: bool,
    /// The number of released synapses that the leader has looked at.
    released: usize,
}

impl Round {
    pub(in crate::controller) fn begin(
        now: Moment,
        transition: &Transition,
        bounds: Bounds,
        jobs: Jobs,
        cluster_delay_ms: u64,
    ) -> Self {
        Self {
            began_ms: now.monotonic_ms,
            transition: transition.number,
            bounds,
            jobs,
            cluster_delay_ms,
            is_throttled: false,
            awaited: None,
            was_probing: transition.is_probing(),
            released: transition.released().len(),
        }
    }

    /// Whether this round can go on after an input. Otherwise a full one is due.
    pub(in crate::controller) fn survives(
        &self,
        cause: Cause,
        now: Moment,
        transition: &Transition,
    ) -> bool {
        let is_recent = now.monotonic_ms.saturating_sub(self.began_ms) < FULL_ROUND_MS;
        let is_running = transition.number == self.transition
            && transition.aborted.is_none()
            && !transition.is_over()
            && !transition.is_outdated();
        let is_narrow = match cause {
            Cause::Nothing => true,
            Cause::Result(key) => key.transition == self.transition,
            Cause::Other => false,
        };
        is_recent && is_running && is_narrow
    }

    /// Takes the result of an order into account. Returns the synapses that may go on because of it.
    pub(in crate::controller) fn after<'t>(
        &mut self,
        key: OrderKey,
        transition: &'t Transition,
    ) -> Candidates<'t> {
        let released = &transition.released()[self.released..];
        self.released += released.len();
        let ended = transition.synapse_of(key.action);
        if let Some(ended) = ended {
            self.jobs.remove(transition.action(ended));
        }
        let has_probed = self.was_probing && !transition.is_probing();
        self.was_probing = transition.is_probing();
        if std::mem::take(&mut self.is_throttled) || has_probed {
            return transition.candidates();
        }
        let concerned = ended.iter().chain(released).map(|synapse| transition.action(*synapse));
        let nodes: BTreeSet<&str> = concerned.flat_map(limits::nodes).collect();
        transition.candidates_on(&nodes)
    }
}
