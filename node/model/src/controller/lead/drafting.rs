//! Has a leader decide on its draft, and turns that into entries of the log.
//!
//! One entry is under way at a time. Commands wait meanwhile, and the next entry has all that follows from them: results,
//! a plan, and its orders. No message leaves before its entry is committed. The draft ends with the term.
//!
//! A client's request gets an entry of its own, because clients tell cause from effect by indexes.

mod decisions;
mod panics;

use std::collections::VecDeque;

use lockstep_base::moment::Moment;
use lockstep_engine::parse::Matches;

use self::decisions::Work;
use super::round::Cause;
use crate::cluster::Cluster;
use crate::cluster::command::{Command, Lifetime, Submission};
use crate::cluster::store::Record;
use crate::controller::{Controller, Effect};

/// Pause before a refused record is proposed again, in milliseconds.
const REFUSED_PAUSE_MS: u64 = 100;
/// Upper bounds on the commands that wait. The senders of news repeat them until the log has them.
const MAX_NEWS: usize = 1 << 16;
const MAX_REQUESTS: usize = 4_096;

/// Sees each command before a leader decides, and may change or drop it. The simulator plants bugs with it.
pub type Interceptor = Box<dyn Fn(&Cluster, Command) -> Option<Command> + Send>;

/// The draft of a term, with what waits for it.
pub(in crate::controller) struct Drafting {
    /// `None` until the term's first record is committed, and so all records before it.
    draft: Option<(Cluster, Matches)>,
    /// The commands without a client.
    news: VecDeque<Submission>,
    requests: VecDeque<Submission>,
    /// Whether requests come before the news. They take turns.
    is_turn_of_requests: bool,
    /// Whether something has happened that only a full round notices.
    needs_full_round: bool,
    /// Until when the leader decides nothing, because it is handing over after a panic.
    pauses_until_ms: u64,
    proposal: Option<Proposal>,
}

/// An entry that is under way.
#[derive(Default)]
struct Proposal {
    /// Its records that are not committed. Only the first one has been proposed.
    records: VecDeque<Record>,
    /// When the log has last refused that one, unless it has been proposed since.
    refused_ms: Option<u64>,
    was_refused: bool,
    decided_ms: u64,
    decided: Vec<Submission>,
    /// What follows its commit.
    held: Vec<Effect>,
}

impl Drafting {
    pub(in crate::controller) fn begin(term: u64, out: &mut Vec<Effect>) -> Self {
        out.push(Effect::Propose(Record::lead(term)));
        Self {
            draft: None,
            news: VecDeque::new(),
            requests: VecDeque::new(),
            is_turn_of_requests: false,
            needs_full_round: true,
            pauses_until_ms: 0,
            proposal: Some(Proposal {
                records: [Record::lead(term)].into(),
                ..Proposal::default()
            }),
        }
    }

    pub(in crate::controller) fn draft(&mut self) -> Option<&mut Cluster> {
        self.draft.as_mut().map(|(draft, _)| draft)
    }

    pub(in crate::controller) fn enqueue(
        &mut self,
        submission: Submission,
    ) -> Result<(), &'static str> {
        let (queue, most) = match submission.request {
            Some(_) if self.proposal.as_ref().is_some_and(|it| it.was_refused) => {
                return Err(LOG_REFUSES);
            }
            Some(_) => (&mut self.requests, MAX_REQUESTS),
            None => (&mut self.news, MAX_NEWS),
        };
        if queue.len() >= most {
            return Err("too many requests are queued");
        }
        queue.push_back(submission);
        Ok(())
    }

    fn decline_requests(&mut self, why: &'static str, out: &mut Vec<Effect>) {
        let requests = self.requests.drain(..).filter_map(|submission| submission.request);
        out.extend(requests.map(|request| Effect::Declined { request, why }));
    }

    /// What the next entry is about.
    fn next_work(&mut self) -> Work {
        let first = self.requests.pop_front_if(|_| self.is_turn_of_requests);
        self.is_turn_of_requests = first.is_none();
        let Some(first) = first else {
            let needs_full_round = std::mem::take(&mut self.needs_full_round);
            return Work::News { news: self.news.drain(..).collect(), needs_full_round };
        };
        self.needs_full_round = true;
        let shares = may_share_entry(&first);
        let count = self.requests.iter().take_while(|it| shares && may_share_entry(it)).count();
        // An entry has one author.
        let (own, foreign): (Vec<_>, Vec<_>) =
            self.requests.drain(..count).partition(|it| it.signature == first.signature);
        foreign.into_iter().rev().for_each(|it| self.requests.push_front(it));
        Work::Commands(std::iter::once(first).chain(own).collect())
    }
}

const LOG_REFUSES: &str = "the leader's log takes nothing now";

/// Agents set many attributes, and nothing refers to the index of one.
fn may_share_entry(submission: &Submission) -> bool {
    matches!(
        submission.command,
        Command::SetAttribute { lifetime: Lifetime::Transient, .. } | Command::HoldAttribute { .. }
    )
}

impl Controller {
    /// Lets `interceptor` see each command on which this controller decides.
    #[must_use]
    pub fn intercepted_by(mut self, interceptor: Interceptor) -> Self {
        self.interceptor = Some(interceptor);
        self
    }

    /// The commands behind the entry that is under way.
    pub fn decided(&self) -> &[Submission] {
        let proposal = self.drafting.as_ref().and_then(|it| it.proposal.as_ref());
        proposal.map_or(&[], |it| &it.decided)
    }

    /// For how long the entry that is under way has not been committed, in milliseconds.
    pub(in crate::controller) fn uncommitted_for_ms(&self, now: Moment) -> u64 {
        let proposal = self.drafting.as_ref().and_then(|it| it.proposal.as_ref());
        proposal.map_or(0, |it| now.monotonic_ms.saturating_sub(it.decided_ms))
    }

    /// The leader's draft, unless an entry is under way. It has to equal the committed state.
    pub fn idle_draft(&self) -> Option<&Cluster> {
        let drafting = self.drafting.as_ref().filter(|it| it.proposal.is_none())?;
        drafting.draft.as_ref().map(|(draft, _)| draft)
    }

    /// The number of the latest plan that this controller has computed, whether it is committed or not.
    pub fn computed_plan(&self) -> u64 {
        let draft = self.drafting.as_ref().and_then(|it| it.draft.as_ref());
        draft.map_or(&self.cluster, |(draft, _)| draft).planned()
    }

    /// Ends this controller's work as leader. The log decides about the entry that is under way.
    pub(in crate::controller) fn step_down(&mut self, out: &mut Vec<Effect>) {
        self.leading = None;
        if let Some(mut drafting) = self.drafting.take() {
            drafting.decline_requests("the leader has changed", out);
        }
    }

    /// The same if it has a draft, because the state has changed without it.
    pub(in crate::controller) fn step_down_if_drafting(&mut self, out: &mut Vec<Effect>) {
        if self.drafting.as_ref().is_some_and(|it| it.draft.is_some()) {
            self.step_down(out);
        }
    }

    pub(in crate::controller) fn not_proposed(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let Some(drafting) = &mut self.drafting else { return };
        let Some(proposal) = &mut drafting.proposal else { return };
        (proposal.refused_ms, proposal.was_refused) = (Some(now.monotonic_ms), true);
        // They would take effect long after their clients have given up.
        drafting.decline_requests(LOG_REFUSES, out);
    }

    pub(in crate::controller) fn own_record_is_committed(
        &mut self,
        now: Moment,
        out: &mut Vec<Effect>,
    ) {
        let Some(drafting) = &mut self.drafting else { return };
        drafting.draft.get_or_insert_with(|| (self.cluster.draft(), Matches::default()));
        let Some(mut proposal) = drafting.proposal.take() else { return };
        proposal.records.pop_front();
        if let Some(next) = proposal.records.front() {
            out.push(Effect::Propose(next.clone()));
            drafting.proposal = Some(Proposal { refused_ms: None, was_refused: false, ..proposal });
            return;
        }
        self.begin_waits(now, &proposal);
        out.append(&mut proposal.held);
    }

    /// Lets the waits that an entry has begun count from its commit. Until then, no order was sent, and a node that is
    /// to reset itself could not know.
    fn begin_waits(&mut self, now: Moment, Proposal { decided_ms, held, .. }: &Proposal) {
        let Some(leading) = &mut self.leading else { return };
        let waited_ms = now.monotonic_ms.saturating_sub(*decided_ms);
        for effect in held {
            if let Effect::Dispatched { order, .. } = effect {
                leading.open_orders.entry(*order).and_modify(|it| it.grant(waited_ms));
                self.late_effects.grant(*order, waited_ms);
            }
        }
        let resets = leading.resets.values_mut().filter(|it| it.span().since_ms >= *decided_ms);
        resets.for_each(|reset| reset.grant(waited_ms));
        if leading.planned_at_ms == *decided_ms {
            leading.planned_at_ms = now.monotonic_ms;
        }
    }

    /// As leader, decides what is due, unless an entry is under way.
    pub(in crate::controller) fn draft_next_entry(
        &mut self,
        now: Moment,
        cause: Cause,
        out: &mut Vec<Effect>,
    ) {
        let Some(mut drafting) = self.drafting.take() else { return };
        drafting.needs_full_round |= cause == Cause::Other;
        if let Some(proposal) = &mut drafting.proposal {
            let is_due = |since_ms: &mut u64| now.monotonic_ms >= *since_ms + REFUSED_PAUSE_MS;
            let again = proposal.refused_ms.take_if(is_due).and(proposal.records.front());
            out.extend(again.cloned().map(Effect::Propose));
        } else if now.monotonic_ms >= drafting.pauses_until_ms {
            self.propose_next(now, &mut drafting, out);
            // News that change nothing leave the turn to the requests.
            if drafting.proposal.is_none() && !drafting.requests.is_empty() {
                self.propose_next(now, &mut drafting, out);
            }
        }
        self.drafting = Some(drafting);
    }

    fn propose_next(&mut self, now: Moment, drafting: &mut Drafting, out: &mut Vec<Effect>) {
        let work = drafting.next_work();
        let mut proposal = self.decide_or_recover(now, drafting, work);
        match proposal.records.front() {
            Some(first) => {
                out.push(Effect::Propose(first.clone()));
                drafting.proposal = Some(proposal);
            }
            None => out.append(&mut proposal.held),
        }
    }
}
