//! Notes which situations a run reaches: what was half done, what went wrong meanwhile, and how it ended.
//!
//! Seeds that reach many different ones are worth more than others: see [`super::selection`].

use std::collections::BTreeSet;

use lockstep_model::orders::{Outcome, ResultCode, Status};

use super::agents::{AgentRun, RunNumber};
use super::moments::Moment;
use super::world::World;

/// Time for which a moment that is not a run of an agent counts as half done, in microseconds.
const PASSING_US: u64 = 500_000;

/// The end of something that was half done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ending {
    Succeeded,
    Failed,
    /// Its node, or the executor that waited for it, was gone first.
    CutShort,
    /// Not noted: it is not a run of an agent.
    Open,
}

impl Ending {
    /// The end of an agent's run with this result.
    pub(super) fn of(outcome: &Outcome, is_heard: bool) -> Self {
        const EXPECTED: [ResultCode; 3] =
            [ResultCode::OK, ResultCode::NOT_RUNNING, ResultCode::RUNNING_PROMOTED];
        if !is_heard {
            Self::CutShort
        } else if outcome.status == Status::Done && EXPECTED.contains(&outcome.code) {
            Self::Succeeded
        } else {
            Self::Failed
        }
    }
}

/// What was half done, the fault or operation that came in between, and how it ended.
pub type Situation = (Moment, &'static str, Ending);

/// The situations of a run.
#[derive(Debug, Default)]
pub(super) struct Situations {
    reached: BTreeSet<Situation>,
    /// Moments that are no agents' runs, with the time until which they count.
    passing: Vec<(Moment, u64)>,
}

impl Situations {
    pub(super) fn into_reached(self) -> BTreeSet<Situation> {
        self.reached
    }
}

impl World {
    /// Notes that a moment has begun that is not a run of an agent.
    pub(super) fn note_passing(&mut self, moment: Moment) {
        let now = self.now;
        self.situations.passing.retain(|(known, until)| *known != moment && *until > now);
        self.situations.passing.push((moment, now + PASSING_US));
    }

    /// Notes a fault or an operation for everything that is half done.
    pub(super) fn note_trouble(&mut self, name: &'static str) {
        for run in self.runs.values_mut().filter(|run| !run.over) {
            if !run.troubles.contains(&name) {
                run.troubles.push(name);
            }
        }
        let now = self.now;
        let passing = self.situations.passing.iter().filter(|(_, until)| *until > now);
        let reached = passing.map(|(moment, _)| (*moment, name, Ending::Open));
        self.situations.reached.extend(reached);
    }

    /// Notes how a run of an agent ended.
    pub(super) fn note_ending(&mut self, run: &AgentRun, ending: Ending) {
        if let Some(moment) = Moment::of(&run.operation) {
            let reached = run.troubles.iter().map(|trouble| (moment, *trouble, ending));
            self.situations.reached.extend(reached);
        }
    }

    /// Ends a run of an agent before its time.
    pub(super) fn cut_short(&mut self, number: RunNumber) -> Option<AgentRun> {
        let run = self.runs.remove(&number)?;
        if !run.over {
            self.note_ending(&run, Ending::CutShort);
        }
        Some(run)
    }
}
