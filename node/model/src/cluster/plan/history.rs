//! The inputs of past plans.
//!
//! With them, any controller can explain what happened by running the engine again. Their number
//! and size are limited, but the two latest are always kept, because the state itself is rebuilt
//! from them. Plans that explain nothing are dropped first, so routine does not push an outage out.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, OnceLock};

use bincode::de::Decoder;
use bincode::enc::Encoder;
use bincode::enc::write::Writer;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use lockstep_engine::parse::SharedText;

use super::policy::Digest;
use super::transition::{Progress, Transition};

/// Maximum number of saved plans.
const MAX_PLANS: usize = 1000;
/// Maximum total size of their CIBs, in bytes.
const MAX_BYTES: usize = 32 << 20;
/// Number of the latest plans that are not dropped before older ones.
const RECENT_PLANS: usize = 50;

/// The input of a plan, with its result.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SavedPlan {
    /// Number of the transition.
    pub transition: u64,
    /// Log index of the `Plan`.
    pub index: u64,
    /// The time for the engine, in seconds since the epoch.
    pub now: i64,
    /// The offset from UTC, in seconds.
    pub utc_offset: i32,
    /// The reason for the plan.
    pub reason: String,
    /// Digest of the leader's graph; `None` if the engine refused the CIB.
    pub digest: Option<Digest>,
    /// The whole CIB.
    pub cib: Arc<str>,
}

impl SavedPlan {
    /// The reason for the plan, for people. The first plan of a cluster has its own: the state, which is the same on
    /// controllers of all versions, names the last event before it.
    pub fn told_reason(&self) -> &str {
        if self.transition == 1 { "the cluster is new" } else { &self.reason }
    }
}

/// A saved plan whose input is only put together for a reader. In a large cluster, that takes longer than planning.
#[derive(Clone, Debug)]
pub struct Record {
    /// The plan, with an empty CIB.
    pub head: SavedPlan,
    pub input: SharedText,
    whole: OnceLock<SavedPlan>,
}

impl Record {
    pub(in crate::cluster) fn new(head: SavedPlan, input: SharedText) -> Self {
        Self { head, input, whole: OnceLock::new() }
    }

    /// The plan with its input. Unlike [`History::find`], this leaves no copy of the input behind.
    pub fn joined(&self) -> SavedPlan {
        SavedPlan { cib: self.input.joined(), ..self.head.clone() }
    }

    /// Whether only the plan's number, time and digest are known, because an [import](crate::cluster::import) could not
    /// rebuild its input.
    pub fn has_lost_input(&self) -> bool {
        self.input.is_empty()
    }

    fn whole(&self) -> &SavedPlan {
        self.whole.get_or_init(|| self.joined())
    }
}

impl From<SavedPlan> for Record {
    fn from(mut plan: SavedPlan) -> Self {
        let input = std::mem::take(&mut plan.cib).into();
        Self::new(plan, input)
    }
}

impl PartialEq for Record {
    fn eq(&self, other: &Self) -> bool {
        self.head == other.head && self.input == other.input
    }
}

impl Eq for Record {}

/// Writes the bytes of its [`SavedPlan`], without putting the input together.
impl Encode for Record {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        let SavedPlan { transition, index, now, utc_offset, reason, digest, cib: _ } = &self.head;
        (transition, index, now, utc_offset, reason, digest, self.input.len()).encode(encoder)?;
        self.input.pieces().try_for_each(|piece| encoder.writer().write(piece.as_bytes()))
    }
}

impl<Context> Decode<Context> for Record {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<Self, DecodeError> {
        SavedPlan::decode(decoder).map(Self::from)
    }
}

bincode::impl_borrow_decode!(Record);

/// Saved plans, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode)]
pub struct History {
    plans: VecDeque<Record>,
    bytes: u64,
}

/// Each input shares its unchanged lines with the one before it, as it did before it was encoded.
impl<Context> Decode<Context> for History {
    fn decode<D: Decoder<Context = Context>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let (mut plans, mut input) = (VecDeque::new(), SharedText::default());
        for _ in 0..u64::decode(decoder)? {
            let mut plan = SavedPlan::decode(decoder)?;
            input = input.share_lines_with(&std::mem::take(&mut plan.cib));
            plans.push_back(Record::new(plan, input.clone()));
        }
        Ok(Self { plans, bytes: u64::decode(decoder)? })
    }
}

bincode::impl_borrow_decode!(History);

impl History {
    /// Adds the latest plan, and drops the oldest ones if there are too many.
    pub fn add(&mut self, plan: SavedPlan) {
        self.add_record(plan.into(), |_| false);
    }

    /// The same, but plans whose numbers are routine are dropped first.
    pub(in crate::cluster) fn add_record(
        &mut self,
        plan: Record,
        is_routine: impl Fn(u64) -> bool,
    ) {
        self.push(plan);
        while self.plans.len() > 2
            && (self.plans.len() > MAX_PLANS || self.bytes > MAX_BYTES as u64)
        {
            let mut older = self.plans.range(..self.plans.len().saturating_sub(RECENT_PLANS));
            let routine = older.find(|plan| is_routine(plan.head.transition));
            self.forget(routine.map_or(self.oldest(), |plan| plan.head.transition));
        }
    }

    /// Adds the latest plan, and drops none.
    pub(in crate::cluster) fn push(&mut self, plan: Record) {
        self.bytes += plan.input.len() as u64;
        self.plans.push_back(plan);
    }

    /// The head of the latest plan.
    pub(in crate::cluster) fn latest_mut(&mut self) -> Option<&mut SavedPlan> {
        self.plans.back_mut().map(|plan| &mut plan.head)
    }

    pub(in crate::cluster) fn forget(&mut self, transition: u64) {
        let at = self.plans.iter().position(|plan| plan.head.transition == transition);
        if let Some(dropped) = at.and_then(|at| self.plans.remove(at)) {
            self.bytes -= dropped.input.len() as u64;
        }
    }

    /// Drops the inputs of these plans, and gives them these digests.
    pub(in crate::cluster) fn lose_inputs(&mut self, digests: &BTreeMap<u64, Option<Digest>>) {
        for plan in &mut self.plans {
            if let Some(&digest) = digests.get(&plan.head.transition) {
                self.bytes -= plan.input.len() as u64;
                *plan = SavedPlan { digest, ..plan.head.clone() }.into();
            }
        }
    }

    /// Number of the oldest saved transition; 0 if there is none.
    pub fn oldest(&self) -> u64 {
        self.plans.front().map_or(0, |plan| plan.head.transition)
    }

    /// The saved plan of a transition.
    pub fn find(&self, transition: u64) -> Option<&SavedPlan> {
        self.record(transition).map(Record::whole)
    }

    pub fn record(&self, transition: u64) -> Option<&Record> {
        let at = self.plans.binary_search_by_key(&transition, |plan| plan.head.transition);
        self.plans.get(at.ok()?)
    }

    /// All saved plans, oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &SavedPlan> {
        self.records().map(Record::whole)
    }

    pub fn records(&self) -> impl DoubleEndedIterator<Item = &Record> {
        self.plans.iter()
    }
}

/// How a transition ended.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Ending {
    /// When the next one replaced it, in seconds since the epoch.
    pub at: i64,
    /// Why it was abandoned, if it was.
    pub aborted: Option<String>,
    /// The progress of each synapse, in the order of the graph.
    pub progress: Vec<Progress>,
}

/// The ends of transitions, by number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Endings {
    pub(in crate::cluster) all: BTreeMap<u64, Ending>,
}

impl Endings {
    /// Records how far a transition got.
    pub fn note(&mut self, transition: &Transition, at: i64) {
        let ending = Ending {
            at,
            aborted: transition.aborted.clone(),
            progress: transition.all_progress()[..transition.planned_count()].to_vec(),
        };
        self.all.insert(transition.number, ending);
        for (origin, progress) in transition.carried_progress() {
            let ending = self.all.get_mut(&origin.transition);
            if let Some(noted) = ending.and_then(|it| it.progress.get_mut(origin.synapse as usize))
            {
                *noted = progress;
            }
        }
    }

    /// Deletes records that are older than the oldest saved input.
    pub fn forget_before(&mut self, oldest: u64) {
        self.all = self.all.split_off(&oldest);
    }

    /// Deletes the records of plans whose inputs are no longer saved.
    pub(in crate::cluster) fn keep_saved(&mut self, history: &History) {
        self.all.retain(|number, _| history.record(*number).is_some_and(|it| !it.has_lost_input()));
    }

    /// Whether neither a plan nor its neighbours have actions. The plans around an outage show the states before and
    /// after it.
    pub(in crate::cluster) fn is_routine(&self, transition: u64) -> bool {
        let mut around = self.all.range(transition.saturating_sub(1)..=transition + 1);
        around.all(|(_, ending)| ending.progress.is_empty())
    }

    /// The latest plan before this one that has left nothing undone.
    pub(in crate::cluster) fn completed_before(&self, transition: u64) -> Option<u64> {
        let is_complete = |ending: &Ending| {
            ending.aborted.is_none() && ending.progress.iter().all(|it| *it == Progress::Done)
        };
        self.all.range(..transition).rfind(|(_, ending)| is_complete(ending)).map(|(plan, _)| *plan)
    }

    /// How a transition ended, unless it is the latest one or no longer saved.
    pub fn find(&self, transition: u64) -> Option<&Ending> {
        self.all.get(&transition)
    }
}
