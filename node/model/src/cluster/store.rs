//! The log's entries, and the code that applies them.
//!
//! A leader decides on a *draft*, its own copy of the state. An [`Entry`] has what that has changed: a [patch] of the
//! CIB, rows of [tables], and markers of [plans]. Nothing here knows why something has changed. So controllers that
//! decide differently still have equal states.

mod index;
mod patch;
mod plans;
mod record;
pub mod snapshot;
mod tables;
#[cfg(test)]
mod tests;

use std::ops::RangeInclusive;

use bincode::{Decode, Encode};
use lockstep_engine::parse::Matches;

pub(super) use self::index::UNCOMMITTED;
use self::patch::Patch;
use self::plans::PlanChange;
pub(super) use self::record::Cursor;
use self::record::Read;
pub use self::record::Record;
use self::tables::TableChange;
use super::command::{FormatError, RequestId};
use super::event::{Event, What};
use super::fencing::news::FencingNews;
use super::{Cluster, Refusal};
use crate::orders::OrderKey;

/// A CIB is compacted when it has more unused bytes than its text is long, but within these bounds.
const STALE_BYTES: RangeInclusive<usize> = 256 << 10..=4 << 20;

/// The changes that turn one state into another.
#[derive(Debug, Default, PartialEq, Encode, Decode)]
struct Changes {
    cib: Patch,
    tables: Vec<TableChange>,
    plans: Vec<PlanChange>,
}

/// The outcome of some decisions.
#[derive(Debug, Default, PartialEq, Encode, Decode)]
pub struct Entry {
    changes: Changes,
    pub(super) events: Vec<What>,
    pub(super) answers: Vec<Answer>,
    pub(super) fencing_news: Vec<FencingNews>,
}

/// The answer to a request.
pub type Answer = (RequestId, Result<(), Refusal>);

/// What a record of the log has done.
#[derive(Debug)]
pub enum Committed {
    /// Nothing: it is a repetition, or a later leader has come first.
    Void,
    /// The leader of this term knows the whole log. No record of an earlier one counts any more.
    Lead {
        term: u64,
    },
    /// Nothing yet, because its entry goes on.
    Piece,
    Entry(Outcome),
}

/// What an entry says besides its changes.
#[derive(Debug)]
pub struct Outcome {
    pub events: Vec<Event>,
    pub answers: Vec<Answer>,
    pub fencing_news: Vec<FencingNews>,
    /// Its orders that the ledger does not allow. Only a bug of the leader gives such an order.
    pub beyond_limit: Vec<OrderKey>,
}

/// Why a record cannot be applied. The state is then unusable.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error(transparent)]
    Format(#[from] FormatError),
    #[error(
        "an entry of the log does not fit {0}, so this controller has another state than the leader: start it \
         again, and please send a `lockstep report`"
    )]
    Misfit(&'static str),
}

impl Entry {
    /// Adds what the draft has changed. Returns the records for the log; none if there is nothing to say.
    pub fn seal(
        mut self,
        committed: &Cluster,
        draft: &mut Cluster,
        matches: &mut Matches,
    ) -> Vec<Record> {
        draft.plans.close_orders();
        self.changes = Changes {
            cib: Patch::between(&committed.cib, &draft.cib, matches),
            tables: tables::between(committed, draft),
            plans: plans::between(&committed.plans, draft),
        };
        if self.changes == Changes::default() && self.events.is_empty() && self.answers.is_empty() {
            draft.index = committed.index;
            return Vec::new();
        }
        committed.cursor.records_of(&self)
    }
}

impl Cluster {
    /// A copy for a leader's decisions.
    pub fn draft(&mut self) -> Self {
        let mut draft = self.clone();
        // Only the draft makes plans, and their inputs share their text with the earlier ones.
        draft.plans.inputs = std::mem::take(&mut self.plans.inputs);
        draft
    }

    /// Applies the next record of the log. Its leader has the `draft`, and need not run the engine again.
    pub fn commit(
        &mut self,
        index: u64,
        record: Record,
        draft: Option<&mut Self>,
    ) -> Result<Committed, StoreError> {
        self.index = index;
        let committed = match self.cursor.read(record)? {
            Read::Void => Committed::Void,
            Read::Lead { term } => Committed::Lead { term },
            Read::Piece => Committed::Piece,
            Read::Entry(entry) => Committed::Entry(self.change(*entry, draft.as_deref())?),
        };
        if let Some(draft) = draft {
            draft.index = index;
            if let Committed::Entry(_) = committed {
                draft.cursor.clone_from(&self.cursor);
                draft.enter_index();
            }
        }
        Ok(committed)
    }

    fn change(&mut self, entry: Entry, draft: Option<&Self>) -> Result<Outcome, StoreError> {
        let Entry { changes: Changes { cib, tables, plans }, events, answers, fencing_news } =
            entry;
        let ordered = Vec::from_iter(tables.iter().filter_map(TableChange::given_order));
        cib.apply(&mut self.cib.xml)?;
        tables.into_iter().try_for_each(|change| change.apply(self))?;
        plans.into_iter().try_for_each(|change| change.apply(self, draft))?;
        self.plans.fill_outline();
        self.enter_index();
        self.compact_cib_if_due();
        let events = events.into_iter().map(|what| self.event_of(what)).collect();
        let beyond_limit = ordered.into_iter().filter(|it| self.is_beyond_limit(*it)).collect();
        Ok(Outcome { events, answers, fencing_news, beyond_limit })
    }

    /// Frees the memory of removed elements, which each copy of the CIB would have, too. No byte of the state changes:
    /// a controller that restores a snapshot also has other numbers for the elements.
    pub(super) fn compact_cib_if_due(&mut self) {
        let length = self.plans.history.records().next_back().map_or(0, |plan| plan.input.len());
        if self.cib.stale_bytes() > length.clamp(*STALE_BYTES.start(), *STALE_BYTES.end()) {
            self.cib.xml.compact();
        }
    }
}
