//! Connections of other controllers to one whose machine lost its power.
//!
//! They stay open on one side. Bytes that are written into one are lost without an error, also when the
//! machine is back: until nothing was acknowledged for too long, or the new process calls.

use std::collections::BTreeMap;

use lockstep_consensus::group::Input as GroupInput;

use super::bugs::Bug;
use super::network::SILENCE_US;
use super::world::{Event, MachineId, Part, Process, World};

/// Pause before TCP repeats data without an acknowledgement for the first time. It doubles each
/// time.
const FIRST_REPETITION_US: u64 = 200_000;

/// Connections to machines that lost their power, by writer and receiver, each with the time since
/// when. An entry goes when the writer notices.
pub(super) type HalfOpen = BTreeMap<(MachineId, MachineId), u64>;

impl World {
    /// The power of a machine is about to go.
    pub(super) fn leave_half_open(&mut self, machine: MachineId) {
        if !self.lives(self.process(machine, Part::Controller)) {
            return;
        }
        for other in (0..self.scenario.controllers).filter(|other| *other != machine) {
            let writer = self.process(other, Part::Controller);
            if self.lives(writer) {
                self.half_open.insert((other, machine), self.now);
                if self.bug != Some(Bug::KeepHalfOpen) {
                    self.after(SILENCE_US, Event::GiveUp(writer, machine));
                }
            }
        }
    }

    /// A machine's system is there again: it knows nothing of what is repeated to it, and says so.
    pub(super) fn refuse_repetitions(&mut self, machine: MachineId) {
        let known = self.half_open.iter();
        let known = known.filter(|((_, to), _)| *to == machine);
        let known: Vec<_> = known.map(|((writer, _), since)| (*writer, *since)).collect();
        for (writer, since) in known {
            let (mut next, mut pause) = (since, FIRST_REPETITION_US);
            while next <= self.now {
                next += pause;
                pause *= 2;
            }
            let writer = self.process(writer, Part::Controller);
            self.after(next - self.now, Event::GiveUp(writer, machine));
        }
    }

    /// A controller knows that its connection to another one's former life is over.
    pub(super) fn give_up(&mut self, writer: Process, machine: MachineId) {
        if self.lives(writer) && self.half_open.remove(&(writer.machine, machine)).is_some() {
            let input = GroupInput::PeerClosed(machine as u64 + 1);
            self.step_group(writer.machine, Some(input));
        }
    }

    /// Whether what one controller writes to another goes nowhere.
    pub(super) fn is_half_open(&self, from: MachineId, to: MachineId) -> bool {
        self.half_open.contains_key(&(from, to))
    }
}
