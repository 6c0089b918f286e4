//! Keeps a bug in a decision out of the log, and lets another controller [try the input](crate::cluster::panics).

use lockstep_base::moment::Moment;
use lockstep_engine::parse::Matches;

use super::decisions::{Culprit, Work};
use super::{Drafting, Proposal};
use crate::cluster::panics::Subject;
use crate::controller::{Controller, Effect};

/// Time that the hand-over gets, in milliseconds.
const HANDS_OVER_MS: u64 = 3_000;

impl Controller {
    /// Discards the draft and all that the leader has concluded from it. Returns an entry with the panic, and
    /// with the commands that came before it.
    fn recover_from_panic(
        &mut self,
        now: Moment,
        drafting: &mut Drafting,
        work: Work,
        Culprit { command, state }: &Culprit,
    ) -> Proposal {
        let mut held = Vec::new();
        let has_read_log = self.leading.as_ref().is_some_and(|leading| leading.has_read_log);
        self.begin_to_lead(now, &mut held);
        self.leading.iter_mut().for_each(|leading| leading.has_read_log = has_read_log);
        let subject = Subject { command: command.as_deref(), state: *state };
        let (Work::News { news: mut commands, .. } | Work::Commands(mut commands)) = work;
        let sound = commands.iter().take_while(|it| Some(&it.command) != subject.command).count();
        for later in commands.drain(sound..).rev() {
            match later.request {
                Some(_) => drafting.requests.push_front(later),
                None => drafting.news.push_front(later),
            }
        }
        drafting.needs_full_round = true;

        let (draft, _) = drafting.draft.insert((self.cluster.draft(), Matches::default()));
        let own = self.own.node.as_deref().unwrap_or_default();
        let others = self.voting_nodes.intersection(&self.answering);
        if let Some(to) = draft.note_panic(subject, now.at, own, others) {
            held.push(Effect::HandOver { to: to.clone(), why: "a bug has ended its decision" });
            drafting.pauses_until_ms = now.monotonic_ms.saturating_add(HANDS_OVER_MS);
        }
        let mut proposal = self.decide_or_recover(now, drafting, Work::Commands(commands));
        proposal.held.append(&mut held);
        proposal
    }

    pub(super) fn decide_or_recover(
        &mut self,
        now: Moment,
        drafting: &mut Drafting,
        work: Work,
    ) -> Proposal {
        self.decide_on_draft(now, drafting, &work)
            .unwrap_or_else(|culprit| self.recover_from_panic(now, drafting, work, &culprit))
    }
}
