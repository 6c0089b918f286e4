//! Decides how long a node may be absent before it counts as lost.
//!
//! A silent machine may only be pausing, so it gets `node_lost_ms`. If its fence device says that it is off, it gets no
//! more time. That answer only brings the fencing forward, and never replaces it. So a wrong answer cannot make a
//! service run twice.

use std::collections::BTreeSet;

use lockstep_base::moment::Moment;

use super::{Controller, fencing};
use crate::orders::Operation;

/// Time from the end of a connection to the question. With the default `silence_ms`, that is one second of silence.
const ASK_AFTER_MS: u64 = 400;
/// No device is asked with less time for its answer. The question would only get in the way of the fencing.
const LEAST_ANSWER_MS: u64 = 1_000;
/// The least time for an executor whose machine is known to run.
const STALLED_EXECUTOR_MS: u64 = 5_000;

/// An executor whose connection has ended.
#[derive(Clone, Copy, Debug)]
pub(super) struct Absence {
    pub(super) since_ms: u64,
    power: Power,
    /// Whether the controller on the same machine still answers.
    has_controller: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Power {
    Unknown,
    Asked { at_ms: u64 },
    Off,
}

/// The question whether a silent machine is off.
#[derive(Clone, Debug)]
pub struct PowerQuery {
    pub node: String,
    /// The levels of its fencing, to be asked in turn. It is off if all devices of one level say so.
    pub levels: Vec<Vec<Operation>>,
    /// The time after which an answer is of no use.
    pub within_ms: u64,
    /// Tells this absence from a later one.
    at_ms: u64,
}

impl Absence {
    pub(super) fn since(now: Moment) -> Self {
        Self { since_ms: now.monotonic_ms, power: Power::Unknown, has_controller: false }
    }

    pub(super) fn is_off(self) -> bool {
        self.power == Power::Off && !self.has_controller
    }

    pub(super) fn lost_at_ms(self, node_lost_ms: u64) -> u64 {
        self.since_ms.saturating_add(match (self.has_controller, self.power) {
            (true, _) => node_lost_ms.max(STALLED_EXECUTOR_MS),
            (false, Power::Off) => 0,
            (false, _) => node_lost_ms,
        })
    }
}

impl Controller {
    pub(super) fn absent_since_ms(&self, node: &str) -> Option<u64> {
        self.absences.get(node).map(|absence| absence.since_ms)
    }

    /// The questions that this node has to ask its fence devices now. There is at most one for each absence.
    pub fn power_queries(&mut self, now: Moment) -> Vec<PowerQuery> {
        let may_take_over =
            self.quorum_lost.is_some() && self.cluster.voter_count().is_multiple_of(2);
        let Some(own) = self.own_node.as_ref().filter(|_| self.is_in_charge() || may_take_over)
        else {
            return Vec::new();
        };
        let (at_ms, mut queries) = (now.monotonic_ms, Vec::new());
        let mut switches = None;
        for (node, absence) in &mut self.absences {
            let within_ms = absence.lost_at_ms(self.settings.node_lost_ms).saturating_sub(at_ms);
            let is_due = absence.power == Power::Unknown
                && !absence.has_controller
                && at_ms >= absence.since_ms.saturating_add(ASK_AFTER_MS)
                && within_ms >= LEAST_ANSWER_MS
                && self.cluster.nodes().get(node).is_some_and(|record| record.online);
            if is_due && node != own {
                absence.power = Power::Asked { at_ms };
                let switches = switches.get_or_insert_with(|| fencing::Switches::of(&self.cluster));
                let levels = switches.levels(node, own);
                queries.push(PowerQuery { node: node.clone(), levels, within_ms, at_ms });
            }
        }
        queries.retain(|query| !query.levels.is_empty());
        queries
    }

    /// Records that the devices have answered "off". The next step acts on it.
    pub fn machine_is_off(&mut self, query: &PowerQuery) {
        if let Some(absence) = self.absences.get_mut(&query.node)
            && absence.power == (Power::Asked { at_ms: query.at_ms })
        {
            absence.power = Power::Off;
        }
    }

    /// Records the nodes whose controllers answer. They are only asked for while an executor is absent.
    pub fn set_answering(&mut self, nodes: impl FnOnce() -> BTreeSet<String>) {
        let nodes = std::cell::LazyCell::new(nodes);
        for (node, absence) in &mut self.absences {
            absence.has_controller = nodes.contains(node);
        }
    }
}
