//! Keeps a bug in a decision out of the log, and lets another controller [try the input](crate::cluster::panics).

use lockstep_base::moment::Moment;
use lockstep_engine::parse::Matches;

use super::decisions::Work;
use super::{Drafting, Proposal};
use crate::cluster::command::Command;
use crate::cluster::panics::Subject;
use crate::cluster::store::Entry;
use crate::controller::{Controller, Effect};

/// Time that the hand-over gets, in milliseconds.
const HANDS_OVER_MS: u64 = 3_000;

impl Controller {
    /// Discards the draft and all that the leader has concluded from it. Returns the entry that records the panic.
    pub(super) fn recover_from_panic(
        &mut self,
        now: Moment,
        drafting: &mut Drafting,
        work: Work,
        culprit: Option<&Command>,
    ) -> Proposal {
        let mut held = Vec::new();
        let has_read_log = self.leading.as_ref().is_some_and(|leading| leading.has_read_log);
        self.begin_to_lead(now, &mut held);
        self.leading.iter_mut().for_each(|leading| leading.has_read_log = has_read_log);
        let (queue, commands) = match work {
            Work::News { news, .. } => (&mut drafting.news, news),
            Work::Requests(requests) => (&mut drafting.requests, requests),
        };
        commands.into_iter().rev().for_each(|command| queue.push_front(command));
        drafting.needs_full_round = true;

        let (draft, matches) = drafting.draft.insert((self.cluster.draft(), Matches::default()));
        let subject = culprit.map_or(Subject::Round, Subject::Command);
        let own = self.own.node.as_deref().unwrap_or_default();
        let others = self.voting_nodes.intersection(&self.answering);
        if let Some(to) = draft.note_panic(subject, now.at, own, others) {
            held.push(Effect::HandOver { to: to.clone(), why: "a bug has ended its decision" });
            drafting.pauses_until_ms = now.monotonic_ms.saturating_add(HANDS_OVER_MS);
        }
        let records = Entry::default().seal(&self.cluster, draft, matches).into();
        Proposal { records, decided_ms: now.monotonic_ms, held, ..Proposal::default() }
    }
}
