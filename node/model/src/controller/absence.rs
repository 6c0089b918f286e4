//! Decides how long a node may be absent before it counts as lost.
//!
//! A silent machine may only be pausing, so it gets `node_lost_ms`. If its fence devices say that it is off, it gets no
//! more time. A wrong "off" can make a service run twice: an agent that believes it switches nothing off, and still
//! reports a successful fencing. So only devices with an exact status are believed, and any device's "on" outweighs them.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::moment::Moment;

use super::Controller;
use super::fencing::{Switches, TargetSwitches};
use crate::orders::Operation;

/// Time from the end of a connection to the question. With the default `silence_ms`, that is one second of silence.
const ASK_AFTER_MS: u64 = 400;
/// Pause between an answer that is not "off" and the next question. A board may report a loss of power late.
const ASK_AGAIN_MS: u64 = 1_000;
/// No device is asked with less time for its answer. The question would only get in the way of the fencing.
const LEAST_ANSWER_MS: u64 = 1_000;
/// The least time for an executor after the pause of its disk.
const AFTER_PAUSE_MS: u64 = 5_000;
/// The longest pause of an executor or its disk that is sat out. The services of a machine that runs go on meanwhile, so a
/// fencing would only interrupt them. A blocked executor ends by itself after this time.
const PAUSE_MS: u64 = 30_000;

/// An executor whose connection has ended.
#[derive(Clone, Copy, Debug)]
pub(super) struct Absence {
    pub(super) since_ms: u64,
    power: Power,
    /// Whether the controller on the same machine still answers.
    has_controller: bool,
    /// For how long that controller has said that its disk pauses, counted from the end of the connection.
    paused_ms: u64,
}

/// What is known of a silent machine. While that is nothing, a question is due at a time, and needs time for its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Power {
    Unknown { ask_at_ms: u64, needs_ms: u64 },
    Asked { at_ms: u64 },
    Off,
}

/// The question whether a silent machine is off.
#[derive(Clone, Debug, PartialEq)]
pub struct PowerQuery {
    pub node: String,
    /// The levels of its fencing whose devices have an exact status.
    pub levels: Vec<Vec<Operation>>,
    /// The devices of the other levels.
    others: Vec<Operation>,
    /// The time after which an answer is of no use.
    pub within_ms: u64,
    /// Tells this absence from a later one.
    at_ms: u64,
}

/// A fence device's answer about a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PowerStatus {
    On,
    Off,
    /// An error, or no answer in time.
    Unknown,
}

impl PowerQuery {
    /// The devices to ask, each once.
    pub fn devices(&self) -> impl Iterator<Item = &Operation> {
        let mut seen = BTreeSet::new();
        let all = self.levels.iter().flatten().chain(&self.others);
        all.filter(move |call| seen.insert(call.resource.as_str()))
    }

    /// Whether the answers, by device, prove that the machine is off: all devices of an exact level say so, and no device
    /// says "on".
    pub fn is_proved_off(&self, answers: &BTreeMap<String, PowerStatus>) -> bool {
        let is_off = |call: &Operation| answers.get(&call.resource) == Some(&PowerStatus::Off);
        self.levels.iter().any(|level| level.iter().all(is_off))
            && !answers.values().any(|answer| *answer == PowerStatus::On)
    }
}

impl Absence {
    pub(super) fn since(now: Moment) -> Self {
        let power = Power::Unknown {
            ask_at_ms: now.monotonic_ms.saturating_add(ASK_AFTER_MS),
            needs_ms: LEAST_ANSWER_MS,
        };
        Self { since_ms: now.monotonic_ms, power, has_controller: false, paused_ms: 0 }
    }

    pub(super) fn is_off(self) -> bool {
        self.power == Power::Off && !self.has_controller
    }

    pub(super) fn lost_at_ms(self, node_lost_ms: u64) -> u64 {
        let after_pause_ms = node_lost_ms.max(AFTER_PAUSE_MS).saturating_add(self.paused_ms);
        self.since_ms.saturating_add(match (self.has_controller, self.power) {
            (false, Power::Off) => 0,
            (false, _) if self.paused_ms == 0 => node_lost_ms,
            (false, _) => after_pause_ms,
            (true, _) => after_pause_ms.max(PAUSE_MS),
        })
    }
}

impl Controller {
    pub(super) fn absent_since_ms(&self, node: &str) -> Option<u64> {
        self.absences.get(node).map(|absence| absence.since_ms)
    }

    /// Whether an executor has been away for longer than it needs after a pause.
    pub(super) fn has_lost_executor(&self, node: &str, now: Moment) -> bool {
        let since_ms = self.absent_since_ms(node);
        since_ms.is_some_and(|ms| now.monotonic_ms.saturating_sub(ms) >= AFTER_PAUSE_MS)
    }

    /// The questions that this node has to ask its fence devices now. An absence has one open question at most.
    pub(super) fn due_power_queries(&mut self, now: Moment) -> Vec<PowerQuery> {
        let may_take_over =
            self.quorum_lost.is_some() && self.cluster.voter_count().is_multiple_of(2);
        let Some(own) = self.own_node.as_ref().filter(|_| self.is_in_charge() || may_take_over)
        else {
            return Vec::new();
        };
        let (at_ms, mut queries) = (now.monotonic_ms, Vec::new());
        let mut switches = None;
        let fences_at_ms = self.quorum_lost.as_ref().map_or(0, |it| it.take_over.waits_until_ms());
        for (node, absence) in &mut self.absences {
            let lost_at_ms = absence.lost_at_ms(self.settings.node_lost_ms);
            let within_ms = lost_at_ms.max(fences_at_ms).saturating_sub(at_ms);
            let Power::Unknown { ask_at_ms, needs_ms } = absence.power else { continue };
            let is_due = at_ms >= ask_at_ms
                && within_ms >= needs_ms
                && !absence.has_controller
                && self.cluster.nodes().get(node).is_some_and(|record| record.online);
            if is_due && node != own {
                absence.power = Power::Asked { at_ms };
                let switches = switches.get_or_insert_with(|| Switches::of(&self.cluster));
                let TargetSwitches { exact: levels, others } = switches.of_target(node, own);
                queries.push(PowerQuery { node: node.clone(), levels, others, within_ms, at_ms });
            }
        }
        queries.retain(|query| !query.levels.is_empty());
        queries
    }

    pub(super) fn record_off(&mut self, query: &PowerQuery) {
        self.record_answer(query, Power::Off);
    }

    /// Records the devices' answer. Unless it is "off", they are asked again after a pause, if enough time is left.
    pub(super) fn hear_of_power(&mut self, now: Moment, query: &PowerQuery, is_off: bool) {
        if is_off {
            return self.record_off(query);
        }
        let ask_at_ms = now.monotonic_ms.saturating_add(ASK_AGAIN_MS);
        // A question that is cut off may keep a device's only session from the fencing.
        let took_ms = now.monotonic_ms.saturating_sub(query.at_ms);
        let needs_ms = LEAST_ANSWER_MS.max(took_ms.saturating_mul(2));
        self.record_answer(query, Power::Unknown { ask_at_ms, needs_ms });
    }

    fn record_answer(&mut self, query: &PowerQuery, power: Power) {
        if let Some(absence) = self.absences.get_mut(&query.node)
            && absence.power == (Power::Asked { at_ms: query.at_ms })
        {
            absence.power = power;
        }
    }

    /// Gives more time to the executors whose machines' disks pause. They are silent because they wait for a write.
    pub(super) fn excuse_absences(&mut self, now: Moment) {
        for (node, absence) in &mut self.absences {
            if self.observations.is_pausing(node, now) {
                absence.paused_ms = now.monotonic_ms.saturating_sub(absence.since_ms).min(PAUSE_MS);
            }
        }
    }

    pub(super) fn set_answering(&mut self, nodes: BTreeSet<String>) {
        for (node, absence) in &mut self.absences {
            absence.has_controller = nodes.contains(node);
        }
        self.answering = nodes;
    }

    /// Whether a machine's controller answers, so that the machine is certainly not off.
    pub fn is_answering(&self, node: &str) -> bool {
        self.answering.contains(node)
    }
}
